// The parts of the grammar that statements are made of. After an error, which stays in the cursor, they return
// placeholders and never a null pointer.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "sql/syntax/parser.h"
#include "sql/syntax/postgres_dialect.h"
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

// What the expressions of a query share with it.
struct EnclosingQuery {
  std::function<std::shared_ptr<const Query>()> read_subquery;  // after the opening parenthesis
  std::uint32_t nesting = 0;
  Clause clause = Clause::other;
};

// In a query, `call OVER name` is a plain call with that name as its qualifier, until the query substitutes the window.
ExprPtr read_expression(TokenCursor& in, EnclosingQuery* query = nullptr);
TypeName read_type(TokenCursor& in, std::uint32_t nesting = 0);
std::int64_t read_duration(TokenCursor& in);
// Reads ASC, DESC and NULLS after the expression.
SortItem read_sort_item(TokenCursor& in, ExprPtr expr);
bool at_query(const TokenCursor& in);
enum class QueryPlace : std::uint8_t { select, view, other_definition };
// Sets `query`, `query_span`, `inputs` and `expands_views`.
void read_query(TokenCursor& in, QueryPlace place, const ViewLookup& views, Statement& out);

// `[[database.]schema.]name`. Every name of a database means the same catalog, as it does in a login.
struct QualifiedName {
  std::string schema;  // empty for public
  std::string name;
  bool is_bare = true;

  std::string full() const { return schema.empty() ? name : schema + '.' + name; }
};
QualifiedName read_qualified_name(TokenCursor& in);

// row_count.cc
// The constant after LIMIT, OFFSET or FETCH FIRST. Nothing stands for NULL.
std::optional<std::int64_t> read_row_count(TokenCursor& in, EnclosingQuery& query);

// parse_standard.cc
// Also accepts the spellings of other dialects. DECIMAL without a precision becomes NUMERIC.
TypeName read_cast_type(TokenCursor& in);
// Of a column, a parameter or a defined type.
TypeName read_declared_type(TokenCursor& in);
// What follows COLLATE.
std::string read_collation_name(TokenCursor& in);
// The parentheses after VARCHAR.
std::int64_t read_text_length(TokenCursor& in);
bool at_interval(const TokenCursor& in);
// At a word such as DAY. After a whole interval or its type, it is an alias, but in PostgreSQL a part of the type.
bool at_interval_field(const TokenCursor& in);
ExprPtr read_interval(TokenCursor& in);
// An INTERVAL without months, in milliseconds.
std::int64_t read_fixed_interval(TokenCursor& in);
// The parentheses after OVER. The result has no call.
OverCall read_window_definition(TokenCursor& in, EnclosingQuery* query);
// A regular expression that matches the same whole strings as the pattern of SIMILAR TO.
std::string similar_regex(std::string_view pattern, std::string_view escape);

// A variable stands for one name or literal, or for text inside quotes. It cannot add clauses to a statement.
SqlResult<std::string> substitute_variables(const StatementText& source, const Variables& variables);

}  // namespace highwater::sql
