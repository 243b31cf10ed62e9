#include <algorithm>
#include <array>
#include <cmath>

#include "sql/functions/aggregate_definition.h"
#include "sql/types/conversion.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

// An aggregate for which removing a row is adding it with the weight -1. Rows with a NULL are skipped.
class WeightedAggregate : public Aggregate {
 public:
  WeightedAggregate(const Type& result, const Type& state) : Aggregate({result, state, true}) {}

  Result<void> add(Value& state, std::span<const Value> row) const final {
    return has_null(row) ? Result<void>() : update(state, row, 1);
  }
  Result<void> undo(Value& state, std::span<const Value> row) const final {
    if (has_null(row)) return {};
    // Subtracting it would leave NaN in the state for good.
    if (type().is(TypeKind::float64) && has_non_finite(row))
      return failure("NaN or an infinity cannot be removed from an aggregate. Exclude such rows with WHERE");
    return update(state, row, -1);
  }

 private:
  static bool has_null(std::span<const Value> row) { return std::ranges::any_of(row, &Value::is_null); }
  static bool has_non_finite(std::span<const Value> values) {
    return std::ranges::any_of(values, [](const Value& value) {
      return value.type() == serde::Type::float64 ? !std::isfinite(value.as_double()) : has_non_finite(value.items());
    });
  }
  virtual Result<void> update(Value& state, std::span<const Value> row, int weight) const = 0;
};

class Count final : public WeightedAggregate {
 public:
  explicit Count(const AggregateSetup& setup) : WeightedAggregate(setup.result, setup.result) {}

  Value initial() const override { return Value::int64(0); }
  Result<void> merge(Value& state, const Value& later) const override {
    state = Value::int64(state.as_int() + later.as_int());
    return {};
  }

 private:
  Result<void> update(Value& state, std::span<const Value> /*row*/, int weight) const override {
    return merge(state, Value::int64(weight));
  }
};

class Sum final : public WeightedAggregate {
 public:
  explicit Sum(const AggregateSetup& setup)
      : WeightedAggregate(setup.result, setup.result), wraps_around_(setup.wraps_around) {}

  Value initial() const override {
    if (has_varying_scale(type())) return Value::decimal({});
    return convert(Value::int32(0), TypeKind::integer, type(), Conversion::cast).value_or(Value());
  }
  Result<void> merge(Value& state, const Value& later) const override { return add_term(state, later, 1); }

 private:
  Result<void> update(Value& state, std::span<const Value> row, int weight) const override {
    if (row[0].type() != serde::Type::array) return add_term(state, row[0], weight);
    Value total = state;
    for (const Value& term : row[0].items()) {
      if (!term.is_null()) HW_TRY(add_term(total, term, weight));
    }
    state = std::move(total);
    return {};
  }

  Result<void> add_term(Value& state, const Value& term, int weight) const {
    if (type().is(TypeKind::float64)) {
      state = Value::float64(state.as_double() + (weight * term.as_double()));
    } else if (type().is(TypeKind::decimal)) {
      const serde::Decimal number = term.as_decimal();
      const serde::Decimal sum = state.as_decimal() + (weight > 0 ? number : -number);
      if (sum.precision() - sum.scale() > type().precision() - type().scale() && sum.sign() != 0)
        return failure("The sum exceeds " + type().text() + ". CAST its argument to a wider type");
      state = Value::decimal(sum);
    } else {
      std::int64_t sum = 0;
      const bool overflows = weight > 0 ? __builtin_add_overflow(state.as_int(), term.as_int(), &sum)
                                        : __builtin_sub_overflow(state.as_int(), term.as_int(), &sum);
      if (overflows && !wraps_around_) return failure("The sum exceeds BIGINT. CAST its argument to DECIMAL(38, 0)");
      state = wrap_integer(type().kind(), static_cast<std::uint64_t>(sum));
    }
    return {};
  }

  bool wraps_around_;
};

enum class Statistic : std::uint8_t { mean, variance, deviation, correlation };

