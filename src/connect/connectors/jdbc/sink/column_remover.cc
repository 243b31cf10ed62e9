#include "connect/connectors/jdbc/sink/column_remover.h"

#include <fmt/core.h>

#include <algorithm>

#include "connect/connectors/jdbc/sink/planner.h"
#include "connect/connectors/jdbc/sink/side_tables.h"

namespace highwater::connect::jdbc_sink {
namespace {

using table_copy::RowChange;

bool has_column_named(const auto& columns, const std::string& name, const Dialect& dialect) {
  return std::ranges::any_of(
      columns, [&](const auto& column) { return dialect.column_id(column.name) == dialect.column_id(name); });
}

// With all its columns, under the names that they have in the table.
Statement whole_statement(const RowChange& change, const TableState& table, const Dialect& dialect) {
  const Statement& statement = *change_of(change).statement;
  return (statement.complete != nullptr ? *statement.complete : statement).named_for([&](const std::string& name) {
    return has_column_named(table.columns, name, dialect);
  });
}

TaskResult<bool> has_other_sources(const TableState& table, const RowChange& change, const SinkParts& sink) {
  using enum origins::TableGaps::Topics;
  const origins::TableOrigins sources = origins_in(table.comment);
  if (!sources.first.empty()) return sources.is_shared || !change.origin.is(sources.first);
  return sink.gaps.may_be_merged(change.table, std::string(change.record->origin->topic), change.origin,
                                 has_own_table(*change.record, sink.options) ? own : unknown);
}

TaskResult<> remove_column(Database& database, const std::string& table, const std::string& name,
                           const SinkParts& sink) {
  const Dialect& dialect = dialect_of(sink.options);
  const std::string column = dialect.quote_name(name);
  const std::string drop = fmt::format("ALTER TABLE {} DROP COLUMN {}", table, column);
  if (sink.options.adds_columns) {
    HW_ASSIGN(const Database::Answer dropped, database.run(drop));
    if (!dropped.refusal) {
      sink.context.log().info("Dropped the column {} of {}, as its source table has", column, table);
      return {};
    }
  }
  HW_ASSIGN(const Database::Answer cleared,
            database.run(fmt::format("UPDATE {0} SET {1} = NULL WHERE {1} IS NOT NULL", table, column)));
  if (!cleared.refusal) {
    sink.context.log().info("Set the column {} of {} to null, because its source table has dropped it", column, table);
    return {};
  }
  // Another task may have dropped it.
  HW_ASSIGN(const TableState current, database.inspect(table));
  if (!has_column_named(current.columns, name, dialect)) return {};
  return fatal(fmt::format(
      "The source table of {} has dropped the column {}, and the sink cannot remove its values: {}. Run {}, "
      "and restart the task",
      table, column, cleared.refusal->reason, drop));
}

}  // namespace

TaskResult<> remove_columns(Database& database, const RowChange& earlier, const RowChange& later,
                            std::span<const std::string> fields, const SinkParts& sink) {
  const Dialect& dialect = dialect_of(sink.options);
  HW_ASSIGN(const TableState table, database.inspect(later.table));
  HW_ASSIGN(const bool is_merged, has_other_sources(table, later, sink));
  if (is_merged) return {};
  const Statement before = whole_statement(earlier, table, dialect), after = whole_statement(later, table, dialect);
  for (const Column& column : std::span(before.columns).subspan(before.key_count)) {
    if (std::ranges::count(fields, earlier.event.row.schema.fields()[column.field].name) > 0 &&
        has_column_named(table.columns, column.name, dialect) && !has_column_named(after.columns, column.name, dialect))
      HW_TRY(remove_column(database, later.table, column.name, sink));
  }
  return {};
}

}  // namespace highwater::connect::jdbc_sink
