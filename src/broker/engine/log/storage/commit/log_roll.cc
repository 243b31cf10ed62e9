#include "broker/engine/log/storage/commit/log_roll.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/log_store.h"
#include "broker/machines/log/roll.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/try.h"

namespace highwater::engine {

using io::IoStatus;

namespace {

constexpr std::size_t producers_per_step = 1000;
// Each keeps its indexes and a snapshot in memory.
constexpr std::size_t unsealed_segments_max = 8;
constexpr Duration seal_retry_pause = Duration::from_seconds(1);

}  // namespace

LogRoller::~LogRoller() {
  if (is_sealing_) --store_.shared().sealing_logs;
}

void LogRoller::on_opened(Offset recovery_point) {
  claimed_point_ = std::max({claimed_point_, recovery_point, store_.end()});
}

Offset LogRoller::claim_recovery_point() const {
  Offset point = store_.synced_end();
  if (has_unsealed()) {
    const Segment& oldest = *store_.segments()[store_.segments().size() - 1 - count_unsealed()];
    if (point >= store_.segment_after(oldest.base)->base) point = oldest.base;
  }
  claimed_point_ = std::max(claimed_point_, point);
  return point;
}

std::int64_t LogRoller::segment_ms() const {
  const configs::TopicSettings& settings = store_.settings();
  return settings.cleanup_compact ? std::min(settings.segment_ms, settings.max_compaction_lag_ms) : settings.segment_ms;
}

void LogRoller::roll_if_due(const log::BatchFacts& facts) {
  if (facts.base_offset > store_.end() && facts.magic == records::current_magic) store_.extents().note_gap();
  const Segment& active = *store_.segments().back();
  const SegmentRules rules = store_.segment_rules();
  log::ActiveSegment state;
  state.base_offset = active.base;
  state.size_bytes = static_cast<std::int64_t>(active.size);
  state.first_batch_timestamp = active.first_timestamp;
  state.created = active.created;
  state.jitter_ms = active.jitter_ms;
  state.offset_index = active.offset_index_full(rules) ? log::IndexRoom::full : log::IndexRoom::left;
  state.time_index = active.time_index_full(rules) ? log::IndexRoom::full : log::IndexRoom::left;
  const log::IncomingAppend incoming{facts.size_bytes, facts.max_timestamp, facts.last_offset};
  const log::RollLimits limits{store_.settings().segment_bytes, segment_ms()};
  if (log::decide_roll(state, incoming, limits, store_.reactor().wall_now()) == log::RollReason::stay) return;
  // An empty segment is never followed by another of the same base.
  if (active.size != 0) roll(log::base_of_new_segment(facts.base_offset, store_.end()));
}

// Many producers are encoded in steps (rule L1), unless segments are so short that the next one begins meanwhile.
void LogRoller::roll(Offset base) {
  ++store_.counters().rolls;
  store_.add_segment(base);
  while (step_snapshot()) {
  }
  Segment& segment = *store_.segments().back();
  log::ProducerTable& producers = store_.admission().mutable_producers();
  if (producers.size() <= producers_per_step) {
    segment.start_snapshot = Slice::copy_of(log::encode_snapshot(producers));
  } else {
    drafting_.emplace(segment, log::SnapshotDraft(producers));
  }
}

io::Task<bool> LogRoller::roll_at(Offset offset) {
  co_await store_.idle();
  if (!store_.ready() || store_.end() != offset) co_return false;
  if (store_.segments().back()->base != offset) {
    roll(offset);
    store_.committer().resume();
    co_await store_.idle();
  }
  const Segment& active = *store_.segments().back();
  const bool has_begun = store_.ready() && active.base >= offset && active.on_disk && !has_unsealed();
  co_return has_begun;
}

// True while there is more to do.
bool LogRoller::step_snapshot() {
  if (!drafting_.has_value()) return false;
  if (drafting_->draft.step(store_.admission().mutable_producers(), producers_per_step)) return true;
  drafting_->segment.start_snapshot = drafting_->draft.finish();
  drafting_.reset();
  return false;
}

void LogRoller::on_retired(const Segment& segment) {
  if (!drafting_.has_value() || &drafting_->segment != &segment) return;
  drafting_.reset();
  store_.admission().mutable_producers().end_walk();
}

io::Task<Slice> LogRoller::encode_producers() {
  log::ProducerTable& producers = store_.admission().mutable_producers();
  log::SnapshotDraft draft(producers);
  while (draft.step(producers, producers_per_step))
    if (producers.size() > producers_per_step) co_await store_.reactor().sleep_until(store_.reactor().now());
  co_return draft.finish();
}

io::Task<IoStatus> LogRoller::begin_segment(Segment& segment) {
  // The other logs of the round must not wait for these syncs.
  store_.committer().leave_round();
  const DiskActivity::Operation operation(store_.disk(), DiskActivity::Operation::Kind::sync);
  // Once the new file exists, a replay ignores the entries for the old one, and recovery takes a gap for damage.
  HW_CO_TRY(co_await store_.committer().sync_before_roll());
  while (drafting_.has_value() && &drafting_->segment == &segment && step_snapshot())
    co_await store_.reactor().sleep_until(store_.reactor().now());
  const bool seals_later = may_seal_later(segment);
  if (!seals_later) HW_CO_TRY(co_await seal_below(segment.base));
  // Apache Kafka recovers the segments without an index first, and then ignores the lower epochs of the others
  // (LogSegment.recover). Only a new log is sure to have no index. Nothing is written unless the epochs have changed.
  const bool is_new = store_.loaded().is_bare && !store_.has_epochs_file();
  if (!seals_later || !is_new) HW_CO_TRY(co_await store_.save_epochs());
  if (!seals_later || !store_.extents().may_save_late()) HW_CO_TRY(co_await store_.extents().save());
  HW_CO_TRY(co_await segment.log.use(io::OpenMode::create_truncate));
  ++created_files_;
  if (!seals_later) HW_CO_TRY(co_await sync_names());
  segment.on_disk = true;
  if (seals_later && !std::exchange(has_task_, true)) store_.tasks().spawn(seal_later());
  co_return IoStatus{};
}

io::Task<IoStatus> LogRoller::sync_names() {
  const std::uint32_t covered = created_files_;
  if (named_files_ != covered) HW_CO_TRY(co_await store_.shared().files.sync_directory(store_.directory()));
  named_files_ = covered;
  co_return IoStatus{};
}

// Without the active segment. Segments are sealed in order, so these lie just before it.
std::size_t LogRoller::count_unsealed() const {
  const auto& segments = store_.segments();
  std::size_t count = 0;
  while (count + 1 < segments.size() && !segments[segments.size() - 2 - count]->sealed) ++count;
  return count;
}

// Null unless its successor has a file, or begins at or below `limit`.
Segment* LogRoller::next_to_seal(Offset limit) const {
  const auto& segments = store_.segments();
  const std::size_t next = segments.size() - count_unsealed();
  if (next == segments.size()) return nullptr;
  return segments[next]->on_disk || segments[next]->base <= limit ? segments[next - 1].get() : nullptr;
}

// A log that seals in the background holds a descriptor without a commit slot.
bool LogRoller::may_seal_later(const Segment& next) const {
  const StoreShared& shared = store_.shared();
  const bool is_short_of_space = has_task_ && !is_sealing_;
  return claimed_point_ < next.base && has_unsealed() && count_unsealed() <= unsealed_segments_max &&
         !is_short_of_space && shared.sealing_logs < CommitSlots::background_syncs_max(shared.files_per_directory, 1);
}

io::Task<void> LogRoller::seal_later() {
  while (next_to_seal() != nullptr && !store_.fenced() && !store_.is_closed()) {
    bool is_sealed = false;
    if (store_.ready() && !is_sealing_) is_sealed = co_await seal_closed();
    if (!is_sealed) co_await store_.reactor().sleep_until(store_.reactor().now() + seal_retry_pause);
  }
  has_task_ = false;
}

io::Task<bool> LogRoller::seal_closed() {
  const IoStatus sealed = co_await seal_below(no_offset);
  if (sealed.has_value()) co_return true;
  if (sealed.error() == io::IoError::no_space) {
    ++store_.disk().no_space;
  } else if (sealed.error() != io::IoError::too_many_files && !store_.is_closed()) {
    store_.fence(
        fmt::format("closing a segment of {} failed: {}", store_.directory(), io::io_error_text(sealed.error())));
  }
  co_return false;
}

io::Task<IoStatus> LogRoller::seal_below(Offset limit) {
  while (is_sealing_) co_await store_.next_idle_check();
  is_sealing_ = true;
  ++store_.shared().sealing_logs;
  IoStatus done;
  for (Segment* segment = next_to_seal(limit); segment != nullptr && done.has_value(); segment = next_to_seal(limit))
    done = co_await seal(*segment);
  --store_.shared().sealing_logs;
  is_sealing_ = false;
  store_.wake_idle_waiters();
  co_return done;
}

// The segment and its successor stay meanwhile: a truncation waits, and nothing else removes an unsealed segment.
io::Task<IoStatus> LogRoller::seal(Segment& segment) {
  if (store_.fenced()) co_return std::unexpected(io::IoError::media);
  const DiskActivity::Operation operation(store_.disk(), DiskActivity::Operation::Kind::sync);
  Segment& next = *store_.segment_after(segment.base);
  segment.finish_times();
  HW_CO_TRY(co_await save_snapshot(next));
  HW_CO_TRY(co_await store_.save_epochs());
  HW_CO_TRY(co_await store_.extents().save());
  ++store_.disk().progress;
  const std::uint32_t covered = created_files_;
  HW_CO_TRY(co_await store_.write_indexes(segment));  // syncs the folder
  named_files_ = covered;
  next.start_snapshot = {};
  segment.sealed = true;
  segment.indexes_are_loaded(Segment::Eviction::allowed);
  if (segment.synced != segment.written) store_.committer().sync_sealed_later();
  co_return IoStatus{};
}

// replace_file() would sync twice on the file thread, where the new files of other logs wait.
io::Task<IoStatus> LogRoller::save_snapshot(Segment& segment) {
  if (segment.start_snapshot.empty()) co_return IoStatus{};
  OpenFiles& files = store_.shared().files;
  const std::string path = segment.path(suffix::snapshot);
  const std::string temporary = path + ".tmp";
  HW_CO_TRY(co_await files.write_file(temporary, segment.start_snapshot));
  auto renamed = co_await files.file_system().rename(temporary, path);
  co_return renamed;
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

}  // namespace highwater::engine
