// Which changes of columns leave a topic's records readable, and which changes of a plan leave its state usable. Pure.
#pragma once

#include <string>

#include "sql/plan/plan.h"

namespace highwater::sql {

// Whether a value that was written with the first type can be read with the second one.
bool is_readable_as(const Type& before, const Type& after, FormatKind format);
// The keys stay. Numbers may get wider, and value columns and fields may be added. A view may also lose value columns.
SqlResult<void> check_compatible_columns(const Source& existing, const Source& replacement);
// For types that the former accepts: whether `after` has numbers that `before` cannot hold.
bool has_wider_number(const Type& before, const Type& after);
// Whether the plan is renewed for this change of a column that it reads: a wider number, or other labels of an enum.
bool follows_type(const Plan& plan, const Type& before, const Type& after);
// Whether the plan has ordered values by labels that the source no longer has.
bool orders_by_earlier_labels(const Plan& plan, const Source& current);

// The columns of a source that a plan reads, with its keys; none if it does not read the source.
Columns columns_read(const Plan& plan, const std::string& source);
// The name of one that has wider numbers in `current`, or nothing.
std::string widened_column(const Plan& plan, const Source& current);
// The name of one that has microseconds only in `current`, or another collation there. Or nothing.
std::string inexact_column(const Plan& plan, const Source& current);
// Whether one has another type in `current`.
bool reads_changed_type(const Plan& plan, const Source& current);
// Whether a query in ksqlDB's dialect stores the whole rows of a table that has more columns in `current`.
bool stores_shorter_rows(const Plan& plan, const Source& current);

// For extended queries: whether the replacement can compute its result from the stores of the running plan.
bool keeps_state(const Plan& running, const Plan& replacement);

}  // namespace highwater::sql
