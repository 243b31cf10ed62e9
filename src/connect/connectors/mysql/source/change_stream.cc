#include "connect/connectors/mysql/source/change_stream.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "connect/connectors/capture/progress.h"
#include "connect/connectors/mysql/source/schema_changes.h"
#include "connect/connectors/mysql/source/snapshot.h"
#include "connect/connectors/mysql/source/unlogged_rows.h"

namespace highwater::connect::mysql_source {
namespace {

using mysql_schema::Effect;
using Step = TransactionReader::Step;

constexpr Milliseconds longest_batch{20};  // while transactions follow each other without a pause
constexpr std::int64_t log_end_interval_ms = 3000;
constexpr std::int64_t failed_probe_interval_ms = 30'000;
constexpr std::size_t steps_between_clocks = 64;
constexpr std::size_t max_bindings = 1024;

}  // namespace

ChangeStream::ChangeStream(LogReader log, Offset offset, const Server& server, Schemas& schemas,
                           IncrementalReader& incremental, const Options& options, capture::Gaps& gaps,
                           SourceContext& context)
    : options_(options),
      gaps_(gaps),
      context_(context),
      schemas_(schemas),
      incremental_(incremental),
      reader_(std::move(log), options, TransactionBuilder::Keep::small),
      offset_(std::move(offset)),
      temporary_tables_(offset_, server.dialect, options),
      cascades_(server, schemas, incremental, options, gaps, context),
      logged_statements_(schemas, cascades_, incremental, options, context),
      log_end_(reader_.log().end_at_start()),
      log_end_ms_(monotonic_ms()) {
  if (!options.transaction_topic.empty()) bounds_.emplace(options.transaction_topic);
  // Other filters count other changes, so the whole transaction is delivered again.
  if (offset_.open_filter != options.filter_checksum) offset_.open_changes = 0;
  offset_.open_filter = options.filter_checksum;
  resumed_transaction_ = offset_.open_transaction;
  resumed_changes_ = offset_.open_changes;
}

TaskResult<> ChangeStream::start() {
  HW_TRY(cascades_.load());
  reader_.keep_parents(cascades_.parents());
  if (!incremental_.repeats().is_open()) return {};
  HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
  HW_ASSIGN(const Position end, read_log_end(connection));
  repeats_end_ = end.at;
  return {};
}

TaskResult<> ChangeStream::read(SourceBatch& batch, const std::optional<Coordinates>& limit) {
  const auto deadline = std::chrono::steady_clock::now() + longest_batch;
  origin_.now_us = wall_clock_us();
  bytes_ = 0;
  const bool continues_transaction = transaction_ != nullptr;
  // A batch ends with a transaction if it can, and always with one that has begun in an earlier batch.
  for (std::size_t steps = 1; bytes_ < (transaction_ != nullptr ? batch_bytes : batch_bytes / 2); ++steps) {
    if (transaction_ != nullptr) {
      HW_TRY(deliver(batch.records));
      continue;
    }
    if (continues_transaction || (limit && offset_.position.at >= *limit)) break;
    if (steps % steps_between_clocks == 0 && std::chrono::steady_clock::now() > deadline) break;
    HW_ASSIGN(const Step step, reader_.read(Milliseconds(batch.records.empty() ? 0 : 1)));
    if (step == Step::ended) HW_TRY(on_transaction(reader_.transaction()));
    if (std::exchange(has_heard_, step != Step::idle) && step == Step::idle) on_pause();
    if (step != Step::idle) continue;
    paused_at_ = reader_.log().end();
    if (batch.records.empty()) batch.idle_socket = reader_.log().socket();
    break;
  }
  batch.ends_transaction = transaction_ == nullptr;
  if (capture::Repeats& repeats = incremental_.repeats(); repeats.is_open() &&
                                                          offset_.position.server == reader_.log().server().identity &&
                                                          offset_.position.at >= repeats_end_) {
    repeats.close();
    has_moved_ = true;
  }
  return {};
}

bool ChangeStream::has_passed(const Coordinates& end) const {
  const Position& position = offset_.position;
  return (paused_at_ && *paused_at_ >= end) ||
         (position.server == reader_.log().server().identity && position.at >= end);
}

// The socket is also empty within a backlog that arrives slowly. Without heartbeats and recent commits, only the
// server can tell that from a steady load whose timestamps are old, as on a replica.
void ChangeStream::on_pause() {
  const std::int64_t now_ms = monotonic_ms();
  if (reader_.log().is_after_heartbeat()) {
    current_ms_ = now_ms;
    // MySQL also sends them while it skips the transactions before the GTIDs of the start.
    has_had_heartbeat_ = !reader_.log().started_by_gtid();
  }
  if (current_ms_ < log_end_ms_ && reader_.log().end() >= log_end_) current_ms_ = log_end_ms_;
  if (current_ms_ < log_end_ms_ || now_ms - *current_ms_ < log_end_interval_ms || now_ms < next_probe_ms_) return;
  auto connection = open_for_probe(options_, context_);
  const TaskResult<Position> end = connection ? read_log_end(*connection) : std::unexpected(connection.error());
  next_probe_ms_ = monotonic_ms() + (end ? log_end_interval_ms : failed_probe_interval_ms);
  // Without an answer, the stream goes on, and only a heartbeat or a recent commit shows that it is current.
  if (!end) return;
  log_end_ = end->at;
  log_end_ms_ = now_ms;
}

TaskResult<> ChangeStream::on_transaction(Transaction& transaction) {
  using enum Transaction::Kind;
  Position& position = offset_.position;
  if (transaction.kind != none) ++transactions_;
  // The time is in whole seconds.
  capture::note_commit(std::int64_t{transaction.time} * 1'000'000 + 999'999, origin_.now_us, current_ms_);
  if (const std::uint32_t server_id = reader_.take_restarted_server(); server_id != 0) {
    temporary_tables_.on_restart(server_id);
    offset_.temporary_tables = temporary_tables_.all();
  }
  // Nothing proves that no commit is lost: sync_binlog may have changed, and a damaged length looks like a tear.
  if (const auto torn = reader_.take_torn_end())
    HW_TRY(incremental_.on_unknown_write(
        fmt::format("The binlog after {} ends within an event, as after a crash, so the rest of that file was skipped. "
                    "Commits may be missing if the file is damaged or the server did not have sync_binlog=1 then",
                    torn->text())));
  // After a failover, the new server's binlog can have delivered transactions after others.
  const bool is_delivered = transaction.gtid && position.gtids && !reader_.log().server().dialect.mariadb &&
                            position.gtids->contains(*transaction.gtid);
  if (transaction.kind == xa_prepare || transaction.kind == xa_commit) incremental_.on_xa(transaction);
  if (transaction.kind == xa_prepare) prepared_.add(transaction);
  if (transaction.kind == xa_rollback || (transaction.kind == xa_commit && is_delivered))
    prepared_.forget(transaction.xid);
  if (transaction.kind == xa_commit && !is_delivered) {
    HW_ASSIGN(auto prepared, prepared_.take(transaction, reader_.log().server(), options_, context_));
    if (prepared) {
      transaction.content = std::move(*prepared);
    } else {
      HW_TRY(incremental_.on_unknown_write(
          fmt::format("The XA transaction {} commits at {}, but the binlog with its rows was purged or never written",
                      printable(transaction.xid), transaction.content.start.text())));
    }
  }
  const Content& content = transaction.content;
  const bool is_committed = transaction.kind == complete || transaction.kind == xa_commit;
  if (is_committed && !is_delivered && (content.is_dropped || !content.entries.empty()))
    return begin_delivery(transaction);
  // A heartbeat would replace the fingerprint.
  if (transaction.kind == none && transaction.end == position.at && position.server == reader_.log().server().identity)
    return {};
  advance(position, transaction);
  if (offset_.sent && position.at > offset_.sent->start.at) offset_.sent.reset();
  has_moved_ = true;
  return {};
}

void ChangeStream::advance(Position& position, const Transaction& transaction) const {
  const Server& server = reader_.log().server();
  position.at = transaction.end;
  // Without a server, a restart goes by the GTIDs.
  position.server = reader_.log().may_skip_after(position.at) ? "" : server.identity;
  position.fingerprint = transaction.fingerprint;
  if (transaction.kind != Transaction::Kind::none) {
    if (!transaction.gtid) position.gtids.reset();
    if (position.gtids) position.gtids->add(*transaction.gtid);
  } else if (transaction.previous_gtids && server.has_gtids) {
    if (!position.gtids) position.gtids = transaction.previous_gtids;
    if (!server.dialect.mariadb) position.gtids->add_all(*transaction.previous_gtids);
  }
}

Position ChangeStream::position_after() const {
  Position position = offset_.position;
  advance(position, *transaction_);
  return position;
}

TaskResult<> ChangeStream::begin_delivery(Transaction& transaction) {
  const Content& content = transaction.content;
  if (content.is_dropped) {
    const Position start{
        .at = content.start, .server = reader_.log().server().identity, .fingerprint = {content.file_time}};
    HW_ASSIGN(second_reader_, TransactionReader::open(start, TransactionBuilder::Keep::all, options_, context_));
    second_reader_->keep_parents(cascades_.parents());
  }
  transaction_ = &transaction;
  next_entry_ = 0;
  changes_ = 0;
  offset_.open_transaction = transaction.id();
  delivered_changes_ = offset_.open_transaction == resumed_transaction_ ? std::exchange(resumed_changes_, 0) : 0;
  offset_.open_changes = delivered_changes_;
  sent_ = offset_.sent;
  if (sent_ && sent_->start.at != Coordinates{transaction.end.file, transaction.begin_position}) sent_.reset();
  if (sent_ && sent_->rows == 0 && sent_->transaction != offset_.open_transaction) sent_.reset();
  origin_.server_id = transaction.server_id;
  origin_.gtid = transaction.gtid ? Value::string(offset_.open_transaction) : Value();
  if (origin_.file.as_string() != content.start.file) origin_.file = Value::string(content.start.file);
  origin_.thread = content.thread ? Value::int64(*content.thread) : Value();
  origin_.query = {};
  return {};
}

// One row or one entry.
TaskResult<> ChangeStream::deliver(std::vector<Record>& records) {
  if (binding_ != nullptr) return on_row(records);
  const Content& content = transaction_->content;
  if (next_entry_ == content.entries.size()) {
    if (second_reader_) return read_again();
    end_delivery(records);
    return {};
  }
  const Entry& entry = content.entries[next_entry_++];
  origin_.position = entry.position;
  origin_.row = 0;
  origin_.time_us = transaction_->commit_us != 0 ? transaction_->commit_us : entry.time * 1'000'000LL;
  if (const auto* rows = std::get_if<StoredRows>(&entry.body))
    return content.is_undone(entry) ? TaskResult<>() : start_rows(*rows);
  // A rollback does not undo what a statement did to a table without transactions.
  if (const auto* statement = std::get_if<Statement>(&entry.body)) return on_statement(*statement, records);
  const std::string& sql = std::get<RowsStatement>(entry.body).sql;
  if (!options_.hides_columns()) origin_.query = Value::string(is_utf8(sql) ? sql : printable(sql));
  return {};
}

TaskResult<> ChangeStream::read_again() {
  constexpr std::size_t bytes_per_step = 64;  // so that the batch ends even if no event has rows for it
  bytes_ += bytes_per_step;
  HW_ASSIGN(const Step step, second_reader_->read(longest_batch));
  if (step == Step::idle) bytes_ = batch_bytes;
  Transaction& again = second_reader_->transaction();
  transaction_->content.entries.clear();
  transaction_->content.entries.swap(again.content.entries);
  next_entry_ = 0;
  if (step == Step::ended && again.kind != Transaction::Kind::none) second_reader_.reset();
  return {};
}

void ChangeStream::end_delivery(std::vector<Record>& records) {
  const std::int64_t time_us =
      transaction_->commit_us != 0 ? transaction_->commit_us : transaction_->time * 1'000'000LL;
  const std::size_t first = records.size();
  if (bounds_) bounds_->end(offset_.open_transaction, time_us, records);
  if (was_sent(transaction_->last_index)) records.resize(first);
  advance(offset_.position, *transaction_);
  offset_.history = schemas_.history_head();
  offset_.history_filter = schemas_.history_filter(offset_.position);
  offset_.temporary_tables = temporary_tables_.all();
  offset_.open_changes = 0;
  offset_.sent.reset();
  offset_.time = transaction_->time;
  offset_.server_id = transaction_->server_id;
  has_moved_ = true;
  transaction_ = nullptr;
}

// Whether Debezium has sent the current row of this event. Without a row, its offset is that of a record after the
// event's rows, such as END, which precedes its step beyond the transaction (handleTransactionCompletion).
bool ChangeStream::was_sent(std::uint64_t index) const {
  // Our index counts MySQL's BEGIN, but not the GTID event that opens a transaction of MariaDB.
  const std::uint64_t event = index - (transaction_->content.thread ? 1 : 0);
  return sent_ && (event < sent_->event || (event == sent_->event && (sent_->rows == 0 || origin_.row < sent_->rows)));
}

// False if an earlier task, or Debezium, has delivered the change.
bool ChangeStream::count_change() {
  bytes_ += capture::event_overhead_bytes;
  const Entry& entry = transaction_->content.entries[next_entry_ - 1];
  if (was_sent(entry.index) ||
      (std::holds_alternative<Statement>(entry.body) && transaction_->end == offset_.sent_statement))
    delivered_changes_ = changes_ + 1;
  if (++changes_ <= delivered_changes_) return false;
  offset_.sent.reset();
  offset_.open_changes = changes_;
  return true;
}

// The events of a delivered change are only numbered.
void ChangeStream::finish_change(const std::string& table, std::vector<Record>& records, std::size_t first) {
  const std::size_t size = records.size();
  if (bounds_) bounds_->add(table, offset_.open_transaction, origin_.time_us, records, first);
  if (sent_ && !sent_->transaction.empty() && records.size() > size)
    records.erase(records.begin() + static_cast<std::ptrdiff_t>(first));  // Debezium has sent BEGIN
  if (changes_ <= delivered_changes_) records.resize(first);
}

TaskResult<> ChangeStream::on_statement(const Statement& statement, std::vector<Record>& records) {
  bytes_ += statement.sql.size();
  if (statement.is_incident)
    return incremental_.on_unknown_write(fmt::format("At {}, the server reports changes that its binlog lacks: {}",
                                                     coordinates().text(), statement.problem));
  HW_ASSIGN(const bool is_temporary, temporary_tables_.follow(statement, coordinates()));
  for (const TableGap& gap : temporary_tables_.take_gaps()) HW_TRY(gaps_.report(gap.table, gap.reason));
  if (is_temporary) return {};
  HW_ASSIGN(const Effect effect, schemas_.apply(statement, coordinates(), position_after(), temporary_tables_));
  const bool is_truncate = effect.kind == Effect::Kind::truncate || empties_memory_table(effect);
  if (effect.kind == Effect::Kind::dml && !is_truncate)
    return logged_statements_.check(statement, effect, coordinates());
  HW_TRY(logged_statements_.follow(effect, coordinates()));
  incremental_.on_statement(effect);
  if (is_truncate) return on_truncate(statement, effect, records);
  return effect.kind == Effect::Kind::schema ? on_schema_change(statement, effect, records) : TaskResult<>();
}

// MySQL 5.7 logs this when it first opens such a table after a restart, whatever the binlog's format.
bool ChangeStream::empties_memory_table(const Effect& effect) const {
  if (effect.verb != Effect::Verb::delete_all || effect.tables.size() != 1) return false;
  const auto table = schemas_.catalog().find(effect.tables.front());
  return table && (table->engine == "memory" || table->engine == "heap");
}

TaskResult<> ChangeStream::on_truncate(const Statement& statement, const Effect& effect, std::vector<Record>& records) {
  const TableId& id = effect.tables.front();
  if (!options_.captures(id)) return {};
  const std::string problem = fmt::format("{} was truncated at {}", id.to_string(), coordinates().text());
  HW_ASSIGN(const bool truncates,
            incremental_.on_event(id, capture::TableEvent::truncated, problem + ", and skipped.operations has t"));
  if (!truncates) return {};
  HW_ASSIGN(const auto table, schemas_.table(id, position_after()));
  const bool is_new = count_change();
  const std::size_t first = records.size();
  // As in Debezium, it is a transaction only in MariaDB.
  const bool is_numbered = reader_.log().server().dialect.mariadb;
  if (is_new || is_numbered) table->append_truncate(origin_, records);
  if (is_numbered) finish_change(table->full_name(), records, first);
  // If it was of a temporary table, the rows must come back.
  if (!temporary_tables_.may_be_unknown(statement, effect)) return {};
  HW_TRY(incremental_.on_event(id, capture::TableEvent::gained_rows, problem + ", or a temporary table of that name"));
  return {};
}

TaskResult<> ChangeStream::on_schema_change(const Statement& statement, const Effect& effect,
                                            std::vector<Record>& records) {
  bindings_.clear();
  HW_ASSIGN(const bool has_other_parents, cascades_.follow(effect));
  if (has_other_parents) reader_.keep_parents(cascades_.parents());
  for (const UnloggedRows& rows : find_unlogged_rows(effect, coordinates().text(), options_)) {
    HW_ASSIGN(const bool truncates, incremental_.on_event(rows.id, rows.event, rows.problem));
    if (truncates && count_change()) append_truncate(rows.dropped, origin_, options_, context_.log(), records);
  }
  if (count_change() && options_.writes_schema_changes)
    SchemaChanges{origin_, options_, records}.add_statement(statement.sql, effect);
  return {};
}

TaskResult<> ChangeStream::start_rows(const StoredRows& rows) {
  HW_TRY(cascades_.check(rows.view(), transaction_->content.start.file, origin_.position));
  auto known = bindings_.find(rows.table.get());
  if (known == bindings_.end()) {
    const TableId id{rows.table->database, rows.table->table};
    if (!options_.reads(id)) return {};
    const bool was_known = schemas_.catalog().find(id) || offset_.history_filter == 0;
    HW_TRY(schemas_.adopt_labels(*rows.table, position_after()));
    HW_ASSIGN(auto table, schemas_.table(id, position_after()));
    auto formats = table->formats_for(*rows.table);
    if (!formats)
      return fatal(
          fmt::format("The rows of {} at {} do not fit its definition: {}. The table was changed without the "
                      "binlog, or the schema history is wrong; use snapshot.mode=recovery, which keeps the offset",
                      id.to_string(), coordinates().text(), formats.error().text));
    const bool has_events = options_.captures(id) && !table->definition().is_sequence;
    if (has_events) HW_TRY(check_repeats(*table));
    // It was hidden from the user or created without the binlog, or a temporary table's rename was taken for its own.
    if (has_events && !was_known)
      HW_TRY(incremental_.on_event(
          id, capture::TableEvent::gained_rows,
          id.to_string() +
              " was missing in the schema history, and may have earlier rows that were not sent to Kafka"));
    if (bindings_.size() >= max_bindings) bindings_.clear();
    known = bindings_
                .emplace(rows.table.get(), Binding{rows.table, std::move(table), std::move(*formats), has_events,
                                                   options_.is_signal_table(id)})
                .first;
  }
  if (const auto started = rows_.start(rows.view(), known->second.formats); !started)
    return fatal(fmt::format("The rows at {} cannot be read: {}", coordinates().text(), started.error().text));
  binding_ = &known->second;
  bytes_ += rows.bytes.size();
  return {};
}

// Before the first rows of a captured table, and again from time to time.
TaskResult<> ChangeStream::check_repeats(const Table& table) {
  if (coordinates() < repeats_end_ && incremental_.repeats().on_change(table.events()))
    HW_TRY(incremental_.on_event(table.definition().id, capture::TableEvent::repeated_rows,
                                 capture::Repeats::describe(table.full_name())));
  return {};
}

TaskResult<> ChangeStream::skip_partial_rows(const Failure& cause) {
  const Binding& binding = *std::exchange(binding_, nullptr);
  const std::string problem =
      fmt::format("The change of {} at {} is incomplete: {}. Every session needs binlog_row_image=FULL",
                  binding.table->full_name(), coordinates().text(), cause.text);
  if (binding.has_events) {
    HW_TRY(incremental_.on_event(binding.table->definition().id, capture::TableEvent::unlogged_write, problem));
  } else {
    context_.log().warn("{}", problem);
  }
  return {};
}

TaskResult<> ChangeStream::on_row(std::vector<Record>& records) {
  const Table& table = *binding_->table;
  const auto has_row = rows_.next();
  if (!has_row)
    return fatal(fmt::format("The rows of {} at {} cannot be read: {}", table.full_name(), coordinates().text(),
                             has_row.error().text));
  if (!*has_row) {
    binding_ = nullptr;
    return {};
  }
  rows_.fill_after();
  for (const Table::Cells row : {rows_.before(), rows_.after()}) {
    bytes_ += row.size() * sizeof(Value);
    if (const auto checked = origin_.row == 0 ? table.check_image(row) : Result<void>(); !checked)
      return skip_partial_rows(checked.error());
  }
  const bool is_new = count_change();
  if (binding_->has_signals && is_new && rows_.before().empty())
    HW_TRY(incremental_.on_signal_row(table.definition(), rows_.after()));
  Result<void> appended;
  if (binding_->has_events && (is_new || bounds_)) {
    const std::size_t first = records.size();
    appended = table.append_change(rows_.before(), rows_.after(), origin_, records);
    finish_change(table.full_name(), records, first);
  }
  ++origin_.row;
  if (appended || !is_new) return {};
  return capture::reject_row(
      table.full_name(),
      fmt::format("the change of {} at {}: {}", table.full_name(), coordinates().text(), appended.error().text), gaps_,
      context_);
}

}  // namespace highwater::connect::mysql_source
