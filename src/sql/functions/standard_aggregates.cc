#include "sql/functions/standard_aggregates.h"

#include <algorithm>

namespace highwater::sql {
namespace {

// The state is the number of rows without a NULL, and the state of the function.
class CountedAggregate final : public Aggregate {
 public:
  CountedAggregate(std::int64_t needed, AggregatePtr inner)
      : Aggregate({inner->type(), Type::structure({{"COUNT", TypeKind::bigint}, {"STATE", inner->state_type()}}),
                   inner->can_undo()}),
        needed_(needed),
        inner_(std::move(inner)) {}

  Value initial() const override { return Value::structure({Value::int64(0), inner_->initial()}); }
  Result<void> add(Value& state, std::span<const Value> row) const override { return update(state, row, 1); }
  Result<void> undo(Value& state, std::span<const Value> row) const override { return update(state, row, -1); }
  Result<void> merge(Value& state, const Value& later) const override {
    const std::span<Value> parts = state.mutable_items();
    HW_TRY(inner_->merge(parts[1], later[1]));
    parts[0] = Value::int64(parts[0].as_int() + later[0].as_int());
    return {};
  }
  Value result(const Value& state) const override {
    return state[0].as_int() < needed_ ? Value() : inner_->result(state[1]);
  }

 private:
  Result<void> update(Value& state, std::span<const Value> row, int weight) const {
    if (std::ranges::any_of(row, &Value::is_null)) return {};
    const std::span<Value> parts = state.mutable_items();
    HW_TRY(weight > 0 ? inner_->add(parts[1], row) : inner_->undo(parts[1], row));
    parts[0] = Value::int64(parts[0].as_int() + weight);
    return {};
  }

  std::int64_t needed_;
  AggregatePtr inner_;
};

}  // namespace

std::string_view standard_aggregate_name(std::string_view name) {
  return name == "STDDEV_SAMP" ? "STDDEV_SAMPLE" : name;
}

Type standard_aggregate_type(std::string_view name, const Type& result) {
  constexpr int more_digits = 10;
  constexpr int usual_digits = 38;
  if (name != "SUM" && name != "SUM_LIST") return result;
  if (!result.is(TypeKind::decimal)) return result.is(TypeKind::integer) ? TypeKind::bigint : result;
  return Type::decimal(std::clamp(result.precision() + more_digits, usual_digits, max_decimal_precision),
                       result.scale());
}

std::int64_t values_needed(std::string_view name) {
  if (name == "SUM" || name == "AVG" || name == "VAR_POP" || name == "STDDEV_POP") return 1;
  return name == "STDDEV_SAMPLE" || name == "CORRELATION" || name == "VARIANCE" || name == "VAR_SAMP" ? 2 : 0;
}

AggregatePtr null_below(std::int64_t values, AggregatePtr function) {
  return values == 0 ? function : std::make_shared<CountedAggregate>(values, std::move(function));
}

}  // namespace highwater::sql
