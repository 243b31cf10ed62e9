#include "sql/expression/postgres_operands.h"

#include <algorithm>
#include <charconv>
#include <numeric>

#include "sql/expression/operand_groups.h"
#include "sql/expression/operators.h"
#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"
#include "sql/types/microseconds.h"
#include "sql/types/postgres_output.h"
#include "sql/types/system_type.h"

namespace highwater::sql {
namespace {

// Among operands that must agree, the type with the highest rank prevails.
int rank_of(const Type& type) {
  if (is_instant(type)) return 7;
  if (type.is(TypeKind::timestamp)) return is_local_time(type) ? 5 : 6;
  if (type.is(TypeKind::float64)) return is_real(type) ? 5 : 6;
  if (type.is(TypeKind::decimal)) return has_varying_scale(type) ? 4 : 3;
  if (type.is(TypeKind::null)) return 0;
  return is_duration(type) ? 1 : 2;
}

// Turns -0 into 0, for operators that compare the bits of values.
NodePtr without_signed_zero(const NodePtr& number) {
  const auto unsigned_zero = [](const Value& it) { return it.is_null() ? it : Value::float64(it.as_double() + 0.0); };
  if (number->constant() != nullptr) return make_constant(number->type(), unsigned_zero(*number->constant()));
  return make_node(number->type(), [=](EvalFrame& frame) { return unsigned_zero(number->evaluate(frame)); });
}

NodePtr checked_like_pattern(const NodePtr& pattern, const std::string& escape) {
  const auto is_valid = [escape](const Value& value) {
    bool is_escaped = false;
    for (std::string_view rest = value.as_string(); !escape.empty() && rest.ends_with(escape); is_escaped = !is_escaped)
      rest.remove_suffix(escape.size());
    return !is_escaped;
  };
  if (const Value* constant = pattern->constant(); constant != nullptr && (constant->is_null() || is_valid(*constant)))
    return pattern;
  return make_node(pattern->type(), [=](EvalFrame& frame) {
    const Value value = pattern->evaluate(frame);
    return value.is_null() || is_valid(value) ? value
                                              : frame.fail("A LIKE pattern cannot end with its escape character");
  });
}

// 1 or -1 for the literal of an infinite time, also with a cast.
int infinity_in(const Expr& expr, const Type& type) {
  const Expr& literal = expr.kind == ExprKind::cast && type.is_temporal() ? *expr.args[0] : expr;
  return literal.kind == ExprKind::string_literal ? sign_of_infinity(literal.text) : 0;
}

// The form in which drivers quote a bytea.
std::optional<Value> hex_literal(std::string_view text) {
  if (!text.starts_with("\\x") || text.size() % 2 != 0) return std::nullopt;
  std::string bytes;
  for (text.remove_prefix(2); !text.empty(); text.remove_prefix(2)) {
    std::uint8_t byte = 0;
    const std::string_view digits = text.substr(0, 2);
    if (std::from_chars(digits.begin(), digits.end(), byte, 16).ptr != digits.end()) return std::nullopt;
    bytes += static_cast<char>(byte);
  }
  return Value::bytes(bytes);
}

class OperandAdapter {
 public:
  OperandAdapter(const Expr& expr, Nodes& operands, const TimeZone& zone)
      : expr_(expr), operands_(operands), zone_(zone), all_(operands.size()) {
    std::iota(all_.begin(), all_.end(), 0);
  }

  SqlResult<DatabaseType> adapt() {
    const ExprKind kind = expr_.kind;
    if (kind == ExprKind::call) return adapt_call();
    if (kind == ExprKind::searched_case || kind == ExprKind::simple_case) return adapt_case();
    if (kind == ExprKind::arithmetic || kind == ExprKind::sign) drop_system_types();
    if (kind == ExprKind::arithmetic) HW_TRY(adapt_arithmetic());
    if (kind == ExprKind::like && type_at(1).is(TypeKind::string))
      operands_[1] = checked_like_pattern(operands_[1], expr_.names.empty() ? "\\" : expr_.text);
    if (kind == ExprKind::make_array) return unify(all_, Reals::prevail);
    if (kind == ExprKind::comparison || kind == ExprKind::between) HW_TRY(adapt_comparison());
    if (kind == ExprKind::is_distinct || kind == ExprKind::in_list) {
      HW_TRY(unify(all_, all_.size() > 2 ? Reals::prevail : Reals::widen));
      unsign_zeros();
    }
    return DatabaseType();
  }

