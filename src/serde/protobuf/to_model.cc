#include <fmt/core.h>
#include <google/protobuf/descriptor.pb.h>

#include <map>
#include <vector>

#include "common/foundation/base/whole_number.h"
#include "serde/plain/conversion.h"
#include "serde/protobuf/known_types.h"
#include "serde/protobuf/model.h"

namespace highwater::serde::protobuf {
namespace {

constexpr int meta_extension = 1088;

// An entry of `params` in the field's (confluent.field_meta), which libprotobuf holds as an unknown field.
std::string_view meta_parameter(const pb::FieldDescriptor& field, std::string_view name) {
  const pb::UnknownFieldSet& options = field.options().unknown_fields();
  for (int i = 0; i < options.field_count(); ++i) {
    const pb::UnknownField& option = options.field(i);
    if (option.number() != meta_extension || option.type() != pb::UnknownField::TYPE_LENGTH_DELIMITED) continue;
    std::string_view meta = option.length_delimited();
    for (WireField entry; read_field(meta, entry);) {
      std::string_view key, value;
      for (WireField part; entry.number == 2 && read_field(entry.bytes, part);)
        (part.number == 1 ? key : value) = part.bytes;
      if (key == name) return value;
    }
  }
  return {};
}

Schema known_schema(const pb::FieldDescriptor& field) {
  const Known known = known_type(*field.message_type());
  if (known == Known::timestamp) return Type::timestamp;
  if (known == Known::date) return Type::date;
  if (known == Known::time) return Type::time;
  const auto number = [&](std::string_view name) { return whole_number<std::int16_t>(meta_parameter(field, name)); };
  if (known != Known::decimal || !number("scale")) return {};
  return Schema::decimal(number("precision").value_or(0), *number("scale"));
}

class ModelBuilder {
 public:
  explicit ModelBuilder(const TranslationOptions& options) : options_(options) {}
  bool is_too_deep() const { return is_too_deep_; }

  Schema structure(const pb::Descriptor& message, std::size_t depth) {
    is_too_deep_ = is_too_deep_ || depth > max_depth;
    // While a message is being translated, its entry is no schema.
    const auto [entry, is_new] = messages_.try_emplace(&message);
    if (!is_new || is_too_deep_) return entry->second;
    std::vector<Field> fields;
    for (int i = 0; i < message.real_oneof_decl_count(); ++i)
      fields.push_back({union_field_name(*message.oneof_decl(i)), union_of(*message.oneof_decl(i), depth + 1)});
    for (int i = 0; i < message.field_count(); ++i)
      if (message.field(i)->real_containing_oneof() == nullptr) fields.push_back(tagged(*message.field(i), depth + 1));
    return entry->second = Schema::structure(std::move(fields)).with_name(message.name());
  }

 private:
  Schema union_of(const pb::OneofDescriptor& oneof, std::size_t depth) {
    std::vector<Field> cases;
    for (int i = 0; i < oneof.field_count(); ++i) cases.push_back(tagged(*oneof.field(i), depth + 1));
    const Schema schema = Schema::structure(std::move(cases)).optional();
    if (!options_.numbered_branches) return schema.with_name(std::string(union_name_prefix) + oneof.name());
    const std::string name = fmt::format("connect_union_{}", oneof.index());
    return schema.with_name(name).with_parameter(std::string(general_union_parameter), name);
  }

  Field tagged(const pb::FieldDescriptor& field, std::size_t depth) {
    const Schema schema = whole(field, depth);
    return {field.name(),
            schema ? schema.with_parameter(std::string(tag_parameter), std::to_string(field.number())) : schema};
  }

  Schema whole(const pb::FieldDescriptor& field, std::size_t depth) {
    is_too_deep_ = is_too_deep_ || depth > max_depth;
    if (!field.is_repeated()) return single(field, depth).optional();
    if (!is_map_field(field)) return Schema::array(single(field, depth + 1).optional()).optional();
    const pb::Descriptor& entry = *field.message_type();
    const auto [known, is_new] = maps_.try_emplace(&entry);
    if (!is_new || is_too_deep_) return known->second;
    return known->second = Schema::map(whole(*entry.field(0), depth + 1), whole(*entry.field(1), depth + 1)).optional();
  }

