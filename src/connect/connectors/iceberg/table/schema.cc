#include "connect/connectors/iceberg/table/schema.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <set>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/unicode.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "connect/api/config.h"
#include "connect/connectors/iceberg/table/defaults.h"

namespace highwater::connect::iceberg {
namespace {

using ParquetKind = serde::parquet::Kind;

// In the order of Kind.
constexpr std::pair<std::string_view, ParquetKind> kinds[] = {
    {"boolean", ParquetKind::boolean},
    {"int", ParquetKind::int32},
    {"long", ParquetKind::int64},
    {"float", ParquetKind::float32},
    {"double", ParquetKind::float64},
    {"date", ParquetKind::date},
    {"time", ParquetKind::time},
    {"timestamp", ParquetKind::timestamp},
    {"timestamptz", ParquetKind::timestamp},
    {"string", ParquetKind::string},
    {"uuid", ParquetKind::uuid},
    {"binary", ParquetKind::binary},
    {"fixed", ParquetKind::fixed},
    {"decimal", ParquetKind::decimal},
    {"struct", ParquetKind::structure},
    {"list", ParquetKind::list},
    {"map", ParquetKind::map},
};

bool parse_primitive(std::string_view name, Field& field) {
  const auto number = [](std::string_view text) { return whole_number<int>(trim(text)).value_or(-1); };
  if (name.starts_with("fixed[") && name.ends_with(']')) {
    field.kind = Kind::fixed;
    field.length = number(name.substr(6, name.size() - 7));
    return field.length > 0;
  }
  if (const std::size_t comma = name.find(',');
      name.starts_with("decimal(") && name.ends_with(')') && name.contains(',')) {
    field.kind = Kind::decimal;
    field.length = number(name.substr(8, comma - 8));
    field.scale = number(name.substr(comma + 1, name.size() - comma - 2));
    return field.length > 0 && field.length <= max_precision && field.scale >= 0 && field.scale <= field.length;
  }
  field.is_nanos = name == "timestamp_ns" || name == "timestamptz_ns";
  if (field.is_nanos) name.remove_suffix(3);
  for (std::uint8_t index = 0; index < std::to_underlying(Kind::fixed); ++index) {
    field.kind = static_cast<Kind>(index);
    if (kinds[index].first == name) return true;
  }
  return false;
}

Result<void> parse_type(const Json& json, Field& field);

Result<void> add_child(Field& parent, std::string name, const Json& id, const Json& is_required, const Json& type) {
  if (!as_id(id) || !is_required.is_bool())
    return failure(fmt::format("the column {} lacks its id or `required`", printable(name)));
  parent.children.push_back({.id = *as_id(id), .name = std::move(name), .is_required = *is_required.as_bool()});
  return parse_type(type, parent.children.back());
}

Result<void> parse_attributes(const Json& json, Field& field) {
  constexpr std::string_view known[] = {"id", "name", "required", "type", "doc"};
  field.doc = json["doc"].text();
  for (const auto& [key, value] : json.members())
    if (std::ranges::count(known, key) == 0) field.others.add(key, value);
  const auto value = parse_default(field, json["write-default"]);
  if (!value) return failure(fmt::format("the write-default of the column {} is invalid", printable(field.name)));
  field.write_default = *value;
  return {};
}

Result<void> parse_type(const Json& json, Field& field) {
  const std::string& name = json.is_object() ? json["type"].text() : json.text();
  if (name == "struct") {
    for (const Json& child : json["fields"].items()) {
      HW_TRY(add_child(field, child["name"].text(), child["id"], child["required"], child["type"]));
      HW_TRY(parse_attributes(child, field.children.back()));
    }
    return {};
  }
  if (name == "list") {
    field.kind = Kind::list;
    return add_child(field, "element", json["element-id"], json["element-required"], json["element"]);
  }
  if (name == "map") {
    field.kind = Kind::map;
    HW_TRY(add_child(field, "key", json["key-id"], true, json["key"]));
    return add_child(field, "value", json["value-id"], json["value-required"], json["value"]);
  }
  if (parse_primitive(name, field)) return {};
  return failure(fmt::format("the column {} has the unsupported type {}", printable(field.name), printable(name)));
}

Json type_json(const Field& field) {
  if (field.is_primitive()) return field.type_name();
  Json json = Json::object({{"type", field.type_name()}});
  if (field.kind != Kind::structure) {
    for (const Field& child : field.children) {
      json.add(child.name + "-id", child.id);
      json.add(child.name, type_json(child));
      if (child.name != "key") json.add(child.name + "-required", child.is_required);
    }
    return json;
  }
  Json& fields = json.add("fields", Json::array());
  for (const Field& child : field.children) {
    Json& entry = fields.push(Json::object({{"id", child.id}, {"name", child.name}, {"required", child.is_required}}));
    entry.add("type", type_json(child));
    if (!child.doc.empty()) entry.add("doc", child.doc);
    for (const auto& [key, value] : child.others.members()) entry.add(key, value);
  }
  return json;
}

struct ColumnNames {
  std::set<std::string> exact;
  std::map<std::string, const Field*> folded;
};

Result<void> collect_names(const Field& parent, const std::string& prefix, ColumnNames& names) {
  constexpr std::size_t max_bytes = 4096;
  for (const Field& child : parent.children) {
    const std::string name = prefix + child.name;
    if (child.name.empty() || name.size() > max_bytes)
      return failure(fmt::format(
          "the name of a field is empty, or longer than {} bytes including the names of its parent fields", max_bytes));
    if (!names.exact.insert(name).second) return failure(fmt::format("two columns would be named {}", printable(name)));
    const auto [other, is_new] = names.folded.emplace(folded_name(name), &child);
    if (!is_new && (child.id == no_id || other->second->id == no_id)) {
      return failure(
          fmt::format("the columns {} and {} would differ only in letter case; see "
                      "iceberg.tables.schema-case-insensitive",
                      printable(other->second->name), printable(child.name)));
    }
    HW_TRY(collect_names(child, name + '.', names));
  }
  return {};
}

serde::parquet::Node parquet_node(const Field& field) {
  const bool is_decimal = field.kind == Kind::decimal;
  serde::parquet::Node node{.name = field.name,
                            .kind = kinds[std::to_underlying(field.kind)].second,
                            .is_optional = !field.is_required,
                            .field_id = field.id,
                            .precision = is_decimal ? field.length : 0,
                            .scale = field.scale,
                            .length = is_decimal ? 0 : field.length,
                            .unit = field.is_nanos ? serde::parquet::TimeUnit::nanos : serde::parquet::TimeUnit::micros,
                            .is_utc = field.kind == Kind::timestamptz};
  for (const Field& child : field.children) node.children.push_back(parquet_node(child));
  return node;
}

template <class Number>
std::string little_endian(Number number) {
  return {reinterpret_cast<const char*>(&number), sizeof number};
}

template <class Number, class Make>
std::optional<Value> from_little_endian(std::string_view bytes, Make make) {
  Number number = 0;
  if (bytes.size() != sizeof number) return std::nullopt;
  std::memcpy(&number, bytes.data(), sizeof number);
  return make(number);
}

bool is_long(const Field& type) { return type.kind == Kind::int64 || type.kind == Kind::time || type.is_timestamp(); }

}  // namespace

std::optional<std::int32_t> as_id(const Json& json) {
  const std::int64_t number = json.as_int().value_or(-1);
  return number >= 0 && number <= INT32_MAX ? std::optional(static_cast<std::int32_t>(number)) : std::nullopt;
}

std::string Field::type_name() const {
  if (kind == Kind::fixed) return fmt::format("fixed[{}]", length);
  if (kind == Kind::decimal) return fmt::format("decimal({}, {})", length, scale);
  return std::string(kinds[std::to_underlying(kind)].first) + (is_nanos ? "_ns" : "");
}

Result<TableSchema> TableSchema::parse(const Json& json) {
  TableSchema schema{.id = as_id(json["schema-id"]).value_or(0)};
  if (json["type"].text() != "struct") return failure("the schema is not a struct");
  HW_TRY(parse_type(json, schema.root));
  for (const Json& id : json["identifier-field-ids"].items()) schema.identifier_ids.push_back(as_id(id).value_or(0));
  return schema;
}

Json TableSchema::to_json() const {
  Json json = type_json(root);
  json.add("schema-id", id);
  if (!identifier_ids.empty()) json.add("identifier-field-ids", json_array(identifier_ids));
  return json;
}

void assign_ids(Field& root, std::int32_t& last_id) {
  for (Field& child : root.children)
    if (child.id == no_id) child.id = ++last_id;
  for (Field& child : root.children) assign_ids(child, last_id);
}

Result<void> check_names(const Field& root) {
  ColumnNames names;
  return collect_names(root, "", names);
}

std::string folded_name(std::string_view name) {
  std::string folded;
  while (!name.empty()) {
    const std::optional<CodePoint> point = first_code_point(name);
    if (point) {
      append_utf8(folded, unicode::lower_letter(point->value));
    } else {
      folded += name.front();
    }
    name.remove_prefix(point ? point->bytes : 1);
  }
  return folded;
}

std::optional<Field> parse_primitive_type(std::string_view name) {
  Field field;
  return parse_primitive(name, field) ? std::optional(field) : std::nullopt;
}

const Field* find_field(const Field& root, std::string_view name) {
  if (root.kind != Kind::structure) return nullptr;
  for (const Field& child : root.children) {
    if (child.name == name) return &child;
    if (!name.starts_with(child.name + '.')) continue;
    if (const Field* found = find_field(child, name.substr(child.name.size() + 1))) return found;
  }
  return nullptr;
}

std::vector<std::size_t> path_to(const Field& root, std::int32_t id) {
  for (std::size_t index = 0; root.kind == Kind::structure && index < root.children.size(); ++index) {
    if (root.children[index].id == id) return {index};
    std::vector<std::size_t> path = path_to(root.children[index], id);
    if (path.empty()) continue;
    path.insert(path.begin(), index);
    return path;
  }
  return {};
}

serde::parquet::Node to_parquet(const Field& root) {
  serde::parquet::Node node{.name = "table"};
  for (const Field& child : root.children) node.children.push_back(parquet_node(child));
  return node;
}

std::string to_bound(const Field& type, const Value& value) {
  if (type.kind == Kind::boolean) return little_endian(value.as_bool());
  if (type.kind == Kind::int32 || type.kind == Kind::date)
    return little_endian(static_cast<std::int32_t>(value.as_int()));
  if (is_long(type)) return little_endian(value.as_int());
  if (type.kind == Kind::float32) return little_endian(static_cast<float>(value.as_double()));
  if (type.kind == Kind::float64) return little_endian(value.as_double());
  return type.kind == Kind::decimal ? value.as_decimal().to_bytes() : std::string(value.as_string());
}

std::optional<Value> from_bound(const Field& type, std::string_view bytes) {
  if (type.kind == Kind::boolean)
    return from_little_endian<char>(bytes, [](char byte) { return Value::boolean(byte != 0); });
  if (type.kind == Kind::int32 || type.kind == Kind::date) return from_little_endian<std::int32_t>(bytes, Value::int32);
  if (is_long(type)) return from_little_endian<std::int64_t>(bytes, Value::int64);
  if (type.kind == Kind::float32) return from_little_endian<float>(bytes, Value::float32);
  if (type.kind == Kind::float64) return from_little_endian<double>(bytes, Value::float64);
  if (type.kind == Kind::decimal) return serde::Decimal::from_bytes(bytes, type.scale).transform(Value::decimal);
  return type.kind == Kind::string ? Value::string(bytes) : Value::bytes(bytes);
}

}  // namespace highwater::connect::iceberg
