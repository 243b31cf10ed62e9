#include "sql/functions/postgres_aggregates.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "sql/functions/exact_sums.h"
#include "sql/functions/interval_functions.h"
#include "sql/functions/postgres_numbers.h"
#include "sql/functions/standard_aggregates.h"
#include "sql/types/conversion.h"
#include "sql/types/database_type.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

class ConvertedAggregate final : public Aggregate {
 public:
  ConvertedAggregate(AggregatePtr inner, const Type& type, std::function<Value(const Value&)> conversion)
      : Aggregate({type, inner->state_type(), inner->can_undo()}),
        inner_(std::move(inner)),
        convert_(std::move(conversion)) {}

  Value initial() const override { return inner_->initial(); }
  Result<void> add(Value& state, std::span<const Value> row) const override { return inner_->add(state, row); }
  Result<void> undo(Value& state, std::span<const Value> row) const override { return inner_->undo(state, row); }
  Result<void> merge(Value& state, const Value& later) const override { return inner_->merge(state, later); }
  Value result(const Value& state) const override {
    const Value value = inner_->result(state);
    return value.is_null() ? value : convert_(value);
  }

 private:
  AggregatePtr inner_;
  std::function<Value(const Value&)> convert_;
};

struct ExactStatistic {
  std::string_view name;
  bool has_squares = false;
  bool is_of_sample = false;
  bool is_root = false;
};

constexpr ExactStatistic exact_statistics[] = {{"AVG"},
                                               {"VARIANCE", true, true},
                                               {"VAR_SAMP", true, true},
                                               {"VAR_POP", true},
                                               {"STDDEV_SAMPLE", true, true, true},
                                               {"STDDEV_POP", true, false, true}};

// A sum of numerics has the largest scale of its present terms, which is only known if the scales are counted.
enum class TermScales : bool { ignored, counted };

// The state has the number of values, their sum, perhaps the sum of their squares, and perhaps their number by scale.
class NumericStatistic final : public Aggregate {
 public:
  NumericStatistic(const ExactStatistic& statistic, const Type& input, TermScales scales = TermScales::ignored)
      : Aggregate({result_type_of(statistic, input), state_type_of(statistic, input, scales), true}),
        statistic_(statistic),
        input_(input),
        counts_scales_(scales == TermScales::counted) {}

  Value initial() const override {
    std::vector<Value> parts{Value::int64(0)};
    for (const Type::Field& part : state_type().fields().subspan(1))
      parts.push_back(part.type.is_nested() ? Value::array(std::vector<Value>())
                                            : Value::decimal(serde::Decimal(0, part.type.scale())));
    return Value::structure(std::move(parts));
  }

  Result<void> add(Value& state, std::span<const Value> row) const override { return update(state, row[0], 1); }
  Result<void> undo(Value& state, std::span<const Value> row) const override { return update(state, row[0], -1); }
  Result<void> merge(Value& state, const Value& later) const override {
    const serde::Decimal squares = statistic_.has_squares ? later[2].as_decimal() : serde::Decimal();
    add_sums(state, later[0].as_int(), later[1].as_decimal(), squares);
    const std::span<const Value> counts = later.items().back().items();
    for (std::size_t scale = 0; scale < counts.size(); ++scale) count_scale(state, scale, counts[scale].as_int());
    return {};
  }

  Value result(const Value& state) const override {
    using serde::Decimal;
    const std::int64_t count = state[0].as_int();
    const std::int64_t degrees = count - (statistic_.is_of_sample ? 1 : 0);
    if (degrees <= 0) return {};
    Decimal dividend = sum_in(state, 1);
    if (statistic_.name == "SUM") return Value::decimal(dividend);
    Decimal divisor(count);
    if (statistic_.has_squares) {
      dividend = divisor * sum_in(state, 2) - dividend * dividend;
      if (dividend.sign() <= 0) return Value::decimal({});
      divisor = divisor * Decimal(degrees);
    }
    const int scale = std::min(quotient_scale(dividend, divisor), type().scale());
    Decimal number = dividend.divide(divisor, scale, serde::Rounding::half_up).value_or(Decimal());
    if (statistic_.is_root) number = decimal_root(number, scale);
    return Value::decimal(number);
  }

 private:
  // A result above 10^-8 has all the digits that it has in PostgreSQL.
  static Type result_type_of(const ExactStatistic& statistic, const Type& input) {
    if (statistic.name == "SUM") return postgres_sum_type(input, standard_aggregate_type("SUM", input));
    const int whole = input.precision() - input.scale();
    const int scale = std::max(24, (statistic.has_squares ? 2 : 1) * input.scale());
    if (!statistic.has_squares) return varying_decimal(whole, scale);
    return varying_decimal((statistic.is_root ? whole : 2 * whole) + 1, scale);
  }

  static Type state_type_of(const ExactStatistic& statistic, const Type& input, TermScales scales) {
    std::vector<Type::Field> fields{{"COUNT", TypeKind::bigint},
                                    {"SUM", Type::decimal(max_decimal_precision, input.scale())}};
    if (statistic.has_squares) fields.push_back({"SQUARES", Type::decimal(max_decimal_precision, 2 * input.scale())});
    if (scales == TermScales::counted) fields.push_back({"SCALES", Type::array(TypeKind::bigint)});
    return Type::structure(std::move(fields));
  }

