// Conversions to and from json, jsonb, uuid and smallint, and to sort keys.
#include <algorithm>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "sql/expression/captured_operands.h"
#include "sql/expression/operators.h"
#include "sql/types/postgres_json.h"
#include "sql/types/postgres_output.h"
#include "sql/types/sort_keys.h"

namespace highwater::sql {
namespace {

// `convert` is not called for NULL. A constant that fails stays an expression.
template <class Convert>
NodePtr converting_node(const NodePtr& operand, const Type& type, Convert convert) {
  if (const Value* constant = operand->constant())
    if (Result<Value> value = constant->is_null() ? Value() : convert(*constant))
      return make_constant(type, std::move(*value));
  return make_node(type, [operand, convert](EvalFrame& frame) {
    const Value value = operand->evaluate(frame);
    if (value.is_null()) return value;
    Result<Value> result = convert(value);
    return result ? frame.charge(std::move(*result)) : frame.fail(result.error().text);
  });
}

Result<Value> captured_value(const Value& value, const Type& to) {
  if (is_smallint(to)) {
    if (std::in_range<std::int16_t>(value.as_int())) return value;
    return failure("The number exceeds SMALLINT");
  }
  const auto refuse = [&](const std::string& target) {
    return failure("Cannot convert '" + printable(value.as_string().substr(0, 80)) + "' to " + target);
  };
  if (is_uuid(to)) {
    if (const std::optional<std::string> uuid = parse_uuid(value.as_string())) return Value::string(*uuid);
    return refuse("UUID");
  }
  const Result<Json> json = parse_json(value.as_string());
  if (!json) return refuse("JSON: " + json.error().text);
  if (!is_jsonb(to)) return value;
  HW_ASSIGN(const std::string text, jsonb_text(*json));
  return Value::string(text);
}

NodePtr captured_value_node(const NodePtr& node, const Type& to) {
  const Type& from = node->type();
  if (from.is(TypeKind::null)) return make_constant(to, {});
  if (from.database_type() == to.database_type() || is_enum(to) || (is_jsonb(from) && is_json_text(to)))
    return retyped(node, to.database_type());
  return converting_node(postgres_conversion(node, to.kind(), {}), to,
                         [to](const Value& value) { return captured_value(value, to); });
}

// The boolean or the number in a jsonb.
NodePtr jsonb_scalar_node(const NodePtr& jsonb, const Type& to) {
  const bool is_boolean = to.is(TypeKind::boolean);
  const NodePtr text = converting_node(jsonb, TypeKind::string, [is_boolean](const Value& value) -> Result<Value> {
    if (json_kind(value.as_string()) == (is_boolean ? Json::Kind::boolean : Json::Kind::number)) return value;
    return failure(is_boolean ? "The jsonb is not a boolean" : "The jsonb is not a number");
  });
  const bool is_whole = to.is(TypeKind::integer) || to.is(TypeKind::bigint);
  return is_whole ? postgres_conversion(text, varying_decimal(), {}) : text;
}

Result<Value> fields_as_sort_keys(Value row, const Type& type) {
  for (std::size_t i = 0; i < row.size(); ++i) {
    if (!has_sort_key(type.fields()[i].type)) continue;
    HW_ASSIGN(row.mutable_items()[i], sort_key_of(row[i], type.fields()[i].type));
  }
  return row;
}

Type sort_key_type() { return Type(TypeKind::string).with_database_type({DatabaseType::Kind::sort_key}); }

void note_enum_order(const Type& type, const ExpressionRules& rules) {
  if (rules.has_ordered_enum && (is_enum(type) || std::ranges::any_of(type.fields(), is_enum, &Type::Field::type)))
    *rules.has_ordered_enum = true;
}

}  // namespace

std::optional<Type> captured_type_named(std::string_view name) {
  if (name == "JSON") return json_text_type();
  if (name == "JSONB") return jsonb_type();
  if (name == "UUID") return uuid_type();
  return name == "SMALLINT" ? std::optional(smallint_type()) : std::nullopt;
}

SqlResult<NodePtr> captured_conversion(const NodePtr& node, const Type& to) {
  NodePtr converted = to.is(TypeKind::array)
                          ? convert_elements(split_array(node),
                                             captured_value_node(make_column_node(TypeKind::string, 0), to.element()))
                          : captured_value_node(node, to);
  if (node->constant() == nullptr || converted->constant() != nullptr) return converted;
  std::string error;
  BoundExpr(converted).evaluate({}, error);
  return invalid(error + ".");
}

SqlResult<NodePtr> bind_captured_cast(const Expr& cast, const NodePtr& operand, const Scope& scope) {
  const std::string& name = cast.type->name;
  const TimeZone& zone = scope.rules.zone;
  const SqlResult<Type> defined = resolve_type(*cast.type, scope.types);
  std::optional<Type> target = defined ? std::nullopt : captured_type_named(name);
  if (defined && is_enum(*defined)) target = *defined;
  if (is_jsonb(operand->type()) && (!target || is_smallint(*target))) {
    HW_ASSIGN(const NodePtr of_null, bind_postgres_cast(cast, make_constant({}, {}), scope));
    const Type& to = of_null->type();
    if (!to.is_numeric() && !to.is(TypeKind::boolean)) return nullptr;
    return bind_postgres_cast(cast, jsonb_scalar_node(operand, to), scope);
  }
  if (!target) return nullptr;
  const Type& from = operand->type();
  if (is_postgres_json(from) && is_json_text(*target))
    return captured_value_node(postgres_conversion(operand, TypeKind::string, zone), *target);
  if (!from.is(TypeKind::null) && !from.is(TypeKind::string) && !(from.is_numeric() && is_smallint(*target)))
    return invalid("Cannot CAST " + from.text() + " to " + name + ".");
  return captured_value_node(operand, *target);
}

NodePtr sort_key_node(const NodePtr& node, const ExpressionRules& rules) {
  const Type& type = node->type();
  note_enum_order(type, rules);
  if (has_sort_key(type))
    return converting_node(node, sort_key_type(), [type](const Value& value) { return sort_key_of(value, type); });
  if (!type.is(TypeKind::structure) || std::ranges::none_of(type.fields(), has_sort_key, &Type::Field::type))
    return node;
  return converting_node(node, type, [type](const Value& row) { return fields_as_sort_keys(row, type); });
}

NodePtr keyed_value_node(const NodePtr& node, const ExpressionRules& rules) {
  const Type& type = node->type();
  note_enum_order(type, rules);
  if (!has_sort_key(type)) return node;
  return converting_node(node, sort_key_type(), [type](const Value& value) { return with_sort_key(value, type); });
}

}  // namespace highwater::sql
