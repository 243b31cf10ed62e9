// The aggregates that have other types in PostgreSQL. Their state is stored data: see docs/dev/formats/sql.md.
#pragma once

#include <functional>
#include <span>
#include <string_view>

#include "sql/functions/aggregate.h"

namespace highwater::sql {

// Null if the built-in function serves. Otherwise it takes the arguments unconverted, and retracts rows exactly.
AggregatePtr postgres_aggregate(std::string_view name, std::span<const Type> inputs);
// `usual` is the type under the standard rules.
Type postgres_sum_type(const Type& input, const Type& usual);
// The sum or a statistic of values with scales of their own. Null for other functions.
AggregatePtr aggregate_of_numerics(std::string_view name, const Type& input);
// See with_full_scales().
AggregatePtr with_full_result_scale(AggregatePtr function);
AggregatePtr with_result_collation(AggregatePtr function, const Collation& collation);
// `conversion` is not called for NULL.
AggregatePtr with_converted_result(AggregatePtr function, const Type& type,
                                   std::function<Value(const Value&)> conversion);
// For a function that computes with the milliseconds of an interval.
AggregatePtr with_duration_result(AggregatePtr function);
// The same with microseconds, as a calendar interval.
AggregatePtr with_interval_result(AggregatePtr function);

}  // namespace highwater::sql
