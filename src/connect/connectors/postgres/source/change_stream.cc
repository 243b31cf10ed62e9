#include "connect/connectors/postgres/source/change_stream.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "connect/connectors/capture/progress.h"
#include "connect/connectors/postgres/source/log_end.h"

namespace highwater::connect::postgres_source {
namespace {

constexpr Milliseconds longest_batch{20};  // while transactions follow each other without a pause
constexpr Milliseconds ping_interval{2000};
constexpr std::int64_t loss_report_interval_us = 10'000'000;

// The columns are id, type and data.
capture::Signal signal_of_row(const Tuple& row) {
  const auto text = [&](std::size_t cell) { return cell < row.size() ? row[cell].text : ""; };
  return capture::signal_of_row(text(0), text(1), text(2));
}

// As in Debezium, only the part before the colon is the same throughout a transaction.
std::string transaction_id(const Origin& origin, Lsn lsn) { return fmt::format("{}:{}", origin.transaction, lsn); }

}  // namespace

ChangeStream::ChangeStream(postgres::Connection connection, const Position& position, const ReplayCheck& replay,
                           ColumnHistory& history, IncrementalReader& incremental, const Options& options,
                           capture::Gaps& gaps, SourceContext& context)
    : connection_(std::move(connection)),
      incremental_(&incremental),
      options_(&options),
      gaps_(&gaps),
      context_(&context),
      tables_(history, options, gaps, context),
      position_(position),
      replay_(replay),
      silence_due_(Clock::now() + options.connection_options.silence_limit / 2),
      ping_due_(Clock::now() + ping_interval) {
  if (!options.transaction_topic.empty()) transactions_.emplace(options.transaction_topic);
}

TaskResult<ChangeStream> ChangeStream::start(Replication replication, Position position, ColumnHistory& history,
                                             IncrementalReader& incremental, const Options& options,
                                             capture::Gaps& gaps, SourceContext& context) {
  const Lsn confirmed = replication.server.slot->confirmed;
  position.lsn = std::max(position.lsn, confirmed);  // after Debezium
  position.timeline = replication.server.timeline;
  position.is_own = true;
  if (!position.last || position.last->publication != options.publication)
    position.last = {.commit = position.lsn, .publication = options.publication};
  const ReplayCheck replay(position, confirmed);
  Lsn repeats_end = replication.server.log_end;
  // A snapshot may have seen commits beyond the flushed log.
  if (incremental.repeats().is_open()) {
    HW_ASSIGN(repeats_end, LogEnd().read(replication.connection));
  }
  HW_TRY(replication.connection.execute(
      fmt::format("START_REPLICATION SLOT {} LOGICAL {} (proto_version '1', publication_names {})",
                  postgres::quote_name(options.slot), format_lsn(replay.start()),
                  postgres::quote_text(postgres::quote_name(options.publication)))));
  context.log().info("Reading the replication slot {} from {}", options.slot, format_lsn(position.lsn));
  incremental.on_new_stream(*position.last);
  ChangeStream stream(std::move(replication.connection), position, replay, history, incremental, options, gaps,
                      context);
  stream.repeats_end_ = repeats_end;
  return stream;
}

TaskResult<bool> ChangeStream::read(SourceBatch& batch) {
  HW_TRY(read_messages(batch));
  // Changes of other tables and databases also move the position, so that the slot does not retain their log.
  if (Clock::now() >= status_due_) {
    owes_position_ = owes_position_ || position_.lsn > reported_;
    status_due_ = Clock::now() + options_->status_interval;
    HW_TRY(send_status(replay_.is_done() ? Reply::none : Reply::wanted));
  }
  batch.ends_transaction = is_between_transactions();
  if (capture::Repeats& repeats = incremental_->repeats(); repeats.is_open() && position_.lsn >= repeats_end_) {
    repeats.close();
    owes_position_ = true;
  }
  if (batch.records.empty() && !(owes_position_ && batch.ends_transaction)) return false;
  owes_position_ = !batch.ends_transaction;
  reported_ = position_.lsn;
  return true;
}

TaskResult<> ChangeStream::read_messages(SourceBatch& batch) {
  const Clock::time_point now = Clock::now();
  origin_.now_us = wall_clock_us();
  std::size_t bytes = 0;
  const bool continues_transaction = commit_lsn_ != 0;
  // A batch ends with a transaction if it can, and always with one that has begun in an earlier batch.
  while (bytes < (commit_lsn_ == 0 ? capture::batch_bytes / 2 : capture::batch_bytes)) {
    HW_ASSIGN(const auto data, connection_.read_copy(Milliseconds(bytes == 0 ? 0 : 1)));
    if (data.is_end) return retriable("PostgreSQL ended the replication stream");
    if (data.bytes.empty()) break;
    bytes += data.bytes.size() + capture::event_overhead_bytes / 2;
    if (const auto parsed = parse_message(data.bytes, message_); !parsed) return fatal(parsed.error().text);
    HW_TRY(handle(batch.records));
    if (message_.kind == Message::Kind::keepalive && message_.wants_reply) break;
    if (commit_lsn_ == 0 && (continues_transaction || Clock::now() - now > longest_batch)) break;
  }
  if (bytes == 0) batch.idle_socket = PQsocket(connection_.native());
  // A large message may take longer than the limit on silence.
  if (!connection_.take_activity() && bytes == 0) return check_silence();
  awaits_reply_ = false;
  ping_due_ = Clock::now() + ping_interval;
  silence_due_ = Clock::now() + options_->connection_options.silence_limit / 2;
  return {};
}

TaskResult<> ChangeStream::check_silence() {
  if (Clock::now() >= ping_due_) {
    ping_due_ = Clock::now() + ping_interval;
    if (!std::exchange(awaits_ping_answer_, true)) HW_TRY(send_status(Reply::wanted));
  }
  if (Clock::now() < silence_due_) return {};
  // A server that decodes a large transaction of other tables may answer late.
  if (std::exchange(awaits_reply_, true)) HW_TRY(connection_.check_silent_server());
  silence_due_ = Clock::now() + options_->connection_options.silence_limit / 2;
  return send_status(Reply::wanted);
}

TaskResult<> ChangeStream::handle(std::vector<Record>& records) {
  using enum Message::Kind;
  switch (message_.kind) {
    case keepalive:
      return handle_keepalive();
    case relation:
      described_.push_back(message_.relation.id);
      return tables_.describe(message_.relation);
    case insert:
      return handle_change('c', records);
    case update:
      return handle_change('u', records);
    case remove:
      return handle_change('d', records);
    case truncate:
      return handle_change('t', records);
    case begin:
      return handle_begin(records);
    case commit:
      return handle_commit(records);
    case other:
      return {};
  }
  return {};
}

std::unexpected<TaskError> ChangeStream::diverged(Lsn lsn) {
  has_diverged_ = true;
  return fatal(
      fmt::format("this server's write-ahead log differs at {} from the one that was read up to the connector's offset "
                  "{}; the server may have been restored from a backup",
                  format_lsn(lsn), format_lsn(position_.lsn)));
}

TaskResult<> ChangeStream::handle_keepalive() {
  // The server answers a ping also within a backlog. By itself, it sends one at its start and at the end of its log,
  // and with synchronous standbys after each transaction that it skips, which cannot be told from that end.
  const bool is_answer = std::exchange(awaits_ping_answer_, false);
  const bool is_idle = std::exchange(keepalive_lsn_, message_.lsn) == message_.lsn;
  if (commit_lsn_ == 0) {
    if (!replay_.is_done() && !replay_.on_progress(message_.lsn)) return diverged(position_.last->commit);
    if (replay_.is_done()) position_.lsn = std::max(position_.lsn, message_.lsn);
    if (position_.lsn >= repeats_end_) position_.sent.reset();  // the slot was beyond that transaction
    if (is_answer ? is_idle : position_.lsn >= repeats_end_) current_ms_ = monotonic_ms();
  }
  if (!message_.wants_reply) return {};
  // A server that shuts down asks until all that it sent is confirmed.
  if (commit_lsn_ == 0 && position_.lsn > confirmed_) {
    owes_position_ = owes_position_ || position_.lsn > reported_;
    context_->request_commit();
  }
  return send_status();
}

TaskResult<> ChangeStream::handle_begin(std::vector<Record>& records) {
  commit_lsn_ = message_.commit_lsn;
  if (!replay_.is_done() && !replay_.on_begin(commit_lsn_, message_.time_us)) return diverged(commit_lsn_);
  changes_read_ = 0;
  origin_.time_us = message_.time_us;
  origin_.transaction = message_.transaction;
  LastTransaction& last = *position_.last;
  last.commit = commit_lsn_;
  last.time_us = message_.time_us;
  last.id = static_cast<std::uint32_t>(message_.transaction);
  incremental_->on_transaction(last.id, records);
  return {};
}

TaskResult<> ChangeStream::handle_commit(std::vector<Record>& records) {
  origin_.last_commit = message_.commit_lsn;
  capture::note_commit(origin_.time_us, origin_.now_us, current_ms_);
  if (std::exchange(commit_lsn_, 0) < position_.lsn) {
    replay_.on_progress(message_.commit_lsn);
    return {};
  }
  is_delivered_ = false;
  while (!deferred_.empty()) release_rows(deferred_.begin()->first, records);
  if (transactions_) transactions_->end(transaction_id(origin_, message_.commit_lsn), origin_.time_us, records);
  position_.lsn = message_.commit_lsn;
  position_.open_commit = position_.changes = 0;
  position_.sent.reset();
  return {};
}

TaskResult<> ChangeStream::handle_change(char operation, std::vector<Record>& records) {
  if (commit_lsn_ < position_.lsn) {
    described_.clear();
    return {};
  }
  // The server sends a transaction from its start, and always in the same order.
  is_delivered_ = ++changes_read_ <= position_.changes && commit_lsn_ == position_.open_commit;
  // The rows of a COPY share positions, and Debezium's offset does not tell how many of them it has sent.
  if (const auto& sent = position_.sent; sent && sent->transaction == position_.last->id)
    is_delivered_ = message_.lsn < sent->lsn || (message_.lsn == sent->lsn && origin_.lsn != sent->lsn);
  if (!is_delivered_) {
    position_.sent.reset();
    position_.open_commit = commit_lsn_;
    position_.changes = changes_read_;
  }
  origin_.lsn = message_.lsn;
  for (const std::uint32_t id : message_.tables) {
    StreamTable* table = tables_.find(id);
    if (table == nullptr) return fatal("PostgreSQL sent a change of a table that it did not describe");
    if (table->has_signals && operation == 'c' && !is_delivered_)
      HW_TRY(incremental_->machine().on_signal(signal_of_row(message_.after)));
    if (std::exchange(table->was_altered, false)) release_rows(id, records);
    if (operation == 't' || !described_.empty()) note_table(*table, operation);
    if (table->events && (operation == 'c' || operation == 'u')) HW_TRY(tables_.follow_labels(*table, message_.after));
    if (table->events) HW_TRY(handle_captured(*table, operation, records));
  }
  described_.clear();
  return {};
}

// The server describes a table before its first change, and again once it has a new file. For a partition that is
// published under its table's name, it describes the table and then the partition.
void ChangeStream::note_table(const StreamTable& table, char operation) {
  const std::uint32_t id = table.relation.id;
  const std::size_t count = described_.size();
  const bool has_partition = operation != 't' && count > 1 && described_[count - 2] == id && described_.back() != id;
  const std::uint32_t partition = has_partition ? described_.back() : 0;
  if (table.events) streamed_[{table.events->full_name(), id, partition, operation == 't'}] = position_.last->id;
  if (const StreamTable* part = tables_.find(partition); part != nullptr && part->events)
    streamed_[{part->events->full_name(), partition, StreamedTable::under_other_name}] = position_.last->id;
}

TaskResult<> ChangeStream::handle_captured(StreamTable& table, char operation, std::vector<Record>& records) {
  const std::string& name = table.events->full_name();
  if (std::exchange(table.may_be_new, false)) reshaped_[name] = position_.last->id;
  if (incremental_->read_points().includes(name, position_.last->id, commit_lsn_)) return {};
  if (!is_delivered_ || transactions_ || table.has_deferrable_key) HW_TRY(append_events(table, operation, records));
  if (is_delivered_) return {};
  if (commit_lsn_ < repeats_end_ && incremental_->repeats().on_change(table.events->events())) {
    HW_ASSIGN(const capture::Decision decision, gaps_->on_event(name, capture::TableEvent::repeated_rows,
                                                                capture::HasKey::no, capture::Repeats::describe(name)));
    HW_TRY(incremental_->machine().require(name, decision.reread));
  }
  if (table.events->has_loss() && (origin_.now_us >= table.next_loss_report_us || table.events->has_new_loss())) {
    table.next_loss_report_us = origin_.now_us + loss_report_interval_us;
    gaps_->on_losses(name, table.events->take_losses());
  }
  if (operation == 't')
    HW_TRY(gaps_->on_event(name, capture::TableEvent::truncated, capture::HasKey::yes, name + " was truncated"));
  return {};
}

// The events of a delivered change are only counted.
void ChangeStream::number_events(const std::string& table, std::vector<Record>& records, std::size_t first) {
  if (transactions_) transactions_->add(table, transaction_id(origin_, origin_.lsn), origin_.time_us, records, first);
  if (is_delivered_) records.resize(first);
}

void ChangeStream::release_rows(std::uint32_t table, std::vector<Record>& records) {
  const auto waiting = deferred_.extract(table);
  if (!waiting) return;
  const std::size_t first = records.size();
  waiting.mapped().second.release(records);
  number_events(waiting.mapped().first, records, first);
}

TaskResult<> ChangeStream::append_events(StreamTable& table, char operation, std::vector<Record>& records) {
  const bool has_before = operation != 't' && message_.has_before;
  const Change change{operation, has_before ? &message_.before : nullptr,
                      operation == 'c' || operation == 'u' ? &message_.after : nullptr,
                      has_before && message_.is_before_partial};
  if (operation == 'u' && change.is_before_partial && !is_delivered_ && !options_->skips('c'))
    HW_TRY(tables_.fill_moved_row(table, position_.last->id, message_.before, message_.after));
  const std::size_t first = records.size();
  const auto appended = table.events->append_events(change, origin_, records);
  const std::string& name = table.events->full_name();
  if (table.has_deferrable_key) {
    DeferredRows& waiting = deferred_.try_emplace(table.relation.id, name, DeferredRows()).first->second.second;
    if (const auto taken = waiting.take(records, first); !taken)
      HW_TRY(gaps_->report(
          name, fmt::format(
                    "The changes of {} at {} cannot be ordered safely for its DEFERRABLE key, which lets two rows have "
                    "the same key within a transaction, so consumers that apply changes by key may lose rows: {}",
                    name, format_lsn(message_.lsn), taken.error().text)));
  }
  number_events(name, records, first);
  if (appended && operation == 'u' && options_->is_copy && !is_delivered_)
    incremental_->refills().on_update(*table.events, change, Clock::now());
  if (appended || is_delivered_) return {};
  // The log keeps this change as it is, whatever the replica identity becomes.
  if (options_->is_copy && table.events->lacks_key(change)) {
    HW_ASSIGN(const capture::Decision decision,
              gaps_->on_event(name, capture::TableEvent::unlogged_write, capture::HasKey::yes,
                              "A delete of " + name + " lacks the columns of message.key.columns"));
    return incremental_->machine().require(name, decision.reread);
  }
  return capture::reject_row(name,
                             fmt::format("the change of {} at {}: {}", table.events->full_name(),
                                         format_lsn(message_.lsn), appended.error().text),
                             *gaps_, *context_);
}

TaskResult<> ChangeStream::confirm(Lsn lsn) {
  // An earlier stream may have produced the offset. Confirming it would end the replay's evidence.
  if (replay_.is_done()) confirmed_ = std::max(confirmed_, lsn);
  return send_status();
}

TaskResult<> ChangeStream::send_status(Reply reply) {
  const Lsn received = replay_.is_done() ? position_.lsn : replay_.start();
  return connection_.write_copy(status_update(received, confirmed_, wall_clock_us(), reply));
}

}  // namespace highwater::connect::postgres_source
