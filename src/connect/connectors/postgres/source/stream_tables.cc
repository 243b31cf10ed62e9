#include "connect/connectors/postgres/source/stream_tables.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "connect/connectors/postgres/catalog/tables.h"
#include "connect/connectors/postgres/source/visibility.h"

namespace highwater::connect::postgres_source {
namespace {

constexpr int max_visibility_waits = 100;  // of 10 ms

// A condition for the row's new replica identity; empty if that has not changed.
std::string new_identity(const Relation& relation, const Tuple& before, const Tuple& after) {
  std::string condition;
  bool has_changed = false;
  for (std::size_t cell = 0; cell < after.size(); ++cell) {
    if (!relation.columns[cell].is_identity) continue;
    const std::string_view text = after[cell].kind == Cell::Kind::unchanged ? before[cell].text : after[cell].text;
    has_changed = has_changed || text != before[cell].text;
    condition += fmt::format("{}{} = {}", condition.empty() ? "" : " AND ",
                             postgres::quote_name(relation.columns[cell].name), postgres::quote_text(text));
  }
  return has_changed ? condition : "";
}

}  // namespace

TaskResult<> StreamTables::connect() {
  if (connection_ && !connection_->is_closed()) return {};
  HW_ASSIGN(connection_, open_database(*options_, *context_));
  return {};
}

TaskResult<> StreamTables::follow_labels(StreamTable& table, const Tuple& row) {
  bool is_outdated = false;
  for (const auto& [cell, known] : table.events->enum_labels()) {
    if (cell >= row.size() || row[cell].kind != Cell::Kind::text || table.labels[cell].contains(row[cell].text))
      continue;
    // A label that has been renamed since stays unknown, so each is looked up only once.
    table.labels[cell].emplace(row[cell].text);
    is_outdated = is_outdated || !fmt::format(",{},", known).contains(fmt::format(",{},", row[cell].text));
  }
  if (!is_outdated) return {};
  HW_TRY(connect());
  HW_ASSIGN(const Attributes attributes, list_attributes(*connection_, table.relation));
  HW_ASSIGN(table.events, describe_table(*connection_, table.relation, attributes, *options_, context_->log(),
                                         history_->follow_streamed(table.relation, attributes)));
  table.may_be_new = true;
  return {};
}

TaskResult<> StreamTables::describe(const Relation& relation) {
  StreamTable& table = tables_[relation.id];
  const bool was_altered = table.was_altered || table.relation.columns != relation.columns ||
                           table.relation.has_full_identity != relation.has_full_identity ||
                           full_name(table.relation) != full_name(relation);
  table = {relation, {}, options_->is_signal_table(relation.schema, relation.name), false, was_altered};
  if (!options_->captures(relation.schema, relation.name)) return {};
  HW_TRY(connect());
  HW_ASSIGN(const Attributes attributes, list_attributes(*connection_, relation));
  HW_ASSIGN(table.events, describe_table(*connection_, relation, attributes, *options_, context_->log(),
                                         history_->follow_streamed(relation, attributes)));
  table.has_deferrable_key = relation.has_full_identity && !attributes.empty() && attributes.front().has_deferrable_key;
  return {};
}

StreamTable* StreamTables::find(std::uint32_t id) { return find_value(tables_, id); }

// Nothing if the table was dropped. A dropped column has no name.
TaskResult<std::optional<Relation>> StreamTables::rename_as_today(Relation relation) {
  HW_ASSIGN(const auto today, postgres_catalog::find_name(*connection_, postgres_catalog::TableId(relation.id)));
  HW_ASSIGN(const Attributes attributes, list_attributes(*connection_, relation));
  if (!today) return std::nullopt;
  const Relation old = relation;
  relation.schema = today->schema;
  relation.name = today->name;
  for (std::size_t cell = 0; cell < old.columns.size(); ++cell) {
    const Attribute* attribute = find_attribute(old, cell, attributes);
    relation.columns[cell].name = attribute != nullptr ? attribute->column.name : "";
  }
  return relation;
}

// The visibility, whether the row exists, and the cells.
TaskResult<postgres::Rows> StreamTables::read_moved_row(const Relation& relation, const std::vector<std::size_t>& cells,
                                                        std::uint32_t transaction, const Tuple& before,
                                                        const Tuple& after) {
  std::string names;
  for (const std::size_t cell : cells) {
    const std::string& name = relation.columns[cell].name;
    names += ", " + (name.empty() ? "NULL" : postgres::quote_name(name));
  }
  // A table that inherits from this one may have the same key, but a partition's rows count.
  const std::string query = fmt::format(
      "SELECT {0}, found.* FROM (SELECT) one LEFT JOIN (SELECT true{1} FROM {2} WHERE {3} "
      "AND (tableoid = {4} OR pg_partition_root(tableoid) IS NOT NULL)) found ON true",
      Visibility::expression, names, quoted_name(relation), new_identity(relation, before, after), relation.id);
  auto rows = connection_->query(query);
  for (int waits = 0; rows && Visibility(rows->text(0, 0)).misses_streamed(transaction); ++waits) {
    if (waits == max_visibility_waits) return retriable("a streamed transaction is not visible to queries yet");
    rows = connection_->query("SELECT pg_sleep(0.01);" + query);
  }
  return rows;
}

TaskResult<> StreamTables::fill_moved_row(const StreamTable& table, std::uint32_t transaction, const Tuple& before,
                                          Tuple& after) {
  const Relation& relation = table.relation;
  if (before.size() != relation.columns.size() || after.size() != before.size()) return {};
  std::vector<std::size_t> missing;
  for (std::size_t cell = 0; cell < after.size(); ++cell)
    if (after[cell].kind == Cell::Kind::unchanged && before[cell].kind != Cell::Kind::text && table.events->uses(cell))
      missing.push_back(cell);
  if (missing.empty() || new_identity(relation, before, after).empty()) return {};
  HW_TRY(connect());
  auto rows = read_moved_row(relation, missing, transaction, before, after);
  bool is_dropped = false;
  if (!rows && !rows.error().is_retriable()) {
    HW_ASSIGN(const std::optional<Relation> today, rename_as_today(relation));
    is_dropped = !today;
    if (today) rows = read_moved_row(*today, missing, transaction, before, after);
  }
  if (!rows && rows.error().is_retriable()) return std::unexpected(rows.error());
  if (is_dropped || (rows && !rows->flag(0, 1))) return {};
  if (!rows)
    return gaps_->report(full_name(relation),
                         fmt::format("Cannot read the large values of a row of {} whose key was changed: {}",
                                     full_name(relation), rows.error().text));
  filled_.resize(missing.size());
  for (std::size_t i = 0; i < missing.size(); ++i) {
    const int column = static_cast<int>(i) + 2;
    filled_[i] = rows->text(0, column);
    after[missing[i]] = {rows->is_null(0, column) ? Cell::Kind::null : Cell::Kind::text, filled_[i]};
  }
  return {};
}

}  // namespace highwater::connect::postgres_source
