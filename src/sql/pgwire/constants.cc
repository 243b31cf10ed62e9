#include "sql/pgwire/constants.h"

#include <algorithm>

#include "sql/types/conversion.h"

namespace highwater::sql::pg {
namespace {

Type engine_type(Oid type, const Value& value) {
  if (const PgType* element = find_element(type)) return Type::array(engine_type(element->oid, {}));
  if (type != oids::numeric) return kind_of(type);
  const serde::Decimal number = value.is_null() ? serde::Decimal() : value.as_decimal();
  return Type::decimal(std::max(number.precision(), number.scale()), number.scale());
}

TypeName name_of(const Type& type, Position at) {
  if (type.is(TypeKind::array)) return {.name = "ARRAY", .arguments = {name_of(type.element(), at)}, .position = at};
  if (type.is(TypeKind::decimal))
    return {.name = "DECIMAL", .parameters = {type.precision(), type.scale()}, .position = at};
  return {.name = type.text(), .position = at};
}

ExprPtr make_cast(const ExprPtr& value, TypeName type) {
  return make_expr({.kind = ExprKind::cast,
                    .args = {value},
                    .type = std::make_shared<TypeName>(std::move(type)),
                    .position = value->position});
}

ExprPtr make_string(std::string text, Position at) {
  return make_expr({.kind = ExprKind::string_literal, .text = std::move(text), .position = at});
}

ExprPtr make_array(const Value& array, Oid element, Position at) {
  Expr list{.kind = ExprKind::make_array, .position = at};
  for (const Value& item : array.items()) list.args.push_back(make_constant(item, element, at));
  if (!list.args.empty()) return make_expr(std::move(list));
  // ARRAY[] has no type.
  list.args = {make_constant({}, element, at)};
  const ExprPtr none =
      make_expr({.kind = ExprKind::lambda, .args = {make_literal(ExprKind::boolean_literal, "false")}, .names = {"X"}});
  return make_call("FILTER", {make_expr(std::move(list)), none}, at);
}

}  // namespace

ExprPtr make_tested_constant(const Value& value, Oid type, Position at) {
  if (kind_of(type) != TypeKind::integer || value.is_null()) return make_constant(value, type, at);
  return make_expr({.kind = ExprKind::integer_literal, .text = std::to_string(value.as_int()), .position = at});
}

ExprPtr with_own_type(const ExprPtr& constant, Oid type) {
  const std::string name = type == oids::timestamp ? "TIMESTAMP" : upper_case(type_text(type));
  return make_cast(constant, {.name = name, .position = constant->position});
}

ExprPtr make_constant(const Value& value, Oid type, Position at) {
  if (const PgType* element = find_element(type); element != nullptr && !value.is_null())
    return make_array(value, element->oid, at);
  const Type own = engine_type(type, value);
  const bool is_text = value.type() == serde::Type::string;  // also a timestamp with microseconds
  ExprPtr literal = value.is_null() ? make_expr({.position = at})
                    : is_text       ? make_string(std::string(value.as_string()), at)
                                    : make_string(value_text(value, own) + (type == oids::timestamptz ? "Z" : ""), at);
  // The engine reads such text, or refuses it.
  if (type == oids::json || type == oids::jsonb || (has_binary_text(type) && type != oids::uuid))
    return with_own_type(literal, type);
  if (!value.is_null() && own.is(TypeKind::string)) return literal;
  if (!value.is_null() && own.is(TypeKind::bytes))
    return make_call("TO_BYTES", {literal, make_string("base64", at)}, at);
  if (type != oids::timestamptz && type != oids::float4) return make_cast(literal, name_of(own, at));
  return make_cast(literal, {.name = type == oids::float4 ? "REAL" : "TIMESTAMPTZ", .position = at});
}

}  // namespace highwater::sql::pg
