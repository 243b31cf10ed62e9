#include "connect/connectors/postgres/source/incremental_snapshot.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>

#include "common/foundation/base/try.h"
#include "connect/connectors/postgres/catalog/locks.h"

namespace highwater::connect::postgres_source {
namespace {

constexpr std::size_t max_streamed_ids = 1 << 16;
constexpr Milliseconds retry_delay{100};
constexpr Milliseconds lock_retry_delay{1000};
// As SnapshotProgress::definition, it tells the next task that the read cannot be continued.
constexpr std::string_view whole_read_mark = "whole";

// Each statement sees the commits before it, so the rows are no older than the lock, nor than the visibility.
constexpr std::string_view begin_chunk = R"(
BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; SET LOCAL row_security = off; SET LOCAL lock_timeout = 1000;
SELECT FROM {} LIMIT 0;
SELECT {}, {}, {}::oid)";

}  // namespace

// -- Requests --

TaskResult<> IncrementalSnapshot::on_signal(const capture::Signal& signal) {
  std::vector<std::string> names;
  if (signal.type == "execute-snapshot") {
    HW_ASSIGN(const std::vector<CapturedTable> tables, captured_tables());
    for (const CapturedTable& table : tables) names.push_back(full_name(table.relation));
  }
  has_changed_ = true;
  // No signal ends a replacement, and a pause begins after a whole read.
  if (queue_.receive(signal, names, gaps_) && !whole_) on_queue_change();
  return {};
}

TaskResult<> IncrementalSnapshot::require(const std::string& table, capture::Reread read,
                                          const std::string& condition) {
  HW_ASSIGN(const bool restarts, queue_.require(table, read, gaps_, condition));
  has_changed_ = true;
  if (restarts || (!chunk_ && !whole_ && !postponed_.empty())) on_queue_change();
  return {};
}

bool IncrementalSnapshot::will_replace(const std::string& table) const {
  return std::ranges::any_of(queue_.requests, [&](const capture::SnapshotRequest& request) {
    return request.table == table && request.replaces &&
           (&request != &queue_.requests.front() || queue_.replacement.empty());
  });
}

void IncrementalSnapshot::forget(const std::function<bool(const std::string&)>& is_gone) {
  std::set<std::string> gone;
  for (const capture::SnapshotRequest& request : queue_.requests)
    if (request.is_required && is_gone(request.table)) gone.insert(request.table);
  for (const std::string& table : gone) {
    has_changed_ = true;
    if (queue_.cancel(table)) on_queue_change();
  }
  show_postponed();
}

// The first request is another one, or must be read anew from its progress.
void IncrementalSnapshot::on_queue_change() {
  chunk_.reset();
  whole_.reset();
  scan_.reset();
  prerequisites_.reset();
  if (!queue_.has_work()) connection_.reset();
  due_ = {};
  has_changed_ = true;
  show_postponed();
  context_.report_waiting(queue_.refusal);
  context_.request_commit();
}

void IncrementalSnapshot::restart_first() {
  queue_.progress = {};
  queue_.replacement.clear();
  prerequisites_.reset();
}

TaskResult<std::vector<CapturedTable>> IncrementalSnapshot::captured_tables() {
  if (!connection_ || connection_->is_closed()) {
    HW_ASSIGN(connection_, open_database(options_, context_));
  }
  return list_tables(*connection_, options_);
}

void IncrementalSnapshot::add_to(Json& offset) const {
  queue_.add_to(offset);
  points_.add_to(offset);
  repeats_.add_to(offset);
}

// -- The stream --

void IncrementalSnapshot::on_new_stream(const LastTransaction& last) {
  suspend();  // they may be of another server
  if (last.time_us != 0 && streamed_.empty()) streamed_.push_back(last.id);
}

void IncrementalSnapshot::suspend() {
  chunk_.reset();
  whole_.reset();
  prerequisites_.reset();
  log_end_ = {};
}

void IncrementalSnapshot::forget_transactions() {
  suspend();
  streamed_.clear();
  points_ = {};
}

