#include "sql/syntax/index_clause.h"

#include "sql/syntax/grammar.h"

namespace highwater::sql {
namespace {

std::vector<ColumnDefinition> read_column_list(TokenCursor& in) {
  std::vector<ColumnDefinition> columns;
  in.expect("(");
  do {
    const Position at = in.position();
    if (in.peek().is("(") || in.peek(1).is("("))
      in.unsupported("An index on an expression is not supported. Select the expression in the view.", at);
    columns.push_back({.name = in.identifier(), .position = at});
    read_sort_item(in, nullptr);  // an index is read in both directions
    if (in.at_identifier())
      in.unsupported("A collation or an operator class in an index is not supported.", in.position());
  } while (in.accept(","));
  in.expect(")");
  return columns;
}

}  // namespace

std::vector<ColumnDefinition> read_index_columns(TokenCursor& in, IndexClause& clause) {
  if (in.accept("USING")) {
    const Position at = in.position();
    const std::string method = upper_case(in.identifier());
    clause.is_hash = method == "HASH";
    if (!clause.is_hash && method != "BTREE")
      in.unsupported("An index method other than btree and hash is not supported.", at);
  }
  std::vector<ColumnDefinition> columns = read_column_list(in);
  if (in.accept("INCLUDE")) clause.included = read_column_list(in);
  if (in.peek().is("WHERE"))
    in.unsupported("A partial index is not supported. Leave out WHERE, or create a view with it.", in.position());
  if (in.peek().is("WITH") || in.peek().is("TABLESPACE") || in.peek().is("NULLS"))
    in.unsupported("Options of an index are not supported.", in.position());
  return columns;
}

}  // namespace highwater::sql
