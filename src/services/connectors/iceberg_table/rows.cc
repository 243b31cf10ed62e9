#include "services/connectors/iceberg_table/rows.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "foundation/base/utf8.h"
#include "http/message.h"
#include "services/connect/api/config.h"
#include "services/connect/api/record.h"
#include "services/connectors/iceberg_table/scalars.h"

namespace highwater::connect::iceberg {
namespace {

void collect_aliases(const Json& mapping, RowOptions& options) {
  for (const Json& field : mapping.items()) {
    if (const auto id = as_id(field["field-id"]))
      for (const Json& name : field["names"].items()) options.aliases[*id].push_back(name.text());
    collect_aliases(field["fields"], options);
  }
}

std::string joined(std::string_view name, const std::string& path) {
  constexpr std::size_t max_name_bytes = 200;
  return printable(name.substr(0, max_name_bytes)) + (path.empty() ? "" : ".") + path;
}

}  // namespace

bool has_members(const Value& value, const Schema& schema) {
  if (value.type() == Type::structure)
    return schema.type() == Type::structure && schema.fields().size() == value.size();
  if (value.type() != Type::map) return false;
  for (std::size_t index = 0; index < value.size(); ++index)
    if (value.key(index).type() != Type::string) return false;
  return true;
}

Member member_of(const Value& value, const Schema& schema, std::size_t index) {
  if (value.type() == Type::map) return {value.key(index).as_string(), value.value(index), item_schema(schema, 1)};
  return {schema.fields()[index].name, value[index], schema.fields()[index].schema};
}

const Schema& item_schema(const Schema& schema, std::size_t index) {
  static const Schema none;
  if (schema.type() == Type::map) return index % 2 == 0 ? schema.key() : schema.value();
  return schema.type() == Type::array ? schema.element() : none;
}

bool is_untyped(const Value& value) {
  if (value.type() != Type::array && value.type() != Type::map) return value.is_null();
  for (std::size_t index = 0; index < value.size(); ++index)
    if (!is_untyped(value.type() == Type::map ? value.value(index) : value[index])) return false;
  return true;
}

void RowOptions::read_name_mapping(const Properties& table_properties) {
  aliases.clear();
  collect_aliases(Json::parse(trimmed_value(table_properties, "schema.name-mapping.default")).value_or(Json()), *this);
}

NameIndex::NameIndex(const Field& parent, const RowOptions& options) : ignores_case_(options.ignores_case) {
  for (std::size_t index = 0; index < parent.children.size(); ++index) add(parent.children[index].name, index);
  for (std::size_t index = 0; index < parent.children.size(); ++index)
    if (const auto found = options.aliases.find(parent.children[index].id); found != options.aliases.end())
      for (const std::string& alias : found->second) add(alias, index);
}

void NameIndex::add(std::string_view name, std::size_t index) {
  exact_.emplace(name, index);
  if (ignores_case_) folded_.emplace(http::to_lower(name), index);
}

std::optional<std::size_t> NameIndex::find(std::string_view name) const {
  if (const auto found = exact_.find(name); found != exact_.end()) return found->second;
  const auto found = ignores_case_ ? folded_.find(http::to_lower(name)) : folded_.end();
  return found == folded_.end() ? std::nullopt : std::optional(found->second);
}

RowConverter::RowConverter(Field root, RowOptions options) : root_(std::move(root)), options_(std::move(options)) {
  index_names(root_);
}

void RowConverter::index_names(const Field& field) {
  if (field.kind == Kind::structure) names_.try_emplace(&field, field, options_);
  for (const Field& child : field.children) index_names(child);
}

Result<Value> RowConverter::convert(const TypedValue& record) const {
  if (!has_members(record.value, record.schema)) return failure("the value is no struct or JSON object");
  Converted row = convert_struct(root_, record.value, record.schema);
  if (!row) return failure(fmt::format("the field {} {}", row.error().path, row.error().reason));
  return std::move(*row);
}

RowConverter::Converted RowConverter::convert(const Field& column, const Value& value, const Schema& schema) const {
  if (value.is_null()) {
    if (!column.is_required) return value;
    return std::unexpected(Mismatch{.reason = "is null, but its column is required"});
  }
  if (column.is_primitive()) {
    if (auto converted = to_primitive(column, value, schema)) return std::move(*converted);
  } else if (column.kind == Kind::structure) {
    if (has_members(value, schema)) return convert_struct(column, value, schema);
  } else if (value.type() == (column.kind == Kind::list ? Type::array : Type::map)) {
    return convert_items(column, value, schema);
  }
  return std::unexpected(Mismatch{.reason = fmt::format("has a value of type {} that its column of type {} cannot hold",
                                                        serde::type_name(value.type()), column.type_name())});
}

RowConverter::Converted RowConverter::convert_struct(const Field& column, const Value& value,
                                                     const Schema& schema) const {
  const std::vector<Field>& children = column.children;
  Value row = Value::container(Type::structure, children.size());
  const std::span<Value> slots = row.mutable_items();
  for (std::size_t index = 0; index < value.size(); ++index) {
    const Member member = member_of(value, schema, index);
    if (member.value.is_null()) continue;
    const auto mismatch = [&](std::string reason, const std::string& path = {}) {
      return std::unexpected(Mismatch{joined(member.name, path), std::move(reason)});
    };
    const bool is_in_place = index < children.size() && children[index].name == member.name;
    const auto slot = is_in_place ? index : names_.at(&column).find(member.name);
    if (!slot) {
      if (options_.ignores_unknown_fields || (!member.schema && is_untyped(member.value))) continue;
      return mismatch("has no column; see iceberg.tables.evolve-schema-enabled and highwater.iceberg.unknown.fields");
    }
    if (!slots[*slot].is_null()) return mismatch("matches the same column as another field");
    Converted converted = convert(children[*slot], member.value, member.schema);
    if (!converted) return mismatch(std::move(converted.error().reason), converted.error().path);
    slots[*slot] = std::move(*converted);
  }
  for (std::size_t index = 0; index < children.size(); ++index)
    if (children[index].is_required && slots[index].is_null())
      return std::unexpected(
          Mismatch{joined(children[index].name, ""), "is null or missing, but its column is required"});
  return row;
}

RowConverter::Converted RowConverter::convert_items(const Field& column, const Value& value,
                                                    const Schema& schema) const {
  std::vector<Value> slots(value.items().size());
  for (std::size_t index = 0; index < slots.size(); ++index) {
    const Field& child = column.children[index % column.children.size()];
    Converted converted = convert(child, value[index], item_schema(schema, index));
    if (!converted)
      return std::unexpected(Mismatch{joined(child.name, converted.error().path), converted.error().reason});
    slots[index] = std::move(*converted);
  }
  if (column.kind == Kind::list) return Value::array(std::move(slots));
  Value map = Value::map(std::move(slots));
  if (map.size() == value.size()) return map;
  return std::unexpected(Mismatch{.reason = "has keys that are equal in the type of its column"});
}

}  // namespace highwater::connect::iceberg
