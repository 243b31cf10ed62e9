#include "connect/connectors/mysql/source/incremental_snapshot.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::mysql_source {
namespace {

using Cells = std::vector<std::size_t>;

constexpr std::size_t max_changed_keys = 100'000;  // then the stream waits for the query
constexpr std::size_t max_xa_commits = 4096;       // each that is not visible yet occupies a session
constexpr Milliseconds shortest_poll{10};
constexpr Milliseconds longest_check_interval{50};  // of a running query

Cells event_key_cells(const Table& table) {
  Cells cells;
  for (const capture::Column& column : table.events().key_columns()) cells.push_back(column.cell);
  return cells;
}

Cells unique_cells(const mysql_schema::Table& definition) {
  Cells cells;
  for (const std::string& name : definition.key)
    if (const auto cell = definition.find(name)) cells.push_back(*cell);
  return cells;
}

bool has_unique_key(const Table& table) {
  const Cells key = event_key_cells(table);
  const Cells unique = unique_cells(table.definition());
  return !unique.empty() &&
         std::ranges::all_of(unique, [&](std::size_t cell) { return std::ranges::count(key, cell) > 0; });
}

TaskResult<Cells> order_cells(const Table& table, const std::string& surrogate_key) {
  const mysql_schema::Table& definition = table.definition();
  Cells cells = definition.key.empty() ? event_key_cells(table) : unique_cells(definition);
  if (!surrogate_key.empty()) {
    const auto cell = definition.find(replace_all(replace_all(surrogate_key, "`", ""), "\"", ""));
    if (!cell) return fatal(TaskError::Cause::no_row_order, "its surrogate-key is no column");
    cells = {*cell};
  }
  if (cells.empty())
    return fatal(TaskError::Cause::no_row_order, "it has no key; name a column as the signal's surrogate-key");
  // A comparison with null is never true, so such rows would be missed.
  for (const std::size_t cell : cells)
    if (definition.columns[cell].nullable)
      return fatal(TaskError::Cause::no_row_order,
                   fmt::format("its column {} may be null; name one that is NOT NULL as the signal's surrogate-key",
                               definition.columns[cell].name));
  return cells;
}

std::string cell_text(const mysql_schema::Column& column, const mysql_binlog::Cell& cell) {
  const auto type = mysql_types::ColumnType::make(column, {});
  const Value value = type ? type->from_binlog(cell).value_or(Value()) : Value();
  if (value.is_null()) return "";
  if (value.type() == Type::string || value.type() == Type::bytes) return std::string(value.as_string());
  return serde::is_integer(value.type()) ? std::to_string(value.as_int()) : "?";
}

}  // namespace

IncrementalSnapshot::IncrementalSnapshot(const Json& offset, Schemas& schemas, const Options& options,
                                         SourceContext& context)
    : schemas_(schemas),
      options_(options),
      context_(context),
      queue_(capture::SnapshotQueue::from_offset(offset)),
      chunk_rows_(options.chunk_rows) {}

TaskResult<> IncrementalSnapshot::open_signal_topic(const Json& offset) {
  if (options_.signal_topic.empty() || !options_.streams()) return {};
  HW_ASSIGN(signal_topic_, capture::SignalTopic::open(offset, options_, context_));
  return {};
}

void IncrementalSnapshot::add_to(Json& offset) const {
  queue_.add_to(offset);
  if (signal_topic_) signal_topic_->add_to(offset);
}

TaskResult<> IncrementalSnapshot::on_signal_row(const mysql_schema::Table& definition, Table::Cells row) {
  std::array<std::string, 3> texts;
  for (std::size_t cell = 0; cell < std::min({texts.size(), row.size(), definition.columns.size()}); ++cell)
    texts[cell] = cell_text(definition.columns[cell], row[cell]);
  return on_signal(capture::signal_of_row(texts[0], texts[1], texts[2]));
}

TaskResult<> IncrementalSnapshot::on_signal(const capture::Signal& signal) {
  std::vector<std::string> names;
  if (signal.type == "execute-snapshot") {
    HW_ASSIGN(const std::vector<TableId> tables, captured_tables());
    for (const TableId& id : tables) names.push_back(id.to_string());
  }
  if (queue_.receive(signal, names, context_.log())) on_queue_change();
  return {};
}

// A history of only the captured tables lacks those that the filters have admitted since, and any history
// can lack a table that was renamed.
TaskResult<std::vector<TableId>> IncrementalSnapshot::captured_tables() const {
  std::vector<TableId> tables = schemas_.captured_tables();
  if (options_.stores_all() && (queue_.requests.empty() || !queue_.requests.front().is_required)) return tables;
  HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
  HW_ASSIGN(const std::vector<TableId> present, list_tables(connection));
  for (const TableId& id : present)
    if (options_.captures(id) && !schemas_.catalog().find(id)) tables.push_back(id);
  return tables;
}

