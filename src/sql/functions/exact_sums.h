// Sums and statistics of doubles from which a row can be removed without a trace: 1 + 1e17 - 1e17 is 1, and a NaN
// that is corrected is gone. The state is stored data: see docs/dev/formats/sql.md.
#pragma once

#include <string_view>

#include "sql/functions/aggregate.h"

namespace highwater::sql {

// Null unless the aggregate function `name` keeps sums of doubles when its result has this type.
AggregatePtr exact_aggregate(std::string_view name, const Type& result);

// AVG with a decimal sum, so that the mean of 93.48 and 126.85 is the DOUBLE 110.165. NULL without values.
AggregatePtr decimal_mean(const Type& input);
// CORRELATION that is NULL where a side does not vary.
AggregatePtr defined_correlation();

}  // namespace highwater::sql
