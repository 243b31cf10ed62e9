#include "connect/connectors/postgres/source/snapshot.h"

#include <fmt/core.h>

#include <set>

#include "common/foundation/base/try.h"
#include "connect/connectors/postgres/source/column_state.h"
#include "connect/connectors/postgres/source/log_end.h"

namespace highwater::connect::postgres_source {
namespace {

constexpr std::int64_t reported_wait_us = 1'000'000;

// A query uses a table's present name, columns and file, whatever its snapshot. After a rewrite, it finds no rows.
// The locks prevent such changes from now on, and a second connection shows those since the snapshot.
TaskResult<> lock_unchanged(postgres::Connection& connection, postgres::Connection& other,
                            const std::vector<CapturedTable>& tables, const Options& options) {
  HW_ASSIGN(auto earlier, read_column_states(connection, tables));
  std::string locks;
  for (const CapturedTable& table : tables) locks += fmt::format("SELECT FROM {} LIMIT 0;", table.source());
  TaskResult<> locked = connection.execute(locks);
  if (!locked && locked.error().is_retriable()) return locked;

  HW_ASSIGN(const std::vector<CapturedTable> listed, list_tables(other, options));
  HW_ASSIGN(auto present, read_column_states(other, tables));
  std::set<std::pair<std::uint32_t, std::string>> names;
  for (const CapturedTable& table : listed) names.emplace(table.relation.id, full_name(table.relation));
  for (const CapturedTable& table : tables) {
    const std::uint32_t id = table.relation.id;
    const std::string name = full_name(table.relation);
    if (!names.contains({id, name}) || earlier[id].files != present[id].files ||
        earlier[id].xmin_hash != present[id].xmin_hash)
      return retriable(fmt::format("the table {} was altered while the snapshot began", name));
  }
  return locked;
}

}  // namespace

TaskResult<Snapshot> Snapshot::begin(const std::string& exported, Lsn lsn, const capture::EarlierRows& earlier,
                                     ColumnHistory& history, const Options& options, capture::Gaps& gaps,
                                     SourceContext& context) {
  HW_ASSIGN(postgres::Connection connection, open_database(options, context));
  HW_TRY(connection.execute(postgres::no_timeouts(connection, postgres::Scope::session)));
  // With row_security off, a policy that would hide rows is an error.
  HW_ASSIGN(
      const postgres::Rows begun,
      connection.query(fmt::format(
          "SET row_security = off; "
          "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; {} SELECT txid_snapshot_xmax(txid_current_snapshot())",
          exported.empty() ? "" : "SET TRANSACTION SNAPSHOT " + postgres::quote_text(exported) + ";")));
  HW_ASSIGN(std::vector<CapturedTable> tables, list_tables(connection, options));
  if (tables.empty()) context.log().warn("No table matches the include and exclude lists");
  std::erase_if(tables, [&](const CapturedTable& table) { return !options.is_in_snapshot(full_name(table.relation)); });
  // Otherwise the TableWatch finds these.
  if (capture::TopicOwners topics; !options.streams())
    for (const CapturedTable& table : tables) HW_TRY(topics.claim(full_name(table.relation), gaps));
  HW_ASSIGN(postgres::Connection other, open_database(options, context));
  HW_TRY(lock_unchanged(connection, other, tables, options));

  Snapshot snapshot(std::move(connection), options, gaps, context);
  snapshot.earlier_ = &earlier;
  snapshot.history_ = &history;
  snapshot.tables_ = std::move(tables);
  snapshot.origin_ = {.time_us = wall_clock_us(), .transaction = begun.integer(0, 0), .lsn = lsn};
  // The snapshot of a new slot sees only commits that the server has decoded, and therefore flushed.
  if (!exported.empty()) return snapshot;
  const TaskResult<Lsn> end = LogEnd().read(other);
  // Without a stream, nothing else needs the server's log.
  if (!end && (options.streams() || end.error().is_retriable())) return std::unexpected(end.error());
  if (end) {
    snapshot.unflushed_end_ = *end;
  } else {
    context.log().warn("The snapshot may have commits that the server has not flushed: {}", end.error().text);
  }
  return snapshot;
}

// A crash ends this connection, so the log of the restarted server cannot pass for the one that the snapshot has seen.
TaskResult<bool> Snapshot::is_durable() {
  if (!unflushed_end_) return true;
  HW_ASSIGN(const bool is_reached, is_flushed(connection_, *unflushed_end_));
  if (is_reached) unflushed_end_.reset();
  if (is_reached || wall_clock_us() - origin_.time_us >= reported_wait_us)
    context_->report_waiting(is_reached ? "" : "The snapshot waits until the server has flushed its log");
  return is_reached;
}

TaskResult<> Snapshot::start_table(const CapturedTable& captured, std::vector<Record>& records) {
  HW_ASSIGN(const Attributes attributes, list_attributes(connection_, captured.relation));
  const Relation relation = captured.published(attributes);
  if (relation.columns.empty()) return {};
  HW_ASSIGN(Table table, describe_table(connection_, relation, attributes, *options_, context_->log(),
                                        history_->follow(relation, attributes)));
  std::string source = captured.source();
  if (const auto query = options_->snapshot_queries.find(table.full_name());
      query != options_->snapshot_queries.end()) {
    HW_ASSIGN(source, override_source(query->second, relation, attributes));
  }
  HW_TRY(connection_.execute(fmt::format("COPY (SELECT {} FROM {} WHERE {}) TO STDOUT", select_list(relation, table),
                                         source, captured.condition())));
  context_->log().info("Reading the table {}", table.full_name());
  table_ = std::move(table);
  marker_.start_table();
  if (earlier_->replaces(table_->full_name(), capture::HasKey{!table_->events().key_columns().empty()}, *gaps_)) {
    table_->append_truncate(origin_, records);
    marker_.begin_replacement(records);
  }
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
  for (std::size_t bytes = 0; bytes < capture::batch_bytes;) {
    if (table_) {
      HW_ASSIGN(const auto data, connection_.read_copy(Milliseconds(100)));
      if (data.is_end) {
        gaps_->on_losses(table_->full_name(), table_->take_losses());
        marker_.end_table(records);
        if (marker_.is_table_empty() && options_->is_copy) {
          table_->append_truncate(origin_, records);
          table_->events().keep_schemas_only(records.back());
        }
        table_.reset();
        continue;
      }
      if (data.bytes.empty()) return false;
      bytes += data.bytes.size() + capture::event_overhead_bytes;
      HW_TRY(append_row(data.bytes, records));
    } else if (next_table_ < tables_.size()) {
      HW_TRY(start_table(tables_[next_table_++], records));
    } else {
      marker_.finish(records);
      return true;
    }
  }
  return false;
}

TaskResult<> Snapshot::append_row(std::string_view line, std::vector<Record>& records) {
  parse_copy_row(line, buffer_, cells_);
  if (const auto appended = table_->append_events({.after = &cells_}, origin_, records); !appended)
    return capture::reject_row(table_->full_name(),
                               fmt::format("a row of {}: {}", table_->full_name(), appended.error().text), *gaps_,
                               *context_);
  marker_.hold_last(records);
  return {};
}

}  // namespace highwater::connect::postgres_source