void IncrementalSnapshot::on_statement(const mysql_schema::Effect& effect) {
  if (queue_.requests.empty()) return;
  const auto is_read = [&](const TableId& id) { return id.to_string() == table_name(); };
  bool is_changed = std::ranges::any_of(effect.tables, is_read);
  if (std::ranges::any_of(effect.moved, [&](const auto& move) { return is_read(move.first); })) {
    queue_.progress = {};
    has_changed_ = true;
  }
  for (const mysql_schema::TableChange& change : effect.changes) {
    if (!is_read(change.id) && !(change.previous_id && is_read(*change.previous_id))) continue;
    is_changed = true;
    if (change.kind == mysql_schema::TableChange::Kind::alter && !change.previous_id) continue;
    // The name passes to another table, which the history may not have.
    queue_.progress = {};
    has_changed_ = true;
  }
  if (is_changed) discard_window();
}

TaskResult<> IncrementalSnapshot::require(const TableId& id) {
  HW_TRY(queue_.require(id.to_string(), options_, context_.log()));
  on_queue_change();
  return {};
}

void IncrementalSnapshot::on_xa(const Transaction& transaction) {
  const std::size_t hash = std::hash<std::string>()(transaction.xid);
  if (transaction.kind == Transaction::Kind::xa_commit) {
    if (xa_commits_.size() == max_xa_commits) xa_commits_.pop_front();
    xa_commits_.push_back(hash);
  } else {
    std::erase(xa_commits_, hash);  // the XID is used again
  }
}

void IncrementalSnapshot::discard_window() {
  if (window_ && !window_->chunk) reader_.reset();
  window_.reset();
}

void IncrementalSnapshot::on_queue_change() {
  discard_window();
  if (!queue_.has_work()) reader_.reset();
  table_id_.reset();
  chunk_rows_ = options_.chunk_rows;
  retry_.reset();
  query_due_ = {};
  has_changed_ = true;
  context_.report_waiting(queue_.refusal);
  context_.request_commit();
}

TaskResult<> IncrementalSnapshot::give_up(const TaskError& error) {
  HW_TRY(queue_.give_up(error, options_, context_.log()));
  on_queue_change();
  return {};
}

IncrementalSnapshot::Clock::time_point IncrementalSnapshot::due() const {
  if (signal_topic_ && signal_topic_->has_more()) return {};
  if (!queue_.has_work() || (window_ && window_->chunk)) return Clock::time_point::max();
  const Clock::time_point now = Clock::now();
  if (!window_) return std::max(query_due_, now + shortest_poll);
  return now + std::min<Clock::duration>((now - window_->opened) / 4, longest_check_interval) + Milliseconds(1);
}

TaskResult<> IncrementalSnapshot::advance(const Offset& offset, SourceBatch& batch) {
  const Position& position = offset.position;
  if (window_) HW_TRY(on_events(batch.records));
  if (!batch.ends_transaction) return {};
  if (signal_topic_) {
    HW_ASSIGN(const std::vector<capture::Signal> signals, signal_topic_->read());
    for (const capture::Signal& signal : signals) HW_TRY(on_signal(signal));
  }
  // A query can fail because of a statement that the stream has not reached, so a failure waits too.
  if (window_ && window_->chunk && position.at >= window_->chunk->log_end) {
    if (window_->chunk->outcome == Chunk::Outcome::failed) {
      HW_TRY(give_up(window_->chunk->error));
    } else {
      HW_TRY(deliver(batch.records, batch.records.size()));
    }
  }
  // After a restart, the position may not name its server yet, or precede a transaction that is partly delivered.
  const bool is_exact = !position.server.empty() && offset.open_changes == 0;
  if (window_ || !queue_.has_work() || !is_exact || Clock::now() < query_due_) return {};
  const TaskResult<> opened = open_window(position);
  if (opened || opened.error().is_retriable()) return opened;
  return give_up(opened.error());
}

TaskResult<> IncrementalSnapshot::open_window(const Position& position) {
  if (!table_id_) {
    HW_ASSIGN(const std::vector<TableId> tables, captured_tables());
    const auto found = std::ranges::find(tables, table_name(), &TableId::to_string);
    if (found == tables.end()) {
      queue_.skip_first(context_.log());
      on_queue_change();
      return {};
    }
    table_id_ = *found;
  }
  HW_ASSIGN(const std::shared_ptr<const Table> table, schemas_.table(*table_id_, position));
  HW_ASSIGN(ChunkRequest request, make_request(*table, position));
  if (!reader_) reader_.emplace(options_, context_);
  reader_->start(std::move(request));
  window_ = Window{.table = table,
                   .has_unique_key = has_unique_key(*table),
                   .opened = Clock::now(),
                   .origin = {.snapshot = Value::string("incremental"),
                              .file = Value::string(position.at.file),
                              .position = position.at.position}};
  return {};
}