 private:
  // A comparison takes a real and an exact number as doubles, whereas a list of them becomes reals.
  enum class Reals : std::uint8_t { widen, prevail };

  const Type& type_at(std::size_t index) const { return operands_[index]->type(); }
  bool is_quoted(std::size_t index) const {
    return expr_.args[index]->kind == ExprKind::string_literal && type_at(index).is(TypeKind::string);
  }
  void convert_to(std::size_t index, const Type& type) {
    operands_[index] = postgres_conversion(operands_[index], type, zone_);
  }

  void unsign_zeros() {
    for (NodePtr& operand : operands_)
      if (operand->type().is(TypeKind::float64)) operand = without_signed_zero(operand);
  }

  void take_only_nulls_as_text(const OperandIndexes& group) {
    if (!std::ranges::all_of(group, [&](std::size_t index) { return type_at(index).is(TypeKind::null); })) return;
    for (const std::size_t index : group) convert_to(index, TypeKind::string);
  }

  // A computed value may exceed such a type.
  void drop_system_types() {
    for (NodePtr& operand : operands_)
      if (is_system_type(operand->type()) && !operand->type().is_nested()) operand = retyped(operand, {});
  }

  SqlResult<void> adapt_comparison() {
    take_only_nulls_as_text(all_);
    OperandIndexes finite;
    for (const std::size_t index : all_)
      if (infinity_in(*expr_.args[index], type_at(index)) == 0) finite.push_back(index);
    const auto is_dated = [&](std::size_t index) {
      return type_at(index).is(TypeKind::date) || type_at(index).is(TypeKind::timestamp);
    };
    if (std::ranges::none_of(finite, is_dated)) finite = all_;
    HW_TRY(unify(finite, Reals::widen));
    for (const std::size_t index : all_) {
      if (std::ranges::count(finite, index) > 0) continue;
      const Type type = type_at(*std::ranges::find_if(finite, is_dated));
      const std::int64_t sign = infinity_in(*expr_.args[index], type_at(index));
      const serde::Type unit = type.has_microseconds() ? serde::Type::int64 : serde::Type::timestamp;
      operands_[index] = make_constant(
          type, type.is(TypeKind::date) ? Value::date(sign * INT32_MAX) : Value::integer(unit, sign * INT64_MAX));
    }
    return {};
  }

  SqlResult<void> read_literal(std::size_t index, const Type& type) {
    const Expr& literal = *expr_.args[index];
    if (type.is(TypeKind::array) && !type.element().is_nested())
      convert_to(index, type.element().is(TypeKind::decimal) ? quoted_array_type(type.element()) : type);
    if (const std::optional<Value> bytes = type.is(TypeKind::bytes) ? hex_literal(literal.text) : std::nullopt)
      operands_[index] = make_constant(TypeKind::bytes, *bytes);
    if (type.is_temporal() || is_duration(type) || type.is(TypeKind::boolean) || type.is(TypeKind::float64)) {
      convert_to(index, type);
      if (operands_[index]->constant() != nullptr) return {};
      return invalid("Cannot convert " + quote_string(literal.text.substr(0, 80)) + " to " +
                         (is_duration(type) ? "an INTERVAL without months" : type.text()) + ".",
                     literal.position);
    }
    if (const NodePtr number = type.is_numeric() ? number_literal(trim_controls(literal.text)) : nullptr)
      operands_[index] = number;
    return {};
  }

