// Append and group commit: how batches get to the tail and from there to the files, and what happens when they do not.
#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "broker/engine/log/storage/disk_budget.h"
#include "broker/engine/log/storage/file_names.h"
#include "broker/engine/log/storage/log_store.h"
#include "broker/engine/log/storage/segment_scanner.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

using io::IoError;
using io::IoStatus;

namespace {

constexpr Duration no_room_line_interval = Duration::from_seconds(10);

using DiskOperation = DiskActivity::Operation;

// The kernel forgets a failed write-back when it evicts the inode of a closed file. The cached pages go with it, so a
// read shows what the disk has.
io::Task<bool> reads_back_whole(io::Reactor& reactor, Segment& segment, std::uint64_t end) {
  SegmentScanner scanner(reactor, segment.log, segment.synced, end);
  for (;;) {
    const auto more = co_await scanner.load();
    if (!more.has_value() || !*more) co_return more.has_value() && scanner.position() >= end;
    while (const auto batch = scanner.next())
      if (!is_sound_within(*batch, segment.base, std::numeric_limits<Offset>::max())) co_return false;
  }
}

}  // namespace

void LogStore::append(ByteView batch, const log::BatchFacts& facts, const Slice& block) {
  HW_CHECK(state_ == State::ready);
  HW_CHECK(facts.size_bytes == batch.size());
  roll_if_due(facts);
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
  unreported_bytes_ += batch.size();

  const Offset end = facts.last_offset + 1;
  Staged* const last = staged_.empty() ? nullptr : &staged_.back();
  if (last != nullptr && last->segment == &active && last->chunk.data() == place.chunk.data() &&
      last->start + last->length == place.start) {
    last->length += place.length;
    last->end = end;
  } else {
    staged_.push_back({&active, place.chunk, place.start, place.length, end});
  }
  if (!committing_ || ahead_.is_allowed || ticket_ != nullptr) reactor_.request_turn_end(*this);
}

// Besides flush(): what was written before space ran out, or before the durability became stricter.
bool LogStore::wants_sync() const {
  const bool behind = settings_.durability == configs::Durability::fsync && durable_end_ < written_end_;
  return behind || is_sync_requested_ || !flushes_.empty() || is_flush_due();
}

// One that was begun without anything to write into it.
bool LogStore::wants_segment() const { return state_ == State::ready && !segments_.back()->on_disk; }

bool LogStore::wants_commit() const {
  return state_ == State::ready && (!staged_.empty() || wants_sync() || wants_segment());
}

void LogStore::resume_commits() {
  schedule_flush();
  if (!committing_ && wants_commit()) reactor_.request_turn_end(*this);
}

void LogStore::at_turn_end() {
  if (may_write_ahead()) tasks_.spawn(write_ahead());
  if (ticket_ != nullptr && ticket_->is_waiting()) ticket_->resize(uncommitted_bytes());
  if (committing_ || !wants_commit()) return;
  committing_ = true;
  tasks_.spawn(commit_loop());
}

io::Task<void> LogStore::commit_loop() {
  while (wants_commit()) {
    commit_began_ = reactor_.now();
    if (!may_sync_in_background() && needs_round()) {
      auto collected = co_await wait_for_round();
      if (!collected.has_value()) {
        leave_round();
        co_await commit_failed(collected.error());
        if (state_ == State::ready) listener_.on_progress();
        continue;
      }
      if (!wants_commit()) break;
    }
    if (!slots_.try_take()) {
      co_await slots_.wait();
      if (!wants_commit()) {
        slots_.release();
        break;
      }
    }
    if (ticket_ == nullptr && may_sync_in_background()) {
      slots_.release();
      is_sync_requested_ = false;
      is_syncing_in_background_ = true;
      tasks_.spawn(sync_in_background(durable_end_));
      continue;
    }
    Offset end = admission_.log_end();
    const bool sync = settings_.durability == configs::Durability::fsync || wants_sync();
    std::optional<JournalWrite> small = plan_journal_write();
    std::vector<Staged> group = std::exchange(staged_, {});
    auto written = co_await write_group(std::move(group));
    slots_.release();
    if (written.has_value() && sync && state_ == State::ready) {
      listener_.on_progress();  // the disks of leader and followers work at the same time
      bool is_committed = false;
      if (small.has_value()) {
        is_committed = co_await commit_to_journal(std::move(*small));
        if (ahead_.is_running && state_ == State::ready) listener_.on_progress();
        if (ahead_.is_running || !ahead_.status.has_value()) written = co_await end_write_ahead();
        if (!is_committed || !written.has_value()) ahead_.small.clear();
        end = written_end_;
      }
      if (!is_committed && written.has_value()) {
        if (!slots_.try_take()) co_await slots_.wait();
        if (state_ == State::ready) written = co_await sync_written(end);
        slots_.release();
      }
    }
    leave_round();
    if (!written.has_value()) co_await commit_failed(written.error());
    schedule_flush();
    if (state_ == State::ready) listener_.on_progress();
  }
  leave_round();
  committing_ = false;
  ahead_.small.clear();
  resume_commits();
  for (io::Promise<io::Done>& waiter : std::exchange(idle_waiters_, {})) waiter.complete({});
}

