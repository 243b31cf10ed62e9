// Conversions to and from the types of is_captured_type().
#include <utility>

#include "common/foundation/base/utf8.h"
#include "sql/expression/operand_groups.h"
#include "sql/expression/operators.h"
#include "sql/expression/typed_operands.h"
#include "sql/types/address.h"
#include "sql/types/database_type.h"
#include "sql/types/postgres_json.h"
#include "sql/types/postgres_output.h"

namespace highwater::sql {
namespace {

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
  if (is_address(to)) {
    using enum NetworkAddress::Prefix;
    const std::optional<NetworkAddress> address = NetworkAddress::parse(value.as_string());
    if (!address || (is_cidr(to) && address->bits().find('1', address->prefix_bits) != std::string::npos))
      return refuse(std::string(captured_type_name(to)));
    return Value::string(address->text(is_cidr(to) ? always : unless_whole));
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
  if (from.database_type() == to.database_type() || is_enum(to) || is_citext(to) || is_opaque(to) ||
      (is_jsonb(from) && is_json_text(to)))
    return retyped(node, to.database_type());
  return convert_values(postgres_conversion(node, to.kind(), {}), to,
                        [to](const Value& value) { return captured_value(value, to); });
}

// The boolean or the number in a jsonb.
NodePtr jsonb_scalar_node(const NodePtr& jsonb, const Type& to) {
  const bool is_boolean = to.is(TypeKind::boolean);
  const NodePtr text = convert_values(jsonb, TypeKind::string, [is_boolean](const Value& value) -> Result<Value> {
    if (json_kind(value.as_string()) == (is_boolean ? Json::Kind::boolean : Json::Kind::number)) return value;
    return failure(is_boolean ? "The jsonb is not a boolean" : "The jsonb is not a number");
  });
  const bool is_whole = to.is(TypeKind::integer) || to.is(TypeKind::bigint);
  return is_whole ? postgres_conversion(text, varying_decimal(), {}) : text;
}

std::optional<Type> captured_target(const TypeName& name, const Scope& scope) {
  if (resolve_type(name, scope.types)) return std::nullopt;
  if (scope.rules.enums && scope.rules.enums->contains(name.name)) return scope.rules.enums->at(name.name);
  return captured_type_named(name.name);
}

}  // namespace

SqlResult<NodePtr> typed_conversion(const NodePtr& node, const Type& to) {
  NodePtr converted = to.is(TypeKind::array)
                          ? convert_elements(split_array(node),
                                             captured_value_node(make_column_node(TypeKind::string, 0), to.element()))
                          : captured_value_node(node, to);
  if (node->constant() == nullptr || converted->constant() != nullptr) return converted;
  std::string error;
  BoundExpr(converted).evaluate({}, error);
  return invalid(error + ".");
}

SqlResult<NodePtr> bind_typed_cast(const Expr& cast, const NodePtr& operand, const Scope& scope) {
  const std::string& name = cast.type->name;
  const TimeZone& zone = scope.rules.zone;
  const std::optional<Type> target = captured_target(*cast.type, scope);
  if (is_address(operand->type()) && (name == "TEXT" || name == "VARCHAR")) return address_text_node(operand);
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

NodePtr address_text_node(const NodePtr& address) {
  return map_values(address, TypeKind::string, [](EvalFrame&, const Value& value) {
    const std::optional<NetworkAddress> parsed = NetworkAddress::parse(value.as_string());
    return parsed ? Value::string(parsed->text(NetworkAddress::Prefix::always)) : value;
  });
}

}  // namespace highwater::sql
