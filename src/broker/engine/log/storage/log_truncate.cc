// Cutting a log at its end.
#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <optional>

#include "broker/engine/log/storage/file_names.h"
#include "broker/engine/log/storage/log_store.h"
#include "broker/engine/log/storage/producer_rebuild.h"
#include "broker/engine/log/storage/segment_scanner.h"
#include "broker/engine/log/storage/tiered_log.h"
#include "broker/engine/log/storage/truncate_segment.h"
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
io::Task<IoStatus> LogStore::cut_active(Offset end, std::uint64_t position) {
  ++cuts_;
  Segment& active = *segments_.back();
  auto loaded = co_await load_indexes(active);
  if (!loaded.has_value()) co_return loaded;
  active.indexes_are_loaded(Segment::Eviction::never);
  if (active.on_disk) {
    auto file = co_await use_patiently(active.log);
    if (!file.has_value()) co_return std::unexpected(file.error());
    auto cut = co_await truncate_segment(reactor_, active.log, *file, position, no_room_to_unlink);
    if (!cut.has_value()) co_return cut;
    auto synced = co_await (*file)->sync(io::SyncKind::data_and_metadata);
    if (!synced.has_value()) co_return synced;
    active.synced = position;
  }
  active.truncate_to(end, position);
  auto refreshed = co_await refresh_largest(active);
  if (!refreshed.has_value()) co_return refreshed;
  tail_.truncate_to(end);
  committer_.on_truncated(end);
  if (uploaded_end_ > end) uploaded_end_ = end;
  epochs_dirty_ = true;
  // Also without producers: a snapshot above the new end would speak of batches that are gone.
  static_cast<void>(admission_.truncate_to(end));
  auto rebuilt = co_await rebuild_producers();
  co_return rebuilt;
}

// The largest timestamp of what is left: the last entry of the time index, or something behind it. Until it is known
// the old one stands: it may be too large, and then a lookup by time finds nothing here, but never too small.
io::Task<IoStatus> LogStore::refresh_largest(Segment& segment) {
  const TimestampOffset indexed = segment.times.last();
  auto behind = co_await largest_from(segment, indexed.offset);
  if (!behind.has_value()) co_return std::unexpected(behind.error());
  segment.largest = behind->timestamp > indexed.timestamp ? *behind : indexed;
  co_return IoStatus{};
}

// Of the batches from that offset on, as far as the file goes.
io::Task<io::IoResult<TimestampOffset>> LogStore::largest_from(Segment& segment, Offset from) {
  TimestampOffset largest{-1, segment.base};
  if (segment.size == 0 || !segment.on_disk) co_return largest;
  const auto place = co_await look_up(segment, from);
  if (!place.has_value()) co_return std::unexpected(place.error());
  SegmentScanner scanner(reactor_, segment.log, place->position, segment.written);
  const auto visit = [&](const records::RawBatch&, const log::BatchFacts& facts) {
    if (facts.max_timestamp > largest.timestamp) largest = {facts.max_timestamp, facts.last_offset};
    return true;
  };
  HW_CO_TRY(co_await scanner.check(framing_only(), visit));
  co_return largest;
}

// The former producers count until the new ones are read: else readers would take open transactions for decided ones.
io::Task<IoStatus> LogStore::rebuild_producers(const std::vector<io::DirectoryEntry>* folder) {
  ProducerRebuild::Deps deps{reactor_, shared_.files, logger_, folder};
  ProducerRebuild rebuild(deps, directory_, shared_.producer_expiration_ms);
  log::Admission fresh(start(), end());
  auto done = co_await rebuild.run(fresh, segments_, end());
  if (!done.has_value()) co_return done;
  admission_.mutable_producers().take_producers(std::move(fresh.mutable_producers()));
  loaded_.snapshot = rebuild.snapshot_offset();
  if (rebuild.lacks_remote_producers()) txn_index_check_.distrust_below(end());
  done = co_await rebuild.remove_useless();
  co_return done;
}

// What is staged goes to the files before they are cut: afterwards it would be written behind the new end, and who
// waits for its flush would wait for ever.
io::Task<void> LogStore::all_written() {
  co_await idle();
  while (committer_.wants_commit()) {
    committer_.resume();
    co_await next_idle_check();
    co_await idle();
  }
}

