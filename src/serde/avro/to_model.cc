// Translates an Avro schema to the model, as AvroData.toConnectSchema() does.
#include "serde/avro/to_model.h"

#include <set>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "serde/avro/conventions.h"
#include "serde/avro/decoder.h"
#include "serde/plain/avro_logical_type.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::avro {
namespace {

// A field with a default or a doc has its own copy of its type's parameters and doc.
constexpr std::size_t max_copied_bytes = 32 * max_schema_bytes;

std::unexpected<Error> too_large() {
  return schema_error("after named types are expanded, the schema has more than " + std::to_string(max_schema_types) +
                      " types or " + std::to_string(max_depth) + " levels");
}

enum class LogicalTypes : std::uint8_t { dropped, in_parameter };

class ModelBuilder {
 public:
  ModelBuilder(const TranslationOptions& options, LogicalTypes logical_types)
      : options_(options), logical_types_(logical_types) {}

  Result<Schema> build(const Node& type, std::size_t depth) {
    if (type.kind == Kind::null || is_anything(type)) return Schema();
    if (type.kind == Kind::union_of) return build_union(type, depth);
    // A type that is still being built has no schema, which ends recursion.
    const auto [entry, is_new] = known_.try_emplace(&type);
    if (!is_new) return count(entry->second.type_count(), entry->second);
    if (depth > max_depth) return too_large();
    const auto plain = build_plain(type, depth + 1);
    if (!plain) return plain;
    return count(1, entry->second = with_attributes(*plain, type));
  }

 private:
  Result<Schema> count(std::size_t types, const Schema& schema) {
    if ((types_ += types) > max_schema_types || schema.depth() > max_depth + 1) return too_large();
    return schema;
  }

  Result<Schema> build_plain(const Node& type, std::size_t depth) {
    if (type.kind == Kind::record) return build_record(type, depth);
    if (type.item == nullptr) return build_scalar(type);
    const bool has_entries = is_entry_array(type);
    const auto key = has_entries ? build(*type.item->fields[0].type, depth) : Schema(Type::string);
    if (!key) return key;
    const auto value = build(has_entries ? *type.item->fields[1].type : *type.item, depth);
    if (!value) return value;
    return has_entries || type.kind == Kind::map ? Schema::map(*key, *value) : Schema::array(*value);
  }

  static Schema build_scalar(const Node& type) {
    const Json& parameters = type.attributes["connect.parameters"];
    // A converter writes the default precision for a decimal that has none.
    if (type.scalar.precision() == default_precision && parameters.is_object() &&
        !parameters.contains(precision_parameter)) {
      return Schema::decimal(0, type.scalar.scale());
    }
    return type.scalar;
  }

  Result<Schema> build_record(const Node& type, std::size_t depth) {
    std::vector<Field> fields;
    for (const RecordField& field : type.fields) {
      auto schema = build(*field.type, depth);
      if (schema && *schema) schema = with_field_attributes(*schema, field);
      if (!schema) return in_field(field.name, schema.error());
      fields.push_back({field.name, std::move(*schema)});
    }
    return Schema::structure(std::move(fields));
  }

  Result<Schema> with_field_attributes(Schema schema, const RecordField& field) {
    const bool has_default = field.default_bytes && !field.default_json->is_null();
    if (!has_default && !field.doc) return schema;
    copied_bytes_ += schema.doc().size();
    for (const auto& [name, value] : schema.parameters()) copied_bytes_ += 64 + name.size() + value.size();
    if (field.doc) schema = schema.with_doc(*field.doc);
    if (has_default) {
      const auto decoder = make_decoder(*field.type, schema, {}, nullptr);
      const auto value = decoder ? (*decoder)->decode(*field.default_bytes).value_or(Value()) : Value();
      copied_bytes_ += value.memory_bytes();
      schema = schema.with_default(value);
    }
    if (copied_bytes_ > max_copied_bytes)
      return schema_error("after named types are expanded, the schema's enum symbols, docs and defaults are too large");
    return schema;
  }

