// Append and group commit: how batches get to the tail, and from there to the files.
#include <utility>

#include "broker/engine/log/storage/log_store.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

using io::IoStatus;

void LogStore::append(ByteView batch, const log::BatchFacts& facts, const Slice& block) {
  HW_CHECK(state_ == State::ready);
  HW_CHECK(facts.size_bytes == batch.size());
  roller_.roll_if_due(facts);
  Segment& active = *segments_.back();
  const Tail::Place place = tail_.append(batch, facts.base_offset, facts.last_offset, active.size, block);
  active.note(facts, segment_rules());
  const log::Admission::Applied applied = admission_.apply(facts);
  if (applied.epochs_changed) epochs_dirty_ = true;
  if (applied.completed.has_value() && applied.completed->outcome == log::TxnOutcome::abort) {
    const log::CompletedTxn& txn = *applied.completed;
    active.aborted.append({txn.producer_id, txn.first_offset, txn.last_offset, txn.last_stable_offset});
  }
  ++counters_.appended_batches;
  counters_.appended_bytes += batch.size();
  committer_.stage(active, place, facts.last_offset + 1);
}

LogCommitter::LogCommitter(LogStore& store)
    : store_(store),
      reactor_(store.reactor_),
      slots_(
          store.shared_.commits.try_emplace(&store.disk_, reactor_, store.shared_.files_per_directory).first->second) {}

void LogCommitter::stage(Segment& segment, const Tail::Place& place, Offset end) {
  unreported_bytes_ += place.length;
  Staged* const last = staged_.empty() ? nullptr : &staged_.back();
  if (last != nullptr && last->segment == &segment && last->chunk.data() == place.chunk.data() &&
      last->start + last->length == place.start) {
    last->length += place.length;
    last->end = end;
  } else {
    staged_.push_back({&segment, place.chunk, place.start, place.length, end});
  }
  if (commit_.is_idle() || commit_.allowed_ahead() != log::WriteAhead::none || ticket_ != nullptr)
    reactor_.request_turn_end(*this);
}

bool LogCommitter::syncs_each_write() const { return store_.settings_.durability == configs::Durability::fsync; }

void LogCommitter::report_progress() {
  if (store_.ready()) store_.listener_.on_progress();
}

bool LogCommitter::is_busy() const {
  return !commit_.is_idle() || is_syncing_sealed_ || commit_.is_syncing_in_background() || wants_segment();
}

// Besides flush(): what was written before space ran out, or before the durability became stricter.
bool LogCommitter::wants_sync() const {
  const bool behind = syncs_each_write() && commit_.durable_end() < commit_.written_end();
  return behind || commit_.is_sync_requested() || !flushes_.empty() || has_too_many_unsynced() ||
         commit_.is_flush_overdue();
}

// One that was begun without anything to write into it.
bool LogCommitter::wants_segment() const { return store_.ready() && !store_.segments_.back()->on_disk; }

bool LogCommitter::wants_commit() const {
  return store_.ready() && (!staged_.empty() || wants_sync() || wants_segment());
}

void LogCommitter::resume() {
  schedule_flush();
  if (commit_.is_idle() && wants_commit()) reactor_.request_turn_end(*this);
}

void LogCommitter::at_turn_end() {
  start_write_ahead();
  if (ticket_ != nullptr && ticket_->is_waiting()) ticket_->resize(uncommitted_bytes());
  if (!commit_.is_idle() || !wants_commit()) return;
  commit_.begin();
  store_.tasks_.spawn(commit_loop());
}

io::Task<void> LogCommitter::commit_loop() {
  while (wants_commit()) {
    commit_began_ = reactor_.now();
    IoStatus written;
    if (!may_sync_in_background() && needs_round()) written = co_await wait_for_round();
    if (written.has_value() && wants_commit()) written = co_await commit_group();
    leave_round();
    if (!written.has_value()) {
      co_await end_background_sync();
      co_await store_.write_failed(written.error());
    }
    schedule_flush();
    report_progress();
  }
  commit_.finish();
  ahead_.small.clear();
  resume();
  store_.wake_idle_waiters();
}