  SqlResult<DatabaseType> unify(const OperandIndexes& group, Reals reals) {
    Type common;
    for (const std::size_t index : group)
      if (!is_quoted(index) && rank_of(type_at(index)) > rank_of(common)) common = type_at(index);
    const auto has_microseconds = [&](std::size_t index) {
      return is_quoted(index) ? rounded_microseconds_in(expr_.args[index]->text) != 0
                              : type_at(index).has_microseconds();
    };
    if (common.is_temporal() && std::ranges::any_of(group, has_microseconds)) common = with_microseconds(common);
    for (const std::size_t index : group) {
      if (is_quoted(index)) HW_TRY(read_literal(index, common));
      const Type type = type_at(index);
      const bool is_time = type.is(TypeKind::date) || (type.is(TypeKind::timestamp) && is_instant(common));
      if (!is_time && type.kind() == common.kind() && common.has_microseconds())
        convert_to(index, with_microseconds(type));
      if ((is_time && common.is(TypeKind::timestamp)) ||
          (is_real(common) && reals == Reals::prevail && type.is_numeric()))
        convert_to(index, common);
    }
    // The value of each operand must fit a system type.
    const auto fits = [&](std::size_t index) {
      if (!is_quoted(index))
        return type_at(index).is(TypeKind::null) || type_at(index).database_type() == common.database_type();
      return common.database_type().oid != oids::character || expr_.args[index]->text.size() <= 1;
    };
    if (common.database_type().oid != 0 && !std::ranges::all_of(group, fits)) return DatabaseType();
    if (expr_.kind == ExprKind::make_array && is_vector(common)) return DatabaseType();
    return common.database_type().is_computable() ? common.database_type() : DatabaseType();
  }

  SqlResult<DatabaseType> adapt_case() {
    const auto [tests, results] = operand_groups(expr_, all_.size());
    take_only_nulls_as_text(results);
    HW_TRY(unify(tests, Reals::widen));
    return unify(results, Reals::prevail);
  }

  SqlResult<void> adapt_arithmetic() {
    for (const std::size_t index : all_) {
      const Type other = type_at(1 - index);
      if (!is_quoted(index)) continue;
      if (is_real(other)) HW_TRY(read_literal(index, other));
      if (expr_.text == "+" && other.is_temporal()) HW_TRY(read_literal(index, duration_type()));
      if (expr_.text == "-" && other.is_temporal())
        HW_TRY(read_literal(index,
                            rounded_microseconds_in(expr_.args[index]->text) != 0 ? with_microseconds(other) : other));
      if ((expr_.text == "+" || expr_.text == "-") && is_duration(other)) HW_TRY(read_literal(index, other));
    }
    if (type_at(0).is_temporal() && type_at(1).is_temporal()) HW_TRY(unify(all_, Reals::widen));
    return {};
  }

  // `||` writes a boolean as a cast does, and joins bytes to bytes.
  void convert_to_text() {
    const bool is_operator = !expr_.names.empty();
    const auto is_of = [&](TypeKind kind) {
      return [this, kind](std::size_t index) { return type_at(index).is(kind); };
    };
    if (is_operator && std::ranges::none_of(all_, is_of(TypeKind::string))) return;
    for (const std::size_t index : all_) {
      if (is_operator && type_at(index).is(TypeKind::boolean))
        operands_[index] = make_conversion(operands_[index], TypeKind::string, Conversion::cast);
      const bool stays = type_at(index).is_nested() || type_at(index).is(TypeKind::string) ||
                         (is_operator && type_at(index).is(TypeKind::bytes));
      if (!stays) convert_to(index, TypeKind::string);
    }
  }

  // PostgreSQL takes two dates for instants.
  SqlResult<DatabaseType> unify_times(std::size_t first, std::size_t second) {
    HW_ASSIGN(const DatabaseType type, unify({first, second}, Reals::widen));
    if (!type_at(first).is(TypeKind::date) || !type_at(second).is(TypeKind::date)) return type;
    for (const std::size_t index : {first, second}) convert_to(index, instant_type());
    return instant_type().database_type();
  }

