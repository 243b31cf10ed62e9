// Casts to and from the types of PostgreSQL's catalog.
#include <utility>

#include "sql/expression/operators.h"
#include "sql/functions/system_functions.h"

namespace highwater::sql {
namespace {

SqlResult<NodePtr> object_by_name(const NodePtr& name, const Type& to, const SystemFunctions& system) {
  const Oid type = to.database_type().oid;
  // As in PostgreSQL, an unknown constant fails even if no row needs it.
  if (const Value* constant = name->constant(); constant != nullptr && !constant->is_null()) {
    HW_ASSIGN(Value oid, system.find_object(type, constant->as_string()));
    return make_constant(to, std::move(oid));
  }
  return make_node(to, [name, type, &system](EvalFrame& frame) {
    const Value text = name->evaluate(frame);
    if (text.is_null()) return text;
    const SqlResult<Value> oid = system.find_object(type, text.as_string());
    return oid ? *oid : frame.fail(std::string_view(oid.error().text).substr(0, oid.error().text.size() - 1));
  });
}

}  // namespace

SqlResult<NodePtr> bind_system_cast(const NodePtr& operand, const Type& to, const Scope& scope) {
  const Oid type = to.database_type().oid;
  const Type& from = operand->type();
  if (names_object(type) && from.is(TypeKind::string)) return object_by_name(operand, to, *scope.system);
  if (from.is_nested() || !can_cast(from, to)) return invalid("Cannot CAST " + from.text() + " to this type.");
  const NodePtr converted = postgres_conversion(to.is(TypeKind::string) ? with_object_names(operand, scope) : operand,
                                                to.kind(), scope.rules.zone);
  return make_node(to, [converted, type](EvalFrame& frame) {
    const Value value = converted->evaluate(frame);
    if (value.is_null() || type == oids::name) return value;
    if (type == oids::character) {
      const std::string_view first = value.as_string().substr(0, 1);
      return first.empty() || (first[0] & 0x80) == 0 ? Value::string(first) : frame.fail("A \"char\" must be ASCII");
    }
    const bool fits =
        type == oids::int2 ? std::in_range<std::int16_t>(value.as_int()) : std::in_range<Oid>(value.as_int());
    return fits ? value : frame.fail("The number is out of range");
  });
}

NodePtr with_object_names(const NodePtr& operand, const Scope& scope) {
  const std::optional<Oid> type = object_type_of(operand->type());
  if (!type || scope.system == nullptr) return operand;
  return make_node(operand->type().is_nested() ? Type::array(TypeKind::string) : TypeKind::string,
                   [operand, type = *type, system = scope.system](EvalFrame& frame) {
                     return frame.charge(system->with_names(type, operand->evaluate(frame)));
                   });
}

}  // namespace highwater::sql
