#include "connect/connectors/iceberg/table/evolution.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "connect/api/record.h"
#include "connect/connectors/iceberg/table/logical_types.h"
#include "connect/connectors/iceberg/table/scalars.h"

namespace highwater::connect::iceberg {
namespace {

Field decimal_column(int scale) {
  return {.kind = Kind::decimal, .length = max_precision, .scale = std::clamp(scale, 0, max_precision)};
}

// `type` is no decimal.
Kind kind_of(Type type) {
  constexpr std::pair<Type, Kind> kinds[] = {
      {Type::boolean, Kind::boolean}, {Type::int64, Kind::int64},        {Type::date, Kind::date},
      {Type::time, Kind::time},       {Type::float32, Kind::float32},    {Type::timestamp, Kind::timestamptz},
      {Type::float64, Kind::float64}, {Type::bytes, Kind::binary},       {Type::array, Kind::list},
      {Type::map, Kind::map},         {Type::structure, Kind::structure}};
  for (const auto& [from, to] : kinds)
    if (from == type) return to;
  return serde::is_integer(type) ? Kind::int32 : Kind::string;
}

class Evolution {
 public:
  Evolution(const RowOptions& options, std::span<const std::int32_t> identifier_ids)
      : options_(options), identifier_ids_(identifier_ids) {}

  Field from_schema(const Schema& schema, std::string name) const {
    Field field =
        schema.type() == Type::decimal ? decimal_column(schema.scale()) : Field{.kind = kind_of(schema.type())};
    if (const auto logical = logical_type_of(schema)) field.kind = logical->kind;
    if (field.kind == Kind::time && options_.avoids_time)
      field.kind = schema.type() == Type::string ? Kind::string : Kind::int64;
    if (cdc::is_variable_decimal(schema)) field = options_.variable_decimal_type;
    field.name = std::move(name);
    field.is_required = !schema.is_optional() && !options_.forces_optional;
    if (field.kind == Kind::list) field.children = {from_schema(schema.element(), "element")};
    if (field.kind == Kind::map) {
      field.children = {from_schema(schema.key(), "key"), from_schema(schema.value(), "value")};
      field.children[0].is_required = true;
    }
    if (field.kind == Kind::structure)
      for (const serde::Field& child : schema.fields()) field.children.push_back(from_schema(child.schema, child.name));
    return field;
  }

  void fit_schema(Field& field, const Schema& schema) const {
    if (!schema) return;
    if (schema.is_optional()) make_optional(field);
    if (field.kind == Kind::int32 && schema.type() == Type::int64) field.kind = Kind::int64;
    if (field.kind == Kind::float32 && schema.type() == Type::float64) field.kind = Kind::float64;
    if (field.kind != kind_of(schema.type())) return;
    if (field.kind == Kind::list || field.kind == Kind::map) fit_schema(field.children.back(), item_schema(schema, 1));
    if (field.kind != Kind::structure) return;
    NameIndex names(field, options_);
    for (const serde::Field& child : schema.fields()) {
      if (const auto index = names.find(child.name)) {
        fit_schema(field.children[*index], child.schema);
      } else {
        add(field, names, from_schema(child.schema, child.name));
      }
    }
  }

  void fit_value(Field& field, const Value& value, const Schema& schema) const {
    if (value.is_null()) return make_optional(field);
    if (field.is_primitive()) return promote(field, value, schema);
    if (field.kind == Kind::structure) {
      if (has_members(value, schema)) fit_members(field, value, schema);
    } else if (value.type() == (field.kind == Kind::list ? Type::array : Type::map)) {
      const std::size_t step = field.children.size();  // the keys of a map cannot evolve
      for (std::size_t index = step - 1; index < value.items().size(); index += step)
        fit_value(field.children.back(), value[index], item_schema(schema, index));
    }
  }

