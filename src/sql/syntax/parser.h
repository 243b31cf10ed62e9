// Parses ksqlDB's dialect of SQL. A script is split first and parsed statement by statement, because a DEFINE changes
// the text of the statements after it. Time and memory are linear in the text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/syntax/statement.h"

namespace highwater::sql {

inline constexpr std::size_t max_statement_bytes = std::size_t{1} << 20;
inline constexpr std::uint32_t max_nesting = 100;           // parentheses, calls and types
inline constexpr std::uint32_t max_expression_depth = 400;  // of the tree: `a + b + c` has three levels

// Names are compared without regard to case.
using Variables = std::map<std::string, std::string>;

struct StatementText {
  std::string_view text;  // from the first token to the semicolon
  Position start{1, 1};
  bool terminated = true;  // false if the script ends before the semicolon, or inside a quote or a comment
};

// Never fails: parse_statement() reports what is wrong with each part.
std::vector<StatementText> split_statements(std::string_view script);

// Returns the query of the plain view with that name, or null.
using ViewLookup = std::function<const std::string*(const std::string& name)>;

// The final semicolon is optional. Without `variables`, ${name} is not substituted. Each of the `views` becomes a
// subquery.
SqlResult<Statement> parse_statement(const StatementText& source, const Variables* variables = nullptr,
                                     const ViewLookup& views = {});

// The statements with another name for a view that they define or read. `to` is the new name without its schema.
SqlResult<std::string> with_renamed_view(std::string_view script, const std::string& from, const std::string& schema,
                                         const std::string& to);

SqlResult<ExprPtr> parse_expression(std::string_view text);
SqlResult<TypeName> parse_type(std::string_view text);
// "ID INT KEY, NAME STRING"
SqlResult<std::vector<ColumnDefinition>> parse_columns(std::string_view text);
// "30 SECONDS", in milliseconds.
SqlResult<std::int64_t> parse_duration(std::string_view text);

// Every keyword, sorted, for completion.
std::span<const std::string_view> keywords();

}  // namespace highwater::sql