  Result<void> update(Value& state, const Value& value, int weight) const {
    if (value.is_null()) return {};
    const serde::Decimal number = value.as_decimal();
    const serde::Decimal term = weight > 0 ? number : -number;
    add_sums(state, weight, term, statistic_.has_squares ? term * number : serde::Decimal());
    if (counts_scales_)
      count_scale(state, static_cast<std::size_t>(std::clamp(number.scale(), 0, input_.scale())), weight);
    return {};
  }

  void add_sums(Value& state, std::int64_t rows, const serde::Decimal& terms, const serde::Decimal& squares) const {
    const std::span<Value> parts = state.mutable_items();
    parts[0] = Value::int64(parts[0].as_int() + rows);
    parts[1] = Value::decimal(parts[1].as_decimal() + terms);
    if (statistic_.has_squares) parts[2] = Value::decimal(parts[2].as_decimal() + squares);
  }

  // The list ends with the largest scale that a term has.
  static void count_scale(Value& state, std::size_t scale, std::int64_t rows) {
    Value& list = state.mutable_items().back();
    std::vector<Value> counts(list.items().begin(), list.items().end());
    counts.resize(std::max(counts.size(), scale + 1), Value::int64(0));
    counts[scale] = Value::int64(counts[scale].as_int() + rows);
    while (!counts.empty() && counts.back().as_int() == 0) counts.pop_back();
    list = Value::array(std::move(counts));
  }

  // Of the terms to that power.
  serde::Decimal sum_in(const Value& state, int power) const {
    const Value& sum = state[static_cast<std::size_t>(power)];
    if (!counts_scales_) return with_scales(sum, input_).as_decimal();
    const auto scale = static_cast<int>(state.items().back().size()) - 1;
    return sum.as_decimal().with_scale(power * scale).value_or(sum.as_decimal());
  }

  ExactStatistic statistic_;
  Type input_;
  bool counts_scales_;
};

}  // namespace

AggregatePtr postgres_aggregate(std::string_view name, std::span<const Type> inputs) {
  if (!std::ranges::all_of(inputs, &Type::is_numeric)) return nullptr;
  if (name == "CORRELATION" && inputs.size() == 2) return defined_correlation();
  if (inputs.size() != 1) return nullptr;
  if (AggregatePtr total = is_calendar_interval(inputs[0]) ? interval_aggregate(name) : nullptr) return total;
  if (name == "SUM" && is_real(inputs[0])) {
    const auto to_real = [](const Value& sum) { return Value::float64(double{static_cast<float>(sum.as_double())}); };
    return std::make_shared<ConvertedAggregate>(null_below(1, exact_aggregate(name, inputs[0])), inputs[0], to_real);
  }
  const ExactStatistic* statistic = std::ranges::find(exact_statistics, name, &ExactStatistic::name);
  if (statistic == std::end(exact_statistics) || inputs[0].is(TypeKind::float64)) return nullptr;
  const AggregatePtr function = std::make_shared<NumericStatistic>(*statistic, inputs[0]);
  return is_duration(inputs[0]) && name == "AVG" ? with_duration_result(function) : function;
}

AggregatePtr aggregate_of_numerics(std::string_view name, const Type& input) {
  const ExactStatistic* statistic = std::ranges::find(exact_statistics, name, &ExactStatistic::name);
  if (name != "SUM" && statistic == std::end(exact_statistics)) return nullptr;
  return std::make_shared<NumericStatistic>(name == "SUM" ? ExactStatistic{"SUM"} : *statistic, input,
                                            TermScales::counted);
}

Type postgres_sum_type(const Type& input, const Type& usual) {
  if (input.is(TypeKind::bigint)) return is_duration(input) ? input : Type::decimal(38, 0);
  return has_varying_scale(input) || is_money(input) ? usual.with_database_type(input.database_type()) : usual;
}

AggregatePtr with_full_result_scale(AggregatePtr function) {
  const Type type = function->type();
  if (!has_varying_scale(type)) return function;
  return std::make_shared<ConvertedAggregate>(std::move(function), type,
                                              [type](const Value& value) { return with_full_scales(value, type); });
}

AggregatePtr with_result_collation(AggregatePtr function, const Collation& collation) {
  const Type type = function->type().with_collation(collation);
  return std::make_shared<ConvertedAggregate>(std::move(function), type, [](const Value& value) { return value; });
}

AggregatePtr with_converted_result(AggregatePtr function, const Type& type,
                                   std::function<Value(const Value&)> conversion) {
  return std::make_shared<ConvertedAggregate>(std::move(function), type, std::move(conversion));
}

AggregatePtr with_interval_result(AggregatePtr function) {
  const auto to_interval = [](const Value& length) {
    return interval_of_length(truncate_double(std::nearbyint(length.as_double() * 1000)))
        .transform(calendar_interval)
        .value_or(Value());
  };
  return std::make_shared<ConvertedAggregate>(std::move(function), calendar_interval_type(), to_interval);
}

AggregatePtr with_duration_result(AggregatePtr function) {
  const auto to_whole = [](const Value& length) { return Value::int64(truncate_double(length.as_double())); };
  return std::make_shared<ConvertedAggregate>(std::move(function), duration_type(), to_whole);
}

}  // namespace highwater::sql
