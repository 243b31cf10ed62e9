// CAST and `::`, which also accept the type names of other databases.
#include <cmath>

#include "sql/expression/operators.h"
#include "sql/types/postgres_output.h"

namespace highwater::sql {
namespace {

constexpr std::pair<std::string_view, TypeKind> type_synonyms[] = {
    {"BOOL", TypeKind::boolean}, {"SMALLINT", TypeKind::integer},      {"INT4", TypeKind::integer},
    {"INT8", TypeKind::bigint},  {"FLOAT", TypeKind::float64},         {"FLOAT8", TypeKind::float64},
    {"REAL", TypeKind::float64}, {"TEXT", TypeKind::string},           {"JSON", TypeKind::string},
    {"JSONB", TypeKind::string}, {"TIMESTAMPTZ", TypeKind::timestamp}, {"TIMESTAMP_LTZ", TypeKind::timestamp}};

// A custom type comes first, since its name may be older than the synonym.
SqlResult<Type> cast_target(const TypeName& name, const Type& from, const CustomTypes& types) {
  SqlResult<Type> type = resolve_type(name, types);
  if (type) return type;
  if (name.name == "NUMERIC") {
    const bool is_exact = from.is_numeric() && !from.is(TypeKind::float64);
    return is_exact ? Type::decimal(from.precision(), from.scale()) : Type::decimal(38, 9);
  }
  for (const auto& [synonym, kind] : type_synonyms)
    if (name.name == synonym) return Type(kind);
  return type;
}

std::optional<std::int64_t> exact_integer(const Value& number, TypeKind kind, bool rounds) {
  if (kind == TypeKind::decimal) {
    const auto whole = number.as_decimal().with_scale(0, rounds ? serde::Rounding::half_up : serde::Rounding::down);
    return whole ? whole->to_int() : std::nullopt;
  }
  if (kind != TypeKind::float64) return number.as_int();
  const double whole = rounds ? std::nearbyint(number.as_double()) : std::trunc(number.as_double());
  return whole >= -0x1p63 && whole < 0x1p63 ? std::optional(static_cast<std::int64_t>(whole)) : std::nullopt;
}

Value postgres_boolean(const Value& text, EvalFrame& frame) {
  const std::string word = upper_case(trim_controls(text.as_string()));
  if (word == "1" || word == "ON") return Value::boolean(true);
  if (word == "0" || word == "OF" || word == "OFF") return Value::boolean(false);
  const Result<Value> truth = convert(text, TypeKind::string, TypeKind::boolean, Conversion::implicit);
  return truth ? *truth : frame.fail(truth.error().text);
}

// Between BOOLEAN and INTEGER, and from STRING to BOOLEAN. Null for other types.
NodePtr boolean_cast(const NodePtr& operand, TypeKind to) {
  const TypeKind from = operand->type().kind();
  const bool makes_boolean = to == TypeKind::boolean && (from == TypeKind::string || from == TypeKind::integer);
  if (!makes_boolean && (from != TypeKind::boolean || to != TypeKind::integer)) return nullptr;
  return make_node(to, [operand, from](EvalFrame& frame) {
    const Value value = operand->evaluate(frame);
    if (value.is_null()) return value;
    if (from == TypeKind::string) return postgres_boolean(value, frame);
    return from == TypeKind::integer ? Value::boolean(value.as_int() != 0) : Value::int32(value.as_bool() ? 1 : 0);
  });
}

NodePtr postgres_text_cast(const NodePtr& operand) {
  return make_node(TypeKind::string, [operand](EvalFrame& frame) {
    const Value value = operand->evaluate(frame);
    if (value.is_null()) return value;
    std::string text;
    append_postgres_output(text, value, operand->type());
    return Value::string(text);
  });
}

}  // namespace

SqlResult<NodePtr> bind_cast(const Expr& cast, const NodePtr& operand, const CustomTypes& types, Overflow overflow,
                             CastRules rules) {
  const Type& from = operand->type();
  HW_ASSIGN(const Type to, cast_target(*cast.type, from, types));
  if (NodePtr node = rules == CastRules::postgres ? boolean_cast(operand, to.kind()) : nullptr) return node;
  if (!can_cast(from, to)) return invalid("Cannot CAST " + from.text() + " to " + to.text() + ".");
  const bool rounds = !cast.text.empty();
  // CAST(x AS STRING) is ksqlDB's, and keeps its format.
  const bool is_postgres = rules == CastRules::postgres && (rounds || cast.type->name == "TEXT");
  if (is_postgres && to.is(TypeKind::string) && (from.is_temporal() || from.is(TypeKind::float64)))
    return postgres_text_cast(operand);
  const bool narrows = from.is_numeric() && to.is_numeric() && to.kind() <= TypeKind::bigint && from.kind() > to.kind();
  if (!narrows || (!rounds && overflow == Overflow::wrap)) return make_conversion(operand, to, Conversion::cast);
  return make_node(to, [operand, to, rounds](EvalFrame& frame) {
    const Value number = operand->evaluate(frame);
    if (number.is_null()) return number;
    const std::optional<std::int64_t> whole = exact_integer(number, operand->type().kind(), rounds);
    Value result = wrap_integer(to.kind(), static_cast<std::uint64_t>(whole.value_or(0)));
    if (whole == result.as_int()) return result;
    return frame.fail("Cannot convert '" + value_text(number, operand->type()) + "' to " + to.text());
  });
}

}  // namespace highwater::sql
