#include "connect/connectors/iceberg/table/rows.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "connect/api/config.h"
#include "connect/api/record.h"
#include "connect/connectors/iceberg/table/logical_types.h"
#include "connect/connectors/iceberg/table/name_mapping.h"
#include "connect/connectors/iceberg/table/scalars.h"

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

// Whether the column can hold any value of the schema.
bool is_compatible(const Field& column, const Schema& schema) {
  const Type type = schema.type();
  if (!schema || (type == Type::string && column.is_primitive())) return true;
  if (!column.is_primitive()) return column.kind == Kind::structure && type == Type::map;
  if (column.kind == Kind::uuid || column.kind == Kind::binary || column.kind == Kind::fixed)
    return type == Type::bytes;
  if (column.kind == Kind::boolean) return type == Type::boolean;
  if (column.kind == Kind::string) return type != Type::bytes;
  const auto logical = logical_type_of(schema);
  const bool is_time = column.kind == Kind::time;
  if (logical && logical->kind != Kind::int64 && (is_time || column.kind == Kind::date || column.is_timestamp()))
    return (logical->kind == Kind::time) == is_time;
  return serde::is_number(type) || serde::is_temporal(type) || cdc::is_variable_decimal(schema);
}

// Other fields that do not fit are refused by their conversion.
bool changes_text(const Field& column, const Value& value) {
  if (column.kind == Kind::list)
    return std::ranges::any_of(value.items(),
                               [&](const Value& item) { return changes_text(column.children.front(), item); });
  if (value.type() != Type::string) return false;
  if (column.kind == Kind::int32 || column.kind == Kind::int64)
    return cdc::changes_as_number(value, cdc::NumberColumn::integers);
  const bool has_fractions =
      column.kind == Kind::float32 || column.kind == Kind::float64 || column.kind == Kind::decimal;
  return has_fractions && cdc::changes_as_number(value, cdc::NumberColumn::fractions);
}

// As '3.10' in a column with one decimal place.
bool is_respelled(const Value& given, const Value& stored) {
  if (given.type() == Type::array && stored.type() == Type::array)
    return !std::ranges::equal(given.items(), stored.items(), std::not_fn(is_respelled));
  if (given.type() != Type::string) return false;
  if (stored.type() == Type::decimal) return stored.as_decimal().to_string() != given.as_string();
  return serde::is_float(stored.type()) && fmt::format("{}", stored.as_double()) != given.as_string();
}

}  // namespace

bool is_untyped(const Value& value) {
  if (value.type() != Type::array && value.type() != Type::map) return value.is_null();
  for (std::size_t index = 0; index < value.size(); ++index)
    if (!is_untyped(value.type() == Type::map ? value.value(index) : value[index])) return false;
  return true;
}

void RowOptions::read_name_mapping(const Properties& table_properties) {
  aliases.clear();
  collect_aliases(Json::parse(trimmed_value(table_properties, name_mapping_key)).value_or(Json()), *this);
}

NameIndex::NameIndex(const Field& parent, const RowOptions& options) : ignores_case_(options.ignores_case) {
  for (std::size_t index = 0; index < parent.children.size(); ++index) add(parent.children[index].name, index);
  for (std::size_t index = 0; index < parent.children.size(); ++index)
    if (const auto found = options.aliases.find(parent.children[index].id); found != options.aliases.end())
      for (const std::string& alias : found->second) add(alias, index);
}

void NameIndex::add(std::string_view name, std::size_t index) {
  exact_.emplace(name, index);
  if (ignores_case_) folded_.emplace(folded_name(name), index);
}

std::optional<std::size_t> NameIndex::find(std::string_view name) const {
  if (const auto found = exact_.find(name); found != exact_.end()) return found->second;
  const auto found = ignores_case_ ? folded_.find(folded_name(name)) : folded_.end();
  return found == folded_.end() ? std::nullopt : std::optional(found->second);
}

RowConverter::RowConverter(Field root, RowOptions options) : root_(std::move(root)), options_(std::move(options)) {
  index_names(root_);
}

void RowConverter::index_names(const Field& field) {
  if (field.kind == Kind::structure) names_.try_emplace(&field, field, options_);
  for (const Field& child : field.children) index_names(child);
}