// Keeps sums of products of deviations from the mean (Youngs and Cramer), which stay accurate for large values.
class Moments final : public WeightedAggregate {
 public:
  Moments(const AggregateSetup& setup, Statistic statistic)
      : WeightedAggregate(setup.result, Type::array(TypeKind::float64)), statistic_(statistic) {}

  Value initial() const override {
    const std::size_t one_column = statistic_ == Statistic::mean ? 2 : 3;
    return Value::array(std::vector(statistic_ == Statistic::correlation ? 6 : one_column, Value::float64(0)));
  }

  Result<void> merge(Value& state, const Value& later) const override { return combine(state, load(later)); }

  Value result(const Value& state) const override {
    const auto [n, x, xx, y, yy, xy] = load(state);
    if (statistic_ == Statistic::mean) return Value::float64(n > 0 ? x / n : 0);
    if (statistic_ == Statistic::correlation)
      return Value::float64(n > 1 ? std::clamp(xy / std::sqrt(xx * yy), -1.0, 1.0) : std::nan(""));
    const double variance = n > 1 ? std::max(xx, 0.0) / (n - 1) : 0;
    return Value::float64(statistic_ == Statistic::variance ? variance : std::sqrt(variance));
  }

 private:
  using Sums = std::array<double, 6>;

  static Sums load(const Value& state) {
    Sums sums{};
    for (std::size_t i = 0; i < std::min(state.size(), sums.size()); ++i) sums[i] = state[i].as_double();
    return sums;
  }

  static Result<void> combine(Value& state, const Sums& other) {
    Sums sums = load(state);
    auto& [n, x, xx, y, yy, xy] = sums;
    if (const double divisor = n * other[0] * (n + other[0]); divisor != 0) {
      const double dx = (n * other[1]) - (other[0] * x);
      const double dy = (n * other[3]) - (other[0] * y);
      xx += dx * dx / divisor;
      yy += dy * dy / divisor;
      xy += dx * dy / divisor;
    }
    const std::span<Value> items = state.mutable_items();
    for (std::size_t i = 0; i < std::min(items.size(), sums.size()); ++i)
      items[i] = Value::float64(n + other[0] == 0 ? 0 : sums[i] + other[i]);
    return {};
  }

  Result<void> update(Value& state, std::span<const Value> row, int weight) const override {
    return combine(state, {static_cast<double>(weight), weight * row.front().as_double(), 0,
                           weight * row.back().as_double(), 0, 0});
  }

  Statistic statistic_;
};

class Extreme final : public Aggregate {
 public:
  Extreme(const AggregateSetup& setup, int direction)
      : Aggregate({setup.result, setup.result}), wanted_(direction <=> 0) {}

  Value initial() const override { return {}; }
  Result<void> add(Value& state, std::span<const Value> row) const override { return merge(state, row[0]); }
  Result<void> merge(Value& state, const Value& later) const override {
    if (!later.is_null() && (state.is_null() || compare_values(later, state) == wanted_)) state = later;
    return {};
  }

 private:
  std::strong_ordering wanted_;
};

constexpr auto numeric_aggregate_table = std::to_array<AggregateDefinition>({
    {"AVG(NUMBER) DOUBLE", create_aggregate<Moments, Statistic::mean>},
    {"CORRELATION(DOUBLE, DOUBLE) DOUBLE", create_aggregate<Moments, Statistic::correlation>},
    {"COUNT([ANY]) BIGINT", create_aggregate<Count>},
    {"MAX(PRIMITIVE) PRIMITIVE", create_aggregate<Extreme, 1>},
    {"MIN(PRIMITIVE) PRIMITIVE", create_aggregate<Extreme, -1>},
    {"STDDEV_SAMP(NUMBER) DOUBLE", create_aggregate<Moments, Statistic::variance>},
    {"STDDEV_SAMPLE(NUMBER) DOUBLE", create_aggregate<Moments, Statistic::deviation>},
    {"SUM(NUMBER) NUMBER", create_aggregate<Sum>},
    {"SUM_LIST(ARRAY<NUMBER>) NUMBER", create_aggregate<Sum>},
});

}  // namespace

std::span<const AggregateDefinition> numeric_aggregates() { return numeric_aggregate_table; }

}  // namespace highwater::sql