void IncrementalSnapshot::on_transaction(std::uint32_t id, std::vector<Record>& records) {
  if (chunk_ && !chunk_->visibility.sees(id)) deliver(records);
  if (streamed_.size() == max_streamed_ids) streamed_.pop_front();
  streamed_.push_back(id);
}

WholeRead* IncrementalSnapshot::whole_read_of(const std::string& table) {
  return whole_ && whole_->table().full_name() == table ? &*whole_ : nullptr;
}

bool IncrementalSnapshot::sees_streamed(const Visibility& visibility) {
  std::erase_if(streamed_, [&](std::uint32_t id) { return !visibility.misses_streamed(id); });
  return streamed_.empty();
}

Clock::time_point IncrementalSnapshot::due() const {
  if (whole_ && (!whole_->has_all_rows() || blocks_stream())) return {};
  const bool waits_for_stream = chunk_ || whole_ || (prerequisites_ && reached_ < prerequisites_->lsn);
  return queue_.has_work() && !waits_for_stream ? due_ : Clock::time_point::max();
}

TaskResult<> IncrementalSnapshot::advance(Lsn lsn, std::vector<Record>& records) {
  reached_ = lsn;
  points_.pass(lsn);
  if (!chunk_ && !whole_ && queue_.has_work() && Clock::now() >= due()) HW_TRY(read_next(records));
  if (whole_) return continue_whole_read(records);
  if (chunk_ && lsn >= read_end_) deliver(records);
  return {};
}

// -- Reading --

TaskResult<> IncrementalSnapshot::read_next(std::vector<Record>& records) {
  if (queue_.progress.definition == whole_read_mark) restart_first();
  Chunk chunk{.progress = marks_.is_due() ? capture::SnapshotProgress() : queue_.progress};
  const TaskResult<Wait> attempt = try_read(chunk);
  if (!attempt) return on_failure(attempt.error());
  wait(*attempt);
  if (*attempt != Wait::none) return {};
  const capture::SnapshotRequest& request = queue_.requests.front();
  if (postponed_.erase(request.table) > 0) show_postponed();
  if (whole_) {
    begin_replacement(whole_->table(), records);
    queue_.progress.definition = whole_read_mark;
    points_.add(request.table, whole_->point());
    return {};
  }
  if (const std::string loss = scan_->table().take_loss(); !loss.empty()) {
    // A repair must not replace a value with null.
    if (!request.repair.empty() && options_.substitutes_values) return on_failure({.text = loss});
    gaps_.on_unsent(request.table, loss);
  }
  if (const TaskResult<> rejected = reject(chunk.bad_rows); !rejected) return on_failure(rejected.error());
  capture::mark_repair(request, chunk.records);
  if (marks_.is_due()) begin_replacement(scan_->table(), records);
  chunk_ = std::move(chunk);
  return {};
}

TaskResult<IncrementalSnapshot::Wait> IncrementalSnapshot::try_read(Chunk& chunk) {
  const capture::SnapshotRequest& request = queue_.requests.front();
  if (!scan_ || !connection_ || connection_->is_closed()) {
    HW_ASSIGN(const std::vector<CapturedTable> tables, captured_tables());
    const auto found =
        std::ranges::find(tables, request.table, [](const CapturedTable& table) { return full_name(table.relation); });
    if (found == tables.end()) return fatal(TaskError::Cause::not_captured, "it is no longer captured");
    scan_.emplace(*found, request, options_);
  }
  if (request.is_required && queue_.progress.last.empty() && queue_.replacement.empty()) {
    HW_ASSIGN(const Wait reason, check_prerequisites());
    if (reason != Wait::none) return reason;
  }
  const CapturedTable& captured = scan_->captured();
  const postgres_catalog::TableId named(quoted_name(captured.relation));
  HW_ASSIGN(const postgres::Rows begun,
            connection_->query(fmt::format(begin_chunk, captured.source(), Visibility::expression,
                                           visible_end_expression, named.sql())));
  chunk.visibility = Visibility(begun.text(0, 0));
  chunk.lsn = begun.integer(0, 1);
  Wait reason = Wait::next_attempt;
  if (begun.integer(0, 2) == captured.relation.id) {
    HW_ASSIGN(reason, read_locked(chunk));
  } else {
    scan_.reset();  // another table has taken the name
    prerequisites_.reset();
  }
  HW_TRY(connection_->execute("COMMIT"));
  if (reason == Wait::none) {
    HW_ASSIGN(read_end_, log_end_.read(*connection_));
  }
  return reason;
}