  Result<Schema> build_union(const Node& type, std::size_t depth) {
    std::map<std::string_view, int> uses;
    for (const Node* branch : type.branches) ++uses[branch->short_name()];
    std::vector<Field> members;
    for (const Node* branch : type.branches) {
      if (branch->kind == Kind::null) continue;
      const auto schema = build(*branch, depth);
      if (!schema) return schema;
      if (type.value_branches() == 1) return schema->with_optional(type.null_branch.has_value());
      const bool is_qualified = options_.qualified_branches || uses[branch->short_name()] > 1;
      members.push_back({std::string(is_qualified ? branch->full_name : branch->short_name()), schema->optional()});
    }
    if (members.empty()) return Schema();
    const Schema schema = Schema::structure(std::move(members)).with_name(std::string(union_name));
    return count(1, schema.with_optional(type.null_branch.has_value()));
  }

  Parameters parameters_of(const Node& type) const {
    Parameters parameters;
    if (type.kind == Kind::fixed) parameters.emplace_back(fixed_size_parameter, std::to_string(type.size));
    if (type.kind == Kind::enumeration) parameters.emplace_back(enum_parameter, type.full_name);
    for (const std::string& symbol : type.symbols)
      parameters.emplace_back(std::string(enum_parameter) + "." + symbol, symbol);
    const std::string& logical = type.attributes["logicalType"].text();
    const bool is_lost = type.units_per_millisecond > 1 ||
                         (type.value_type == Type::timestamp && logical.starts_with("local-")) ||
                         (type.kind == Kind::string && logical == "uuid");
    if (is_lost && logical_types_ == LogicalTypes::in_parameter)
      parameters.emplace_back(avro_logical_type_parameter, logical);
    if (!options_.connect_metadata) return parameters;
    for (const auto& [name, value] : type.attributes["connect.parameters"].members()) {
      const bool is_known = (type.value_type == Type::decimal && (name == "scale" || name == precision_parameter)) ||
                            (type.kind == Kind::enumeration && name.starts_with(enum_parameter)) ||
                            (type.kind == Kind::fixed && name == fixed_size_parameter);
      if (!is_known) parameters.emplace_back(name, value.text());
    }
    return parameters;
  }

  Schema with_attributes(Schema schema, const Node& type) const {
    const Json none;
    const Json& connect = options_.connect_metadata ? type.attributes : none;
    const bool has_own_name = type.is_named() && !type.full_name.starts_with(default_record_name);
    const bool is_logical = !logical_name(schema.type()).empty();
    std::string name = connect["connect.name"].text();
    if (name.empty() || name == logical_name(schema.type())) name = has_own_name ? type.full_name : "";
    if (!name.empty()) schema = schema.with_name(std::move(name));
    std::string doc = connect["connect.doc"].is_string() ? connect["connect.doc"].text() : type.doc.value_or("");
    if (!doc.empty()) schema = schema.with_doc(std::move(doc));
    const auto version = whole_number<int>(connect["connect.version"].text());
    if (version && !is_logical) schema = schema.with_version(version);
    Parameters parameters = parameters_of(type);
    return parameters.empty() ? schema : schema.with_parameters(std::move(parameters));
  }

  const TranslationOptions& options_;
  LogicalTypes logical_types_;
  std::map<const Node*, Schema> known_;
  std::size_t types_ = 0;
  std::size_t copied_bytes_ = 0;
};

}  // namespace

Result<Schema> AvroSchema::to_model(const TranslationOptions& options) const {
  return ModelBuilder(options, LogicalTypes::dropped).build(*root_, 0);
}

Result<Schema> to_model_with_logical_types(const AvroSchema& schema, const TranslationOptions& options) {
  return ModelBuilder(options, LogicalTypes::in_parameter).build(schema.root(), 0);
}

}  // namespace highwater::serde::avro
