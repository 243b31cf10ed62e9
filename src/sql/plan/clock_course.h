// How the value of an expression changes with the clock. It can be kept up to date if it changes in steps: because the
// clock is compared with something, or is truncated to a minute or more.
#pragma once

#include <optional>
#include <vector>

#include "sql/plan/relation.h"

namespace highwater::sql {

// A call of NOW(), PROCTIME() or MZ_NOW().
bool is_clock(const Expr& expr, const Catalog& catalog);
bool reads_clock(const ExprPtr& expr, const Catalog& catalog);
// The first such call outside the values that the row has already, or null.
ExprPtr first_clock_call(const ExprPtr& expr, const Layout& row, const Catalog& catalog);
// Replaces those calls by a TIMESTAMP.
ExprPtr at_time(const ExprPtr& expr, const ExprPtr& time, const Layout& row, const Catalog& catalog);
// Whether it is an interval that can have months.
bool may_have_months(const Expr& expr, const Scope& scope);

// The row that probes read: `row`, whose last column is the present time, and then the time that is tried.
Layout with_tried_time(Layout row);
// The expressions keep their values for as long as all probes do. The last column of `row` is the present time.
SqlResult<std::vector<ClockProbe>> find_clock_probes(const Exprs& expressions, const Layout& row,
                                                     const RelationContext& context);
// For an expression that has no such probes.
std::unexpected<Error> changes_all_the_time(Position at);

}  // namespace highwater::sql
