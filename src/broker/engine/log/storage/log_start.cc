// Where a log begins: which of its oldest segments are due, and how they go.
// Kafka: UnifiedLog.deleteOldSegments, deleteSegments, LocalLog.removeAndDeleteSegments.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

#include "broker/engine/log/storage/disk_budget.h"
#include "broker/engine/log/storage/file_names.h"
#include "broker/engine/log/storage/log_store.h"
#include "broker/engine/log/storage/tiered_log.h"

namespace highwater::engine {

using io::IoError;

log::RetentionLimits LogStore::total_retention() const {
  if (!settings_.cleanup_delete) return {};
  return {settings_.retention_ms, settings_.retention_bytes};
}

// Local retention also applies to a topic without any cleanup.policy, since it loses nothing.
log::RetentionLimits LogStore::retention_limits() const {
  constexpr std::int64_t as_total = -2;
  const log::RetentionLimits total{settings_.retention_ms, settings_.retention_bytes};
  if (!has_local_retention()) return total_retention();
  return {settings_.local_retention_ms == as_total ? total.age_ms : settings_.local_retention_ms,
          settings_.local_retention_bytes == as_total ? total.size_bytes : settings_.local_retention_bytes};
}

io::Task<std::vector<LogStore::Leaving>> LogStore::find_leaving(Offset high_watermark) {
  return judge_segments(high_watermark, has_local_retention() ? Retain::locally : Retain::at_all);
}

io::Task<std::vector<LogStore::Leaving>> LogStore::find_expired_uploads(Offset high_watermark) {
  std::vector<Leaving> leaving;
  if (has_local_retention() && std::max(local_start(), uploaded_end_.value_or(0)) <= start())
    leaving = co_await judge_segments(high_watermark, Retain::at_all);
  if (!leaving.empty() && leaving.back().why == log::Fate::below_start) leaving.clear();
  co_return leaving;
}

io::Task<std::vector<LogStore::Leaving>> LogStore::judge_segments(Offset high_watermark, Retain scope) {
  const bool is_local = scope == Retain::locally;
  log::LogExtent extent{local_start(), high_watermark, size_bytes()};
  if (is_local) extent.uploaded_end = uploaded_end_.value_or(0);
  log::Retention retention(extent, is_local ? retention_limits() : total_retention(), reactor_.expiry_now());
  std::vector<Leaving> leaving;
  if (state_ != State::ready) co_return leaving;  // it is cut just now: the next look finds the same
  if (is_tiered()) {
    TieredLog tiered(*this);
    const Offset first = co_await tiered.start_with_epoch();
    if (state_ != State::ready) co_return leaving;
    if (first > start() && first <= high_watermark) {
      leaving.push_back({no_offset, first, log::Fate::below_start});  // only the start moves
      co_return leaving;
    }
  }
  for (Segment* segment = segments_.front().get(); segment != nullptr; segment = segment_after(segment->base)) {
    const Segment* next = segment_after(segment->base);
    log::OldSegment old;
    // Kafka keeps an active segment whose records are all deleted. On a full disk it may be the only space to free.
    const bool is_emptied = segment->size != 0 && start() == end() && is_reclaiming(disk_);
    old.place = next == nullptr && !is_emptied ? log::OldSegment::Place::last : log::OldSegment::Place::before_others;
    old.end = next == nullptr ? end() : next->base;
    old.size_bytes = segment->size;
    log::Fate fate = retention.judge(old);
    if (fate == log::Fate::ask_newest) {
      const Segment::Pin pin(*segment);
      auto newest = co_await newest_in(*segment);
      // A record from the future must not keep an uploaded segment, and all later ones, on the disk (KAFKA-20609).
      if (is_local && newest.has_value() && *newest > reactor_.wall_now().ms) {
        const auto modified = co_await modified_at(*segment);
        if (modified.has_value()) newest = modified->ms;
      }
      if (!newest.has_value()) break;  // what cannot be told of is no reason to delete it
      old.newest_ms = *newest;
      fate = retention.judge(old);
      // A disk that is short of space is checked too often for this warning.
      if (fate == log::Fate::stays && *newest > reactor_.wall_now().ms && is_local == has_local_retention() &&
          !is_reclaiming(disk_)) {
        const std::string name = co_await describe(*segment);
        logger_.warn("{}: {} contains future timestamp(s), making it ineligible to be deleted", directory_, name);
        break;
      }
    }
    if (fate == log::Fate::stays || (fate == log::Fate::awaits_upload && next != nullptr)) break;
    leaving.push_back({segment->base, old.end, fate, is_local || fate == log::Fate::below_start});
    if (fate == log::Fate::awaits_upload) break;
  }
  co_return leaving;
}

// No checksum covers an index, and what this says decides what is deleted: the batch that the index names must be
// there, and what lies behind it counts too.
io::Task<io::IoResult<std::int64_t>> LogStore::newest_in(Segment& segment) {
  if (!segment.largest_is_counted) {
    auto loaded = co_await load_indexes(segment);
    if (!loaded.has_value()) co_return std::unexpected(loaded.error());
    const TimestampOffset indexed = segment.times.last();
    auto counted = co_await largest_from(segment, indexed.offset);
    if (!counted.has_value()) co_return std::unexpected(counted.error());
    if (counted->timestamp < indexed.timestamp) {
      auto renewed = co_await renew_indexes(segment);
      if (!renewed.has_value()) co_return std::unexpected(renewed.error());
      segment.largest = segment.times.last();
    } else {
      segment.largest = counted->timestamp > indexed.timestamp ? *counted : indexed;
    }
    segment.largest_is_counted = true;
  }
  if (segment.largest.timestamp >= 0) co_return segment.largest.timestamp;
  // A new file without records stands for a lost segment. It must not hold back the expiry of the later ones.
  Segment* const next = segment.size <= records::batch_header_size ? segment_after(segment.base) : nullptr;
  Segment& timed = next != nullptr && next->on_disk && segment.extent == Segment::Extent::unknown ? *next : segment;
  const Segment::Pin pin(timed);
  const auto modified = co_await modified_at(timed);
  if (!modified.has_value()) co_return std::unexpected(modified.error());
  co_return modified->ms;
}

io::Task<io::IoResult<WallTime>> LogStore::modified_at(Segment& segment) {
  auto file = co_await segment.log.use();
  if (!file.has_value()) co_return std::unexpected(file.error());
  auto modified = co_await (*file)->modified();
  co_return modified;
}

io::Task<bool> LogStore::roll_at(Offset offset) {
  co_await idle();
  if (state_ != State::ready || end() != offset) co_return false;
  if (segments_.back()->base != offset) {
    ++counters_.rolls;
    add_segment(offset);
    begin_snapshot(*segments_.back());
    committer_.resume();
    co_await idle();
  }
  const Segment& active = *segments_.back();
  const bool has_begun = state_ == State::ready && active.base >= offset && active.on_disk;
  co_return has_begun;
}

Result<void, StoreError> LogStore::move_start(Offset offset) {
  if (state_ == State::fenced) return std::unexpected(StoreError::fenced);
  if (offset < start() || offset > end()) return std::unexpected(StoreError::out_of_range);
  const bool had_remote_records = start() < local_start();
  const bool have_epochs_changed = admission_.advance_start(offset);
  // Tiering was disabled, which no checkpoint has preceded. It may be enabled again before the next one.
  if (had_remote_records && !is_tiered()) tasks_.spawn(record_local_start());
  if (!have_epochs_changed) return {};
  epochs_dirty_ = true;
  tasks_.spawn(record_start());
  return {};
}

// The first leader epoch begins at the log's start, which decides when the two checkpoints of the start disagree.
// Nothing waits for this write, so the epochs stay dirty.
io::Task<void> LogStore::record_start() {
  io::NewFile file = epochs_file();
  const auto written = co_await shared_.files.file_system().replace_file(std::move(file.path), std::move(file.content));
  static_cast<void>(written);
}

io::Task<void> LogStore::record_local_start() {
  TieredLog tiered(*this);
  if (state_ == State::ready) (void)co_await tiered.save();
}

// As LogSegment.toString.
io::Task<std::string> LogStore::describe(Segment& segment) {
  const Segment::Pin pin(segment);
  const auto modified = co_await modified_at(segment);
  co_return fmt::format("LogSegment(baseOffset={}, size={}, lastModifiedTime={}, largestRecordTimestamp={})",
                        segment.base, segment.size, modified.value_or(WallTime{}).ms, segment.largest.timestamp);
}

io::Task<void> LogStore::tell_of(std::vector<Leaving> leaving, Logger to) {
  std::string below;
  std::uint64_t left = size_bytes();
  for (const Leaving& one : leaving) {
    Segment* segment = segment_at(one.base);
    if (segment->base != one.base) continue;
    left -= segment->size;
    const bool is_timed = segment->largest.timestamp >= 0;
    const std::string name = co_await describe(*segment);
    const std::string_view scope = one.keeps_start ? "local " : "";
    const log::RetentionLimits limits = one.keeps_start ? retention_limits() : total_retention();
    switch (one.why) {
      case log::Fate::below_start:
        below += (below.empty() ? "" : ",") + name;
        break;
      case log::Fate::too_large:
        to.info("Deleting segment {} due to {}log retention size {} breach. {} size after deletion will be {}.", name,
                scope, limits.size_bytes, one.keeps_start ? "Local log" : "Log", left);
        break;
      case log::Fate::too_old:
        to.info("Deleting segment {} due to {}log retention time {}ms breach based on the {}", name, scope,
                limits.age_ms,
                is_timed ? "largest record timestamp in the segment" : "last modified time of the segment");
        break;
      case log::Fate::needs_space:
        to.info("Deleting segment {} because the disk is short of space; remote storage has its records", name);
        break;
      case log::Fate::stays:
      case log::Fate::ask_newest:
      case log::Fate::awaits_upload:
        break;
    }
  }
  if (!below.empty()) to.info("Deleting segments due to log start offset {} breach: {}", start(), below);
}

bool LogStore::has_segments_below_start() const {
  return segments_.size() > 1 && segments_[1]->base <= local_start() && segments_.front()->sealed;
}

namespace {

std::string name_of_deleted(const std::string& path) { return path + std::string(suffix::deleted); }

}  // namespace

// Without room for the start's checkpoint the names of the files say where the log begins. Readers of them may hear of
// a failure until the start has moved.
io::Task<bool> LogStore::drop_files_below(Offset offset) {
  if (replacing_) co_return false;
  io::FileSystem& files = shared_.files.file_system();
  if (epochs_on_disk_ && start() == local_start() && segment_at(offset) != segments_.front().get()) {
    // After a crash, their first offset would show these segments as lost. A start makes them anew from the batches.
    epochs_on_disk_ = false;
    auto removed = co_await files.remove(join_path(directory_, epoch_checkpoint_name));
    if (removed.has_value()) removed = co_await shared_.files.sync_directory(directory_);
    epochs_dirty_ = true;
    if (replacing_ || (!removed.has_value() && removed.error() != IoError::not_found)) co_return false;
  }
  const Offset begins = segment_at(offset)->base;
  for (const Segment* at = segments_.front().get(); at != nullptr && at->base < begins;) {
    if (!at->sealed) co_return false;
    const Offset base = at->base;
    std::string path = at->log.path();
    auto gone = co_await files.rename(path, name_of_deleted(path));
    if (!gone.has_value()) gone = co_await files.remove(std::move(path));
    if (!gone.has_value() && gone.error() != IoError::not_found) co_return false;
    at = segment_after(base);
  }
  auto named = co_await shared_.files.sync_directory(directory_);
  if (named.has_value()) files_begin_ = std::max(files_begin_, begins);
  // Only a start within a segment needs more than names.
  co_return named.has_value() && begins == offset;
}

io::Task<void> LogStore::remove_below_start() {
  if (replacing_ || std::exchange(removing_, true)) co_return;  // the next look finds the same
  // A check that began at a later segment has left out the transactions that were open there, and are now remote.
  if (start() < local_start() && has_segments_below_start() &&
      txn_index_check_.checked_until(TieredLog(*this).txn_check_offset()) < segment_base_of(local_start()))
    txn_index_check_.distrust_below(0);
  std::vector<std::string> paths;
  while (has_segments_below_start()) {
    retire(std::move(segments_.front()), paths);
    segments_.erase(segments_.begin());
  }
  const Offset begins = segments_.front()->base;
  tail_.forget_below(begins);
  io::FileSystem& files = shared_.files.file_system();
  std::vector<std::string> leaving;
  for (std::string& path : paths) {
    std::string later = name_of_deleted(path);
    auto moved = co_await files.rename(path, later);
    leaving.push_back(std::move(later));
    // A full disk may have no room for another name either.
    if (!moved.has_value() && moved.error() != IoError::not_found) leaving.push_back(std::move(path));
  }
  if (!leaving.empty()) {
    // Until this is durable a power cut brings the files back, and the checkpoint must go on naming the start.
    auto named = co_await shared_.files.sync_directory(directory_);
    if (named.has_value()) files_begin_ = std::max(files_begin_, begins);
    tasks_.spawn(remove_later(std::move(leaving)));
  }
  removing_ = false;
}

io::Task<Result<void, StoreError>> LogStore::advance_start(Offset offset) {
  auto moved = move_start(offset);
  if (!moved.has_value()) co_return moved;
  auto epochs = co_await write_epochs();
  if (!epochs.has_value()) co_return epochs;
  co_await remove_below_start();
  co_return Result<void, StoreError>{};
}

io::Task<void> LogStore::remove_later(std::vector<std::string> paths) {
  co_await wait_before_deleting(reactor_, disk_, Duration::from_ms(settings_.file_delete_delay_ms));
  const auto is_log = [](const std::string& path) { return path.ends_with(name_of_deleted(std::string(suffix::log))); };
  const auto logs = std::ranges::partition(paths, std::not_fn(is_log));
  std::vector<std::string> others(paths.begin(), logs.begin());
  co_await remove_files(std::move(others));
  release_retired();
  for (const std::string& path : logs) {
    co_await remove_log(path);
    logger_.info("Deleted log {}.", path);
  }
  // A file that was being read keeps its space until it is closed.
  while (!retired_.empty()) {
    co_await reactor_.sleep_until(reactor_.now() + Duration::from_seconds(1));
    release_retired();
  }
}

// While a removed segment is still being read, files only lose their names: shrinking one could take bytes from the
// reader.
io::Task<void> LogStore::remove_log(std::string path) {
  io::IoStatus removed;
  if (retired_.empty()) {
    removed = co_await shared_.leaving.remove(path);
  } else {
    removed = co_await shared_.files.file_system().remove(path);
  }
  note_removal(path, removed);
}

}  // namespace highwater::engine
