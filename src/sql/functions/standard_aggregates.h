// Where the aggregates of standard SQL differ from those of ksqlDB. The state is stored data: see
// docs/dev/formats/sql.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "sql/functions/aggregate.h"

namespace highwater::sql {

// The function that computes `name`: in ksqlDB, STDDEV_SAMP is the variance.
std::string_view standard_aggregate_name(std::string_view name);
bool sorts_its_values(std::string_view name);
// Sums have more digits than their terms.
Type standard_aggregate_type(std::string_view name, const Type& result);
// The result is NULL while the function has fewer values. 0 if that needs no count.
std::int64_t values_needed(std::string_view name);
AggregatePtr null_below(std::int64_t values, AggregatePtr function);

}  // namespace highwater::sql
