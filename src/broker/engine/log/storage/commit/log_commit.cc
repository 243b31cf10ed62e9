// Append and group commit: how batches get to the tail, and from there to the files.
#include <memory>
#include <optional>
#include <utility>

#include "broker/engine/log/storage/log_store.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

using io::IoStatus;
using Step = log::CommitStep;

void LogStore::append(ByteView batch, const log::BatchFacts& facts, log::Followers followers) {
  HW_CHECK(state_.ready());
  HW_CHECK(facts.size_bytes == batch.size());
  roller_.roll_if_due(facts);
  Segment& active = *state_.segments.back();
  const Tail::Place place = state_.tail.append(batch, facts.base_offset, facts.last_offset);
  active.note(facts, state_.segment_rules());
  const log::Admission::Applied applied = state_.admission.apply(facts);
  if (applied.epochs_changed) state_.has_unsaved_epochs = true;
  if (applied.completed.has_value() && applied.completed->outcome == log::TxnOutcome::abort) {
    const log::CompletedTxn& txn = *applied.completed;
    active.aborted.append({txn.producer_id, txn.first_offset, txn.last_offset, txn.last_stable_offset});
  }
  ++state_.counters.appended_batches;
  state_.counters.appended_bytes += batch.size();
  committer_.stage(active, place, facts.last_offset + 1, followers);
}

LogCommitter::LogCommitter(Deps deps)
    : state_(deps.state),
      roller_(deps.roller),
      failures_(deps.failures),
      listener_(deps.listener),
      reactor_(state_.reactor),
      slots_(
          state_.shared.commits.try_emplace(&state_.disk, reactor_, state_.shared.files_per_directory).first->second),
      commit_(state_.commit) {}

void LogCommitter::stage(Segment& segment, const Tail::Place& place, Offset end, log::Followers followers) {
  followers_ = followers;
  unreported_bytes_ += place.length;
  staged_.bytes += place.length;
  Staged* const last = staged_.list.empty() ? nullptr : &staged_.list.back();
  if (last != nullptr && last->segment == &segment && last->chunk.data() == place.chunk.data() &&
      last->start + last->length == place.start) {
    last->length += place.length;
    last->end = end;
  } else {
    staged_.list.push_back({&segment, place.chunk, place.start, place.length, end});
  }
  if (commit_.is_idle() || followers == log::Followers::some || ticket_ != nullptr) reactor_.request_turn_end(*this);
}

bool LogCommitter::syncs_each_write() const { return state_.settings.durability == configs::Durability::fsync; }

bool LogCommitter::is_busy() const {
  return !commit_.is_idle() || is_syncing_sealed_ || commit_.is_syncing_in_background() || wants_segment();
}

io::Task<void> LogCommitter::idle() {
  while (is_busy() || roller_.is_sealing() || state_.is_replacing) co_await state_.next_idle_check();
}

// Staged batches must reach the files before a truncation. Otherwise they would be written behind the new end, and a
// flush that waits for them would never complete.
io::Task<void> LogCommitter::all_written() {
  co_await idle();
  while (wants_commit()) {
    resume();
    co_await state_.next_idle_check();
    co_await idle();
  }
}

void LogCommitter::report_progress() {
  if (state_.ready()) listener_.on_progress();
}

// One that was begun without anything to write into it.
bool LogCommitter::wants_segment() const { return state_.ready() && !state_.segments.back()->on_disk; }

// Null for a log that waits for no sync, or has no journal to choose.
DiskQueue* LogCommitter::disk_queue() const {
  return journal_ != nullptr && syncs_each_write() ? state_.disk.queue.get() : nullptr;
}

log::CommitFacts LogCommitter::facts() const {
  if (!state_.ready()) return {.is_ready = false};
  const Segment& active = *state_.segments.back();
  const std::vector<Staged>& oldest = kept_.list.empty() ? staged_.list : kept_.list;
  const std::uint64_t large_bytes = state_.shared.large_write_bytes;
  const DiskQueue* const queue = disk_queue();
  return {.syncs_each_write = syncs_each_write(),
          .wants_flush = !flushes_.empty() || has_too_many_unsynced(),
          .has_file = active.on_disk,
          .has_slot = slots_.has_free(),
          .followers = followers_,
          .end = state_.end(),
          .staged_bytes = staged_.bytes,
          .kept_bytes = kept_.bytes,
          .kept_from = kept_.list.empty() ? commit_.written_end() : kept_from_,
          .is_in_active_segment = oldest.empty() || oldest.front().segment == &active,
          .journal_bytes_max = journal_bytes_max(),
          .large_bytes = large_bytes != 0 ? large_bytes : UINT64_MAX,
          .scheduled_bytes = queue != nullptr ? queue->scheduled_bytes() : UINT64_MAX,
          .unsynced_bytes = queue != nullptr ? SegmentView(state_).unsynced_bytes() : 0};
}

void LogCommitter::resume() {
  schedule_flush();
  if (commit_.is_idle() && wants_commit()) reactor_.request_turn_end(*this);
}

void LogCommitter::at_turn_end() {
  start_write_ahead();
  if (ticket_ != nullptr && ticket_->is_waiting()) ticket_->resize(commit_.uncommitted_bytes(facts()));
  if (commit_.is_idle() && wants_commit()) state_.tasks.spawn(commit_loop());
}

// A write and a sync get a slot. One that the log has waited for is kept for this choice only.
log::CommitStep LogCommitter::begin_step(log::CommitStep previous) {
  const bool has_waited = previous == Step::wait_for_slot;
  log::CommitFacts now = facts();
  now.has_slot = now.has_slot || has_waited;
  const Step step = commit_.next(now);
  const bool uses_slot = step == Step::write || step == Step::write_with_entry || step == Step::sync;
  if (uses_slot && !has_waited) slots_.try_take();
  if (has_waited && !uses_slot) slots_.release();
  return step;
}

