#include "services/connectors/postgres_source/snapshot.h"

#include <fmt/core.h>

#include "foundation/base/try.h"
#include "services/connectors/postgres_source/position.h"

namespace highwater::connect::postgres_source {

TaskResult<Snapshot> Snapshot::begin(const std::string& exported, Lsn lsn, const Options& options,
                                     SourceContext& context) {
  HW_ASSIGN(postgres::Connection connection, open_database(options, context));
  // With row_security off, a policy that would hide rows is an error.
  HW_ASSIGN(
      const postgres::Rows begun,
      connection.query(fmt::format(
          "SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0; SET row_security = off; "
          "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; {} SELECT txid_snapshot_xmax(txid_current_snapshot())",
          exported.empty() ? "" : "SET TRANSACTION SNAPSHOT " + postgres::quote_text(exported) + ";")));
  HW_ASSIGN(std::vector<CapturedTable> tables, list_tables(connection, options));
  if (tables.empty()) context.log().warn("No table matches the include and exclude lists");
  std::erase_if(tables, [&](const CapturedTable& table) {
    const std::string name = full_name(table.relation);
    return !options.snapshot_tables.empty() && !options.snapshot_tables.matches(name) &&
           !options.snapshot_tables.matches(options.database + "." + name);
  });
  // A table that is rewritten later would look empty to this snapshot.
  std::string locks;
  for (const CapturedTable& table : tables) locks += fmt::format("SELECT FROM {} LIMIT 0;", table.source());
  HW_TRY(connection.execute(locks));

  Snapshot snapshot(std::move(connection), options, context);
  snapshot.tables_ = std::move(tables);
  snapshot.origin_ = {.time_us = wall_clock_us(), .transaction = begun.integer(0, 0), .lsn = lsn};
  return snapshot;
}

TaskResult<> Snapshot::start_table(const CapturedTable& captured) {
  HW_ASSIGN(const Attributes attributes, list_attributes(connection_, captured.relation));
  const Relation relation = captured.published(attributes);
  if (relation.columns.empty()) return {};
  HW_ASSIGN(Table table, describe_table(connection_, relation, attributes, *options_, context_->log()));
  std::string source = captured.source();
  if (const auto query = options_->snapshot_queries.find(table.full_name());
      query != options_->snapshot_queries.end()) {
    HW_ASSIGN(source, override_source(query->second, relation, attributes));
  }
  HW_TRY(connection_.execute(fmt::format("COPY (SELECT {} FROM {} WHERE {}) TO STDOUT", select_list(relation, table),
                                         source, captured.row_filter.empty() ? "true" : captured.row_filter)));
  context_->log().info("Reading the table {}", table.full_name());
  table_ = std::move(table);
  return {};
}

// The columns that the query leaves out are null, as in Debezium. It must have those of the key.
TaskResult<std::string> Snapshot::override_source(const std::string& query, const Relation& relation,
                                                  const Attributes& attributes) {
  HW_ASSIGN(const postgres::Rows given, connection_.query(fmt::format("SELECT * FROM ({}\n) given LIMIT 0", query)));
  std::string missing;
  for (const Attribute& attribute : attributes) {
    const std::string name = postgres::quote_name(attribute.column.name);
    if (!attribute.key_position && !given.has_column(name)) missing += ", NULL AS " + name;
  }
  return fmt::format("(SELECT *{} FROM ({}\n) given) {}", missing, query, postgres::quote_name(relation.name));
}

TaskResult<bool> Snapshot::read(std::vector<Record>& records) {
  origin_.now_us = wall_clock_us();
  for (std::size_t bytes = 0; bytes < batch_bytes;) {
    TaskResult<> step;
    if (table_) {
      const auto data = connection_.read_copy(Milliseconds(100));
      if (!data) return std::unexpected(data.error());
      if (data->is_end) {
        if (!previous_table_ && !held_phase_.empty()) previous_table_ = std::move(table_);
        table_.reset();
        continue;
      }
      if (data->bytes.empty()) return false;
      bytes += data->bytes.size() + event_overhead_bytes;
      step = hold(data->bytes, records);
    } else if (next_table_ < tables_.size()) {
      step = start_table(tables_[next_table_++]);
    } else if (step = release("last", records); step) {
      return true;
    }
    if (!step) return std::unexpected(step.error());
  }
  return false;
}

TaskResult<> Snapshot::hold(std::string_view line, std::vector<Record>& records) {
  const std::string_view phase = held_phase_.empty() ? "first" : previous_table_ ? "first_in_data_collection" : "true";
  const bool ends_table = previous_table_ && held_phase_ != "first";
  if (auto released = release(ends_table ? "last_in_data_collection" : held_phase_, records); !released)
    return released;
  previous_table_.reset();
  held_line_ = line;
  held_phase_ = phase;
  return {};
}

TaskResult<> Snapshot::release(std::string_view phase, std::vector<Record>& records) {
  std::optional<Table>& table = previous_table_ ? previous_table_ : table_;
  if (held_phase_.empty() || !table) return {};
  parse_copy_row(held_line_, buffer_, cells_);
  origin_.snapshot = phase;
  const auto appended = table->append_events({.after = &cells_}, origin_, records);
  if (appended) return {};
  return reject_row(*options_, *context_, fmt::format("a row of {}: {}", table->full_name(), appended.error().text));
}

}  // namespace highwater::connect::postgres_source
