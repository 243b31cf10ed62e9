// The database types of a captured table's columns, and the warnings for those that the events do not show.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sql/engine/environment.h"
#include "sql/plan/plan.h"

namespace highwater::sql {

// Without an event in the topic, the columns keep the types of `existing`, which may be null.
SqlResult<void> add_database_types(Source& table, const Source* existing, Environment& environment);

// A column that is declared as JSONB, UUID or the like gets that type, unless the events have shown another.
void add_declared_types(Source& table, const std::vector<ColumnDefinition>& declared, const Catalog& catalog);

// The table with the labels, collations and microseconds that its columns have in `sampled`. Nothing unless those are
// new, or a label has moved, so that an older event takes nothing away.
std::optional<Source> with_new_types(const Source& table, const Columns& sampled);

// The names of the key columns that may have fewer digits than the database's, or nothing.
std::string rounded_keys(const Source& table);

std::vector<std::string> captured_table_warnings(const Source& table);
// For the columns that the query reads.
std::vector<std::string> captured_input_warnings(const Plan& plan);

}  // namespace highwater::sql
