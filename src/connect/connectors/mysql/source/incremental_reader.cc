#include "connect/connectors/mysql/source/incremental_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::mysql_source {
namespace {

using capture::ReadFailure;
using capture::ReadResult;
using Cells = std::vector<std::size_t>;

constexpr std::size_t max_xa_commits = 4096;  // each that is not visible yet occupies a session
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
  // The offset has values of these columns, so none may be hidden.
  const auto is_shown = [&](std::size_t cell) { return table.events().shows_whole(definition.columns[cell].name); };
  Cells cells = definition.key_cells();
  if (cells.empty() || !std::ranges::all_of(cells, is_shown)) cells = event_key_cells(table);
  if (!surrogate_key.empty()) {
    const auto cell = definition.find(replace_all(replace_all(surrogate_key, "`", ""), "\"", ""));
    if (!cell || !is_shown(*cell))
      return fatal(TaskError::Cause::no_row_order,
                   "the signal's surrogate-key is not a column of the table that events show in full");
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

IncrementalReader::IncrementalReader(const Json& offset, Schemas& schemas, const Options& options, capture::Gaps& gaps,
                                     SourceContext& context)
    : schemas_(schemas),
      options_(options),
      gaps_(gaps),
      context_(context),
      repeats_(offset, options),
      chunk_rows_(options.chunk_rows),
      machine_(offset, *this, gaps, context, Clock::now) {}

TaskResult<> IncrementalReader::open_signal_topic(const Json& offset) {
  if (options_.signal_topic.empty() || !options_.streams()) return {};
  HW_ASSIGN(signal_topic_, capture::SignalTopic::open(offset, options_, context_));
  return {};
}

void IncrementalReader::add_to(Json& offset) const {
  machine_.add_to(offset);
  repeats_.add_to(offset);
  if (signal_topic_) signal_topic_->add_to(offset);
}

// -- The stream --

TaskResult<> IncrementalReader::on_signal_row(const mysql_schema::Table& definition, Table::Cells row) {
  std::array<std::string, 3> texts;
  for (std::size_t cell = 0; cell < std::min({texts.size(), row.size(), definition.columns.size()}); ++cell)
    texts[cell] = cell_text(definition.columns[cell], row[cell]);
  return machine_.on_signal(capture::signal_of_row(texts[0], texts[1], texts[2]));
}

void IncrementalReader::on_statement(const mysql_schema::Effect& effect) {
  if (queue().requests.empty()) return;
  const auto is_read = [&](const TableId& id) { return id.to_string() == request().table; };
  if (std::ranges::any_of(effect.tables, is_read)) machine_.on_table_altered();
  if (std::ranges::any_of(effect.moved, [&](const auto& move) { return is_read(move.first); }))
    machine_.on_table_renamed();
  for (const mysql_schema::TableChange& change : effect.changes) {
    if (!is_read(change.id) && !(change.previous_id && is_read(*change.previous_id))) continue;
    if (change.kind == mysql_schema::TableChange::Kind::alter && !change.previous_id) {
      machine_.on_table_altered();
    } else {
      machine_.on_table_renamed();  // the history may not have the table that takes the name
    }
  }
}

TaskResult<bool> IncrementalReader::on_event(const TableId& id, capture::TableEvent event, const std::string& problem) {
  const std::string name = id.to_string();
  HW_ASSIGN(const capture::Decision decision,
            gaps_.on_event(name, event, has_key(schemas_.catalog().find(id).get(), options_), problem));
  if (event == capture::TableEvent::dropped) machine_.forget([&](const std::string& table) { return table == name; });
  if (decision.reread == capture::Reread::none) return decision.truncates;
  if (scan_ && name == request().table) scan_->on_unlogged_change();
  HW_TRY(machine_.require(name, decision.reread));
  return false;
}

TaskResult<> IncrementalReader::on_unknown_write(const std::string& problem) {
  constexpr auto event = capture::TableEvent::unlogged_write;
  if (!options_.is_copy) return gaps_.report(capture::Gaps::all_tables, problem, event);
  const std::size_t count = queue().requests.size();
  HW_ASSIGN(const std::vector<TableId> tables, list_captured());
  for (const TableId& id : tables) HW_TRY(on_event(id, event, problem));
  if (queue().requests.size() > count) context_.log().warn("{}", problem);
  return {};
}

void IncrementalReader::on_xa(const Transaction& transaction) {
  const std::size_t hash = std::hash<std::string>()(transaction.xid);
  if (transaction.kind == Transaction::Kind::xa_commit) {
    if (xa_commits_.size() == max_xa_commits) xa_commits_.pop_front();
    xa_commits_.push_back(hash);
  } else {
    std::erase(xa_commits_, hash);  // the XID is used again
  }
}

IncrementalReader::Clock::time_point IncrementalReader::due() const {
  return signal_topic_ && signal_topic_->has_more() ? Clock::time_point() : machine_.due();
}

TaskResult<> IncrementalReader::advance(const Offset& offset, std::int64_t transactions, SourceBatch& batch) {
  streamed_ = &offset;
  transactions_ = transactions;
  if (scan_) scan_->on_batch(position(), batch);
  if (batch.ends_transaction) HW_TRY(capture::read_signals(signal_topic_, machine_));
  HW_TRY(machine_.advance(batch.records, capture::SnapshotMachine::Stream{batch.ends_transaction}));
  machine_.on_batch(batch.records);
  return {};
}

// -- Reading --

// A history of only the captured tables lacks those that the filters have admitted since, and any history
// can lack a table that was renamed.
TaskResult<std::vector<TableId>> IncrementalReader::list_captured() const {
  std::vector<TableId> tables = schemas_.captured_tables();
  if (options_.stores_all() && (queue().requests.empty() || !request().is_required)) return tables;
  HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
  HW_ASSIGN(const std::vector<TableId> present, list_tables(connection));
  for (const TableId& id : present)
    if (options_.captures(id) && !schemas_.catalog().find(id)) tables.push_back(id);
  return tables;
}

// A signal must not fail the task, even if the server refuses a further connection.
TaskResult<std::vector<std::string>> IncrementalReader::captured_tables() {
  return map_items(list_captured().value_or(schemas_.captured_tables()), &TableId::to_string);
}

// After a restart, the position may not name its server yet, or precede a transaction that is partly delivered.
bool IncrementalReader::may_start() const { return !position().server.empty() && streamed_->open_changes == 0; }

void IncrementalReader::end_read() {
  if (std::exchange(is_querying_, false)) reader_.reset();
  window_.reset();
  scan_.reset();
}

void IncrementalReader::end_request() {
  table_id_.reset();
  table_.reset();
  chunk_rows_ = options_.chunk_rows;
}

TaskResult<ReadResult> IncrementalReader::start(const capture::ReadOrder& order) {
  TaskResult<ReadResult> started = try_start(order);
  if (started || started.error().is_retriable()) return started;
  return ReadFailure{started.error()};
}

TaskResult<ReadResult> IncrementalReader::try_start(const capture::ReadOrder& order) {
  if (!table_id_) {
    HW_ASSIGN(const std::vector<TableId> tables, list_captured());
    const auto found = std::ranges::find(tables, order.request.table, &TableId::to_string);
    // The stream will not notice the drop of a table that the history lacks.
    if (found == tables.end()) return ReadFailure{.kind = ReadFailure::Kind::dropped};
    table_id_ = *found;
  }
  HW_ASSIGN(table_, schemas_.table(*table_id_, position()));
  if (order.needs_whole) return start_scan(order.delays);
  if (!window_) window_ = Window{position(), transactions_};
  HW_ASSIGN(ChunkRequest query, make_request(order.progress));
  if (!reader_) reader_.emplace(options_, context_);
  reader_->start(std::move(query));
  is_querying_ = true;
  return capture::Running{table_->events().topic(), has_unique_key(*table_)};
}

ReadResult IncrementalReader::start_scan(int delays) {
  const TableScan::Lock lock{options_.locking != Locking::none && delays % attempts_per_lock == attempts_before_lock};
  auto scan = TableScan::open(table_, position(), lock, options_, context_);
  if (!scan) return ReadFailure{scan.error()};
  scan_ = std::move(*scan);
  scan_->on_batch(position(), {.ends_transaction = true});  // the stream may be at its end already
  return capture::WholeTable{.topic = table_->events().topic()};
}

TaskResult<capture::SnapshotReader::Placement> IncrementalReader::place() {
  if (scan_->phase() == TableScan::Phase::spoiled) return Placement::spoiled;
  if (scan_->phase() != TableScan::Phase::ready) return Placement::ahead;
  if (scan_->error()) return std::unexpected(*scan_->error());
  return Placement::exact;
}

TaskResult<ChunkRequest> IncrementalReader::make_request(const capture::SnapshotProgress& progress) const {
  const Table& table = *table_;
  const capture::SnapshotRequest& wanted = queue().requests.front();
  ChunkRequest request{.table = *table_id_,
                       .select_list = table.select_list(),
                       .condition = wanted.condition,
                       .progress = progress,
                       .rows = chunk_rows_,
                       .streamed = window_->position,
                       .later_transactions = transactions_ - window_->transactions,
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

ReadResult IncrementalReader::poll(Blocks blocks) {
  using enum Chunk::Outcome;
  if (blocks == Blocks::no && !reader_->is_ready()) return capture::Running();
  TaskResult<Chunk> chunk = reader_->take();
  is_querying_ = false;
  if (!chunk) return ReadFailure{chunk.error()};
  if (chunk->outcome == delayed || chunk->outcome == behind)
    return capture::Delay{.reason = chunk->reason, .keeps_window = chunk->outcome == behind};
  if (chunk->outcome == too_large) {
    chunk_rows_ = std::max<std::int64_t>(1, std::min(std::ssize(chunk->rows), chunk_rows_) / 2);
    return capture::Delay{.interval = Milliseconds(0)};
  }
  read_end_ = chunk->log_end;
  if (chunk->outcome == failed) return ReadFailure{.error = chunk->error, .awaits_stream = true};
  if (chunk->bytes < chunk_bytes / 4) chunk_rows_ = std::min(2 * chunk_rows_, options_.chunk_rows);
  return events_of(std::move(*chunk));
}

ReadResult IncrementalReader::events_of(Chunk chunk) {
  capture::Chunk events{.progress = std::move(chunk.progress), .is_last = chunk.is_last};
  const Origin origin = read_origin(window_->position);
  if (chunk.keys) {
    const auto appended = table_->append_deletes(request().keys, *chunk.keys, origin, events.records);
    if (!appended) return ReadFailure{{.text = appended.error().text}};
  }
  std::vector<mysql::TextCell> cells;
  for (const Chunk::Row& row : chunk.rows) {
    cells.assign(row.begin(), row.end());
    if (const auto appended = table_->append_read(cells, origin, events.records); !appended)
      events.bad_rows.push_back(fmt::format("a row of {}: {}", request().table, appended.error().text));
  }
  return events;
}

TaskResult<bool> IncrementalReader::is_empty() {
  HW_ASSIGN(mysql::Connection connection, open_beside_stream(options_, context_));
  const auto rows = connection.query(
      fmt::format("SELECT 1 FROM {} LIMIT 1", mysql::quote_name(table_id_->database, table_id_->table)));
  if (!rows && (rows.error().is_retriable() || waits_for_lock(connection.last_error_code())))
    return retriable(rows.error().text);
  return rows && rows->size() == 0;
}

std::int64_t IncrementalReader::append_truncate(std::vector<Record>& records) {
  const Origin origin = read_origin(position());
  const std::string& name = request().table;
  const TableId id{name.substr(0, name.find('.')), name.substr(name.find('.') + 1)};
  if (table_) {
    table_->append_truncate(origin, records);
  } else if (options_.captures(id)) {
    mysql_source::append_truncate(std::make_shared<const mysql_schema::Table>(mysql_schema::Table{.id = id}), origin,
                                  options_, context_.log(), records);
  }
  return origin.now_us;
}

}  // namespace highwater::connect::mysql_source