io::Task<Result<void, StoreError>> LogStore::truncate_to(Offset end_offset) {
  if (end_offset < 0) co_return std::unexpected(StoreError::out_of_range);
  co_await all_written();
  if (state_ == State::fenced) co_return std::unexpected(StoreError::fenced);
  if (state_ != State::ready) co_return std::unexpected(StoreError::closed);
  if (end_offset >= end()) {
    // An epoch in which this replica led and appended nothing is not that of the next leader.
    if (admission_.mutable_epochs().truncate_from_end(end())) epochs_dirty_ = true;
    co_return Result<void, StoreError>{};
  }
  if (end_offset < local_start()) {
    // The producers at that offset are not known here: see restart_at(RemoteHistory).
    if (end_offset > start()) co_return std::unexpected(StoreError::out_of_range);
    auto restarted = co_await restart_at(end_offset);
    co_return restarted;
  }
  state_ = State::repairing;
  auto cut = co_await cut_whole(end_offset);
  if (!cut.has_value() && cut.error() == no_room_to_unlink) {
    if (no_room_told_at_ == Instant{} || reactor_.now() - no_room_told_at_ >= no_room_warning_interval) {
      no_room_told_at_ = reactor_.now();
      logger_.warn(
          "{} is not truncated yet: a backup has a hard link to it, and there is no room for a copy. Free some space, "
          "or move that backup to another disk",
          segments_.back()->log.path());
    }
    state_ = State::ready;
    committer_.resume();
    co_return std::unexpected(StoreError::rolled_back);
  }
  if (!cut.has_value()) {
    fence(fmt::format("truncating {} failed: {}", directory_, io::io_error_text(cut.error())));
    co_return std::unexpected(StoreError::fenced);
  }
  state_ = State::ready;
  // The batch in which the log begins is gone: no file holds anything between its first offset and the start.
  if (end() < end_offset && end() == start()) {
    auto restarted = co_await restart_at(start());
    co_return restarted;
  }
  // A start finds the end of a log behind its last batch. Where compaction left none, the name of a segment tells it.
  if (*cut < end()) {
    const bool is_named = co_await roll_at(end());
    static_cast<void>(is_named);  // without room it is as with Kafka: the log ends further back after a start
  }
  committer_.resume();
  co_return Result<void, StoreError>{};
}

// Where the last batch that stays ends.
io::Task<io::IoResult<Offset>> LogStore::cut_whole(Offset end_offset) {
  auto left = co_await committer_.leave_journal();
  if (!left.has_value()) co_return std::unexpected(left.error());
  ++cuts_;
  std::vector<std::string> paths;
  Offset active_end = end();
  while (segments_.size() > 1 && segments_.back()->base >= end_offset) {
    active_end = segments_.back()->base;
    retire(std::move(segments_.back()), paths);
    segments_.pop_back();
  }
  Segment& active = *segments_.back();
  auto loaded = co_await load_indexes(active);
  if (!loaded.has_value()) co_return std::unexpected(loaded.error());
  active.indexes_are_loaded(Segment::Eviction::never);
  active.sealed = false;
  // Durably, before anything else is written: a segment that a power cut brings back would continue the new log.
  co_await remove_files(std::move(paths));
  if (!retired_.empty()) tasks_.spawn(remove_later({}));  // closes the removed files, which frees their space
  auto gone = co_await shared_.files.sync_directory(directory_);
  if (!gone.has_value()) co_return std::unexpected(gone.error());
  CutPoint point{.last_end = active.base};
  std::uint64_t position = 0;
  if (end_offset > active.base) {
    const auto place = co_await look_up(active, end_offset - 1);
    if (!place.has_value()) co_return std::unexpected(place.error());
    SegmentScanner scanner(reactor_, active.log, place->position, active.written);
    auto found = co_await find_cut(scanner, active.base, active_end, end_offset);
    if (!found.has_value()) co_return std::unexpected(found.error());
    point = *found;
    position = point.first_cut.has_value() ? point.first_cut->position : active.written;
    // Only whole batches stay, and the log ends where they do.
    if (point.first_cut.has_value()) end_offset = std::max(std::min(end_offset, point.first_cut->base), local_start());
  }
  auto cut = co_await cut_active(end_offset, position);
  if (!cut.has_value() && cut.error() == no_room_to_unlink && active_end < end()) {
    // The later segments are gone, so the log ends with this one until the next attempt.
    const auto whole = co_await cut_active(active_end, active.written);
    if (!whole.has_value()) co_return std::unexpected(whole.error());
  }
  if (!cut.has_value()) co_return std::unexpected(cut.error());
  co_return point.last_end;
}

io::Task<Result<void, StoreError>> LogStore::restart_at(Offset offset) {
  return restart_at(RemoteHistory{offset, offset});
}