 private:
  // Without the fields of structs, which fit_value() adds. `value` is not untyped.
  Field from_value(const Value& value, std::string name) const {
    Field field{.kind = kind_of(value.type())};
    if (value.type() == Type::decimal) field = decimal_column(value.as_decimal().scale());
    if (field.kind == Kind::int32) field.kind = Kind::int64;
    if (field.kind == Kind::float32) field.kind = Kind::float64;
    if (options_.number_type && serde::is_number(value.type())) field = *options_.number_type;
    if (field.kind == Kind::map) field.kind = Kind::structure;
    if (field.kind == Kind::list)
      field.children = {from_value(*std::ranges::find_if_not(value.items(), is_untyped), "element")};
    field.name = std::move(name);
    return field;
  }

  static std::size_t add(Field& parent, NameIndex& names, Field child) {
    child.is_required = false;
    names.add(child.name, parent.children.size());
    parent.children.push_back(std::move(child));
    return parent.children.size() - 1;
  }

  void make_optional(Field& field) const {
    if (!has_identifier(field)) field.is_required = false;
  }

  bool has_identifier(const Field& field) const {
    return std::ranges::count(identifier_ids_, field.id) > 0 ||
           std::ranges::any_of(field.children, [this](const Field& child) { return has_identifier(child); });
  }

  static void promote(Field& field, const Value& value, const Schema& schema) {
    if (to_primitive(field, value, schema)) return;
    Field wider = field;
    if (field.kind == Kind::int32) wider.kind = Kind::int64;
    // A column that does not exist yet may take any type, as for [1, 2.5].
    if (field.kind == Kind::float32 || (field.kind == Kind::int64 && field.id == no_id)) wider.kind = Kind::float64;
    if (field.kind == Kind::decimal) wider.length = max_precision;
    if (to_primitive(wider, value, schema)) field = std::move(wider);
  }

  void fit_members(Field& field, const Value& value, const Schema& schema) const {
    NameIndex names(field, options_);
    std::vector<bool> is_given(field.children.size() + value.size());
    for (std::size_t index = 0; index < value.size(); ++index) {
      const Member member = member_of(value, schema, index);
      auto slot = names.find(member.name);
      if (!slot && (member.schema || !is_untyped(member.value))) {
        const std::string name(member.name);
        slot = add(field, names, member.schema ? from_schema(member.schema, name) : from_value(member.value, name));
      }
      if (!slot) continue;
      is_given[*slot] = true;
      fit_value(field.children[*slot], member.value, member.schema);
    }
    for (std::size_t index = 0; index < field.children.size(); ++index)
      if (!is_given[index] && field.children[index].write_default.is_null()) make_optional(field.children[index]);
  }

  const RowOptions& options_;
  std::span<const std::int32_t> identifier_ids_;
};

}  // namespace

Field columns_for(const TypedValue& record, const RowOptions& options) {
  const Evolution evolution(options, {});
  Field root = record.schema.type() == Type::structure ? evolution.from_schema(record.schema, "") : Field();
  root.is_required = false;
  evolution.fit_value(root, record.value, record.schema);
  return root;
}

void evolve(TableSchema& schema, const TypedValue& record, const RowOptions& options) {
  const Evolution evolution(options, schema.identifier_ids);
  evolution.fit_schema(schema.root, record.schema);
  evolution.fit_value(schema.root, record.value, record.schema);
}

bool can_read(const Field& column, const Field& written) {
  const bool is_promoted = (written.kind == Kind::int32 && column.kind == Kind::int64) ||
                           (written.kind == Kind::float32 && column.kind == Kind::float64);
  const bool fits = column.kind == Kind::decimal
                        ? written.length <= column.length && written.scale == column.scale
                        : written.length == column.length && written.is_nanos == column.is_nanos;
  if ((column.kind != written.kind && !is_promoted) || !fits || (column.is_required && !written.is_required))
    return false;
  return std::ranges::all_of(column.children, [&](const Field& child) {
    const auto found = std::ranges::find(written.children, child.id, &Field::id);
    return found != written.children.end() ? can_read(child, *found)
                                           : !child.is_required || child.others.contains("initial-default");
  });
}

}  // namespace highwater::connect::iceberg
