// CREATE INDEX and DROP INDEX, and how indexes follow their views.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "sql/engine/engine.h"
#include "sql/execution/key_order.h"
#include "sql/syntax/index_clause.h"

namespace highwater::sql {
namespace {

bool has_whole_key(const Index& index, const Source& view) {
  return std::ranges::all_of(view.columns_of(RecordPart::key),
                             [&](const Column& key) { return std::ranges::count(index.columns, key.name) > 0; });
}

SqlResult<void> check_indexed_view(const Statement& statement, const Source& view) {
  if (view.is_view && view.kind == SourceKind::table && !view.window) return {};
  return unsupported(
      fmt::format("An index on {} is not supported, because {}.", quote_identifier(view.name),
                  !view.is_view ? "it is no materialized view" : "its rows are those of a stream or of windows"),
      statement.position);
}

SqlResult<std::vector<std::string>> indexed_columns(const Statement& statement, const Source& view) {
  if (statement.columns.size() > max_index_columns)
    return invalid(fmt::format("An index may have at most {} columns.", max_index_columns), statement.position);
  const Columns shown = view.star_columns();
  const auto require_column = [&](const ColumnDefinition& named) -> SqlResult<void> {
    if (std::ranges::count(shown, named.name, &Column::name) > 0) return {};
    return invalid(ErrorCause::unknown_column,
                   fmt::format("{} has no column {}.{}", quote_identifier(view.name), quote_identifier(named.name),
                               suggest_column(named.name, shown)),
                   named.position);
  };
  for (const ColumnDefinition& named : statement.index->included) HW_TRY(require_column(named));
  std::vector<std::string> names;
  for (const ColumnDefinition& named : statement.columns) {
    HW_TRY(require_column(named));
    if (!KeyOrder(with_key_of({.columns = {named.name}}, view)).collation(0))
      return invalid(fmt::format("The values of {} have no order.", quote_identifier(named.name)), named.position);
    if (std::ranges::count(names, named.name) == 0) names.push_back(named.name);
  }
  return names;
}

}  // namespace

SqlResult<Applied> Engine::create_index(const Statement& statement) {
  HW_ASSIGN(const SourcePtr view, catalog_.require_source(statement.name, statement.position));
  HW_TRY(check_indexed_view(statement, *view));
  const std::string schema = catalog_.schema_of(view->name);
  const std::string prefix = schema.empty() ? "" : schema + '.';
  const auto is_taken = [&](const std::string& name) {
    return catalog_.indexes.contains(prefix + name) || catalog_.has_relation(prefix + name);
  };
  Index index{index_name_of(statement), view->name, {}, statement.index->is_unique, statement.index->is_hash};
  for (int number = 1; statement.index->name.empty() && is_taken(index.name); ++number)
    index.name = index_name_of(statement) + std::to_string(number);
  if (is_taken(index.name)) {
    const std::string text = quote_identifier(index.name) + " already exists.";
    if (statement.conditional) return Applied{.message = text, .changed = false};
    return invalid(ErrorCause::duplicate_source, text);
  }
  HW_ASSIGN(index.columns, indexed_columns(statement, *view));
  if (index.is_unique && !has_whole_key(index, *view))
    return unsupported(
        "A UNIQUE index without all columns of the view's key is not supported, because a view cannot refuse a row. "
        "Leave out UNIQUE.",
        statement.position);
  if (catalog_.indexes_of(view->name).size() >= max_indexes_per_view)
    return invalid(fmt::format("A view may have at most {} indexes. Drop one first.", max_indexes_per_view));
  Applied applied{fmt::format("Index {} created.", quote_identifier(index.name))};
  const std::string name = prefix + index.name;
  catalog_.indexes[name] = std::make_shared<Index>(std::move(index));
  return applied;
}

SqlResult<Applied> Engine::drop_index(const Statement& statement) {
  const std::string subject = "Index " + quote_identifier(statement.name);
  if (catalog_.indexes.erase(statement.name) > 0) return Applied{subject + " dropped."};
  if (statement.conditional) return Applied{.message = subject + " does not exist.", .changed = false};
  return invalid(ErrorCause::unknown_source, subject + " does not exist.", statement.position);
}

// As in PostgreSQL, an index ends with its view or with one of its columns.
void Engine::follow_indexes() {
  std::erase_if(catalog_.indexes, [this](const auto& entry) {
    const SourcePtr view = catalog_.find_source(entry.second->view);
    return !view || view->kind != SourceKind::table ||
           std::ranges::any_of(entry.second->columns, [&](const std::string& it) { return view->find(it) == nullptr; });
  });
  std::map<std::string_view, std::vector<IndexPtr>> by_view;
  for (auto& [name, index] : catalog_.indexes) {
    if (index->is_unique && !has_whole_key(*index, *catalog_.find_source(index->view)))
      index = std::make_shared<Index>(Index{index->name, index->view, index->columns, false, index->is_hash});
    by_view[index->view].push_back(index);
  }
  for (auto& [id, query] : queries_) {
    const auto found = by_view.find(query.target->name);
    query.indexes = found != by_view.end() ? found->second : std::vector<IndexPtr>();
  }
}

}  // namespace highwater::sql
