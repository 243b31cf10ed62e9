#include "broker/engine/log/storage/log_truncate.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <optional>

#include "broker/engine/log/storage/commit/log_committer.h"
#include "broker/engine/log/storage/commit/log_roll.h"
#include "broker/engine/log/storage/files/epoch_checkpoint.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/log_failures.h"
#include "broker/engine/log/storage/opening/producer_rebuild.h"
#include "broker/engine/log/storage/reading/log_lookup.h"
#include "broker/engine/log/storage/reading/log_read.h"
#include "broker/engine/log/storage/retention/local_start_file.h"
#include "broker/engine/log/storage/retention/retired_segments.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/log/storage/segments/truncate_segment.h"
#include "broker/engine/log/storage/transactions/txn_index_check.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

using io::IoError;
using io::IoStatus;

namespace {

// The segment has a hard link and cannot be copied now. Unlike no_space, it leaves no doubt about any file.
constexpr IoError no_room_to_unlink = IoError::locked;
constexpr Duration no_room_warning_interval = Duration::from_seconds(60);

struct CutPoint {
  struct Batch {
    std::uint64_t position = 0;
    Offset base = 0;
    Offset end = 0;
  };
  Offset last_end = 0;  // of the last batch that stays
  std::optional<Batch> first_cut;
};

// No checksum covers a base offset. A batch that follows a gap and overlaps its successor has a damaged one, and really
// ends where the successor begins. If that is below the cut, the batch stays for repair: cutting it would leave a hole.
void confirm_cut(CutPoint& point, Offset successor_base, Offset end_offset) {
  CutPoint::Batch& batch = *point.first_cut;
  if (batch.base <= point.last_end || batch.end <= successor_base || successor_base <= point.last_end) return;
  batch.base = std::max(point.last_end, successor_base - (batch.end - batch.base));
  if (successor_base > end_offset) return;
  point.last_end = successor_base;
  point.first_cut.reset();
}

// Finds the first batch that reaches `end_offset` in a segment with the offsets from `base` up to `segment_end`.
io::Task<io::IoResult<CutPoint>> find_cut(SegmentScanner& scanner, Offset base, Offset segment_end, Offset end_offset) {
  CutPoint point{.last_end = base};
  bool is_confirmed = false;
  const auto visit = [&](const records::RawBatch&, const log::BatchFacts& facts) {
    if (point.first_cut.has_value()) confirm_cut(point, facts.base_offset, end_offset);
    is_confirmed = point.first_cut.has_value();
    if (is_confirmed) return false;
    const Offset after = std::min(facts.last_offset, std::numeric_limits<Offset>::max() - 1) + 1;
    if (after <= end_offset) {
      point.last_end = after;
    } else {
      point.first_cut = {scanner.batch_position(), facts.base_offset, after};
    }
    return true;
  };
  HW_CO_TRY(co_await scanner.check(framing_only(), visit));
  if (point.first_cut.has_value() && !is_confirmed) confirm_cut(point, segment_end, end_offset);
  co_return point;
}

}  // namespace

// The active segment ends at `position`, where the batch at `end` began, also after a power cut; the producers are as
// they were then.
io::Task<IoStatus> LogTruncation::cut_active(Offset end, std::uint64_t position) {
  ++state_.cuts;
  Segment& active = *state_.segments.back();
  auto loaded = co_await reader_.load_indexes(active);
  if (!loaded.has_value()) co_return loaded;
  active.indexes_are_loaded(Segment::Eviction::never);
  if (active.on_disk) {
    auto file = co_await use_with_retry(state_.reactor, active.log);
    if (!file.has_value()) co_return std::unexpected(file.error());
    auto cut = co_await truncate_segment(state_.reactor, active.log, *file, position, no_room_to_unlink);
    if (!cut.has_value()) co_return cut;
    auto synced = co_await (*file)->sync(io::SyncKind::data_and_metadata);
    if (!synced.has_value()) co_return synced;
    active.synced = position;
  }
  active.truncate_to(end, position);
  auto refreshed = co_await times_.refresh_largest(active);
  if (!refreshed.has_value()) co_return refreshed;
  state_.tail.truncate_to(end);
  committer_.on_truncated(end);
  if (state_.uploaded_end > end) state_.uploaded_end = end;
  state_.has_unsaved_epochs = true;
  // Also without producers: a snapshot above the new end would speak of batches that are gone.
  static_cast<void>(state_.admission.truncate_to(end));
  auto rebuilt = co_await rebuild_producers();
  co_return rebuilt;
}