// Makes everything below `end` durable, and goes on while large writes follow each other. A failed sync fences the log;
// the result is that of the writes that ran meanwhile.
io::Task<IoStatus> LogStore::sync_written(Offset end) {
  for (;;) {
    if (ticket_ != nullptr) {
      allow_write_ahead_for_readers();
    } else {
      allow_write_ahead();
    }
    IoStatus synced;
    {
      const DiskOperation operation(disk_, DiskOperation::Kind::sync);
      synced = co_await sync_all();
    }
    if (synced.has_value()) {
      durable_end_ = end;
      note_segments_synced();
      answer_flushes();
      note_committed();
      if (ahead_.is_running && state_ == State::ready) listener_.on_progress();
    } else {
      fence(fmt::format("syncing {} failed: {}", directory_, io::io_error_text(synced.error())));
    }
    const bool is_last = ticket_ != nullptr || has_disk_backlog();
    leave_round();
    // What was written meanwhile is synced at once, not after the write that is under way.
    if (is_last || !ahead_.is_running || written_end_ <= end || state_ != State::ready) {
      auto written = co_await end_write_ahead();
      ahead_.is_small = false;
      if (!written.has_value()) ahead_.small.clear();
      if (is_last || !written.has_value() || written_end_ <= end || !has_large_write()) co_return written;
    }
    end = written_end_;
    listener_.on_progress();
  }
}

io::Task<IoStatus> LogStore::write_group(std::vector<Staged> group) {
  std::span<const Staged> rest(group);
  while (!rest.empty()) {
    Segment& segment = *rest.front().segment;
    std::size_t count = 1;
    while (count < rest.size() && rest[count].segment == &segment) ++count;
    if (!segment.on_disk) {
      auto begun = co_await begin_segment(segment);
      if (!begun.has_value()) co_return begun;
    }
    auto wrote = co_await write_run(rest.first(count));
    if (!wrote.has_value()) co_return wrote;
    rest = rest.subspan(count);
  }
  if (!staged_.empty() || !wants_segment()) co_return IoStatus{};
  auto begun = co_await begin_segment(*segments_.back());
  co_return begun;
}

io::Task<IoStatus> LogStore::write_run(std::span<const Staged> run) {
  const DiskOperation operation(disk_, DiskOperation::Kind::write);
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
  ++counters_.writes;
  segment.written += bytes;
  shared_.written.add(bytes);
  written_end_ = run.back().end;
  tail_.written_up_to(written_end_);
  co_return wrote;
}

// The segment before is complete in its file by now.
io::Task<IoStatus> LogStore::begin_segment(Segment& segment) {
  // A roll takes several syncs, and its release may wait for logs that wait for the next round.
  leave_round();
  const DiskOperation operation(disk_, DiskOperation::Kind::sync);
  // Compaction, retention and repair change closed segments, so none may have entries in the journal.
  auto left = co_await leave_journal();
  if (!left.has_value()) co_return left;
  // By number: appends add segments meanwhile, and those below the log's start may go.
  for (std::size_t i = 0; segments_[i].get() != &segment;) {
    Segment& older = *segments_[i];
    const Offset base = older.base;
    if (!older.sealed) {
      auto done = co_await seal_segment(older);
      if (!done.has_value()) co_return done;
    }
    i = number_after(base);
  }
  OpenFiles& files = shared_.files;
  while (drafting_.has_value() && &drafting_->segment == &segment && step_snapshot())
    co_await reactor_.sleep_until(reactor_.now());
  if (!segment.start_snapshot.empty()) {
    Slice content = segment.start_snapshot;
    auto saved = co_await files.replace_file(segment.path(suffix::snapshot), std::move(content));
    if (!saved.has_value()) co_return saved;
    segment.start_snapshot = {};
    ++disk_.progress;
  }
  auto epochs = co_await save_epochs();
  if (!epochs.has_value()) co_return epochs;
  auto extents = co_await extents_.save();
  if (!extents.has_value()) co_return extents;
  ++disk_.progress;
  auto file = co_await segment.log.use(io::OpenMode::create_truncate);
  if (!file.has_value()) co_return std::unexpected(file.error());
  // The name must be durable before anything in the file is called durable.
  auto named = co_await files.sync_directory(directory_);
  if (!named.has_value()) co_return named;
  segment.on_disk = true;
  co_return named;
}

