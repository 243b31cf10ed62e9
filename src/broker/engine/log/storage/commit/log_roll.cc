#include "broker/engine/log/storage/commit/log_roll.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "broker/engine/log/storage/commit/log_committer.h"
#include "broker/engine/log/storage/files/epoch_checkpoint.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/files/producer_snapshot_file.h"
#include "broker/engine/log/storage/log_failures.h"
#include "broker/engine/log/storage/segments/index_files.h"
#include "broker/engine/log/storage/segments/segment_extents.h"
#include "broker/machines/log/roll.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/try.h"

namespace highwater::engine {

using io::IoStatus;

namespace {

// Each keeps its indexes and a snapshot in memory.
constexpr std::size_t unsealed_segments_max = 8;
constexpr Duration seal_retry_pause = Duration::from_seconds(1);

}  // namespace

LogRoller::~LogRoller() {
  if (is_sealing_) --state_.shared.sealing_logs;
}

void LogRoller::on_opened(Offset recovery_point) {
  claimed_point_ = std::max({claimed_point_, recovery_point, state_.end()});
}

Offset LogRoller::claim_recovery_point() const {
  Offset point = state_.commit.synced_end();
  if (has_unsealed()) {
    const Segment& oldest = *state_.segments[state_.segments.size() - 1 - count_unsealed()];
    if (point >= state_.segment_after(oldest.base)->base) point = oldest.base;
  }
  claimed_point_ = std::max(claimed_point_, point);
  return point;
}

std::int64_t LogRoller::segment_ms() const {
  const configs::TopicSettings& settings = state_.settings;
  return settings.cleanup_compact ? std::min(settings.segment_ms, settings.max_compaction_lag_ms) : settings.segment_ms;
}

void LogRoller::add_segment(Offset base) {
  Segment::Deps deps{state_.shared.files, state_.shared.indexes};
  state_.segments.push_back(std::make_unique<Segment>(deps, state_.directory, base, state_.reactor.wall_now()));
  Segment& segment = *state_.segments.back();
  segment.indexes_are_loaded(Segment::Eviction::never);
  segment.log.set_sync_check([this, &segment](PooledFile::Sync sync) {
    // No sync will come for a log that is fenced or closed, nor for a segment that has left the log.
    if (segment.synced == segment.written || state_.fenced() || state_.is_closed()) return true;
    if (state_.segments.empty() || state_.segment_at(segment.base) != &segment) return true;
    if (sync == PooledFile::Sync::due) committer_.request_sync(log::SyncRequest::idle_file);
    return false;
  });
  const std::int64_t jitter_limit = log::jitter_limit(state_.settings.segment_jitter_ms, segment_ms());
  if (jitter_limit > 0) segment.jitter_ms = state_.reactor.random().between(0, jitter_limit - 1);
}

void LogRoller::roll_if_due(const log::BatchFacts& facts) {
  if (facts.base_offset > state_.end() && facts.magic == records::current_magic) extents_.note_gap();
  const Segment& active = *state_.segments.back();
  const SegmentRules rules = state_.segment_rules();
  log::ActiveSegment state;
  state.base_offset = active.base;
  state.size_bytes = static_cast<std::int64_t>(active.size);
  state.first_batch_timestamp = active.first_timestamp;
  state.created = active.created;
  state.jitter_ms = active.jitter_ms;
  state.offset_index = active.offset_index_full(rules) ? log::IndexRoom::full : log::IndexRoom::left;
  state.time_index = active.time_index_full(rules) ? log::IndexRoom::full : log::IndexRoom::left;
  const log::IncomingAppend incoming{facts.size_bytes, facts.max_timestamp, facts.last_offset};
  const log::RollLimits limits{state_.settings.segment_bytes, segment_ms()};
  if (log::decide_roll(state, incoming, limits, state_.reactor.wall_now()) == log::RollReason::stay) return;
  // An empty segment is never followed by another of the same base.
  if (active.size != 0) roll(log::base_of_new_segment(facts.base_offset, state_.end()));
}

void LogRoller::roll(Offset base) {
  ++state_.counters.rolls;
  add_segment(base);
  state_.segments.back()->start_snapshot =
      std::make_shared<const log::PackedProducers>(state_.admission.producers().entries());
}

io::Task<bool> LogRoller::roll_at(Offset offset) {
  co_await committer_.idle();
  if (!state_.ready() || state_.end() != offset) co_return false;
  if (state_.segments.back()->base != offset) {
    roll(offset);
    committer_.resume();
    co_await committer_.idle();
  }
  const Segment& active = *state_.segments.back();
  const bool has_begun = state_.ready() && active.base >= offset && active.on_disk && !has_unsealed();
  co_return has_begun;
}

io::Task<IoStatus> LogRoller::begin_segment(Segment& segment) {
  // The other logs of the round must not wait for these syncs.
  committer_.leave_round();
  const DiskActivity::Operation operation(state_.disk, DiskActivity::Operation::Kind::sync);
  // Once the new file exists, a replay ignores the entries for the old one, and recovery takes a gap for damage.
  HW_CO_TRY(co_await committer_.sync_before_roll());
  const bool seals_later = may_seal_later(segment);
  if (!seals_later) HW_CO_TRY(co_await seal_below(segment.base));
  // Apache Kafka recovers the segments without an index first, and then ignores the lower epochs of the others
  // (LogSegment.recover). Only a new log is sure to have no index. Nothing is written unless the epochs have changed.
  const bool is_new = state_.loaded.is_bare && !state_.has_epochs_file;
  if (!seals_later || !is_new) HW_CO_TRY(co_await save_epochs(state_));
  if (!seals_later || !extents_.may_save_late()) HW_CO_TRY(co_await extents_.save());
  HW_CO_TRY(co_await segment.log.use(io::OpenMode::create_truncate));
  ++created_files_;
  if (!seals_later) HW_CO_TRY(co_await sync_names());
  segment.on_disk = true;
  if (seals_later && !std::exchange(has_task_, true)) state_.tasks.spawn(seal_later());
  co_return IoStatus{};
}

io::Task<IoStatus> LogRoller::sync_names() {
  const std::uint32_t covered = created_files_;
  if (named_files_ != covered) HW_CO_TRY(co_await state_.shared.files.sync_directory(state_.directory));
  named_files_ = covered;
  co_return IoStatus{};
}

// Without the active segment. Segments are sealed in order, so these lie just before it.
std::size_t LogRoller::count_unsealed() const {
  const auto& segments = state_.segments;
  std::size_t count = 0;
  while (count + 1 < segments.size() && !segments[segments.size() - 2 - count]->sealed) ++count;
  return count;
}

// Null unless its successor has a file, or begins at or below `limit`.
Segment* LogRoller::next_to_seal(Offset limit) const {
  const auto& segments = state_.segments;
  const std::size_t next = segments.size() - count_unsealed();
  if (next == segments.size()) return nullptr;
  return segments[next]->on_disk || segments[next]->base <= limit ? segments[next - 1].get() : nullptr;
}

// A log that seals in the background holds a descriptor without a commit slot.
bool LogRoller::may_seal_later(const Segment& next) const {
  const StoreShared& shared = state_.shared;
  const bool is_short_of_space = has_task_ && !is_sealing_;
  return claimed_point_ < next.base && has_unsealed() && count_unsealed() <= unsealed_segments_max &&
         !is_short_of_space && shared.sealing_logs < CommitSlots::background_syncs_max(shared.files_per_directory, 1);
}

io::Task<void> LogRoller::seal_later() {
  while (next_to_seal() != nullptr && !state_.fenced() && !state_.is_closed()) {
    bool is_sealed = false;
    if (state_.ready() && !is_sealing_) is_sealed = co_await seal_closed();
    if (!is_sealed) co_await state_.reactor.sleep_until(state_.reactor.now() + seal_retry_pause);
  }
  has_task_ = false;
}

io::Task<bool> LogRoller::seal_closed() {
  const IoStatus sealed = co_await seal_below(no_offset);
  if (sealed.has_value()) co_return true;
  if (sealed.error() == io::IoError::no_space) {
    ++state_.disk.no_space;
  } else if (sealed.error() != io::IoError::too_many_files && !state_.is_closed()) {
    failures_.fence(
        fmt::format("closing a segment of {} failed: {}", state_.directory, io::io_error_text(sealed.error())));
  }
  co_return false;
}

io::Task<IoStatus> LogRoller::seal_below(Offset limit) {
  while (is_sealing_) co_await state_.next_idle_check();
  is_sealing_ = true;
  ++state_.shared.sealing_logs;
  IoStatus done;
  for (Segment* segment = next_to_seal(limit); segment != nullptr && done.has_value(); segment = next_to_seal(limit))
    done = co_await seal(*segment);
  --state_.shared.sealing_logs;
  is_sealing_ = false;
  state_.wake_idle_waiters();
  co_return done;
}

// The segment and its successor stay meanwhile: a truncation waits, and nothing else removes an unsealed segment.
io::Task<IoStatus> LogRoller::seal(Segment& segment) {
  if (state_.fenced()) co_return std::unexpected(io::IoError::media);
  const DiskActivity::Operation operation(state_.disk, DiskActivity::Operation::Kind::sync);
  Segment& next = *state_.segment_after(segment.base);
  segment.finish_times();
  if (next.start_snapshot != nullptr)
    HW_CO_TRY(co_await write_producer_snapshot(state_.shared.files, next.path(suffix::snapshot), *next.start_snapshot));
  HW_CO_TRY(co_await save_epochs(state_));
  HW_CO_TRY(co_await extents_.save());
  ++state_.disk.progress;
  const std::uint32_t covered = created_files_;
  HW_CO_TRY(co_await write_indexes(state_, segment));  // syncs the folder
  named_files_ = covered;
  next.start_snapshot = {};
  segment.sealed = true;
  segment.indexes_are_loaded(Segment::Eviction::allowed);
  if (segment.synced != segment.written) committer_.sync_sealed_later();
  co_return IoStatus{};
}

}  // namespace highwater::engine
