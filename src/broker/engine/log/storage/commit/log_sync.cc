// Syncs of a log's segments. Any failure fences the log.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/commit/log_committer.h"
#include "broker/engine/log/storage/commit/log_roll.h"
#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/log_failures.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

using io::IoError;
using io::IoStatus;

void LogCommitter::request_sync(log::SyncRequest request) {
  commit_.request_sync(request);
  resume();
}

void LogCommitter::sync_failed(IoError error) {
  failures_.fence(fmt::format("syncing {} failed: {}", state_.directory, io::io_error_text(error)));
}

// It releases the caller's slot.
io::Task<void> LogCommitter::sync_written() {
  start_write_ahead();
  const DiskActivity::Operation operation(state_.disk, DiskActivity::Operation::Kind::sync);
  const IoStatus synced = co_await sync_all();
  slots_.release();
  if (synced.has_value()) {
    commit_.on_synced();
    note_segments_synced();
    note_durable();
  } else {
    commit_.end_step();
    sync_failed(synced.error());
  }
}

io::Task<IoStatus> LogCommitter::sync_segment(Segment& segment, io::SyncKind kind) {
  if (segment.synced == segment.written) co_return IoStatus{};
  const Segment::Pin pin(segment);
  auto file = co_await use_with_retry(state_.reactor, segment.log);
  if (!file.has_value()) co_return std::unexpected(file.error());
  const std::uint64_t covered = segment.written;
  const Instant started = reactor_.now();
  const bool is_in_round = kind == io::SyncKind::data_in_group && !commit_.is_syncing_in_background();
  if (!HW_PLANTED("ack_before_fsync") && !(is_in_round && HW_PLANTED("ack_before_group_sync"))) {
    auto synced = co_await (*file)->sync(kind);
    // Whatever it says: a later sync that succeeds would prove nothing (a file system may allocate only now).
    if (!synced.has_value()) co_return std::unexpected(IoError::media);
  }
  if (segment.log.take_unsynced_close() && syncs_each_write()) {
    // The kernel forgets a failed write-back when it evicts the inode of a closed file. The cached pages go with it, so
    // a read shows what the disk has.
    SegmentScanner scanner(reactor_, segment.log, segment.synced, covered);
    const auto valid = co_await scanner.check(offsets_within(segment.base, INT64_MAX));
    if (!valid.has_value() || valid->fault.has_value()) co_return std::unexpected(IoError::media);
  }
  ++state_.counters.syncs;
  if (is_in_round) ++state_.counters.group_syncs;
  ++state_.disk.progress;
  state_.counters.sync_latency.record(reactor_.now() - started);
  const bool is_awaited = syncs_each_write() && !commit_.is_syncing_in_background();
  if (is_awaited && state_.disk.budget != nullptr) state_.disk.budget->sync_times().record(started, reactor_.now());
  segment.synced = std::max(segment.synced, covered);
  co_return IoStatus{};
}

// Of two syncs of a file at once only one may hear of a failure, and a sync after a failure proves nothing.
io::Task<IoStatus> LogCommitter::sync_all() {
  co_await end_background_sync();
  if (state_.fenced()) co_return std::unexpected(IoError::media);
  const io::SyncKind kind = ticket_ != nullptr ? io::SyncKind::data_in_group : io::SyncKind::data;
  auto synced = co_await sync_segments(kind);
  co_return synced;
}

io::Task<IoStatus> LogCommitter::sync_segments(io::SyncKind kind) {
  for (std::size_t i = 0; i < state_.segments.size();) {
    Segment& segment = *state_.segments[i];
    if (!segment.on_disk || segment.synced == segment.written) {
      ++i;
      continue;
    }
    const Offset base = segment.base;
    auto synced = co_await sync_segment(segment, kind);
    if (!synced.has_value()) co_return synced;
    i = state_.number_after(base);
  }
  auto named = co_await roller_.sync_names();
  // A lack of descriptors says nothing about the folder, and each attempt waits for one.
  while (!named.has_value() && named.error() == IoError::too_many_files) named = co_await roller_.sync_names();
  co_return named;
}

// The entries in the journal need no release, because a replay ignores them once the next segment exists.
io::Task<IoStatus> LogCommitter::sync_before_roll() {
  if (!syncs_each_write()) co_return co_await leave_journal();
  auto synced = co_await sync_all();
  if (synced.has_value()) {
    note_segments_synced();
  } else {
    sync_failed(synced.error());
  }
  co_return synced;
}

void LogCommitter::sync_sealed_later() {
  if (!std::exchange(is_syncing_sealed_, true)) state_.tasks.spawn(sync_sealed());
}

// Page-cache durability: a rolled segment is synced behind the back of the appends, oldest first, and the recovery
// point follows (UnifiedLog.roll schedules the same).
io::Task<void> LogCommitter::sync_sealed() {
  for (bool again = true; again && state_.ready();) {
    again = false;
    for (std::size_t i = 0; i + 1 < state_.segments.size(); ++i) {
      Segment& segment = *state_.segments[i];
      if (!segment.sealed || segment.synced == segment.written) continue;
      const Offset next_base = state_.segments[i + 1]->base;
      auto synced = co_await sync_segment(segment);
      if (!synced.has_value()) {
        failures_.fence(fmt::format("syncing {} failed: {}", segment.log.path(), io::io_error_text(synced.error())));
        break;
      }
      // Compaction may have left a gap before the next one, which perhaps is not in its file yet.
      commit_.on_synced_behind(next_base);
      again = true;
      break;
    }
  }
  is_syncing_sealed_ = false;
  state_.wake_idle_waiters();
}

io::Task<void> LogCommitter::sync_behind() {
  if (!state_.ready() || syncs_each_write()) co_return;
  const Offset covered = commit_.written_end();
  auto synced = co_await sync_all();
  if (!state_.ready()) co_return;
  if (synced.has_value()) {
    commit_.on_synced_behind(covered);
  } else {
    sync_failed(synced.error());
  }
}

}  // namespace highwater::engine
