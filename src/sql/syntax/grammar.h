// The parts of the grammar that statements are made of. After an error, which stays in the cursor, they return
// placeholders and never a null pointer.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "sql/syntax/parser.h"
#include "sql/syntax/token_cursor.h"

namespace highwater::sql {

struct DurationUnit {
  std::string_view name;
  std::int64_t milliseconds;
};

inline constexpr DurationUnit duration_units[] = {
    {"DAYS", 86'400'000}, {"HOURS", 3'600'000}, {"MINUTES", 60'000}, {"SECONDS", 1000}, {"MILLISECONDS", 1}};

// Accepts singular and plural. Returns null for any other token.
const DurationUnit* find_duration_unit(const Token& token);

ExprPtr read_expression(TokenCursor& in);
TypeName read_type(TokenCursor& in, std::uint32_t nesting = 0);
std::int64_t read_duration(TokenCursor& in);
// Reads ASC, DESC and NULLS after the expression.
SortItem read_sort_item(TokenCursor& in, ExprPtr expr);
bool at_query(const TokenCursor& in);
Query read_query(TokenCursor& in);

// A variable stands for one name or literal, or for text inside quotes. It cannot add clauses to a statement.
SqlResult<std::string> substitute_variables(const StatementText& source, const Variables& variables);

}  // namespace highwater::sql