  SqlResult<DatabaseType> adapt_call() {
    const std::string& name = expr_.text;
    if (name == "COALESCE" || name == "IFNULL" || name == "GREATEST" || name == "LEAST")
      return unify(all_, Reals::prevail);
    if (name != "NULLIF" && name != "JSON_BUILD_OBJECT") drop_system_types();
    if (name == "SERIES_ARRAY" && all_.size() >= 3 && (type_at(0).is_temporal() || type_at(1).is_temporal())) {
      if (is_quoted(2)) HW_TRY(read_literal(2, duration_type()));
      return unify_times(0, 1);
    }
    if (name == "DATE_PART" && all_.size() == 3) HW_TRY(unify_times(1, 2));
    if (name == "DATE_TRUNC" && all_.size() == 3 && is_quoted(1)) HW_TRY(read_literal(1, instant_type()));
    if (name.starts_with("JSON_GET") && !all_.empty() && is_postgres_json(type_at(0))) convert_to(0, TypeKind::string);
    if (name == "DATE_BIN" && all_.size() == 3) return unify({1, 2}, Reals::widen);
    if ((name == "TIMESTAMPADD" || name == "TIMESTAMPSUB") && all_.size() == 3) return unify({2}, Reals::widen);
    if (name == "MOD" && std::ranges::any_of(operands_, has_varying_scale, &ExprNode::type))
      return unify(all_, Reals::widen);
    if (name == "NULLIF") {
      HW_TRY(unify(all_, Reals::widen));
      unsign_zeros();
    }
    if (name == "CONCAT" || name == "CONCAT_WS") convert_to_text();
    if ((name == "TO_CHAR" || name == "DATE") && !all_.empty()) {
      if (is_duration(type_at(0))) return invalid(name + " does not accept an INTERVAL. Use EXTRACT.");
      if (is_instant(type_at(0))) convert_to(0, with_precision_of(local_time_type(), type_at(0)));
    }
    return DatabaseType();
  }

  const Expr& expr_;
  Nodes& operands_;
  const TimeZone& zone_;
  OperandIndexes all_;
};

}  // namespace

NodePtr in_one_interval_unit(const NodePtr& column) {
  if (!is_captured_duration(column->type())) return column;
  return make_node(duration_type(), [column](EvalFrame& frame) {
    const Value microseconds = column->evaluate(frame);
    return microseconds.is_null() ? microseconds : Value::int64(microseconds.as_int() / 1000);
  });
}

NodePtr exponent_literal(std::string_view text) {
  constexpr int max_digits = 76;
  const NodePtr number = number_literal(text);
  return number && number->type().precision() <= max_digits ? number : nullptr;
}

Type quoted_array_type(const Type& element) {
  return Type::array(element.is(TypeKind::decimal) && !is_calendar_interval(element) ? varying_decimal() : element);
}

SqlResult<DatabaseType> adapt_postgres_operands(const Expr& expr, Nodes& operands, const TimeZone& zone) {
  return OperandAdapter(expr, operands, zone).adapt();
}

NodePtr with_nullif_type(const NodePtr& result, const NodePtr& operand, const TimeZone& zone) {
  const Type& common = result->type();
  const Type& first = operand->type();
  // No instant leads back to a local time that the zone skips.
  if (is_local_time(first) && zone.id() != "UTC")
    return make_node(first, [=](EvalFrame& frame) {
      return result->evaluate(frame).is_null() ? Value() : operand->evaluate(frame);
    });
  const bool is_kept = first.is_temporal() || first.is(TypeKind::float64) || is_duration(first) ||
                       (first.is_numeric() && first.kind() <= TypeKind::decimal &&
                        common.kind() <= std::max(first.kind(), TypeKind::bigint));
  if (is_kept) return postgres_conversion(result, first, zone);
  if (has_varying_scale(common)) return result;
  return common.database_type().is_computable() && first.is_numeric() ? retyped(result, {}) : result;
}

}  // namespace highwater::sql