TaskResult<ChunkRequest> IncrementalSnapshot::make_request(const Table& table, const Position& position) const {
  const capture::SnapshotRequest& wanted = queue_.requests.front();
  ChunkRequest request{.table = *table_id_,
                       .select_list = table.select_list(),
                       .condition = wanted.condition,
                       .progress = queue_.progress,
                       .rows = chunk_rows_,
                       .streamed = position,
                       .xa_commits = {xa_commits_.begin(), xa_commits_.end()}};
  std::ranges::sort(request.xa_commits);
  if (!wanted.keys.columns.empty()) {
    const auto condition = table.condition_for(wanted.keys);
    if (!condition) return fatal(condition.error().text);
    request.condition =
        wanted.condition.empty() ? *condition : fmt::format("({}) AND ({}\n)", *condition, wanted.condition);
    if (request.progress.last.empty())
      request.key_query = fmt::format("SELECT {} FROM {} WHERE {}", table.key_select_list(),
                                      mysql::quote_name(table_id_->database, table_id_->table), *condition);
  }
  HW_ASSIGN(const Cells cells, order_cells(table, wanted.surrogate_key));
  for (const std::size_t cell : cells) {
    const mysql_schema::Column& column = table.definition().columns[cell];
    auto type = mysql_types::ColumnType::make(column, {.is_key = true});
    if (!type) return fatal(fmt::format("the column {}: {}", column.name, type.error().text));
    request.order.push_back({column.name, std::move(*type)});
  }
  return request;
}

TaskResult<> IncrementalSnapshot::on_events(std::vector<Record>& records) {
  auto& keys = window_->changed_keys;
  for (const Record& record : records)
    if (record.topic == window_->table->events().topic()) keys.insert(record.key.value);
  const bool needs_chunk = keys.size() > (window_->has_unique_key ? max_changed_keys : 0);
  if (!window_->chunk && (needs_chunk || reader_->is_ready())) HW_TRY(receive_chunk());
  if (!window_ || !window_->chunk || keys.empty()) return {};
  const auto is_changed = [&](const Record& record) { return keys.contains(record.key.value); };
  if (window_->has_unique_key) {
    std::erase_if(window_->records, is_changed);
  } else if (std::ranges::any_of(window_->records, is_changed)) {
    return deliver(records, 0);
  }
  keys.clear();
  return {};
}

TaskResult<> IncrementalSnapshot::receive_chunk() {
  HW_ASSIGN(Chunk chunk, reader_->take());
  const auto rows = std::ssize(chunk.rows);
  if (chunk.outcome == Chunk::Outcome::delayed) {
    if (retry_.failures() > 1)
      context_.report_waiting(fmt::format("The incremental snapshot of {} waits for {}", table_name(), chunk.reason));
    query_due_ = Clock::now() + Milliseconds(retry_.next_delay().ms());
    window_.reset();
    return {};
  }
  if (retry_.failures() > 1) context_.report_waiting(queue_.refusal);
  retry_.reset();
  if (chunk.outcome == Chunk::Outcome::too_large) {
    chunk_rows_ = std::max<std::int64_t>(1, std::min(rows, chunk_rows_) / 2);
    window_.reset();
    return {};
  }
  if (chunk.bytes < chunk_bytes / 4) chunk_rows_ = std::min(2 * chunk_rows_, options_.chunk_rows);
  Window& window = *window_;
  window.origin.time_us = window.origin.now_us = capture::wall_clock_us();
  if (chunk.keys) {
    const auto appended =
        window.table->append_deletes(queue_.requests.front().keys, *chunk.keys, window.origin, window.records);
    if (!appended) return give_up({.text = appended.error().text});
  }
  std::vector<mysql::TextCell> cells;
  for (const Chunk::Row& row : std::exchange(chunk.rows, {})) {
    cells.assign(row.begin(), row.end());
    if (const auto appended = window.table->append_read(cells, window.origin, window.records); !appended)
      window.bad_rows.push_back(fmt::format("a row of {}: {}", table_name(), appended.error().text));
  }
  window.chunk = std::move(chunk);
  return {};
}

TaskResult<> IncrementalSnapshot::deliver(std::vector<Record>& records, std::size_t place) {
  for (const std::string& reason : window_->bad_rows) HW_TRY(capture::reject_row(options_, context_, reason));
  records.insert(records.begin() + static_cast<std::ptrdiff_t>(place),
                 std::make_move_iterator(window_->records.begin()), std::make_move_iterator(window_->records.end()));
  queue_.progress = std::move(window_->chunk->progress);
  has_changed_ = true;
  if (!std::exchange(window_, std::nullopt)->chunk->is_last) return {};
  context_.log().info("The incremental snapshot of {} is complete", table_name());
  queue_.finish_first();
  on_queue_change();
  return {};
}

}  // namespace highwater::connect::mysql_source
