#include "sql/server/statement_match.h"

#include <algorithm>

#include "sql/engine/function_definition.h"
#include "sql/engine/with_clause.h"
#include "sql/syntax/lexer.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {

bool creates_source(StatementKind kind) {
  return kind == StatementKind::create_source || kind == StatementKind::create_as_select;
}

std::string normalized(std::string_view statement) {
  std::string text;
  Lexer lexer(statement);
  for (Token token = lexer.next(); token.kind != TokenKind::end; token = lexer.next())
    if (!token.is(";"))
      text += (token.kind == TokenKind::word ? upper_case(token.text) : std::string(token.text)) + ' ';
  for (const std::string_view words : {"OR REPLACE ", "IF NOT EXISTS "})
    if (const std::size_t at = text.find(words); at <= std::string_view("CREATE MATERIALIZED VIEW ").size())
      text.erase(at, words.size());
  return text;
}

std::string chosen_query_id(const Statement& statement) {
  if (statement.kind != StatementKind::insert_select) return {};
  const SqlResult<WithClause> with = WithClause::read(statement);
  return with ? upper_case(with->text("QUERY_ID")) : "";
}

bool could_continue(const Statement& insert, const PersistentQuery& query) {
  if (!query.id.starts_with("INSERTQUERY_") || query.target->name != insert.name) return false;
  const std::vector<Relation> sources = named_sources(*insert.query);
  return !sources.empty() && named_sources(query.plan->analysis.query)[0].name == sources[0].name;
}

bool is_unused(const std::string& source, const Engine& engine) {
  for (const auto& [name, view] : engine.catalog().views)
    if (view->inputs.contains(source)) return false;
  return std::ranges::none_of(engine.queries(), [&](const auto& entry) {
    return entry.second.kind != PersistentQuery::Kind::source_table && entry.second.uses(source);
  });
}

bool is_declared_as(const Source& source, const Statement& statement, const Catalog& catalog) {
  const SqlResult<Columns> columns = catalog.resolve(statement.columns);
  return columns && normalized(source.statement) == normalized(statement.text) &&
         std::ranges::all_of(*columns, [&](const Column& column) {
           const Column* stored = source.find(column.name);
           return stored != nullptr && with_milliseconds(stored->type).has_form_of(with_milliseconds(column.type));
         });
}

bool is_current(const PersistentQuery& query, const Statement& statement, const Engine& engine) {
  const Catalog& catalog = engine.catalog();
  const auto has_same_columns = [&](const SourcePtr& source) {
    return schema_text(source->columns) == schema_text(engine.latest_source(source->name)->columns);
  };
  // The statement may have been read before the views that it names were defined.
  const Statement expanded = parse_statement({statement.text}, nullptr, catalog.view_lookup()).value_or(statement);
  const DefinedFunctions functions = functions_called_by(*expanded.query, catalog);
  return normalized(query.statement) == normalized(statement.text) &&
         query.types == types_named_in(statement.text, catalog) && functions.size() == query.functions.size() &&
         redefined_functions(query.functions, functions).empty() && has_same_columns(query.target) &&
         std::ranges::all_of(query.plan->analysis.sources, has_same_columns, &AliasedSource::source);
}

}  // namespace highwater::sql
