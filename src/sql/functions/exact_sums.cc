#include "sql/functions/exact_sums.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <utility>
#include <vector>

#include "sql/functions/aggregate_definition.h"
#include "sql/functions/counted_sum.h"

namespace highwater::sql {
namespace {

// A sum without rounding, as doubles of rising magnitude whose bits do not overlap. Shewchuk, "Adaptive Precision
// Floating-Point Arithmetic and Fast Robust Geometric Predicates" (1997).
class Expansion {
 public:
  Expansion() = default;
  explicit Expansion(const Value& stored) {
    for (const Value& part : stored.items()) parts_.push_back(part.as_double());
  }

  void add(double term) {
    std::size_t kept = 0;
    for (double part : parts_) {
      if (std::abs(term) < std::abs(part)) std::swap(term, part);
      const double sum = term + part;
      if (const double error = part - (sum - term); error != 0) parts_[kept++] = error;
      term = sum;
    }
    parts_.resize(kept);
    if (term != 0) parts_.push_back(term);
  }

  void add_product(double left, double right) {
    const double product = left * right;
    add(std::fma(left, right, -product));
    add(product);
  }

  void add_product(const Expansion& left, const Expansion& right, double sign) {
    for (const double one : left.parts_)
      for (const double other : right.parts_) add_product(sign * one, other);
  }

  double rounded() const {
    double sum = 0;
    for (const double part : parts_) sum += part;
    return sum;
  }

  Value stored() const {
    std::vector<Value> parts;
    parts.reserve(parts_.size());
    for (const double part : parts_) parts.push_back(Value::float64(part));
    return Value::array(std::move(parts));
  }

 private:
  std::vector<double> parts_;
};

enum class Measure : std::uint8_t {
  sum,
  mean,
  variance,
  deviation,
  population_variance,
  population_deviation,
  correlation
};

class ExactAggregate final : public Aggregate {
 public:
  // `undefined` is the correlation of values that do not vary.
  explicit ExactAggregate(Measure measure, Value undefined = Value::float64(std::numeric_limits<double>::quiet_NaN()))
      : Aggregate({TypeKind::float64, Type::array(Type::array(TypeKind::float64)), true}),
        measure_(measure),
        undefined_(std::move(undefined)) {}

  Value initial() const override { return Value::array(std::vector(sum_count(), Expansion().stored())); }
  Result<void> add(Value& state, std::span<const Value> row) const override { return update(state, row, 1); }
  Result<void> undo(Value& state, std::span<const Value> row) const override { return update(state, row, -1); }

  Result<void> merge(Value& state, const Value& later) const override {
    Sums sums = load(state);
    for (std::size_t i = 0; i < std::min(later.size(), sums.size()); ++i)
      for (const Value& part : later[i].items()) sums[i].add(part.as_double());
    return store(sums, state);
  }

  Value result(const Value& state) const override {
    const Sums sums = load(state);
    const double count = sums[rows].rounded();
    const double nan = std::numeric_limits<double>::quiet_NaN();
    const bool is_above = sums[positive_infinities].rounded() > 0;
    const bool is_below = sums[negative_infinities].rounded() > 0;
    if (measure_ <= Measure::mean) {
      if (is_above && is_below) return Value::float64(nan);
      if (is_above || is_below) return Value::float64(std::numeric_limits<double>::infinity() * (is_above ? 1 : -1));
      return Value::float64(measure_ == Measure::mean && count > 0 ? sums[x].rounded() / count : sums[x].rounded());
    }
    if (count < 2) return measure_ == Measure::correlation ? undefined_ : Value::float64(0);
    if (is_above || is_below) return Value::float64(nan);
    const double spread = comoment(sums, xx, x, x);
    if (measure_ == Measure::correlation) {
      const double ratio = comoment(sums, xy, x, y) / std::sqrt(spread) / std::sqrt(comoment(sums, yy, y, y));
      return std::isnan(ratio) ? undefined_ : Value::float64(std::clamp(ratio, -1.0, 1.0));
    }
    const double variance = std::max(spread, 0.0) / (count * (measure_ <= Measure::deviation ? count - 1 : count));
    const bool is_root = measure_ == Measure::deviation || measure_ == Measure::population_deviation;
    return Value::float64(is_root ? std::sqrt(variance) : variance);
  }

 private:
  // A NaN counts as an infinity of each sign.
  enum Sum : std::uint8_t { rows, positive_infinities, negative_infinities, x, xx, y, yy, xy };
  using Sums = std::array<Expansion, xy + 1>;