TaskResult<IncrementalSnapshot::Wait> IncrementalSnapshot::check_prerequisites() {
  if (!prerequisites_ || !prerequisites_->writers.empty()) {
    HW_ASSIGN(std::set<std::string> writers, postgres_catalog::list_writers(*connection_, scan_->captured().ids()));
    if (!prerequisites_) {
      HW_ASSIGN(const Lsn end, log_end_.read(*connection_));
      prerequisites_ = {end, writers};
    }
    std::erase_if(prerequisites_->writers, [&](const std::string& id) { return !writers.contains(id); });
  }
  if (reached_ < prerequisites_->lsn) return Wait::stream;
  return prerequisites_->writers.empty() ? Wait::none : Wait::writers;
}

TaskResult<IncrementalSnapshot::Wait> IncrementalSnapshot::read_locked(Chunk& chunk) {
  if (!sees_streamed(chunk.visibility)) return Wait::commit;
  HW_TRY(scan_->describe(*connection_, context_.log()));
  if (!scan_->has_order() && queue_.requests.front().replaces) return begin_whole_read();
  HW_TRY(scan_->read(*connection_, chunk));
  return Wait::none;
}

// Its snapshot is later than that of the lock, and so sees the streamed transactions too.
TaskResult<IncrementalSnapshot::Wait> IncrementalSnapshot::begin_whole_read() {
  if (!marks_.is_due()) {
    restart_first();  // the table has lost its key meanwhile
    return Wait::next_attempt;
  }
  HW_ASSIGN(postgres::Connection connection, open_database(options_, context_));
  HW_ASSIGN(whole_, WholeRead::begin(std::move(connection), scan_->table(), scan_->whole_query()));
  return whole_ ? Wait::none : Wait::standby;
}

// Most waits for the stream and for writers are short, so the first attempt does not show them.
void IncrementalSnapshot::wait(Wait reason) {
  const bool is_repeated = due_ != Clock::time_point();
  std::string_view cause;
  if (reason == Wait::lock) cause = "a lock";
  if (reason == Wait::commit) cause = "a commit to become visible";
  if (reason == Wait::standby) cause = "a pause in the standby's WAL replay";
  if (reason == Wait::writers && is_repeated) cause = "the end of a transaction that has written to the table";
  context_.report_waiting(
      cause.empty() ? queue_.refusal
                    : fmt::format("The incremental snapshot of {} waits for {}", queue_.requests.front().table, cause));
  if (reason != Wait::none && reason != Wait::stream)
    due_ = Clock::now() + (reason == Wait::lock ? lock_retry_delay : retry_delay);
}

TaskResult<> IncrementalSnapshot::reject(std::span<const std::string> bad_rows) {
  for (const std::string& reason : bad_rows)
    HW_TRY(capture::reject_row(queue_.requests.front().table, reason, gaps_, context_));
  return {};
}