Result<Value, RowError> RowConverter::convert(const TypedValue& record, Omissions* omissions) const {
  if (!has_members(record.value, record.schema))
    return std::unexpected(RowError{"the value is not a struct or JSON object"});
  if (omissions != nullptr) omissions->columns.clear();
  if (omissions != nullptr) omissions->respelled.clear();
  Converted row = convert_struct(root_, record.value, record.schema, omissions);
  if (row) return std::move(*row);
  const auto& [path, reason, is_general, is_type] = row.error();
  return std::unexpected(RowError{fmt::format("the field {} {}", path, reason), is_general, is_type ? path : ""});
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
  const bool is_fraction = !schema && serde::is_float(value.type()) && column.kind == Kind::int64;
  return std::unexpected(Mismatch{
      .reason =
          fmt::format("has a value of type {} that its column of type {} cannot hold{}", serde::type_name(value.type()),
                      column.type_name(), is_fraction ? "; for new columns, see highwater.iceberg.number.type" : ""),
      .is_general = !is_compatible(column, schema),
      .is_type = true});
}

std::optional<std::size_t> RowConverter::column_of(const Field& parent, std::string_view name,
                                                   std::size_t index) const {
  const bool is_in_place = index < parent.children.size() && parent.children[index].name == name;
  return is_in_place ? index : names_.at(&parent).find(name);
}

RowConverter::Converted RowConverter::convert_struct(const Field& column, const Value& value, const Schema& schema,
                                                     Omissions* omissions) const {
  Value row = Value::container(Type::structure, column.children.size());
  const std::span<Value> slots = row.mutable_items();
  for (std::size_t index = 0; index < value.size(); ++index) {
    const Member member = member_of(value, schema, index);
    if (member.value.is_null()) continue;
    const auto slot = column_of(column, member.name, index);
    if (!slot) {
      if (options_.ignores_unknown_fields || (!member.schema && is_untyped(member.value))) continue;
      return std::unexpected(Mismatch{joined(member.name, ""),
                                      "has no column; add it, or set iceberg.tables.evolve-schema-enabled=true",
                                      value.type() == Type::structure});
    }
    if (!slots[*slot].is_null())
      return std::unexpected(Mismatch{joined(member.name, ""), "matches the same column as another field"});
    if (omissions != nullptr && std::ranges::binary_search(omissions->members, index)) {
      omissions->columns.push_back(*slot);
      continue;
    }
    Converted converted = convert(column.children[*slot], member.value, member.schema);
    if (converted && omissions != nullptr && omissions->is_captured &&
        changes_text(column.children[*slot], member.value)) {
      return std::unexpected(
          Mismatch{.path = joined(member.name, ""),
                   .reason = fmt::format("has a string that its column of type {} cannot store unchanged",
                                         column.children[*slot].type_name()),
                   .is_general = true,
                   .is_type = true});
    }
    if (!converted) {
      converted.error().path = joined(member.name, converted.error().path);
      return converted;
    }
    if (omissions != nullptr && omissions->is_captured && is_respelled(member.value, *converted))
      omissions->respelled.emplace_back(member.name);
    slots[*slot] = std::move(*converted);
  }
  return fill_missing(column, std::move(row), value, schema, omissions);
}

// A default stands for a missing field, but not for a null.
RowConverter::Converted RowConverter::fill_missing(const Field& column, Value row, const Value& value,
                                                   const Schema& schema, const Omissions* omissions) const {
  const std::span<Value> slots = row.mutable_items();
  std::vector<bool> is_given;
  for (std::size_t slot = 0; slot < slots.size(); ++slot) {
    const Field& child = column.children[slot];
    if (!slots[slot].is_null() || (!child.is_required && child.write_default.is_null())) continue;
    if (omissions != nullptr && std::ranges::count(omissions->columns, slot) > 0) continue;
    if (is_given.empty()) {
      is_given.resize(slots.size());
      for (std::size_t index = 0; index < value.size(); ++index)
        if (const auto found = column_of(column, member_of(value, schema, index).name, index)) is_given[*found] = true;
    }
    if (!is_given[slot]) slots[slot] = child.write_default;
    if (child.is_required && slots[slot].is_null()) {
      return std::unexpected(Mismatch{joined(child.name, ""), "is null or missing, but its column is required",
                                      !is_given[slot] && value.type() == Type::structure});
    }
  }
  return row;
}

RowConverter::Converted RowConverter::convert_items(const Field& column, const Value& value,
                                                    const Schema& schema) const {
  std::vector<Value> slots(value.items().size());
  for (std::size_t index = 0; index < slots.size(); ++index) {
    const Field& child = column.children[index % column.children.size()];
    Converted converted = convert(child, value[index], item_schema(schema, index));
    if (!converted) {
      converted.error().path = joined(child.name, converted.error().path);
      return converted;
    }
    slots[index] = std::move(*converted);
  }
  if (column.kind == Kind::list) return Value::array(std::move(slots));
  Value map = Value::map(std::move(slots));
  if (map.size() == value.size()) return map;
  return std::unexpected(Mismatch{.reason = "has map keys that become equal when converted to the column's type"});
}

}  // namespace highwater::connect::iceberg