  std::size_t sum_count() const {
    if (measure_ == Measure::correlation) return xy + 1;
    return measure_ <= Measure::mean ? x + 1 : xx + 1;
  }

  // The sum of the products of deviations from the means, times the number of rows.
  static double comoment(const Sums& sums, Sum products, Sum left, Sum right) {
    Expansion result;
    result.add_product(sums[rows], sums[products], 1);
    result.add_product(sums[left], sums[right], -1);
    return result.rounded();
  }

  static Sums load(const Value& state) {
    Sums sums;
    for (std::size_t i = 0; i < std::min(state.size(), sums.size()); ++i) sums[i] = Expansion(state[i]);
    return sums;
  }

  Result<void> store(const Sums& sums, Value& state) const {
    std::vector<Value> stored;
    for (const Expansion& sum : std::span(sums).first(sum_count())) {
      if (!std::isfinite(sum.rounded())) return failure("A sum of this aggregate exceeds the range of DOUBLE");
      stored.push_back(sum.stored());
    }
    state = Value::array(std::move(stored));
    return {};
  }

  void add_row(Sums& sums, double first, double second, double weight) const {
    sums[rows].add(weight);
    if (!std::isfinite(first) || !std::isfinite(second)) {
      const double special = std::isfinite(first) ? second : first;
      if (std::isnan(special) || special > 0) sums[positive_infinities].add(weight);
      if (std::isnan(special) || special < 0) sums[negative_infinities].add(weight);
      return;
    }
    sums[x].add(weight * first);
    if (measure_ > Measure::mean) sums[xx].add_product(weight * first, first);
    if (measure_ != Measure::correlation) return;
    sums[y].add(weight * second);
    sums[yy].add_product(weight * second, second);
    sums[xy].add_product(weight * first, second);
  }

  Result<void> update(Value& state, std::span<const Value> row, double weight) const {
    if (std::ranges::any_of(row, &Value::is_null)) return {};
    Sums sums = load(state);
    if (row[0].type() != serde::Type::array) add_row(sums, row.front().as_double(), row.back().as_double(), weight);
    for (const Value& term : row[0].items())
      if (!term.is_null()) add_row(sums, term.as_double(), term.as_double(), weight);
    return store(sums, state);
  }

  Measure measure_;
  Value undefined_;
};

class DecimalMean final : public CountedSum {
 public:
  explicit DecimalMean(int scale) : CountedSum(TypeKind::float64, "DECIMAL_SUM", scale) {}

  Value result(const Value& state) const override {
    constexpr int exact_digits = std::numeric_limits<double>::digits10;
    if (state[0].as_int() <= 0) return {};
    // A quotient of whole numbers is rounded only once.
    const serde::Decimal sum = state[1].as_decimal().without_trailing_zeros();
    const serde::Decimal shift(1, -std::clamp(sum.scale(), 0, exact_digits));
    return Value::float64((sum * shift).to_double() / (serde::Decimal(state[0].as_int()) * shift).to_double());
  }
};

template <Measure measure>
AggregatePtr create_exact(const AggregateSetup& /*setup*/) {
  return std::make_shared<ExactAggregate>(measure);
}

constexpr auto variance_table = std::to_array<AggregateDefinition>({
    {"STDDEV_POP(DOUBLE) DOUBLE", create_exact<Measure::population_deviation>},
    {"VARIANCE(DOUBLE) DOUBLE", create_exact<Measure::variance>},
    {"VAR_POP(DOUBLE) DOUBLE", create_exact<Measure::population_variance>},
    {"VAR_SAMP(DOUBLE) DOUBLE", create_exact<Measure::variance>},
});

}  // namespace

std::span<const AggregateDefinition> variance_aggregates() { return variance_table; }

AggregatePtr decimal_mean(const Type& input) { return std::make_shared<DecimalMean>(input.scale()); }

AggregatePtr defined_correlation() { return std::make_shared<ExactAggregate>(Measure::correlation, Value()); }

AggregatePtr exact_aggregate(std::string_view name, const Type& result) {
  constexpr std::array<std::pair<std::string_view, Measure>, 6> measures{{{"SUM", Measure::sum},
                                                                          {"SUM_LIST", Measure::sum},
                                                                          {"AVG", Measure::mean},
                                                                          {"STDDEV_SAMP", Measure::variance},
                                                                          {"STDDEV_SAMPLE", Measure::deviation},
                                                                          {"CORRELATION", Measure::correlation}}};
  for (const auto& [known, measure] : measures)
    if (known == name && result.is(TypeKind::float64)) return std::make_shared<ExactAggregate>(measure);
  return nullptr;
}

}  // namespace highwater::sql
