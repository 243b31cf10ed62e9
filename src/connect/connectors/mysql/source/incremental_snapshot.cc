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
constexpr Milliseconds shortest_rest{1000};
constexpr Milliseconds longest_rest{60'000};
// A scan takes the read lock at its fourth attempt. The lock may wait in vain and delay writers, so later it rarely
// does.
constexpr int attempts_before_lock = 3;
constexpr int attempts_per_lock = 32;

Cells event_key_cells(const Table& table) { return map_items(table.events().key_columns(), &capture::Column::cell); }

bool has_unique_key(const Table& table) {
  const Cells key = event_key_cells(table);
  const Cells unique = table.definition().key_cells();
  return !unique.empty() &&
         std::ranges::all_of(unique, [&](std::size_t cell) { return std::ranges::count(key, cell) > 0; });
}

TaskResult<Cells> order_cells(const Table& table, const std::string& surrogate_key) {
  const mysql_schema::Table& definition = table.definition();
  Cells cells = definition.key.empty() ? event_key_cells(table) : definition.key_cells();
  if (!surrogate_key.empty()) {
    const auto cell = definition.find(replace_all(replace_all(surrogate_key, "`", ""), "\"", ""));
    if (!cell) return fatal(TaskError::Cause::no_row_order, "the signal's surrogate-key is not a column of the table");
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

Origin read_origin(const Position& position) {
  const std::int64_t now_us = wall_clock_us();
  return {.time_us = now_us,
          .now_us = now_us,
          .snapshot = Value::string("incremental"),
          .file = Value::string(position.at.file),
          .position = position.at.position};
}

// Also if that is not known yet.
capture::HasKey has_key(const mysql_schema::Table* definition, const Options& options) {
  if (definition == nullptr || !definition->key.empty()) return capture::HasKey::yes;
  const auto names = map_items(definition->columns, &mysql_schema::Column::name);
  return capture::HasKey{!options.key_cells(definition->id.to_string(), names).empty()};
}

}  // namespace

IncrementalSnapshot::IncrementalSnapshot(const Json& offset, Schemas& schemas, const Options& options,
                                         capture::Gaps& gaps, SourceContext& context)
    : schemas_(schemas),
      options_(options),
      gaps_(gaps),
      context_(context),
      queue_(capture::SnapshotQueue::from_offset(offset)),
      repeats_(offset, options),
      chunk_rows_(options.chunk_rows) {}

TaskResult<> IncrementalSnapshot::open_signal_topic(const Json& offset) {
  if (options_.signal_topic.empty() || !options_.streams()) return {};
  HW_ASSIGN(signal_topic_, capture::SignalTopic::open(offset, options_, context_));
  return {};
}

void IncrementalSnapshot::add_to(Json& offset) const {
  if (scan_) {
    // The events that it holds are lost with the task, so the next one must begin anew.
    capture::SnapshotQueue unbegun = queue_;
    unbegun.replacement.clear();
    unbegun.add_to(offset);
  } else {
    queue_.add_to(offset);
  }
  repeats_.add_to(offset);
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
    // A signal must not fail the task, even if the server refuses a further connection.
    for (const TableId& id : captured_tables().value_or(schemas_.captured_tables())) names.push_back(id.to_string());
  }
  // Only a pause concerns a scan, which would have to start again.
  if (!queue_.receive(signal, names, gaps_)) return {};
  store_queue();
  if (!scan_ || !queue_.has_work()) on_queue_change();
  return {};
}

TaskResult<> IncrementalSnapshot::read_signals() {
  if (signal_topic_) {
    HW_ASSIGN(const std::vector<capture::Signal> signals, signal_topic_->read());
    for (const capture::Signal& signal : signals) HW_TRY(on_signal(signal));
  }
  while (queue_.has_room()) {
    const std::optional<Json> signal = context_.take_signal();
    if (!signal) break;
    HW_TRY(on_signal(capture::signal_of_json(*signal)));
    store_queue();
  }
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

TaskResult<bool> IncrementalSnapshot::on_event(const TableId& id, capture::TableEvent event,
                                               const std::string& problem) {
  const std::string name = id.to_string();
  HW_ASSIGN(const capture::Decision decision,
            gaps_.on_event(name, event, has_key(schemas_.catalog().find(id).get(), options_), problem));
  if (event == capture::TableEvent::dropped && queue_.cancel(name)) on_queue_change();
  if (decision.reread == capture::Reread::none) return decision.truncates;
  if (scan_ && name == table_name()) scan_->on_unlogged_change();
  const std::size_t count = queue_.requests.size();
  HW_ASSIGN(const bool concerns_first, queue_.require(name, decision.reread, gaps_));
  if (queue_.requests.size() != count) store_queue();
  if (concerns_first) on_queue_change();
  return false;
}

TaskResult<> IncrementalSnapshot::on_unknown_write(const std::string& problem) {
  constexpr auto event = capture::TableEvent::unlogged_write;
  if (!options_.is_copy) return gaps_.report(capture::Gaps::all_tables, problem, event);
  const std::size_t count = queue_.requests.size();
  HW_ASSIGN(const std::vector<TableId> tables, captured_tables());
  for (const TableId& id : tables) HW_TRY(on_event(id, event, problem));
  if (queue_.requests.size() > count) context_.log().warn("{}", problem);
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
  if (window_ && window_->is_querying && !window_->chunk) reader_.reset();
  window_.reset();
  if (!scan_) return;
  std::ranges::move(scan_->take_held(), std::back_inserter(released_));
  scan_.reset();
  queue_.replacement.clear();
}

void IncrementalSnapshot::store_queue() {
  has_changed_ = true;
  context_.request_commit();
}

// The first request may be another one.
void IncrementalSnapshot::on_queue_change() {
  store_queue();
  discard_window();
  if (!queue_.has_work()) reader_.reset();
  table_id_.reset();
  needs_scan_ = false;
  chunk_rows_ = options_.chunk_rows;
  retry_.reset();
  query_due_ =
      queue_.has_work() && marks_.is_due() && table_name() == resting_table_ ? rest_ends_ : Clock::time_point();
  context_.report_waiting(queue_.refusal);
}

// After a passing error, the stream goes on. It notices an outage by itself.
TaskResult<> IncrementalSnapshot::give_up(const TaskError& error) {
  if (error.is_retriable()) {
    discard_window();
    delay("this error to clear: " + error.text);
    return {};
  }
  HW_TRY(queue_.give_up(error, gaps_));
  on_queue_change();
  return {};
}

void IncrementalSnapshot::delay(std::string_view reason) {
  if (retry_.failures() > 1)
    context_.report_waiting(fmt::format("The incremental snapshot of {} waits for {}", table_name(), reason));
  query_due_ = Clock::now() + Milliseconds(retry_.next_delay().ms());
}

IncrementalSnapshot::Clock::time_point IncrementalSnapshot::due() const {
  if ((signal_topic_ && signal_topic_->has_more()) || (scan_ && !scan_->stream_limit())) return {};
  if (!queue_.has_work() || scan_ || (window_ && window_->chunk)) return Clock::time_point::max();
  const Clock::time_point now = Clock::now();
  if (!window_ || !window_->is_querying) return std::max(query_due_, now + shortest_poll);
  return now + std::min<Clock::duration>((now - window_->opened) / 4, longest_check_interval) + Milliseconds(1);
}

TaskResult<> IncrementalSnapshot::advance(const Offset& offset, std::int64_t transactions, SourceBatch& batch) {
  std::vector<Record>& records = batch.records;
  // They are older than the events of this batch, if the stream has discarded their scan; otherwise it has none.
  const auto release = [&](std::size_t place) {
    records.insert(records.begin() + static_cast<std::ptrdiff_t>(place), std::make_move_iterator(released_.begin()),
                   std::make_move_iterator(released_.end()));
    released_.clear();
  };
  release(0);
  if (window_) HW_TRY(on_events(records));
  if (scan_) HW_TRY(advance_scan(offset.position, batch));
  if (batch.ends_transaction) HW_TRY(read_signals());
  release(records.size());
  if (batch.ends_transaction && !scan_) HW_TRY(advance_rows(offset, transactions, batch));
  if (!scan_) marks_.observe(records);
  return {};
}

// Between transactions.
TaskResult<> IncrementalSnapshot::advance_rows(const Offset& offset, std::int64_t transactions, SourceBatch& batch) {
  const Position& position = offset.position;
  // A query can fail because of a statement that the stream has not reached, so a failure waits too.
  if (window_ && window_->chunk && position.at >= window_->chunk->log_end) {
    if (window_->chunk->outcome == Chunk::Outcome::failed) {
      HW_TRY(on_failure(TaskError(window_->chunk->error)));
    } else if (marks_.is_due()) {
      // This chunk has only shown that rows can follow. The next one is read after the truncate event.
      begin_replacement(*window_->table, position, batch.records);
      window_.reset();
    } else {
      HW_TRY(deliver(batch.records, batch.records.size()));
    }
  }
  // After a restart, the position may not name its server yet, or precede a transaction that is partly delivered.
  const bool is_exact = !position.server.empty() && offset.open_changes == 0;
  if ((window_ && window_->is_querying) || !queue_.has_work() || !is_exact || Clock::now() < query_due_) return {};
  const TaskResult<> opened = open_window(position, transactions, batch.records);
  return opened || opened.error().is_retriable() ? opened : on_failure(opened.error());
}

// Gives up, unless the table only lacks an order for chunks and needs none.
TaskResult<> IncrementalSnapshot::on_failure(const TaskError& error) {
  capture::SnapshotRequest& request = queue_.requests.front();
  if (error.cause != TaskError::Cause::no_row_order || !request.is_required) return give_up(error);
  if (request.replaces ||
      decide(capture::TableEvent::gained_rows, capture::HasKey::no, options_.policy_for(request.table)).reread ==
          capture::Reread::replace) {
    discard_window();
    request.replaces = needs_scan_ = true;
    return {};
  }
  auto connection = open_beside_stream(options_, context_);
  if (!connection) return give_up(connection.error());
  const auto rows = connection->query(
      fmt::format("SELECT 1 FROM {} LIMIT 1", mysql::quote_name(table_id_->database, table_id_->table)));
  if (!rows && (rows.error().is_retriable() || waits_for_lock(connection->last_error_code())))
    return give_up(retriable(rows.error().text).error());
  if (!rows || rows->size() > 0) return give_up(error);
  queue_.complete_first(gaps_);
  on_queue_change();
  return {};
}

// False if the request has ended, because its table is gone.
TaskResult<bool> IncrementalSnapshot::find_table(const Position& position, std::vector<Record>& records) {
  if (table_id_) return true;
  HW_ASSIGN(const std::vector<TableId> tables, captured_tables());
  if (const auto found = std::ranges::find(tables, table_name(), &TableId::to_string); found != tables.end()) {
    table_id_ = *found;
    return true;
  }
  // The stream will not notice the drop of a table that the history lacks.
  const std::size_t dot = table_name().find('.');
  const TableId id{table_name().substr(0, dot), table_name().substr(dot + 1)};
  if (queue_.requests.front().replaces && options_.captures(id))
    append_truncate(std::make_shared<const mysql_schema::Table>(mysql_schema::Table{.id = id}), read_origin(position),
                    options_, context_.log(), records);
  queue_.skip_first(context_.log());
  on_queue_change();
  return false;
}

// A window that waits for a commit to become visible keeps its position, so that later commits do not delay it again.
TaskResult<> IncrementalSnapshot::open_window(const Position& position, std::int64_t transactions,
                                              std::vector<Record>& records) {
  HW_ASSIGN(const bool exists, find_table(position, records));
  if (!exists) return {};
  HW_ASSIGN(const std::shared_ptr<const Table> table, schemas_.table(*table_id_, position));
  if (needs_scan_) {
    const TableScan::Lock lock{options_.locking != Locking::none &&
                               retry_.failures() % attempts_per_lock == attempts_before_lock};
    auto scan = TableScan::open(table, position, lock, options_, gaps_, context_);
    if (!scan) return give_up(scan.error());
    scan_ = std::move(*scan);
    return {};
  }
  HW_ASSIGN(ChunkRequest request, make_request(*table, window_ ? window_->position : position));
  if (!window_)
    window_ = Window{
        .table = table, .has_unique_key = has_unique_key(*table), .position = position, .transactions = transactions};
  window_->is_querying = true;
  window_->opened = Clock::now();
  request.later_transactions = transactions - window_->transactions;
  if (!reader_) reader_.emplace(options_, context_);
  reader_->start(std::move(request));
  return {};
}

TaskResult<> IncrementalSnapshot::advance_scan(const Position& position, SourceBatch& batch) {
  using enum TableScan::Phase;
  scan_->on_batch(position, batch);
  if (scan_->phase() == spoiled) {
    discard_window();
    delay("a pause in writes to the table, or for the read lock");
    return {};
  }
  if (scan_->phase() == ready) {
    if (scan_->error()) return give_up(TaskError(*scan_->error()));
    context_.report_waiting(queue_.refusal);
    begin_replacement(scan_->table(), position, batch.records);
  } else if (scan_->phase() != reading) {
    return {};
  }
  const TaskResult<bool> is_complete = scan_->read(batch.records);
  if (!is_complete) return give_up(is_complete.error());
  if (*is_complete) complete(scan_->table(), position, batch.records);
  return {};
}

void IncrementalSnapshot::begin_replacement(const Table& table, const Position& position,
                                            std::vector<Record>& records) {
  const Origin origin = read_origin(position);
  table.append_truncate(origin, records);
  marks_.begin(records.back(), origin.now_us);
  replacement_began_ = Clock::now();
  has_changed_ = true;
}

// After the last rows, while the queue has the progress before them.
void IncrementalSnapshot::complete(const Table& table, const Position& position, std::vector<Record>& records) {
  if (!marks_.end(records)) {
    // Only an empty first chunk shows that the table is empty.
    if (!std::exchange(queue_.progress, {}).last.empty()) return;
    table.append_truncate(read_origin(position), records);
    marks_.end(records);
  }
  if (queue_.requests.front().replaces) {
    const Clock::time_point now = Clock::now();
    resting_table_ = table_name();
    rest_ends_ = now + std::clamp<Clock::duration>(now - replacement_began_, shortest_rest, longest_rest);
  }
  queue_.complete_first(gaps_);
  on_queue_change();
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
    HW_ASSIGN(const auto condition, or_fatal(table.condition_for(wanted.keys)));
    request.condition =
        wanted.condition.empty() ? condition : fmt::format("({}) AND ({}\n)", condition, wanted.condition);
    if (request.progress.last.empty())
      request.key_query = fmt::format("SELECT {} FROM {} WHERE {}", table.key_select_list(),
                                      mysql::quote_name(table_id_->database, table_id_->table), condition);
  }
  HW_ASSIGN(const Cells cells, order_cells(table, wanted.surrogate_key));
  for (const std::size_t cell : cells) {
    const mysql_schema::Column& column = table.definition().columns[cell];
    auto type = mysql_types::ColumnType::make(column, {.takes_unknown_charsets = true, .is_key = true});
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
  if (!window_->is_querying) {
    if (needs_chunk) window_.reset();
    return {};
  }
  if (!window_->chunk && (needs_chunk || reader_->is_ready())) HW_TRY(receive_chunk());
  if (needs_chunk && window_ && !window_->is_querying) window_.reset();
  if (!window_ || !window_->chunk || keys.empty()) return {};
  const auto is_changed = [&](const Record& record) { return keys.contains(record.key.value); };
  if (window_->has_unique_key) {
    std::erase_if(window_->records, is_changed);
  } else if (!marks_.is_due() && std::ranges::any_of(window_->records, is_changed)) {
    return deliver(records, 0);
  }
  keys.clear();
  return {};
}

TaskResult<> IncrementalSnapshot::receive_chunk() {
  TaskResult<Chunk> taken = reader_->take();
  if (!taken) window_->is_querying = false;
  if (!taken) return give_up(taken.error());
  Chunk& chunk = *taken;
  const auto rows = std::ssize(chunk.rows);
  if (chunk.outcome == Chunk::Outcome::delayed || chunk.outcome == Chunk::Outcome::behind) {
    delay(chunk.reason);
    window_->is_querying = false;
    if (chunk.outcome == Chunk::Outcome::delayed) window_.reset();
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
  const Origin origin = read_origin(window.position);
  if (chunk.keys) {
    const auto appended =
        window.table->append_deletes(queue_.requests.front().keys, *chunk.keys, origin, window.records);
    if (!appended) return give_up({.text = appended.error().text});
  }
  std::vector<mysql::TextCell> cells;
  for (const Chunk::Row& row : std::exchange(chunk.rows, {})) {
    cells.assign(row.begin(), row.end());
    if (const auto appended = window.table->append_read(cells, origin, window.records); !appended)
      window.bad_rows.push_back(fmt::format("a row of {}: {}", table_name(), appended.error().text));
  }
  capture::mark_repair(queue_.requests.front(), window.records);
  window.chunk = std::move(chunk);
  return {};
}

TaskResult<> IncrementalSnapshot::deliver(std::vector<Record>& records, std::size_t place) {
  for (const std::string& reason : window_->bad_rows)
    if (const auto skipped = capture::reject_row(table_name(), reason, gaps_, context_); !skipped)
      return give_up(skipped.error());
  Window window = *std::exchange(window_, std::nullopt);
  records.insert(records.begin() + static_cast<std::ptrdiff_t>(place), std::make_move_iterator(window.records.begin()),
                 std::make_move_iterator(window.records.end()));
  has_changed_ = true;
  if (window.chunk->is_last) {
    complete(*window.table, window.position, records);
  } else {
    queue_.progress = std::move(window.chunk->progress);
  }
  return {};
}

}  // namespace highwater::connect::mysql_source
