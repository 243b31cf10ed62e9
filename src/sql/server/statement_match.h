// Compares a statement of a file with what the catalog has.
#pragma once

#include <string>
#include <string_view>

#include "sql/engine/engine.h"

namespace highwater::sql {

bool creates_source(StatementKind kind);
// Equal for statements that differ only in layout, comments, letter case, OR REPLACE and IF NOT EXISTS.
std::string normalized(std::string_view statement);
// Empty unless it is an INSERT INTO with a QUERY_ID.
std::string chosen_query_id(const Statement& statement);
// Whether the query has a generated id, and the source and target of this INSERT INTO.
bool could_continue(const Statement& insert, const PersistentQuery& query);
// Whether DROP would succeed without deleting state that the source's topic cannot restore.
bool is_unused(const std::string& source, const Engine& engine);
// For a statement without a query. Inferred columns stay as they were when the statement first ran.
bool is_declared_as(const Source& source, const Statement& statement, const Catalog& catalog);
// Whether the query has this text, and the catalog's present columns, types and functions.
bool is_current(const PersistentQuery& query, const Statement& statement, const Engine& engine);

}  // namespace highwater::sql