io::Task<IoStatus> LogStore::seal_segment(Segment& segment) {
  segment.finish_times();
  auto indexed = co_await write_indexes(segment);
  if (!indexed.has_value()) co_return indexed;
  segment.sealed = true;
  segment.indexes_are_loaded(Segment::Eviction::allowed);
  if (settings_.durability == configs::Durability::fsync) {
    auto synced = co_await sync_segment(segment);
    co_return synced;
  }
  if (!syncing_sealed_) {
    syncing_sealed_ = true;
    tasks_.spawn(sync_sealed());
  }
  co_return IoStatus{};
}

// For what must not be given up: too few descriptors say nothing about the file, and others are closed soon.
io::Task<io::IoResult<PooledFile::Use>> LogStore::use_patiently(PooledFile& file) {
  constexpr Duration pause = Duration::from_ms(10);
  auto use = co_await file.use();
  while (!use.has_value() && use.error() == IoError::too_many_files) {
    co_await reactor_.sleep_until(reactor_.now() + pause);
    use = co_await file.use();
  }
  co_return use;
}

io::Task<IoStatus> LogStore::sync_segment(Segment& segment, io::SyncKind kind) {
  if (segment.synced == segment.written) co_return IoStatus{};
  const Segment::Pin pin(segment);
  auto file = co_await use_patiently(segment.log);
  if (!file.has_value()) co_return std::unexpected(file.error());
  const std::uint64_t covered = segment.written;
  const Instant started = reactor_.now();
  const bool is_in_round = kind == io::SyncKind::data_in_group && !is_syncing_in_background_;
  if (!HW_PLANTED("ack_before_fsync") && !(is_in_round && HW_PLANTED("ack_before_group_sync"))) {
    auto synced = co_await (*file)->sync(kind);
    // Whatever it says: a later sync that succeeds would prove nothing (a file system may allocate only now).
    if (!synced.has_value()) co_return std::unexpected(IoError::media);
  }
  if (segment.log.take_unsynced_close() && settings_.durability == configs::Durability::fsync) {
    const bool is_whole = co_await reads_back_whole(reactor_, segment, covered);
    if (!is_whole) co_return std::unexpected(IoError::media);
  }
  ++counters_.syncs;
  if (is_in_round) ++counters_.group_syncs;
  ++disk_.progress;
  counters_.sync_latency.record(reactor_.now() - started);
  const bool is_awaited = settings_.durability == configs::Durability::fsync && !is_syncing_in_background_;
  if (is_awaited && disk_.budget != nullptr) disk_.budget->sync_times().record(started, reactor_.now());
  segment.synced = std::max(segment.synced, covered);
  co_return IoStatus{};
}

// Of two syncs of a file at once only one may hear of a failure, and a sync after a failure proves nothing.
io::Task<IoStatus> LogStore::sync_all() {
  co_await end_background_sync();
  if (fenced()) co_return std::unexpected(IoError::media);
  const io::SyncKind kind = ticket_ != nullptr ? io::SyncKind::data_in_group : io::SyncKind::data;
  auto synced = co_await sync_segments(kind);
  co_return synced;
}

io::Task<IoStatus> LogStore::sync_segments(io::SyncKind kind) {
  for (std::size_t i = 0; i < segments_.size();) {
    Segment& segment = *segments_[i];
    if (!segment.on_disk || segment.synced == segment.written) {
      ++i;
      continue;
    }
    const Offset base = segment.base;
    auto synced = co_await sync_segment(segment, kind);
    if (!synced.has_value()) co_return synced;
    i = number_after(base);
  }
  co_return IoStatus{};
}

// Page-cache durability: a rolled segment is synced behind the back of the appends, oldest first, and the recovery
// point follows (UnifiedLog.roll schedules the same).
io::Task<void> LogStore::sync_sealed() {
  for (bool again = true; again && state_ == State::ready;) {
    again = false;
    for (std::size_t i = 0; i + 1 < segments_.size(); ++i) {
      Segment& segment = *segments_[i];
      if (!segment.sealed || segment.synced == segment.written) continue;
      const Offset next_base = segments_[i + 1]->base;
      auto synced = co_await sync_segment(segment);
      if (!synced.has_value()) {
        fence(fmt::format("syncing {} failed: {}", segment.log.path(), io::io_error_text(synced.error())));
        break;
      }
      // Compaction may have left a gap before the next one, which perhaps is not in its file yet.
      durable_end_ = std::max(durable_end_, std::min(next_base, written_end_));
      again = true;
      break;
    }
  }
  syncing_sealed_ = false;
  for (io::Promise<io::Done>& waiter : std::exchange(idle_waiters_, {})) waiter.complete({});
}