io::Task<Result<void, StoreError>> LogStore::restart_at(RemoteHistory history) {
  const Offset offset = history.end;
  if (history.log_start < 0 || offset < history.log_start) co_return std::unexpected(StoreError::out_of_range);
  co_await all_written();
  if (state_ != State::ready) co_return std::unexpected(StoreError::fenced);
  state_ = State::repairing;
  auto left = co_await committer_.leave_journal();
  if (!left.has_value()) co_return std::unexpected(StoreError::fenced);
  TieredLog tiered(*this);
  left = co_await tiered.remove_file();
  if (!left.has_value()) {
    fence(fmt::format("restarting {} failed: {}", directory_, io::io_error_text(left.error())));
    co_return std::unexpected(StoreError::fenced);
  }
  ++cuts_;
  const bool reuses_offsets = offset < end();
  const bool has_remote = history.log_start < offset;
  std::vector<std::string> paths;
  while (!segments_.empty()) {
    retire(std::move(segments_.back()), paths);
    segments_.pop_back();
  }
  add_segment(offset);  // whoever asks meanwhile finds one; its file is made when the old ones are gone
  tail_.clear();
  admission_.restart_at(offset);
  local_floor_ = has_remote ? offset : 0;
  uploaded_end_.reset();
  if (has_remote) {
    log::Admission behind_remote(history.log_start, offset);
    behind_remote.mutable_producers() = std::move(admission_.mutable_producers());
    history.epochs.truncate_from_end(offset);
    history.epochs.truncate_from_start(history.log_start);
    behind_remote.mutable_epochs() = std::move(history.epochs);
    admission_ = std::move(behind_remote);
  }
  committer_.reset(offset);
  epochs_dirty_ = true;
  io::FileSystem& files = shared_.files.file_system();
  for (std::string& path : paths) {
    auto removed = co_await files.remove(path);
    // Newest first and one at a time, so that a power cut leaves a prefix of the log and no gap.
    if (removed.has_value() && (reuses_offsets || has_remote) && path.ends_with(suffix::log))
      removed = co_await shared_.files.sync_directory(directory_);
    if (removed.has_value() || removed.error() == IoError::not_found) continue;
    fence(fmt::format("removing {} failed: {}", path, io::io_error_text(removed.error())));
    co_return std::unexpected(StoreError::fenced);
  }
  if (!retired_.empty()) tasks_.spawn(remove_later({}));  // closes the removed files, which frees their space
  files_begin_ = offset;
  IoStatus begun;
  // That removes the snapshot of the last clean stop, which belongs to no segment.
  if (reuses_offsets && !has_remote) begun = co_await rebuild_producers();
  if (has_remote) begun = co_await begin_behind_remote(std::move(history.producers));
  // This commits the restart: a start that finds only this file creates the segment.
  if (begun.has_value() && (has_remote || is_tiered())) begun = co_await tiered.save();
  if (begun.has_value()) begun = co_await begin_segment(*segments_.back());
  if (!begun.has_value()) {
    fence(fmt::format("restarting {} failed: {}", directory_, io::io_error_text(begun.error())));
    co_return std::unexpected(StoreError::fenced);
  }
  state_ = State::ready;
  committer_.resume();
  co_return Result<void, StoreError>{};
}

io::Task<IoStatus> LogStore::begin_behind_remote(Slice producers) {
  IoStatus done;
  if (!producers.empty())
    done = co_await shared_.files.replace_file(segments_.back()->path(suffix::snapshot), std::move(producers));
  if (done.has_value()) done = co_await rebuild_producers();
  if (done.has_value()) done = co_await save_epochs();
  co_return done;
}

// Readers may be inside: the object stays until the log goes, its files may go.
void LogStore::retire(std::unique_ptr<Segment> segment, std::vector<std::string>& paths) {
  if (drafting_.has_value() && &drafting_->segment == segment.get()) {
    drafting_.reset();
    admission_.mutable_producers().end_walk();
  }
  for (const std::string_view kind :
       {suffix::log, suffix::index, suffix::time_index, suffix::txn_index, suffix::snapshot})
    paths.push_back(segment->path(kind));
  release_retired();
  retired_.push_back(std::move(segment));
}

void LogStore::release_retired() {
  std::erase_if(retired_, [](const auto& old) { return old->readers == 0 && !old->log.in_use(); });
}

io::Task<void> LogStore::remove_files(std::vector<std::string> paths) {
  io::FileSystem& files = shared_.files.file_system();
  for (std::string& path : paths) {
    const auto removed = co_await files.remove(path);
    note_removal(path, removed);
  }
}

void LogStore::note_removal(const std::string& path, const IoStatus& removed) {
  if (!removed.has_value() && removed.error() != IoError::not_found)
    logger_.warn("Removing {} failed: {}", path, io::io_error_text(removed.error()));
}

}  // namespace highwater::engine
