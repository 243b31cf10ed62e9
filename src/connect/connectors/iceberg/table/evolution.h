// The columns that a record needs: from its schema or, without one, from its value. Plain types map as in Apache
// Iceberg's connector. New fields have no id. A record may still not fit, which RowConverter then reports.
#pragma once

#include "connect/connectors/iceberg/table/rows.h"

namespace highwater::connect::iceberg {

// For a new table. It has no children if the record says nothing about their types.
Field columns_for(const serde::TypedValue& record, const RowOptions& options);
// Adds columns, makes columns optional, and promotes int to long, float to double and decimals to more digits.
void evolve(TableSchema& schema, const serde::TypedValue& record, const RowOptions& options);
// Whether a table with these columns can read a file that has those of `written`.
bool can_read(const Field& column, const Field& written);

}  // namespace highwater::connect::iceberg
