#include "connect/connectors/mysql/source/snapshot.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/client/quoting.h"
#include "connect/connectors/mysql/source/schema_changes.h"

namespace highwater::connect::mysql_source {

Snapshot::Snapshot(View view, const capture::EarlierRows& earlier, const mysql_schema::Catalog& streamed,
                   const Server& server, const Options& options, capture::Gaps& gaps, SourceContext& context)
    : earlier_(earlier),
      streamed_(streamed),
      options_(options),
      gaps_(gaps),
      context_(context),
      view_(std::move(view)),
      catalog_(server.dialect),
      server_collation_(server.variables.contains("collation_server") ? server.variables.at("collation_server") : ""),
      next_drop_(options.writes_schema_changes ? view_.definitions.begin() : view_.definitions.end()),
      next_definition_(view_.definitions.begin()),
      origin_{.time_us = wall_clock_us(),
              .snapshot = Value::string("true"),
              .file = Value::string(view_.position.at.file),
              .position = view_.position.at.position} {
  for (const auto& [table, query] : options.snapshot_queries)
    if (!view_.tables.empty() && std::ranges::count(view_.tables, table, &TableId::to_string) == 0)
      context.log().warn("snapshot.select.statement.overrides has no effect for {}, which the snapshot does not read",
                         table);
}

TaskResult<bool> Snapshot::read(std::vector<Record>& records) {
  origin_.now_us = wall_clock_us();
  const SchemaChanges changes{origin_, options_, records};
  if (const auto collation = std::exchange(server_collation_, {}); collation && options_.writes_schema_changes)
    changes.add_charset(catalog_.server().charset, *collation);
  for (std::size_t bytes = 0; bytes < batch_bytes; bytes += capture::event_overhead_bytes) {
    if (table_) {
      HW_ASSIGN(const std::size_t row_bytes, read_row(records));
      bytes += row_bytes;
    } else if (next_drop_ != view_.definitions.end()) {
      if (const TableId& id = (next_drop_++)->first; !id.table.empty()) changes.add_drop(id);
    } else if (next_definition_ != view_.definitions.end()) {
      bytes += announce_definition(records);
    } else if (next_table_ < view_.tables.size()) {
      HW_TRY(start_table(view_.tables[next_table_++], records));
    } else {
      // Without its lock, the view of a table that has no transactions has moved on.
      if (view_.lock && view_.lock->is_closed()) return retriable("The snapshot has lost its read lock");
      marker_.finish(records);
      return true;
    }
  }
  return false;
}

std::size_t Snapshot::announce_definition(std::vector<Record>& records) {
  constexpr std::size_t growth = 16;  // from a statement to its record
  const auto& [id, definition] = *next_definition_++;
  const auto effect = catalog_.apply(definition.ddl, {.database = id.database});
  if (effect && options_.writes_schema_changes) {
    const SchemaChanges changes{origin_, options_, records};
    if (!id.table.empty()) {
      changes.add_statement(definition.ddl, *effect);
    } else if (next_definition_ != view_.definitions.end() && next_definition_->first.database == id.database) {
      changes.add_database(id.database, definition);
    }
  }
  return growth * definition.ddl.size();
}

TaskResult<> Snapshot::start_table(const TableId& id, std::vector<Record>& records) {
  const std::string name = id.to_string();
  const auto definition = catalog_.find(id);
  if (!definition) return fatal(fmt::format("The definition of {} cannot be read: {}", name, catalog_.why_unknown(id)));
  auto table = Table::create(definition, options_, context_.log(), &gaps_,
                             read_collations(view_.connection, *definition), streamed_.other_ids(*definition));
  if (!table) return fatal(fmt::format("The table {} cannot be captured: {}", name, table.error().text));
  table_ = std::move(*table);
  const capture::HasKey key{!table_->events().key_columns().empty()};
  const bool is_unlocked = !view_.definitions.at(id).is_transactional && !view_.lock;
  if (key == capture::HasKey::no && (is_unlocked || view_.sees_later_commits)) has_later_keyless_rows_ = true;
  if (is_unlocked)
    context_.log().warn(
        "The table {} is not transactional, so its snapshot can include changes that are then sent again from the "
        "binlog; snapshot.locking.mode=extended prevents that",
        name);
  std::string source = mysql::quote_name(id.database, id.table);
  if (const auto query = options_.snapshot_queries.find(name); query != options_.snapshot_queries.end()) {
    HW_TRY(view_.connection.execute("USE " + mysql::quote_name(id.database)));
    HW_ASSIGN(source, override_source(query->second));
  }
  context_.log().info("Reading the table {}", name);
  marker_.start_table();
  const auto started = view_.connection.stream(fmt::format("SELECT {} FROM {}", table_->select_list(), source));
  if (started && earlier_.replaces(name, key, gaps_)) {
    table_->append_truncate(origin_, records);
    marker_.begin_replacement(records);
  }
  if (started) return {};
  if (view_.connection.last_error_code() == mysql::error_code::table_definition_changed)
    return retriable(fmt::format("The table {} was rebuilt while the snapshot started", name));
  return during("Reading " + name, started.error());
}

// The columns that the query leaves out are null, as in Debezium. It must have those of the key.
TaskResult<std::string> Snapshot::override_source(const std::string& query) {
  const auto given = view_.connection.query(fmt::format("SELECT * FROM ({}\n) given LIMIT 0", query));
  if (!given) return during("snapshot.select.statement.overrides." + table_->full_name(), given.error());
  const mysql_schema::Table& definition = table_->definition();
  std::vector<bool> is_given(definition.columns.size());
  for (const mysql::Field& field : given->fields())
    if (const auto cell = definition.find(field.name)) is_given[*cell] = true;
  std::string missing;
  for (std::size_t cell = 0; cell < is_given.size(); ++cell) {
    if (is_given[cell]) continue;
    const std::string& column = definition.columns[cell].name;
    if (std::ranges::count(table_->events().key_columns(), cell, &capture::Column::cell) > 0)
      return fatal(
          fmt::format("snapshot.select.statement.overrides.{} lacks the key's column {}", table_->full_name(), column));
    missing += ", NULL AS " + mysql::quote_name(column);
    table_->make_optional(cell);
  }
  return fmt::format("(SELECT given.*{} FROM ({}\n) given) completed", missing, query);
}

TaskResult<std::size_t> Snapshot::read_row(std::vector<Record>& records) {
  const auto row = view_.connection.next_row();
  if (!row) return during("Reading " + table_->full_name(), row.error());
  if (row->empty()) {
    marker_.end_table(records);
    if (marker_.is_table_empty() && options_.is_copy) {
      table_->append_truncate(origin_, records);
      table_->events().keep_schemas_only(records.back());
    }
    table_.reset();
    return 0;
  }
  if (const auto appended = table_->append_read(*row, origin_, records)) {
    marker_.hold_last(records);
  } else {
    HW_TRY(capture::reject_row(table_->full_name(),
                               fmt::format("a row of {}: {}", table_->full_name(), appended.error().text), gaps_,
                               context_));
  }
  std::size_t bytes = 0;
  for (const mysql::TextCell& cell : *row) bytes += sizeof(Value) + cell.value_or("").size();
  return bytes;
}

}  // namespace highwater::connect::mysql_source