TaskResult<> IncrementalSnapshot::on_failure(const TaskError& error) {
  namespace states = postgres::sql_states;
  connection_.reset();
  scan_.reset();
  whole_.reset();
  if (error.sql_state == states::lock_not_available) {
    wait(Wait::lock);
    return {};
  }
  const capture::SnapshotRequest& request = queue_.requests.front();
  // The stream may still work, as when the server has no free connection. It notices an outage by itself.
  if (error.is_retriable()) {
    context_.report_waiting(
        fmt::format("The incremental snapshot of {} will be repeated: {}", request.table, error.text));
    due_ = Clock::now() + options_.check_interval();
    return {};
  }
  // A signal's condition can name another table that is missing.
  const bool is_missing =
      error.cause == TaskError::Cause::not_captured ||
      ((error.sql_state == states::undefined_table || error.sql_state == states::undefined_schema) &&
       (request.is_required || request.condition.empty()));
  if (request.is_required && is_missing) {
    postpone_first("");
  } else if (request.is_required && options_.is_copy && error.sql_state == states::insufficient_privilege) {
    postpone_first(fmt::format(
        "{} has rows that were not sent to Kafka; they are sent once the connector's user may read them: {}",
        request.table, error.text));
  } else if (is_missing) {
    queue_.skip_first(context_.log());
    on_queue_change();
  } else {
    HW_TRY(queue_.give_up(error, gaps_));
    on_queue_change();
  }
  return {};
}

// A migration may rename the table back, or grant the right in its next step. forget() ends the request otherwise.
void IncrementalSnapshot::postpone_first(const std::string& problem) {
  capture::SnapshotRequest request = queue_.requests.front();
  if (std::exchange(postponed_[request.table], problem) != problem && !problem.empty())
    context_.log().warn("{}", problem);
  queue_.finish_first();
  queue_.requests.push_back(std::move(request));
  on_queue_change();
  const auto is_postponed = [&](const capture::SnapshotRequest& one) {
    return one.is_required && postponed_.contains(one.table);
  };
  if (std::ranges::all_of(queue_.requests, is_postponed)) due_ = Clock::now() + options_.check_interval();
}

void IncrementalSnapshot::show_postponed() {
  std::erase_if(postponed_, [&](const auto& entry) {
    return std::ranges::count(queue_.requests, entry.first, &capture::SnapshotRequest::table) == 0;
  });
  std::vector<TableGap> shown;
  for (const auto& [table, problem] : postponed_)
    if (!problem.empty()) shown.push_back({table, problem});
  gaps_.set_lasting(capture::TableEvent::unrecoverable, std::move(shown));
}

// -- Delivering --

// Only now it is known that the rows can follow.
void IncrementalSnapshot::begin_replacement(const Table& table, std::vector<Record>& records) {
  const Origin origin = Origin::incremental(reached_);
  table.append_truncate(origin, records);
  marks_.begin(records.back(), origin.now_us);
  has_changed_ = true;
}

TaskResult<> IncrementalSnapshot::continue_whole_read(std::vector<Record>& records) {
  std::vector<std::string> bad_rows;
  const TaskResult<bool> is_complete =
      whole_->read(records, bad_rows, MayEnd{reached_ >= read_end_ || blocks_stream()});
  if (!is_complete) return on_failure(is_complete.error());
  if (const TaskResult<> rejected = reject(bad_rows); !rejected) return on_failure(rejected.error());
  if (whole_->table().has_loss()) gaps_.on_unsent(whole_->table().full_name(), whole_->take_loss());
  if (!*is_complete) return {};
  if (!marks_.end(records)) {
    whole_->table().append_truncate(Origin::incremental(reached_), records);
    marks_.end(records);
  }
  queue_.complete_first(gaps_);
  on_queue_change();
  return {};
}

void IncrementalSnapshot::deliver(std::vector<Record>& records) {
  const bool is_first = queue_.progress.last.empty();
  std::ranges::move(chunk_->records, std::back_inserter(records));
  queue_.progress = std::move(chunk_->progress);
  has_changed_ = true;
  due_ = {};
  if (!std::exchange(chunk_, std::nullopt)->is_last) return;
  if (!marks_.end(records)) {
    queue_.progress = {};
    if (!is_first) return;
    scan_->table().append_truncate(Origin::incremental(reached_), records);
    marks_.end(records);
  }
  queue_.complete_first(gaps_);
  on_queue_change();
}

}  // namespace highwater::connect::postgres_source