  Schema single(const pb::FieldDescriptor& field, std::size_t depth) {
    const Schema schema = unnamed(field, depth);
    const std::string_view name = meta_parameter(field, name_parameter);
    return name.empty() || !schema ? schema : schema.with_parameter(std::string(name_parameter), std::string(name));
  }

  Schema unnamed(const pb::FieldDescriptor& field, std::size_t depth) {
    if (field.enum_type() != nullptr) return enumeration(*field.enum_type());
    Schema scalar = scalar_schema(field);
    if (const pb::Descriptor* message = field.message_type(); message != nullptr && !scalar) {
      const Known known = known_type(*message);
      if (known == Known::decimal) return Schema::decimal(0, 0);
      return known == Known::wrapper && options_.unwrap_primitives ? single(*message->field(0), depth)
                                                                   : structure(*message, depth);
    }
    const std::string_view type = field.type_name();
    if (!is_integer(scalar.type()) || type.starts_with("int")) return scalar;
    return scalar.with_parameter(std::string(type_parameter), std::string(type));
  }

  Schema enumeration(const pb::EnumDescriptor& type) {
    const auto [entry, is_new] = enums_.try_emplace(&type);
    if (!is_new) return entry->second;
    Parameters parameters = {{std::string(enum_parameter), type.name()}};
    for (int i = 0; i < type.value_count(); ++i)
      parameters.emplace_back(fmt::format("{}.{}", enum_parameter, type.value(i)->name()),
                              std::to_string(type.value(i)->number()));
    // Each field that uses the enum gets a copy of the parameters.
    if (parameters.size() > max_listed_constants) parameters.clear();
    return entry->second = Schema(Type::string).with_name(type.name()).with_parameters(std::move(parameters));
  }

  static constexpr std::size_t max_listed_constants = 2000;

  const TranslationOptions& options_;
  std::map<const pb::Descriptor*, Schema> messages_;
  std::map<const pb::Descriptor*, Schema> maps_;
  std::map<const pb::EnumDescriptor*, Schema> enums_;
  bool is_too_deep_ = false;
};

}  // namespace

Schema scalar_schema(const pb::FieldDescriptor& field) {
  using enum pb::FieldDescriptor::CppType;
  switch (field.cpp_type()) {
    case CPPTYPE_INT32: {
      const std::string_view type = meta_parameter(field, "connect.type");
      return type == "int8" ? Type::int8 : type == "int16" ? Type::int16 : Type::int32;
    }
    case CPPTYPE_INT64:
    case CPPTYPE_UINT32:
    case CPPTYPE_UINT64:
      return Type::int64;
    case CPPTYPE_DOUBLE:
      return Type::float64;
    case CPPTYPE_FLOAT:
      return Type::float32;
    case CPPTYPE_BOOL:
      return Type::boolean;
    case CPPTYPE_ENUM:
    case CPPTYPE_STRING:
      return field.type() == pb::FieldDescriptor::TYPE_BYTES ? Type::bytes : Type::string;
    case CPPTYPE_MESSAGE:
      break;
  }
  return known_schema(field);
}

bool has_null_marker(const pb::FieldDescriptor& field) {
  return field.is_repeated() && !meta_parameter(field, nullable_parameter).empty();
}

Result<Schema> model_of(const pb::Descriptor& message, const TranslationOptions& options) {
  ModelBuilder builder(options);
  Schema schema = builder.structure(message, 0);
  if (builder.is_too_deep() || schema.depth() > max_depth)
    return schema_error(fmt::format("{} is nested more than {} levels deep", message.full_name(), max_depth));
  if (schema.type_count() > max_schema_types)
    return schema_error(fmt::format("{} expands to more than {} types", message.full_name(), max_schema_types));
  return schema;
}

}  // namespace highwater::serde::protobuf
