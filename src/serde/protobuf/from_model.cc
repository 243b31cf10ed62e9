#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <set>
#include <vector>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "serde/plain/conversion.h"
#include "serde/plain/exact_nulls.h"
#include "serde/plain/untyped_field.h"
#include "serde/protobuf/builtin_files.h"
#include "serde/protobuf/model.h"

namespace highwater::serde::protobuf {
namespace {

struct ScalarName {
  Type type;
  std::string_view name;
  std::string_view wrapper = {};
  std::string_view file = {};
};
constexpr ScalarName scalar_names[] = {
    {Type::boolean, "bool", "Bool"},
    {Type::int8, "int32", "Int32"},
    {Type::int16, "int32", "Int32"},
    {Type::int32, "int32", "Int32"},
    {Type::int64, "int64", "Int64"},
    {Type::float32, "float", "Float"},
    {Type::float64, "double", "Double"},
    {Type::string, "string", "String"},
    {Type::bytes, "bytes", "Bytes"},
    {Type::date, "google.type.Date", "", "google/type/date.proto"},
    {Type::time, "google.type.TimeOfDay", "", "google/type/timeofday.proto"},
    {Type::timestamp, "google.protobuf.Timestamp", "", "google/protobuf/timestamp.proto"},
    {Type::decimal, "confluent.type.Decimal", "", "confluent/type/decimal.proto"}};

bool is_name_character(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; }

bool is_proto_name(std::string_view name) {
  return !name.empty() && std::isdigit(static_cast<unsigned char>(name[0])) == 0 &&
         std::ranges::all_of(name, is_name_character);
}

bool is_oneof(const Schema& schema) {
  const auto is_single = [](const Field& field) {
    return field.schema.type() != Type::array && field.schema.type() != Type::map;
  };
  return (schema.name().starts_with(union_name_prefix) || schema.parameter(general_union_parameter)) &&
         !schema.fields().empty() && std::ranges::all_of(schema.fields(), is_single);
}

std::optional<int> declared_tag(const Schema& schema) {
  return whole_number<int>(schema.parameter(tag_parameter).value_or(""));
}

class FileWriter {
 public:
  explicit FileWriter(const TranslationOptions& options) : options_(options) {}

  Result<std::string> file(const Schema& schema) {
    const std::string& full_name = options_.name.empty() ? schema.name() : options_.name;
    const std::size_t dot = full_name.rfind('.');
    std::string text = "syntax = \"proto3\";\n";
    for (std::size_t start = 0; dot != std::string::npos && start <= dot;) {
      const std::size_t end = full_name.find('.', start);
      text += (start == 0 ? "package " : ".") + identifier(full_name.substr(start, end - start)) +
              (end == dot ? ";\n" : "");
      start = end + 1;
    }
    const std::string messages = message(type_name_of(full_name), schema.fields());
    if (!problem_.empty()) return schema_error(problem_);
    for (const std::string_view import : imports_) text += fmt::format("import \"{}\";\n", import);
    return text + messages;
  }

 private:
  // The message that is being written.
  struct Body {
    std::string nested;
    std::map<std::string, Schema> types;
    std::set<std::string> field_names;
    std::set<int> tags;
    int last_tag = 0;
  };

  void refuse(std::string_view name, std::string_view reason) {
    if (problem_.empty()) problem_ = fmt::format("field {}: {}", printable(name.substr(0, 200)), reason);
  }

  std::string identifier(std::string name) {
    if (is_proto_name(name)) return name;
    if (!options_.scrub_names)
      refuse(name, "a Protobuf name may contain only letters, digits and _, and must not start with a digit");
    std::ranges::replace_if(name, [](char c) { return !is_name_character(c); }, '_');
    return is_proto_name(name) ? name : "x" + name;
  }

  std::string type_name_of(const std::string& full_name) {
    if (full_name.empty()) return fmt::format("ConnectDefault{}", ++unnamed_);
    return identifier(full_name.substr(full_name.rfind('.') + 1));
  }

  std::string message(const std::string& name, std::span<const Field> fields) {
    Body body;
    for (const Field& field : fields) {
      for (const Field& member : is_oneof(field.schema) ? field.schema.fields() : std::span(&field, 1)) {
        body.field_names.insert(member.name);
        if (const auto tag = declared_tag(member.schema)) body.tags.insert(*tag);
      }
    }
    std::string lines;
    std::size_t oneofs = 0;
    for (const Field& field : fields) {
      if (is_untyped(field)) continue;
      if (!is_oneof(field.schema)) {
        lines += field_line(body, field, Labels::allowed);
        continue;
      }
      const std::string suffix = fmt::format("_{}", oneofs++);
      lines +=
          "oneof " +
          identifier(field.name.substr(0, field.name.size() - (field.name.ends_with(suffix) ? suffix.size() : 0))) +
          " {\n";
      for (const Field& member : field.schema.fields()) lines += field_line(body, member, Labels::forbidden);
      lines += "}\n";
    }
    return fmt::format("message {} {{\n{}{}}}\n", name, lines, body.nested);
  }

  enum class Labels : std::uint8_t { allowed, forbidden };

  static int next_tag(Body& body) {
    // Protobuf reserves the numbers 19,000 to 19,999.
    while (++body.last_tag / 1000 == 19 || body.tags.contains(body.last_tag)) {
    }
    return body.last_tag;
  }