// The former producers count until the new ones are read: else readers would take open transactions for decided ones.
io::Task<IoStatus> LogTruncation::rebuild_producers(const std::vector<io::DirectoryEntry>* folder) {
  ProducerRebuild::Deps deps{state_.reactor, state_.shared.files, state_.logger, folder};
  ProducerRebuild rebuild(deps, state_.directory, state_.shared.producer_expiration_ms);
  log::Admission fresh(state_.start(), state_.end());
  auto done = co_await rebuild.run(fresh, state_.segments, state_.end());
  if (!done.has_value()) co_return done;
  state_.admission.mutable_producers().take_producers(std::move(fresh.mutable_producers()));
  state_.loaded.snapshot = rebuild.snapshot_offset();
  if (rebuild.lacks_remote_producers()) txn_index_check_.distrust_below(state_.end());
  done = co_await rebuild.remove_useless();
  co_return done;
}

io::Task<Result<void, StoreError>> LogTruncation::truncate_to(Offset end_offset) {
  if (end_offset < 0) co_return std::unexpected(StoreError::out_of_range);
  co_await committer_.all_written();
  if (state_.fenced()) co_return std::unexpected(StoreError::fenced);
  if (!state_.ready()) co_return std::unexpected(StoreError::closed);
  if (end_offset >= state_.end()) {
    // An epoch in which this replica led and appended nothing is not that of the next leader.
    if (state_.admission.mutable_epochs().truncate_from_end(state_.end())) state_.has_unsaved_epochs = true;
    co_return Result<void, StoreError>{};
  }
  if (end_offset < state_.local_start()) {
    // The producers at that offset are not known here: see restart_at(RemoteHistory).
    if (end_offset > state_.start()) co_return std::unexpected(StoreError::out_of_range);
    const RemoteHistory empty{end_offset, end_offset};
    auto restarted = co_await restart_at(empty);
    co_return restarted;
  }
  state_.status = LogStatus::repairing;
  auto cut = co_await cut_whole(end_offset);
  if (!cut.has_value() && cut.error() == no_room_to_unlink) {
    if (no_room_warned_at_ == Instant{} || state_.reactor.now() - no_room_warned_at_ >= no_room_warning_interval) {
      no_room_warned_at_ = state_.reactor.now();
      state_.logger.warn(
          "{} is not truncated yet: a backup has a hard link to the file, and there is no disk space for a copy of the "
          "file. Free some space, or move that backup to another disk",
          state_.segments.back()->log.path());
    }
    state_.set_ready();
    committer_.resume();
    co_return std::unexpected(StoreError::rolled_back);
  }
  if (!cut.has_value()) {
    failures_.fence(fmt::format("truncating {} failed: {}", state_.directory, io::io_error_text(cut.error())));
    co_return std::unexpected(StoreError::fenced);
  }
  state_.set_ready();
  // The batch in which the log begins is gone: no file holds anything between its first offset and the start.
  if (state_.end() < end_offset && state_.end() == state_.start()) {
    const RemoteHistory empty{state_.start(), state_.start()};
    auto restarted = co_await restart_at(empty);
    co_return restarted;
  }
  // A start finds the end of a log behind its last batch. Where compaction left none, the name of a segment tells it.
  if (*cut < state_.end()) {
    const bool is_named = co_await roller_.roll_at(state_.end());
    static_cast<void>(is_named);  // without room it is as with Kafka: the log ends further back after a start
  }
  committer_.resume();
  co_return Result<void, StoreError>{};
}

// Where the last batch that stays ends.
io::Task<io::IoResult<Offset>> LogTruncation::cut_whole(Offset end_offset) {
  auto left = co_await committer_.leave_journal();
  if (!left.has_value()) co_return std::unexpected(left.error());
  ++state_.cuts;
  std::vector<std::string> paths;
  Offset active_end = state_.end();
  while (state_.segments.size() > 1 && state_.segments.back()->base >= end_offset) {
    active_end = state_.segments.back()->base;
    retired_.add(std::move(state_.segments.back()), paths);
    state_.segments.pop_back();
  }
  Segment& active = *state_.segments.back();
  auto loaded = co_await reader_.load_indexes(active);
  if (!loaded.has_value()) co_return std::unexpected(loaded.error());
  active.indexes_are_loaded(Segment::Eviction::never);
  active.sealed = false;
  // Durably, before anything else is written: a segment that a power cut brings back would continue the new log.
  co_await retired_.remove_files(std::move(paths));
  if (!retired_.empty())
    state_.tasks.spawn(retired_.remove_later({}));  // closes the removed files, which frees their space
  auto gone = co_await state_.shared.files.sync_directory(state_.directory);
  if (!gone.has_value()) co_return std::unexpected(gone.error());
  CutPoint point{.last_end = active.base};
  std::uint64_t position = 0;
  if (end_offset > active.base) {
    const auto place = co_await reader_.look_up(active, end_offset - 1);
    if (!place.has_value()) co_return std::unexpected(place.error());
    SegmentScanner scanner(state_.reactor, active.log, place->position, active.written);
    auto found = co_await find_cut(scanner, active.base, active_end, end_offset);
    if (!found.has_value()) co_return std::unexpected(found.error());
    point = *found;
    position = point.first_cut.has_value() ? point.first_cut->position : active.written;
    // Only whole batches stay, and the log ends where they do.
    if (point.first_cut.has_value())
      end_offset = std::max(std::min(end_offset, point.first_cut->base), state_.local_start());
  }
  auto cut = co_await cut_active(end_offset, position);
  if (!cut.has_value() && cut.error() == no_room_to_unlink && active_end < state_.end()) {
    // The later segments are gone, so the log ends with this one until the next attempt.
    const auto whole = co_await cut_active(active_end, active.written);
    if (!whole.has_value()) co_return std::unexpected(whole.error());
  }
  if (!cut.has_value()) co_return std::unexpected(cut.error());
  co_return point.last_end;
}

