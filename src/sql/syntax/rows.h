// Rows as values, such as `(a, b)` and `t.*`. They are written with other kinds of expressions.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "sql/syntax/statement.h"

namespace highwater::sql {

// The name of the column that stands for `t.*` in the arguments of a function.
inline constexpr char whole_row[] = "*";

// The name of a row's value, in a STRUCT or as the column of a subquery.
inline std::string row_field_name(std::size_t index) { return "$FIELD" + std::to_string(index + 1); }

// The alias of the subquery after IN, which must have exactly the columns that its relation names.
inline constexpr std::string_view row_subquery_alias = "$ROW";

// `row IN (rows)` is `EXISTS (an equal row) OR EXISTS (a row whose comparison is NULL) AND NULL`.
ExprPtr make_row_membership(const std::vector<ExprPtr>& row, const std::shared_ptr<const Query>& rows, Position at);

// Drops the second test where NULL has the effect of false. That test compares all pairs of rows.
ExprPtr as_condition(const ExprPtr& condition);

}  // namespace highwater::sql
