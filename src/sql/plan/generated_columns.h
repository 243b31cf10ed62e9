// PostgreSQL may not publish a generated column. A captured table then computes it from the other columns of its row.
#pragma once

#include "sql/catalog/source.h"
#include "sql/expression/binder.h"

namespace highwater::sql {

// Appends the table's columns from which the generated ones among `wanted` are computed.
Columns with_generation_inputs(const Source& table, Columns wanted);
// For rows of `row`. Fails if those lack an input, or if the expression is not supported.
SqlResult<BoundExpr> bind_generation(const Source& table, const Generation& generation, const Columns& row);

enum class ColumnOrigin : bool { declared, inferred };

// Takes the columns without a type from the end of the table. They are those that its events lack, and become
// generated or absent ones. A table with declared columns gets no further one.
SqlResult<void> settle_unsent_columns(Source& table, const Source* existing, ColumnOrigin origin);

}  // namespace highwater::sql