// Writes what is staged, and makes it durable if that is due. The result is that of the writes.
io::Task<IoStatus> LogCommitter::commit_group() {
  if (!slots_.try_take()) co_await slots_.wait();
  const bool is_background = wants_commit() && ticket_ == nullptr && may_sync_in_background();
  if (is_background || !wants_commit()) {
    slots_.release();
    if (is_background) store_.tasks_.spawn(sync_in_background(commit_.begin_background_sync()));
    co_return IoStatus{};
  }
  const Offset end = store_.end();
  const bool sync = syncs_each_write() || wants_sync();
  std::optional<JournalWrite> small = plan_journal_write();
  std::vector<Staged> group = std::exchange(staged_, {});
  commit_.begin_writing();
  auto written = co_await write_group(std::move(group));
  commit_.end_step();
  slots_.release();
  if (!written.has_value() || !sync || !store_.ready()) co_return written;
  commit_.on_written(end);  // after a truncation, the log may end beyond its last batch
  report_progress();        // the disks of leader and followers work at the same time
  if (small.has_value()) {
    const bool is_committed = co_await commit_to_journal(std::move(*small));
    if (commit_.is_writing_ahead()) report_progress();
    if (commit_.is_writing_ahead() || !ahead_.status.has_value()) written = co_await end_write_ahead();
    if (!is_committed || !written.has_value()) ahead_.small.clear();
    if (is_committed || !written.has_value()) co_return written;
  }
  if (!slots_.try_take()) co_await slots_.wait();
  if (store_.ready()) written = co_await sync_written();
  slots_.release();
  co_return written;
}

io::Task<IoStatus> LogCommitter::write_group(std::vector<Staged> group) {
  std::span<const Staged> rest(group);
  while (!rest.empty()) {
    Segment& segment = *rest.front().segment;
    std::size_t count = 1;
    while (count < rest.size() && rest[count].segment == &segment) ++count;
    if (!segment.on_disk) {
      auto begun = co_await store_.roller_.begin_segment(segment);
      if (!begun.has_value()) co_return begun;
    }
    auto wrote = co_await write_run(rest.first(count));
    if (!wrote.has_value()) co_return wrote;
    rest = rest.subspan(count);
  }
  if (!staged_.empty() || !wants_segment()) co_return IoStatus{};
  auto begun = co_await store_.roller_.begin_segment(*store_.segments_.back());
  co_return begun;
}

io::Task<IoStatus> LogCommitter::write_run(std::span<const Staged> run) {
  const DiskActivity::Operation operation(store_.disk_, DiskActivity::Operation::Kind::write);
  Segment& segment = *run.front().segment;
  std::uint64_t bytes = 0;
  for (const Staged& piece : run) bytes += piece.length;
  auto file = co_await segment.log.use();
  if (!file.has_value()) co_return std::unexpected(file.error());
  was_last_write_large_ = is_large_write(bytes);
  const bool wants_direct = was_last_write_large_ && reactor_.now() >= readers_until_;
  if (wants_direct) co_await segment.log.open_direct();
  IoStatus wrote;
  if (wants_direct && file->direct() != nullptr) {
    wrote = co_await write_past_cache(*file, run);
  } else {
    std::vector<Slice> slices;
    slices.reserve(run.size());
    for (const Staged& piece : run) slices.push_back(piece.chunk.part(piece.start, piece.length));
    wrote = co_await (*file)->write(segment.written, std::move(slices));
  }
  if (!wrote.has_value()) co_return wrote;
  ++store_.counters_.writes;
  segment.written += bytes;
  if (!syncs_each_write()) write_back(segment, segment.written - bytes, segment.written);
  store_.shared_.written.add(bytes);
  commit_.on_written(run.back().end);
  store_.tail_.written_up_to(commit_.written_end());
  co_return wrote;
}

}  // namespace highwater::engine