io::Task<void> LogStore::sync_behind() {
  if (state_ != State::ready || settings_.durability == configs::Durability::fsync) co_return;
  const Offset covered = written_end_;
  auto synced = co_await sync_all();
  if (state_ != State::ready) co_return;
  if (synced.has_value()) {
    durable_end_ = std::max(durable_end_, std::min(covered, written_end_));
  } else {
    fence(fmt::format("syncing {} failed: {}", directory_, io::io_error_text(synced.error())));
  }
}

io::Task<IoStatus> LogStore::write_indexes(Segment& segment) {
  HW_CHECK(segment.indexes_loaded());
  OpenFiles& files = shared_.files;
  auto offsets = co_await files.write_file(segment.path(suffix::index), Slice::copy_of(segment.offsets.encode(0)));
  if (!offsets.has_value()) co_return offsets;
  auto times = co_await files.write_file(segment.path(suffix::time_index), Slice::copy_of(segment.times.encode(0)));
  if (!times.has_value()) co_return times;
  ++disk_.progress;
  if (segment.has_aborted_file()) {
    auto aborted = co_await files.write_file(segment.path(suffix::txn_index), Slice::copy_of(segment.aborted.encode()));
    if (!aborted.has_value()) co_return aborted;
    segment.aborted_on_disk = true;
  }
  auto named = co_await files.sync_directory(directory_);
  if (named.has_value()) segment.indexes_are_saved();
  co_return named;
}

io::Task<void> LogStore::commit_failed(IoError error) {
  co_await end_background_sync();
  if (state_ != State::ready) co_return;
  // Neither says anything about bytes that were there before.
  if (error == IoError::no_space || error == IoError::too_many_files) {
    if (error == IoError::no_space) ++disk_.no_space;
    tell_of_no_room(error);
    co_await roll_back();
    co_return;
  }
  fence(fmt::format("writing to {} failed: {}", directory_, io::io_error_text(error)));
}

void LogStore::tell_of_no_room(IoError error) {
  const Instant now = reactor_.now();
  if (no_room_told_at_ != Instant() && now < no_room_told_at_ + no_room_line_interval) {
    ++no_room_held_back_;
    return;
  }
  const std::string again =
      no_room_held_back_ == 0 ? "" : fmt::format(", and {} times since this was last said", no_room_held_back_);
  logger_.error("Appending to {} failed{}: {}; taking back what was appended from offset {} on", directory_, again,
                io::io_error_text(error), written_end_);
  no_room_told_at_ = now;
  no_room_held_back_ = 0;
}

io::Task<void> LogStore::roll_back() {
  state_ = State::repairing;
  ++counters_.no_space;
  staged_.clear();
  const Offset end = written_end_;
  std::vector<std::string> leftovers;
  while (segments_.size() > 1 && !segments_.back()->on_disk) {
    retire(std::move(segments_.back()), leftovers);
    segments_.pop_back();
  }
  Segment& active = *segments_.back();
  active.sealed = false;
  auto cut = co_await cut_active(end, active.written);
  if (!cut.has_value()) {
    fence(fmt::format("cutting {} back failed: {}", active.log.path(), io::io_error_text(cut.error())));
    co_return;
  }
  if (!leftovers.empty()) {
    co_await remove_files(std::move(leftovers));
    auto gone = co_await shared_.files.sync_directory(directory_);
    if (!gone.has_value()) {
      fence(fmt::format("syncing {} failed: {}", directory_, io::io_error_text(gone.error())));
      co_return;
    }
  }
  if (state_ != State::repairing) co_return;
  // Only now, when no power cut can bring it back: who hears this counts what was taken back as absent.
  std::erase_if(flushes_, [end](FlushWaiter& waiter) {
    if (waiter.end <= end) return false;
    waiter.promise.complete(std::unexpected(StoreError::rolled_back));
    return true;
  });
  listener_.on_rolled_back(end);
  state_ = State::ready;
  listener_.on_ready();
}

void LogStore::fence(std::string reason) {
  if (state_ == State::fenced) return;
  state_ = State::fenced;
  ++counters_.fenced;
  if (journal_ != nullptr) journal_->note_fenced();
  staged_.clear();
  for (FlushWaiter& waiter : std::exchange(flushes_, {})) waiter.promise.complete(std::unexpected(StoreError::fenced));
  logger_.error("The log {} is fenced until the next start: {}", directory_, reason);
  listener_.on_fenced(reason);
}

}  // namespace highwater::engine
