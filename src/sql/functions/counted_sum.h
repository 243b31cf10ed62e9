// The base of aggregates whose state has the number of values and their exact sum, which is a DECIMAL. The state is
// stored data: see docs/dev/formats/sql.md.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <utility>

#include "sql/functions/aggregate.h"

namespace highwater::sql {

class CountedSum : public Aggregate {
 public:
  CountedSum(Type result, std::string sum_field, int scale)
      : Aggregate({std::move(result),
                   Type::structure({{"COUNT", TypeKind::bigint},
                                    {std::move(sum_field), Type::decimal(max_decimal_precision, scale)}}),
                   true}),
        scale_(scale) {}

  Value initial() const final { return Value::structure({Value::int64(0), Value::decimal(serde::Decimal(0, scale_))}); }
  Result<void> add(Value& state, std::span<const Value> row) const final {
    return row[0].is_null() ? Result<void>() : update(state, 1, row[0].as_decimal());
  }
  Result<void> undo(Value& state, std::span<const Value> row) const final {
    return row[0].is_null() ? Result<void>() : update(state, -1, -row[0].as_decimal());
  }
  Result<void> merge(Value& state, const Value& later) const final {
    return update(state, later[0].as_int(), later[1].as_decimal());
  }

 private:
  static Result<void> update(Value& state, std::int64_t rows, const serde::Decimal& term) {
    const std::span<Value> parts = state.mutable_items();
    const serde::Decimal sum = parts[1].as_decimal() + term;
    // Intervals have too few digits for this.
    if (sum.precision() > max_decimal_precision)
      return failure("The sum of AVG has too many digits. CAST its argument to DOUBLE");
    parts[0] = Value::int64(parts[0].as_int() + rows);
    parts[1] = Value::decimal(sum);
    return {};
  }

  int scale_;
};

}  // namespace highwater::sql