io::Task<Result<void, StoreError>> LogTruncation::restart_at(RemoteHistory history) {
  const Offset offset = history.end;
  if (history.log_start < 0 || offset < history.log_start) co_return std::unexpected(StoreError::out_of_range);
  co_await committer_.all_written();
  if (!state_.ready()) co_return std::unexpected(StoreError::fenced);
  state_.status = LogStatus::repairing;
  auto left = co_await committer_.leave_journal();
  if (!left.has_value()) co_return std::unexpected(StoreError::fenced);
  left = co_await remove_local_start_file(state_);
  if (!left.has_value()) {
    failures_.fence(fmt::format("resetting {} failed: {}", state_.directory, io::io_error_text(left.error())));
    co_return std::unexpected(StoreError::fenced);
  }
  ++state_.cuts;
  const bool reuses_offsets = offset < state_.end();
  const bool has_remote = history.log_start < offset;
  std::vector<std::string> paths;
  while (!state_.segments.empty()) {
    retired_.add(std::move(state_.segments.back()), paths);
    state_.segments.pop_back();
  }
  roller_.add_segment(offset);  // whoever asks meanwhile finds one; its file is made when the old ones are gone
  state_.tail.clear();
  state_.admission.restart_at(offset);
  state_.local_floor = has_remote ? offset : 0;
  state_.uploaded_end = std::nullopt;
  if (has_remote) {
    log::Admission behind_remote(history.log_start, offset);
    behind_remote.mutable_producers() = std::move(state_.admission.mutable_producers());
    history.epochs.truncate_from_end(offset);
    history.epochs.truncate_from_start(history.log_start);
    behind_remote.mutable_epochs() = std::move(history.epochs);
    state_.admission = std::move(behind_remote);
  }
  committer_.reset(offset);
  state_.has_unsaved_epochs = true;
  io::FileSystem& files = state_.shared.files.file_system();
  for (std::string& path : paths) {
    auto removed = co_await files.remove(path);
    // Newest first and one at a time, so that a power cut leaves a prefix of the log and no gap.
    if (removed.has_value() && (reuses_offsets || has_remote) && path.ends_with(suffix::log))
      removed = co_await state_.shared.files.sync_directory(state_.directory);
    if (removed.has_value() || removed.error() == IoError::not_found) continue;
    failures_.fence(fmt::format("removing {} failed: {}", path, io::io_error_text(removed.error())));
    co_return std::unexpected(StoreError::fenced);
  }
  if (!retired_.empty())
    state_.tasks.spawn(retired_.remove_later({}));  // closes the removed files, which frees their space
  state_.files_begin = offset;
  IoStatus begun;
  // That removes the snapshot of the last clean stop, which belongs to no segment.
  if (reuses_offsets && !has_remote) begun = co_await rebuild_producers();
  if (has_remote) begun = co_await begin_behind_remote(std::move(history.producers));
  // This commits the restart: a start that finds only this file creates the segment.
  if (begun.has_value() && (has_remote || state_.is_tiered())) begun = co_await save_local_start(state_);
  if (begun.has_value()) begun = co_await roller_.begin_segment(*state_.segments.back());
  if (!begun.has_value()) {
    failures_.fence(fmt::format("resetting {} failed: {}", state_.directory, io::io_error_text(begun.error())));
    co_return std::unexpected(StoreError::fenced);
  }
  state_.set_ready();
  committer_.resume();
  co_return Result<void, StoreError>{};
}

io::Task<IoStatus> LogTruncation::begin_behind_remote(Slice producers) {
  IoStatus done;
  if (!producers.empty())
    done =
        co_await state_.shared.files.replace_file(state_.segments.back()->path(suffix::snapshot), std::move(producers));
  if (done.has_value()) done = co_await rebuild_producers();
  if (done.has_value()) done = co_await save_epochs(state_);
  co_return done;
}

}  // namespace highwater::engine
