// The roll of a log: a new segment begins in memory, and gets its file once the one before is sealed.
#include <algorithm>

#include "broker/engine/log/storage/file_names.h"
#include "broker/engine/log/storage/log_store.h"
#include "broker/machines/log/roll.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

using io::IoStatus;

std::int64_t LogStore::segment_ms() const {
  return settings_.cleanup_compact ? std::min(settings_.segment_ms, settings_.max_compaction_lag_ms)
                                   : settings_.segment_ms;
}

void LogStore::roll_if_due(const log::BatchFacts& facts) {
  if (facts.base_offset > end() && facts.magic == records::current_magic) extents_.note_gap();
  const Segment& active = *segments_.back();
  const SegmentRules rules = segment_rules();
  log::ActiveSegment state;
  state.base_offset = active.base;
  state.size_bytes = static_cast<std::int64_t>(active.size);
  state.first_batch_timestamp = active.first_timestamp;
  state.created = active.created;
  state.jitter_ms = active.jitter_ms;
  state.offset_index = active.offset_index_full(rules) ? log::IndexRoom::full : log::IndexRoom::left;
  state.time_index = active.time_index_full(rules) ? log::IndexRoom::full : log::IndexRoom::left;
  const log::IncomingAppend incoming{facts.size_bytes, facts.max_timestamp, facts.last_offset};
  const log::RollLimits limits{settings_.segment_bytes, segment_ms()};
  if (log::decide_roll(state, incoming, limits, reactor_.wall_now()) == log::RollReason::stay) return;
  // An empty segment is never followed by another of the same base.
  if (active.size == 0) return;
  const Offset base = log::base_of_new_segment(facts.base_offset, admission_.log_end());
  ++counters_.rolls;
  add_segment(base);
  begin_snapshot(*segments_.back());
}

namespace {

constexpr std::size_t producers_per_step = 1000;

}  // namespace

// Of many producers in steps (rule L1), unless segments are so short that the next one begins meanwhile.
void LogStore::begin_snapshot(Segment& segment) {
  while (step_snapshot()) {
  }
  if (admission_.producers().size() <= producers_per_step) {
    segment.start_snapshot = Slice::copy_of(log::encode_snapshot(admission_.producers()));
    return;
  }
  drafting_.emplace(segment, log::SnapshotDraft(admission_.mutable_producers()));
}

// True while there is more to do.
bool LogStore::step_snapshot() {
  if (!drafting_.has_value()) return false;
  if (drafting_->draft.step(admission_.mutable_producers(), producers_per_step)) return true;
  drafting_->segment.start_snapshot = drafting_->draft.finish();
  drafting_.reset();
  return false;
}

// While nothing is appended.
io::Task<Slice> LogStore::encode_producers() {
  log::SnapshotDraft draft(admission_.mutable_producers());
  while (draft.step(admission_.mutable_producers(), producers_per_step))
    if (admission_.producers().size() > producers_per_step) co_await reactor_.sleep_until(reactor_.now());
  co_return draft.finish();
}

// The segment before is complete in its file by now.
io::Task<IoStatus> LogStore::begin_segment(Segment& segment) {
  // A roll takes several syncs, and its release may wait for logs that wait for the next round.
  committer_.leave_round();
  const DiskActivity::Operation operation(disk_, DiskActivity::Operation::Kind::sync);
  // Compaction, retention and repair change closed segments, so none may have entries in the journal.
  auto left = co_await committer_.leave_journal();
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
    auto synced = co_await committer_.sync_segment(segment);
    co_return synced;
  }
  committer_.sync_sealed_later();
  co_return IoStatus{};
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