io::Task<void> LogCommitter::commit_loop() {
  commit_began_ = reactor_.now();
  std::optional<SentEntry> entry;
  for (Step step = begin_step(Step::finish); step != Step::finish; step = begin_step(step)) {
    if (step == Step::write || step == Step::sync || step == Step::roll_back) kept_ = {};
    switch (step) {
      case Step::collect:
        co_await collect();
        break;
      case Step::wait_for_slot:
        co_await slots_.wait();
        break;
      case Step::write_with_entry:
        entry.emplace(send_entry());
        [[fallthrough]];
      case Step::write:
        co_await write_staged();
        break;
      case Step::journal:
        HW_CHECK(entry.has_value());
        co_await await_entry(*std::exchange(entry, std::nullopt));
        break;
      case Step::sync:
        co_await sync_written();
        break;
      case Step::sync_in_background:
        state_.tasks.spawn(sync_in_background());
        break;
      case Step::wait_for_write_ahead:
        co_await wait_for_write_ahead();
        break;
      case Step::roll_back:
        leave_round();
        co_await end_background_sync();
        co_await failures_.on_write_failed(write_error_);
        break;
      case Step::end_group:
      case Step::finish:
        end_group();
        break;
    }
  }
  kept_ = {};
  resume();
  state_.wake_idle_waiters();
}

io::Task<void> LogCommitter::collect() {
  ticket_ = std::make_unique<DiskQueue::Ticket>(*disk_queue(), commit_.uncommitted_bytes(facts()));
  auto granted = ticket_->wait();
  start_write_ahead();
  const disk::Route route = co_await std::move(granted);
  commit_.on_round(route == disk::Route::journal ? log::Round::to_journal : log::Round::to_segment);
}

void LogCommitter::leave_round() {
  ticket_.reset();
  commit_.leave_round();
}

void LogCommitter::note_durable() {
  answer_flushes();
  const std::uint64_t bytes = std::exchange(unreported_bytes_, 0);
  if (DiskQueue* const queue = disk_queue()) queue->note_durable(bytes, reactor_.now() - commit_began_);
  leave_round();
}

void LogCommitter::end_group() {
  leave_round();
  schedule_flush();
  report_progress();
  commit_began_ = reactor_.now();
}

void LogCommitter::keep_staged() {
  if (kept_.list.empty()) kept_from_ = commit_.written_end();
  kept_.list.insert(kept_.list.end(), staged_.list.begin(), staged_.list.end());
  kept_.bytes += staged_.bytes;
}

void LogCommitter::start_write_ahead() {
  if (followers_ == log::Followers::some && commit_.begin_write_ahead(facts())) state_.tasks.spawn(write_ahead());
}

io::Task<void> LogCommitter::write_ahead() {
  do {
    slots_.try_take();
    keep_staged();
    co_await write_staged();
  } while (commit_.begin_write_ahead(facts()));
  if (write_ahead_ended_.pending()) write_ahead_ended_.complete({});
}

io::Future<io::Done> LogCommitter::wait_for_write_ahead() {
  auto [promise, ended] = reactor_.make_future<io::Done>();
  write_ahead_ended_ = std::move(promise);
  report_progress();
  return std::move(ended);
}

// One call for each segment. It releases the caller's slot.
io::Task<void> LogCommitter::write_staged() {
  const Pieces group = std::exchange(staged_, {});
  IoStatus done;
  for (std::span<const Staged> rest(group.list); !rest.empty() && done.has_value();) {
    Segment& segment = *rest.front().segment;
    std::size_t count = 1;
    while (count < rest.size() && rest[count].segment == &segment) ++count;
    if (!segment.on_disk) done = co_await roller_.begin_segment(segment);
    if (done.has_value()) done = co_await write_run(rest.first(count));
    rest = rest.subspan(count);
  }
  if (done.has_value() && staged_.list.empty() && wants_segment() && commit_.may_begin_segment())
    done = co_await roller_.begin_segment(*state_.segments.back());
  slots_.release();
  if (!done.has_value()) write_error_ = done.error();
  commit_.on_write_ended(done.has_value() ? log::WriteResult::written : log::WriteResult::failed);
  // Followers fetch while this disk syncs.
  if (done.has_value() && (syncs_each_write() || commit_.needs_durability())) report_progress();
}

io::Task<IoStatus> LogCommitter::write_run(std::span<const Staged> run) {
  const DiskActivity::Operation operation(state_.disk, DiskActivity::Operation::Kind::write);
  Segment& segment = *run.front().segment;
  std::uint64_t bytes = 0;
  for (const Staged& piece : run) bytes += piece.length;
  auto file = co_await segment.log.use();
  if (!file.has_value()) co_return std::unexpected(file.error());
  std::vector<Slice> slices;
  slices.reserve(run.size());
  for (const Staged& piece : run) slices.push_back(piece.chunk.part(piece.start, piece.length));
  const IoStatus wrote = co_await (*file)->write(segment.written, std::move(slices));
  if (!wrote.has_value()) co_return wrote;
  ++state_.counters.writes;
  segment.written += bytes;
  if (!syncs_each_write()) write_back(segment, segment.written - bytes, segment.written);
  state_.shared.written.add(bytes);
  commit_.on_written(run.back().end);
  state_.tail.written_up_to(commit_.written_end());
  co_return wrote;
}

}  // namespace highwater::engine
