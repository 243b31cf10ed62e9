#include "connect/connectors/mysql/source/schemas.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/connectors/capture/remedies.h"
#include "connect/connectors/capture/stated_ids.h"
#include "connect/connectors/mysql/schema/names.h"
#include "connect/connectors/mysql/source/labels.h"

namespace highwater::connect::mysql_source {

using mysql_schema::Catalog;
using mysql_schema::Effect;

TaskResult<> Schemas::recover(Offset offset) {
  offset.position.server = server_.identity;
  catalog_ = Catalog(server_.dialect);
  cascades_ = {};
  tables_.clear();
  return history_.recover(offset, catalog_, cascades_);
}

TaskResult<> Schemas::reset(const Definitions& definitions, const Position& position) {
  catalog_ = Catalog(server_.dialect);
  cascades_ = {};
  tables_.clear();
  history_.start_anew();
  if (!options_.reads_whole_binlog) complete_from_ = Coordinates();
  HW_ASSIGN(const capture::StatedIds stated, capture::read_stated_ids(options_, context_));
  for (const auto& [id, definition] : definitions)
    HW_TRY(add(id, definition.ddl, position, value_or_default(stated, id.to_string())));
  return history_.flush();
}

TaskResult<> Schemas::rebuild(mysql::Connection& connection, const Position& position) {
  HW_ASSIGN(Definitions definitions, read_definitions(connection, Scope::databases_and_tables, options_));
  HW_ASSIGN(const auto changed, find_changed_tables(connection, position, server_, options_, context_));
  for (const auto& [id, at] : changed) {
    if (options_.reads(id))
      return fatal(
          fmt::format("The schema history cannot be rebuilt, because {} was changed at {}, after the offset "
                      "{}. Restore its topic from a backup, or else {}",
                      id.to_string(), at.text(), position.at.text(), capture::reset_remedy));
    definitions.erase(id);
  }
  HW_TRY(reset(definitions, position));
  if (!changed.empty()) complete_from_.reset();
  return {};
}

TaskResult<> Schemas::check_completeness(mysql::Connection& connection, const Offset& offset) {
  if (offset.history_filter == options_.history_filter()) {
    complete_from_ = Coordinates();
    return {};
  }
  // Earlier releases believed statements that the server had not applied to the table.
  for (const TableId& id : captured_tables()) {
    HW_ASSIGN(const auto present, read_table(connection, id, server_.dialect));
    if (!present || !present->table ||
        std::ranges::equal(present->table->columns, catalog_.find(id)->columns, mysql_schema::same_name,
                           &mysql_schema::Column::name, &mysql_schema::Column::name))
      continue;
    HW_TRY(check_.ask({&id, 1}, offset.position));
    if (check_.judge(catalog_, TemporaryTables(offset, server_.dialect, options_)) != DefinitionCheck::Verdict::differs)
      continue;
    HW_TRY(
        gaps_.report(id.to_string(),
                     fmt::format("The schema history has different columns for {} than the server, so its events may "
                                 "have had values in the wrong fields; rebuild the history with snapshot.mode=recovery",
                                 id.to_string())));
  }
  HW_ASSIGN(const std::vector<TableId> tables, list_tables(connection));
  if (std::ranges::any_of(tables, [&](const TableId& id) { return options_.stores(id) && !catalog_.find(id); }))
    return {};
  HW_ASSIGN(const Position end, read_log_end(connection));
  complete_from_ = end.at;
  return {};
}

std::int64_t Schemas::history_filter(const Position& position) const {
  return complete_from_ && *complete_from_ <= position.at ? options_.history_filter() : 0;
}

TaskResult<> Schemas::check_topics() {
  for (const TableId& id : captured_tables()) HW_TRY(topics_.claim(id.to_string(), gaps_));
  return {};
}

TaskResult<> Schemas::add(const TableId& id, const std::string& ddl, const Position& position,
                          const cdc::OtherIds& column_ids) {
  const mysql_schema::Session session{
      .database = id.database, .server_charset = server_.dialect.charset, .column_ids = column_ids};
  const auto effect = catalog_.apply(ddl, session);
  if (!id.table.empty() && options_.reads(id) && !catalog_.find(id))
    return fatal(fmt::format("The definition of {} cannot be read: {}", id.to_string(),
                             effect ? catalog_.why_unknown(id) : effect.error().text));
  if (!effect) return {};
  cascades_.follow(ddl, server_.dialect, session, *effect);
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

// A history that may lack the table cannot tell whether CREATE TABLE IF NOT EXISTS did anything. If it is ignored, the
// table's first rows take the server's definition.
TaskResult<bool> Schemas::has_created(const Statement& statement, const TableId& id, const Position& after,
                                      const TemporaryTables& temporary_tables) {
  if (history_filter(after) != 0 || catalog_.find(id) || !catalog_.why_unknown(id).empty()) return true;
  HW_TRY(check_.ask({&id, 1}, after));
  Catalog created = catalog_;
  if (!created.apply(statement.sql, statement.session)) return true;
  const DefinitionCheck::Verdict verdict = check_.judge(std::move(created), temporary_tables);
  if (verdict == DefinitionCheck::Verdict::agrees ||
      (verdict == DefinitionCheck::Verdict::unknown && options_.stores_all()))
    return true;
  complete_from_.reset();
  return false;
}

// Tries both meanings of ALTER TABLE or RENAME TABLE against the server.
TaskResult<bool> Schemas::was_temporary(const Statement& statement, const Effect& effect, const Coordinates& at,
                                        const Position& after, TemporaryTables& temporary_tables) {
  using enum DefinitionCheck::Verdict;
  const TableId& id = effect.tables.front();
  Catalog changed = catalog_;
  if (!catalog_.find(id) || !changed.apply(statement.sql, statement.session) ||
      (effect.moved.empty() && has_same_rows(catalog_.find(id).get(), changed.find(id).get())))
    return false;
  TemporaryTables assumed = temporary_tables;
  assumed.assume(statement, id);
  if (!assumed.follow(statement, at).value_or(false)) return false;
  HW_TRY(check_.ask(effect.tables, after));
  const DefinitionCheck::Verdict if_real = check_.judge(std::move(changed), temporary_tables);
  const DefinitionCheck::Verdict if_temporary = check_.judge(catalog_, assumed);
  if (if_temporary == agrees && if_real == differs) {
    temporary_tables.assume(statement, id);
    return temporary_tables.follow(statement, at);
  }
  // Nothing marks a RENAME TABLE of a temporary table, so it is in doubt only if the server does not confirm it.
  if (effect.verb == Effect::Verb::rename && options_.captures(id) &&
      (if_real == differs || (if_real == unknown && if_temporary != differs)))
    gaps_.add(id.to_string(), capture::TableEvent::unsent,
              fmt::format("The statement at {} is treated as a rename of {}, but may have renamed a temporary table",
                          at.text(), id.to_string()));
  if ((if_real == agrees && if_temporary == differs) || effect.verb == Effect::Verb::rename || !options_.reads(id))
    return false;
  HW_TRY(gaps_.report(
      id.to_string(),
      fmt::format("The statement at {} has altered either {} or a temporary table of that name, and the server's "
                  "definition does not tell which of the two was altered; {}",
                  at.text(), id.to_string(), capture::reset_remedy)));
  return false;
}

// Of a table in a database whose character set is unknown.
TaskResult<> Schemas::check_inherited_charset(const Statement& statement, const TableId& id) const {
  const auto created_with = [&](const char* charset) {
    mysql_schema::Session session = statement.session;
    session.server_charset = charset;
    Catalog catalog(server_.dialect);
    return catalog.apply(statement.sql, session) ? catalog.find(id) : nullptr;
  };
  if (!options_.captures(id) || has_same_rows(created_with("latin1").get(), created_with("utf8mb4").get())) return {};
  return gaps_.report(id.to_string(),
                      fmt::format("The text columns of {} may be decoded incorrectly: they use the default character "
                                  "set of their database, which was dropped or is hidden from the user",
                                  id.to_string()));
}

TaskResult<Effect> Schemas::apply(const Statement& statement, const Coordinates& at, const Position& after,
                                  TemporaryTables& temporary_tables) {
  // An empty catalog shows what kind of statement it is, without a copy of the real one.
  auto effect = Catalog(server_.dialect).apply(statement.sql, statement.session);
  if (effect && effect->kind == Effect::Kind::schema && !statement.problem.empty()) effect = failure(statement.problem);
  if (!effect) {
    const std::string problem =
        fmt::format("The statement at {} cannot be applied to the schema history: {}", at.text(), effect.error().text);
    if (!options_.skips_unreadable_ddl)
      return fatal(problem +
                   ". If it changes no captured table, set schema.history.internal.skip.unparseable.ddl=true");
    context_.log().warn("{}", problem);
    return Effect();
  }
  if (effect->kind != Effect::Kind::schema && effect->unknown.empty()) return std::move(*effect);
  if (!concerns(*effect)) return Effect();
  for (const TableId& id : changed_tables(*effect)) {
    if (options_.stores(id) && !catalog_.has_database(id.database)) HW_TRY(fetch_database(id.database, after));
    if (!catalog_.has_database(id.database) && !catalog_.find(id)) HW_TRY(check_inherited_charset(statement, id));
  }
  if (effect->verb == Effect::Verb::create_if_absent) {
    HW_ASSIGN(const bool is_created, has_created(statement, effect->tables.front(), after, temporary_tables));
    if (!is_created) return Effect();
  } else if (temporary_tables.may_be_unknown(statement, *effect)) {
    HW_ASSIGN(const bool is_temporary, was_temporary(statement, *effect, at, after, temporary_tables));
    if (is_temporary) return Effect();
  }
  effect = catalog_.apply(statement.sql, statement.session);
  if (!effect)
    return fatal(
        fmt::format("The statement at {} cannot be applied to the schema history: {}", at.text(), effect.error().text));
  cascades_.follow(statement.sql, server_.dialect, statement.session, *effect);
  for (const TableId& id : changed_tables(*effect)) {
    tables_.erase(id);
    labeled_.erase(id);
  }
  for (const auto& removed : effect->removed) topics_.release(removed->id.to_string(), options_);
  // A table from outside the history has taken a name within it.
  for (const auto& [id, from] : effect->moved)
    if (options_.stores(id) && !catalog_.find(id) && catalog_.why_unknown(id).empty()) complete_from_.reset();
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
  if (options_.captures(id)) HW_TRY(topics_.claim(id.to_string(), gaps_));
  Collations collations;
  if (options_.captures(id) && std::ranges::any_of(definition->columns, has_collation)) {
    if (!connection_ || connection_->is_closed())
      if (auto opened = open_database(options_, context_)) connection_ = std::move(*opened);
    if (connection_) collations = read_collations(*connection_, *definition);
  }
  ++tables_made_;
  auto created =
      Table::create(definition, options_, context_.log(), &gaps_, collations, catalog_.other_ids(*definition));
  if (!created) return fatal(fmt::format("The table {} cannot be captured: {}", id.to_string(), created.error().text));
  return table = std::make_shared<const Table>(std::move(*created));
}

TaskResult<> Schemas::fetch(const TableId& id, const Position& position) {
  HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
  HW_ASSIGN(const std::string ddl, show_create(connection, id));
  HW_ASSIGN(const auto changed, find_changed_tables(connection, position, server_, options_, context_));
  if (const auto change = changed.find(id); change != changed.end())
    return fatal(
        fmt::format("The server's current definition of the table cannot be used to decode older binlog events, "
                    "because the table was changed at {}; {}",
                    change->second.text(), capture::reset_remedy));
  context_.log().info("Took the definition of {} from the server", id.to_string());
  HW_TRY(add(id, ddl, position));
  if (!catalog_.find(id)) return fatal("The server's current definition cannot be read");
  return history_.flush();
}

// Its tables inherit its character set, which rarely changes.
TaskResult<> Schemas::fetch_database(const std::string& name, const Position& position) {
  HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
  const auto ddl = show_create(connection, {name});
  if (ddl) return add({name}, *ddl, position);
  if (ddl.error().is_retriable()) return std::unexpected(ddl.error());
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
    const TaskResult<> fetched = fetch_labels(id, column, position);
    if (fetched) continue;
    const std::string problem = fmt::format(
        "An ENUM or SET label of {} has a '?', which the server also prints for a character beyond U+FFFF. If the "
        "label really contains a '?', add the column to highwater.literal.label.columns. Reading the label, for which "
        "MySQL needs the CREATE TEMPORARY TABLES privilege, failed: {}",
        name, fetched.error().text);
    if (fetched.error().is_retriable()) return retriable(problem);
    HW_TRY(gaps_.report(id.to_string(), problem));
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
    return fatal(fmt::format("The table was changed at {}; {}", change->second.text(), capture::reset_remedy));
  catalog_.set_labels(id, column.name, std::move(labels));
  return {};
}

}  // namespace highwater::connect::mysql_source