  std::string field_line(Body& body, const Field& field, Labels labels) {
    using Nullable = TranslationOptions::Nullable;
    const bool is_array = field.schema.type() == Type::array;
    const Schema& item = is_array ? field.schema.element() : field.schema;
    if (!item) refuse(field.name, "the type is unknown, but Protobuf requires one");
    if (is_array && (item.type() == Type::array || item.type() == Type::map))
      refuse(field.name, "Protobuf has no arrays of arrays or maps; wrap the inner array or map in a struct");
    const bool is_repeated = is_array || item.type() == Type::map;
    const bool is_nullable = !is_repeated && labels == Labels::allowed && item.is_optional();
    const char* label = is_repeated                                                 ? "repeated "
                        : is_nullable && options_.nullable == Nullable::as_optional ? "optional "
                                                                                    : "";
    const auto* scalar = std::ranges::find(scalar_names, item.type(), &ScalarName::type);
    std::string type;
    if (scalar == std::end(scalar_names) || (item.type() == Type::string && item.parameter(enum_parameter))) {
      type = nested_type(body, item);
    } else if (is_nullable && options_.nullable == Nullable::as_wrapper && !scalar->wrapper.empty()) {
      imports_.insert("google/protobuf/wrappers.proto");
      type = fmt::format("google.protobuf.{}Value", scalar->wrapper);
    } else {
      if (!scalar->file.empty()) imports_.insert(scalar->file);
      const auto declared = is_integer(item.type()) ? item.parameter(type_parameter) : std::nullopt;
      type = declared && is_proto_name(*declared) ? *declared : scalar->name;
    }
    const auto tag = declared_tag(field.schema);
    return fmt::format("{}{} {} = {}{};\n", label, type, identifier(field.name), tag ? *tag : next_tag(body),
                       meta_option(item, field.schema));
  }

  std::string meta_option(const Schema& schema, const Schema& whole) {
    std::string entries;
    const auto add = [&](std::string_view key, const auto& value) {
      entries += fmt::format("{}{{ key: \"{}\", value: \"{}\" }}", entries.empty() ? "" : ", ", key, value);
    };
    if (schema.type() == Type::int8 || schema.type() == Type::int16) add("connect.type", type_name(schema.type()));
    if (schema.type() == Type::decimal && schema.precision() > 0) add("precision", schema.precision());
    if (schema.type() == Type::decimal) add("scale", schema.scale());
    if (const auto name = schema.parameter(name_parameter);
        name && std::ranges::all_of(*name, [](char c) { return is_name_character(c) || c == '.'; }))
      add(name_parameter, *name);
    if (whole.parameter(nullable_parameter) || whole.parameter(exact_nulls_parameter)) add(nullable_parameter, "true");
    if (entries.empty()) return "";
    imports_.insert(meta_file);
    return fmt::format(" [(confluent.field_meta) = {{ params: [{}] }}]", entries);
  }

  // Declares the message or enum, unless an equal one of this name exists.
  std::string nested_type(Body& body, const Schema& schema) {
    if (!problem_.empty()) return "";
    const bool is_map = schema.type() == Type::map;
    const std::string base = type_name_of(schema.name());
    std::string name;
    for (int attempt = 1;; ++attempt) {
      name = base + (attempt > 1 ? std::to_string(attempt) : "") + (is_map ? "Entry" : "");
      if (body.field_names.contains(name)) continue;
      const auto [entry, is_new] = body.types.try_emplace(name, schema);
      if (is_new) break;
      if (entry->second.same_type(schema)) return name;
    }
    const Field entry[] = {{"key", schema.key().with_optional(false)}, {"value", schema.value()}};
    body.nested +=
        schema.type() == Type::string ? enumeration(name, schema) : message(name, is_map ? entry : schema.fields());
    return name;
  }

  std::string enumeration(const std::string& name, const Schema& schema) {
    const std::string prefix = std::string(enum_parameter) + ".";
    std::multimap<std::pair<bool, int>, std::string> constants;  // proto3 wants zero first
    for (const auto& [key, value] : schema.parameters()) {
      const auto number = key.starts_with(prefix) ? whole_number<int>(value) : std::nullopt;
      if (number) constants.emplace(std::pair(*number != 0, *number), identifier(key.substr(prefix.size())));
    }
    if (!constants.contains({false, 0})) constants.emplace(std::pair(false, 0), name + "_UNSPECIFIED");
    std::string lines;
    bool has_alias = false;
    for (const auto& [order, constant] : constants) {
      lines += fmt::format("{} = {};\n", constant, order.second);
      has_alias = has_alias || constants.count(order) > 1;
    }
    return fmt::format("enum {} {{\n{}{}}}\n", name, has_alias ? "option allow_alias = true;\n" : "", lines);
  }

  const TranslationOptions& options_;
  std::set<std::string_view> imports_;
  std::string problem_;
  int unnamed_ = 0;
};

}  // namespace

Result<std::string> text_of_model(const Schema& schema, const TranslationOptions& options) {
  if (schema.type() != Type::structure)
    return schema_error(fmt::format("Protobuf needs a struct at the top level, not {}",
                                    schema ? type_name(schema.type()) : "a value without a schema"));
  if (schema.depth() > max_depth || schema.type_count() > max_schema_types)
    return schema_error("the schema is nested too deeply or has too many types");
  return FileWriter(options).file(schema);
}

}  // namespace highwater::serde::protobuf
