#include "services/connectors/mysql_source/schemas.h"

#include <fmt/core.h>

#include <algorithm>

#include "foundation/base/try.h"
#include "services/connectors/mysql_source/labels.h"

namespace highwater::connect::mysql_source {

using mysql_schema::Catalog;
using mysql_schema::Effect;

TaskResult<> Schemas::recover(Offset offset) {
  offset.position.server = server_.identity;
  catalog_ = Catalog(server_.dialect);
  tables_.clear();
  return history_.recover(offset, catalog_);
}

TaskResult<> Schemas::reset(const Definitions& definitions, const Position& position) {
  catalog_ = Catalog(server_.dialect);
  tables_.clear();
  history_.start_anew();
  for (const auto& [id, definition] : definitions) HW_TRY(add(id, definition.ddl, position));
  return history_.flush();
}

TaskResult<> Schemas::rebuild(mysql::Connection& connection, const Position& position) {
  HW_ASSIGN(Definitions definitions, read_definitions(connection, Scope::databases_and_tables, options_));
  HW_ASSIGN(const auto changed, find_changed_tables(connection, position, server_, options_, context_));
  for (const auto& [id, at] : changed) {
    if (options_.reads(id))
      return fatal(
          fmt::format("The schema history cannot be rebuilt, because {} was changed at {}, after the offset "
                      "{}; reset the connector's offsets to take a new snapshot",
                      id.to_string(), at.text(), position.at.text()));
    definitions.erase(id);
  }
  return reset(definitions, position);
}

TaskResult<> Schemas::add(const TableId& id, const std::string& ddl, const Position& position) {
  const mysql_schema::Session session{.database = id.database, .server_charset = server_.dialect.charset};
  const auto effect = catalog_.apply(ddl, session);
  if (!id.table.empty() && options_.reads(id) && !catalog_.find(id))
    return fatal(fmt::format("The definition of {} cannot be read: {}", id.to_string(),
                             effect ? catalog_.why_unknown(id) : effect.error().text));
  if (!effect) return {};
  return history_.append({.position = position,
                          .is_snapshot = true,
                          .ddl = ddl,
                          .session = session,
                          .release = server_.dialect.version,
                          .server = server_.identity},
                         effect->changes);
}

// A table that the history has must be followed, even if the filters no longer admit it.
bool Schemas::concerns(const Effect& effect) const {
  const std::set<TableId> tables = changed_tables(effect);
  if (tables.empty()) return options_.stores_database(effect.database);
  return std::ranges::any_of(tables, [&](const TableId& id) { return options_.stores(id) || catalog_.find(id); });
}

TaskResult<Effect> Schemas::apply(const Statement& statement, const Coordinates& at, const Position& after) {
  // An empty catalog shows what kind of statement it is, without a copy of the real one.
  auto effect = Catalog(server_.dialect).apply(statement.sql, statement.session);
  if (effect && effect->kind == Effect::Kind::schema && !statement.problem.empty()) effect = failure(statement.problem);
  if (!effect) {
    const std::string problem =
        fmt::format("The statement at {} cannot be followed: {}", at.text(), effect.error().text);
    if (!options_.skips_unreadable_ddl)
      return fatal(problem +
                   ". If it changes no captured table, set schema.history.internal.skip.unparseable.ddl=true");
    context_.log().warn("{}", problem);
    return Effect();
  }
  if (effect->kind != Effect::Kind::schema && effect->unknown.empty()) return std::move(*effect);
  if (!concerns(*effect)) return Effect();
  for (const TableId& id : changed_tables(*effect))
    if (options_.stores(id) && !catalog_.has_database(id.database)) HW_TRY(fetch_database(id.database, after));
  effect = catalog_.apply(statement.sql, statement.session);
  if (!effect) return fatal(fmt::format("The statement at {} cannot be followed: {}", at.text(), effect.error().text));
  for (const TableId& id : changed_tables(*effect)) {
    tables_.erase(id);
    labeled_.erase(id);
  }
  HW_TRY(history_.append({.position = after,
                          .ddl = statement.sql,
                          .session = statement.session,
                          .release = server_.dialect.version,
                          .server = server_.identity},
                         effect->changes));
  HW_TRY(history_.flush());
  return std::move(*effect);
}

TaskResult<std::shared_ptr<const Table>> Schemas::table(const TableId& id, const Position& position) {
  if (!catalog_.find(id)) {
    const std::string cause(catalog_.why_unknown(id));
    if (const auto fetched = fetch(id, position); !fetched)
      return std::unexpected(
          TaskError{fetched.error().kind,
                    fmt::format("The definition of {} at {} is not known: {}. {}", id.to_string(), position.at.text(),
                                cause.empty() ? "the schema history does not have it" : cause, fetched.error().text)});
  }
  const auto definition = catalog_.find(id);
  std::shared_ptr<const Table>& table = tables_[definition->id];
  if (table && &table->definition() == definition.get()) return table;
  auto created = Table::create(definition, options_, context_.log());
  if (!created) return fatal(fmt::format("The table {} cannot be captured: {}", id.to_string(), created.error().text));
  return table = std::make_shared<const Table>(std::move(*created));
}

TaskResult<> Schemas::fetch(const TableId& id, const Position& position) {
  HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
  HW_ASSIGN(const std::string ddl, show_create(connection, id));
  HW_ASSIGN(const auto changed, find_changed_tables(connection, position, server_, options_, context_));
  if (const auto change = changed.find(id); change != changed.end())
    return fatal(
        fmt::format("The server's present one does not apply, because the table was changed at {}; reset the "
                    "connector's offsets to take a new snapshot",
                    change->second.text()));
  context_.log().info("Took the definition of {} from the server", id.to_string());
  HW_TRY(add(id, ddl, position));
  if (!catalog_.find(id)) return fatal("The server's present one cannot be read");
  return history_.flush();
}

// Its tables inherit its character set, which rarely changes.
TaskResult<> Schemas::fetch_database(const std::string& name, const Position& position) {
  HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
  const auto ddl = show_create(connection, {name});
  if (ddl) return add({name}, *ddl, position);
  if (ddl.error().is_retriable()) return std::unexpected(ddl.error());
  if (options_.captures_database(name))
    context_.log().warn("Assuming the server's character set for new tables of {}. {}", name, ddl.error().text);
  return {};
}

std::vector<TableId> Schemas::captured_tables() const {
  std::vector<TableId> ids;
  for (const auto& table : catalog_.tables())
    if (options_.captures(table->id) && !table->is_sequence) ids.push_back(table->id);
  return ids;
}

TaskResult<> Schemas::adopt_labels(const mysql_binlog::TableMap& map, const Position& position) {
  HW_ASSIGN(const auto known, table({map.database, map.table}, position));
  const TableId& id = known->definition().id;
  if (labeled_[id].get() == &known->definition()) return {};
  const std::vector<mysql_schema::Column>& columns = known->definition().columns;
  for (std::size_t cell = 0; cell < std::min(map.columns.size(), columns.size()); ++cell) {
    const mysql_schema::Column& column = columns[cell];
    if (auto labels = mysql_types::restored_labels(column, map.columns[cell]))
      catalog_.set_labels(id, column.name, std::move(*labels));
    if (!map.columns[cell].members.empty() || !known->events().uses(cell) || !mysql_types::has_doubtful_labels(column))
      continue;
    const std::string name = id.to_string() + "." + column.name;
    if (options_.literal_label_columns.matches(name)) continue;
    if (const auto fetched = fetch_labels(id, column, position); !fetched)
      return std::unexpected(
          TaskError{fetched.error().kind, fmt::format("A label of {} has a '?', which the server also prints for a "
                                                      "character beyond U+FFFF. If it is a '?', add the "
                                                      "column to highwater.literal.label.columns. Reading the label, "
                                                      "for which MySQL needs the right CREATE TEMPORARY TABLES, "
                                                      "failed: {}",
                                                      name, fetched.error().text)});
  }
  labeled_[id] = catalog_.find(id);
  return {};
}

TaskResult<> Schemas::fetch_labels(const TableId& id, const mysql_schema::Column& column, const Position& position) {
  HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
  HW_ASSIGN(std::vector<std::string> labels, read_labels(connection, id, column));
  if (labels == column.labels) return {};
  // Such labels can change without a visible difference.
  HW_ASSIGN(const auto changed, find_changed_tables(connection, position, server_, options_, context_));
  if (const auto change = changed.find(id); change != changed.end())
    return fatal(fmt::format("The table was changed at {}; reset the connector's offsets to take a new snapshot",
                             change->second.text()));
  catalog_.set_labels(id, column.name, std::move(labels));
  return {};
}

}  // namespace highwater::connect::mysql_source
