// CAST and `::`, which also accept the type names of other databases.
#include <algorithm>
#include <cmath>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "serde/datetime/calendar.h"
#include "sql/expression/intervals.h"
#include "sql/expression/operand_groups.h"
#include "sql/expression/operators.h"
#include "sql/expression/time_precision.h"
#include "sql/expression/typed_operands.h"
#include "sql/functions/postgres_numbers.h"
#include "sql/syntax/parser.h"
#include "sql/types/array_text.h"
#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"
#include "sql/types/microseconds.h"
#include "sql/types/postgres_output.h"
#include "sql/types/scales.h"
#include "sql/types/system_type.h"

namespace highwater::sql {
namespace {

constexpr std::pair<std::string_view, TypeKind> type_synonyms[] = {{"BOOL", TypeKind::boolean},
                                                                   {"SMALLINT", TypeKind::integer},
                                                                   {"INT4", TypeKind::integer},
                                                                   {"INT8", TypeKind::bigint},
                                                                   {"FLOAT", TypeKind::float64},
                                                                   {"FLOAT8", TypeKind::float64},
                                                                   {"REAL", TypeKind::float64},
                                                                   {"TEXT", TypeKind::string},
                                                                   {"JSON", TypeKind::string},
                                                                   {"JSONB", TypeKind::string},
                                                                   {"UUID", TypeKind::string},
                                                                   {"TIMESTAMPTZ", TypeKind::timestamp},
                                                                   {"TIMESTAMP_LTZ", TypeKind::timestamp},
                                                                   {"TIMESTAMP WITH TIME ZONE", TypeKind::timestamp}};

// See cast_to_numeric().
bool is_planned_numeric(const TypeName& name) { return name.name == "NUMERIC" && name.parameters.size() == 2; }

// A custom type comes first, since its name may be older than the synonym.
SqlResult<Type> cast_target(const TypeName& name, const Type& from, const CustomTypes& types) {
  if (is_planned_numeric(name))
    return varying_decimal(static_cast<int>(name.parameters[0] - name.parameters[1]),
                           static_cast<int>(name.parameters[1]));
  SqlResult<Type> type = resolve_type(name, types);
  if (type) return type;
  if (name.name == "NUMERIC") {
    const bool is_exact = from.is_numeric() && !from.is(TypeKind::float64);
    return is_exact ? Type::decimal(from.precision(), from.scale()) : Type::decimal(38, 9);
  }
  for (const auto& [synonym, kind] : type_synonyms)
    if (name.name == synonym)
      return kind == TypeKind::timestamp && name.parameters > std::vector<std::int64_t>{3} ? Type::in_microseconds(kind)
                                                                                           : Type(kind);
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

// -- With PostgreSQL's types --

// A time without a written precision keeps all digits of its operand.
Type with_written_precision(const Type& to, const TypeName& name, const Type& from) {
  if (!to.is_temporal()) return to;
  const bool has_more =
      name.parameters.empty() ? from.has_microseconds() || from.is(TypeKind::string) : name.parameters[0] > 3;
  return has_more ? with_microseconds(to) : to;
}

SqlResult<Type> postgres_target(const TypeName& name, const Type& from, const CustomTypes& types) {
  if (is_planned_numeric(name)) return cast_target(name, from, types);
  if (SqlResult<Type> type = resolve_type(name, types)) {
    const bool stays_in_utc = from.is(TypeKind::timestamp) && !from.database_type().is_computable();
    return type->is(TypeKind::timestamp) && !stays_in_utc ? local_time_type() : *type;
  }
  if (name.name == "INTERVAL") return duration_type();
  if (name.name == "BYTEA") return Type(TypeKind::bytes);
  if (name.name == "REAL" || name.name == "FLOAT4") return real_type();
  if (name.name == "NUMERIC" && from.is(TypeKind::decimal)) return from;
  if (name.name == "NUMERIC" && !from.is(TypeKind::integer) && !from.is(TypeKind::bigint)) return varying_decimal();
  HW_ASSIGN(const Type type, cast_target(name, from, types));
  return type.is(TypeKind::timestamp) ? instant_type() : type;
}

std::optional<Value> narrowed_to_real(double number) {
  const double real = static_cast<float>(number);
  if (std::isinf(real) != std::isinf(number) || (real == 0) != (number == 0)) return std::nullopt;
  return Value::float64(real);
}

std::optional<Value> read_postgres_text(const Value& value, const Type& to, const TimeZone& zone) {
  std::string_view text = trim_controls(value.as_string());
  if (to.is_temporal()) return parse_postgres_time(text, to, zone);
  if (is_duration(to)) {
    const SqlResult<ExprPtr> interval = parse_expression("INTERVAL " + quote_string(text));
    return interval ? fixed_interval(**interval).transform(Value::int64) : std::nullopt;
  }
  if (!to.is(TypeKind::float64)) {
    Result<Value> number = convert(value, TypeKind::string, to, Conversion::cast);
    return number ? std::optional(std::move(*number)) : std::nullopt;
  }
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  const std::optional<double> number = whole_number<double>(text);
  return is_real(to) ? number.and_then(narrowed_to_real) : number.transform(Value::float64);
}

// PostgreSQL counts from the year 2000, and rounds halves away from there.
Microseconds half_step(Microseconds time, int step, const Type& type) {
  return (step / 2) - (type.is(TypeKind::timestamp) && time < 946'684'800'000'000 ? 1 : 0);
}

// For a written precision between milliseconds and microseconds.
NodePtr rounded_time_node(const NodePtr& time, const TypeName& name) {
  const Type type = time->type();
  const std::int64_t digits = name.parameters.empty() ? 6 : name.parameters[0];
  if (!type.has_microseconds() || (digits != 4 && digits != 5)) return time;
  return map_values(time, type, [type, step = digits == 4 ? 100 : 10](EvalFrame&, const Value& value) {
    const Microseconds later = value.as_int() + half_step(value.as_int(), step, type);
    return time_value(later - (((later % step) + step) % step), type).value_or(value);
  });
}

std::optional<Value> converted_time(const Value& value, const Type& from, const Type& to, const TimeZone& zone) {
  auto [time, microseconds] = time_of(value);
  if (is_instant(to) && (from.is(TypeKind::date) || is_local_time(from))) time = instant_of(time, zone);
  if (is_instant(from) && !is_instant(to)) time = zone.to_local(time);
  if (to.is(TypeKind::date)) {
    Result<Value> date = convert(Value::timestamp(time), TypeKind::timestamp, to, Conversion::cast);
    return date ? std::optional(std::move(*date)) : std::nullopt;
  }
  if (to.is(TypeKind::time) && !from.is(TypeKind::time)) time = datetime::floor_mod(time, datetime::ms_per_day);
  const Microseconds exact = PreciseTime{time, microseconds}.total();
  return time_value(exact + (to.has_microseconds() ? 0 : half_step(exact, 1000, to)), to);
}

std::optional<Value> converted_number(Value value, const Type& from, const Type& to) {
  if (to.is(TypeKind::float64))
    return is_real(to) ? narrowed_to_real(value.as_double()) : Value::float64(value.as_double());
  if (!to.is(TypeKind::decimal)) {
    const std::optional<std::int64_t> whole = exact_integer(value, from.kind(), true);
    Value result = wrap_integer(to.kind(), static_cast<std::uint64_t>(whole.value_or(0)));
    return whole == result.as_int() ? std::optional(std::move(result)) : std::nullopt;
  }
  const std::optional<serde::Decimal> number =
      from.is(TypeKind::float64) ? decimal_of_float(value.as_double(), from) : value.as_decimal();
  return number ? decimal_value(*number, to, serde::Rounding::half_up) : std::nullopt;
}

// The target is primitive, and the value is not NULL.
std::optional<Value> postgres_value(const Value& value, const Type& from, const Type& to, const TimeZone& zone) {
  if (to.is(TypeKind::string)) {
    std::string text;
    append_typed_output(text, value, from, zone);
    return Value::string(text);
  }
  if (from.is(TypeKind::string)) return read_postgres_text(value, to, zone);
  return from.is_temporal() ? converted_time(value, from, to, zone) : converted_number(value, from, to);
}

bool keeps_values(const Type& from, const Type& to, const TimeZone& zone) {
  if (!from.has_form_of(to) || (is_real(to) && !is_real(from)) || (has_varying_scale(from) && !has_varying_scale(to)))
    return false;
  const bool changes_zone = is_instant(from) ? is_local_time(to) : is_local_time(from) && is_instant(to);
  return !changes_zone || zone.id() == "UTC";
}

NodePtr evaluated_if_constant(const NodePtr& node, const NodePtr& operand) {
  if (operand->constant() == nullptr) return node;
  std::string error;
  EvalFrame frame{.error = error};
  Value value = node->evaluate(frame);
  return error.empty() ? make_constant(node->type(), std::move(value)) : node;
}

NodePtr checked_smallint(const NodePtr& number) {
  return make_node(TypeKind::integer, [number](EvalFrame& frame) {
    const Value value = number->evaluate(frame);
    const bool fits = value.as_int() >= INT16_MIN && value.as_int() <= INT16_MAX;
    return value.is_null() || fits ? value : frame.fail("The number exceeds SMALLINT");
  });
}

SqlResult<NodePtr> bind_array_cast(const Expr& cast, const NodePtr& operand, const Scope& scope) {
  NodePtr array = operand->type().is(TypeKind::string) ? split_array(operand) : operand;
  if (array->type().is(TypeKind::null)) array = make_constant(Type::array({}), {});
  if (!is_plain_array(array->type())) return invalid("Cannot CAST " + array->type().text() + " to an array.");
  const Type& from = array->type().element();
  Expr of_element = cast;
  of_element.type = std::make_shared<TypeName>(cast.type->arguments[0]);
  HW_ASSIGN(const NodePtr element, bind_postgres_cast(of_element, make_column_node(from, 0), scope));
  // It keeps its subscripts.
  const bool is_alike = element->type() == from && !object_type_of(element->type());
  return is_vector(array->type()) && is_alike ? array : convert_elements(array, element);
}

}  // namespace

NodePtr convert_elements(const NodePtr& array, const NodePtr& conversion) {
  const NodePtr node = make_node(Type::array(conversion->type()), [array, conversion](EvalFrame& frame) {
    Value result = array->evaluate(frame);
    if (result.is_null()) return result;
    for (Value& item : result.mutable_items()) {
      EvalFrame inner{.row = {&item, 1}, .error = frame.error};
      item = conversion->evaluate(inner);
    }
    return frame.charge(std::move(result));
  });
  return evaluated_if_constant(node, array);
}

NodePtr split_array(const NodePtr& text) {
  const NodePtr node = make_node(Type::array(TypeKind::string), [text](EvalFrame& frame) {
    const Value value = text->evaluate(frame);
    if (value.is_null()) return value;
    std::optional<std::vector<Value>> items = split_array_text(value.as_string());
    return items ? frame.charge(Value::array(std::move(*items))) : frame.fail("Write an array as in '{1,2}'");
  });
  return evaluated_if_constant(node, text);
}

NodePtr retyped(const NodePtr& node, DatabaseType type) {
  if (node->type().database_type() == type) return node;
  const Type result = node->type().with_database_type(type);
  if (node->constant() != nullptr) return make_constant(result, *node->constant());
  if (node->column()) return make_column_node(result, *node->column());
  return make_node(result, [node](EvalFrame& frame) { return node->evaluate(frame); });
}

NodePtr postgres_conversion(const NodePtr& node, const Type& to, const TimeZone& zone) {
  const Type& from = node->type();
  if (from.is(TypeKind::null)) return make_constant(to, {});
  if (is_calendar_interval(to)) return to_calendar_interval(node);
  if (keeps_values(from, to, zone)) return retyped(node, to.database_type());
  if (is_precise_time(to) && !is_precise_time(from))
    return as_precise_time(postgres_conversion(node, with_microseconds(to), zone));
  if (from.is(TypeKind::string) && is_plain_array(to))
    return convert_elements(split_array(node), postgres_conversion(make_column_node(from, 0), to.element(), zone));
  if ((is_postgres_json(from) && !to.is(TypeKind::string)) || to.is_nested())
    return make_conversion(node, to, Conversion::cast);
  if (const NodePtr truth = boolean_cast(node, to.kind())) return evaluated_if_constant(truth, node);
  const NodePtr converted = make_node(to, [node, to, zone](EvalFrame& frame) {
    const Value value = node->evaluate(frame);
    if (value.is_null()) return value;
    if (std::optional<Value> result = postgres_value(value, node->type(), to, zone))
      return frame.charge(std::move(*result));
    return frame.fail("Cannot convert '" + printable(value_text(value, node->type()).substr(0, 80)) + "' to " +
                      (is_duration(to) ? "an INTERVAL without months" : to.text()));
  });
  return evaluated_if_constant(converted, node);
}

SqlResult<NodePtr> bind_postgres_cast(const Expr& cast, const NodePtr& operand, const Scope& scope) {
  const Type& from = operand->type();
  const std::string& name = cast.type->name;
  const TimeZone& zone = scope.rules.zone;
  if (name == "[]" && !cast.type->arguments.empty()) return bind_array_cast(cast, operand, scope);
  if (const std::optional<Type> system = scope.system != nullptr ? find_system_type(name) : std::nullopt;
      system && !resolve_type(*cast.type, scope.types))
    return bind_system_cast(operand, *system, scope);
  if (scope.rules.has_captured_types()) {
    if (SqlResult<NodePtr> node = bind_typed_cast(cast, operand, scope); !node || *node) return node;
  }
  if (name == "JSON" && is_postgres_json(from) && !resolve_type(*cast.type, scope.types)) return operand;
  if (scope.rules.calendar_intervals && !(name == "INTERVAL" && resolve_type(*cast.type, scope.types)))
    if (NodePtr node = bind_interval_cast(name, operand)) return node;
  HW_ASSIGN(Type to, postgres_target(*cast.type, from, scope.types));
  to = with_written_precision(to, *cast.type, from);
  if (to.is(TypeKind::string) && object_type_of(from))
    return postgres_conversion(with_object_names(operand, scope), to, zone);
  if (name == "NUMERIC" && !is_planned_numeric(*cast.type) && from.is(TypeKind::string) &&
      operand->constant() != nullptr) {
    const NodePtr number = operand->constant()->is_null() ? nullptr : number_literal(operand->constant()->as_string());
    if (number) to = Type::decimal(number->type().precision(), number->type().scale());
  }
  if (from.is(TypeKind::bytes) && to.is(TypeKind::string)) return postgres_conversion(operand, to, zone);
  const bool is_allowed = is_duration(to) ? is_duration(from) || from.is(TypeKind::string) || from.is(TypeKind::null)
                                          : can_cast(from, to) || boolean_cast(operand, to.kind());
  if (!is_allowed) return invalid("Cannot CAST " + from.text() + " to " + (is_duration(to) ? name : to.text()) + ".");
  if (to.is(TypeKind::string) && !from.is(TypeKind::string) &&
      (from.is(TypeKind::boolean) || (name == "STRING" && (cast.text.empty() || from.is_nested()))))
    return make_conversion(operand, to, Conversion::cast);
  const NodePtr node = rounded_time_node(postgres_conversion(operand, to, zone), *cast.type);
  return name == "SMALLINT" && to.is(TypeKind::integer) ? checked_smallint(node) : node;
}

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
