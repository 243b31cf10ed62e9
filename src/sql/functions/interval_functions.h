// PostgreSQL's functions and aggregates on calendar intervals.
#pragma once

#include <optional>
#include <string_view>

#include "sql/functions/aggregate.h"
#include "sql/functions/scalar.h"
#include "sql/types/interval_value.h"

namespace highwater::sql {

// Under PostgreSQL's rules, these come after the other overrides of their name.
ScalarFunctions interval_overrides();
// For EXTRACT. `part` is in upper case. Nothing if an interval has no such part.
std::optional<serde::Decimal> interval_part(std::string_view part, const Interval& interval);
// SUM and AVG, which retract rows exactly. Null for other names.
AggregatePtr interval_aggregate(std::string_view name);

}  // namespace highwater::sql
