#include "broker/engine/log/storage/log_store.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/files/epoch_checkpoint.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/files/producer_snapshot_file.h"
#include "broker/engine/log/storage/opening/log_loader.h"
#include "broker/engine/log/storage/retention/local_start_file.h"
#include "broker/engine/log/storage/segments/time_index_note.h"

namespace highwater::engine {

LogStore::LogStore(Deps deps, std::string directory, const configs::TopicSettings& settings, StoreListener& listener)
    : listener_(listener),
      state_(std::move(deps), std::move(directory), settings, tasks_),
      tasks_(state_.reactor.ready()) {}

LogStore::~LogStore() = default;

io::Task<Result<OpenReport, OpenFailure>> LogStore::open(OpenPlan plan) {
  LogLoader loader({state_, committer_, roller_, reader_, times_, truncation_, retired_, replacer_, extents_}, plan);
  co_return co_await loader.open();
}

io::Task<void> LogStore::distrust_files(OpenPlan plan) {
  for (const auto& segment : state_.segments)
    if (segment->written != 0) segment->log.note_disk_read();
  txn_index_check_.distrust_below(end());
  tiered_.set_empty_snapshot(TieredLog::Snapshot::unconfirmed);
  co_await extents_.load(plan);
}

void LogStore::configure(const configs::TopicSettings& settings) {
  state_.settings = settings;
  if (!is_tiered()) state_.uploaded_end.reset();
  committer_.resume();
}

void LogStore::begin_roll() {
  if (!ready() || end() == state_.segments.back()->base) return;
  roller_.roll(end());
  committer_.resume();
}

void LogStore::become_leader(Epoch epoch) {
  if (state_.admission.become_leader(epoch)) state_.has_unsaved_epochs = true;
}

void LogStore::replace_epochs(log::EpochCache epochs) {
  state_.admission.mutable_epochs() = std::move(epochs);
  state_.has_unsaved_epochs = true;
}

LogStore::ExpiredProducers LogStore::expire_producers(ProducerId after, std::size_t count_max,
                                                      std::int64_t expiration_ms) {
  const WallTime now = state_.reactor.expiry_now();
  if (after == INT64_MIN) producers().remove_expired_verifications(now, expiration_ms);
  const std::vector<ProducerId> ids = producers().ids_after(after, count_max);
  if (ids.empty()) return {.last = after};
  return {.last = ids.back(), .checked = ids.size(), .removed = producers().remove_expired(ids, now, expiration_ms)};
}

// The segment is one of this store's own, which a SegmentView has shown as const.
io::Task<io::IoStatus> LogStore::load_indexes(const Segment& segment) {
  return reader_.load_indexes(const_cast<Segment&>(segment));
}

CompactionPass LogStore::compaction_pass(CompactionGuide& guide, const CompactionPass::Terms& terms) {
  return {{state_, reader_, times_, replacer_, txn_index_check_, failures_}, guide, terms};
}

bool LogStore::has_only_new_empty_epochs() const {
  log::EpochCache with_records = state_.admission.epochs();
  with_records.truncate_from_end(end());
  return state_.loaded.epochs.has_value() &&
         std::ranges::equal(with_records.entries(), state_.loaded.epochs->entries());
}

// Without an index, Apache Kafka derives all of these files from the segment, also after a clean stop.
bool LogStore::may_stay_bare() const {
  if (!state_.loaded.is_bare || state_.cuts != 0 || state_.has_epochs_file || state_.segments.size() != 1 ||
      is_tiered())
    return false;
  const Segment& only = *state_.segments.front();
  return only.base == 0 && start() == 0 && only.size <= bare_log_bytes_max && !only.has_aborted_file();
}

io::Task<io::IoStatus> LogStore::add_closing_files(std::vector<io::NewFile>& last) {
  Segment& active = *state_.segments.back();
  active.finish_times();
  active.add_indexes(last);
  if (needs_time_index_note(active))
    last.push_back(
        {join_path(state_.directory, time_index_note_name), Slice::copy_of(as_bytes(time_index_note_text(active)))});
  const bool is_unchanged = end() == state_.loaded.closed_end && state_.cuts == 0;
  if (is_unchanged && state_.shared.closes_many && has_only_new_empty_epochs()) state_.has_unsaved_epochs = false;
  // Kafka expects the file even when it says nothing.
  if (state_.has_unsaved_epochs || !state_.has_epochs_file) last.push_back(epochs_file(state_));
  if (is_tiered()) last.push_back(local_start_file(state_));
  // Of a log that nothing was ever written to Kafka leaves none (ProducerStateManager.takeSnapshot).
  // The one at a local start is there already, or must stay missing (tiered_log.h).
  const bool has_snapshot = is_unchanged && state_.loaded.snapshot == end();
  if (has_snapshot || end() == 0 || (end() <= local_start() && start() != local_start())) co_return io::IoStatus{};
  const std::string path = join_path(state_.directory, offset_file_name(end(), suffix::snapshot));
  // The last files of all logs are in memory together.
  if (producers().size() > producers_per_piece) {
    auto written = co_await write_producer_snapshot(state_.shared.files, path, producers().entries());
    co_return written;
  }
  last.push_back({path, Slice::copy_of(log::encode_snapshot(producers()))});
  co_return io::IoStatus{};
}

io::Task<Result<void, StoreError>> LogStore::close() {
  std::vector<io::NewFile> last;
  auto closed = co_await close_but_for(last);
  if (!closed.has_value()) co_return closed;
  auto replaced = co_await state_.shared.files.file_system().replace_files(std::move(last));
  if (!replaced.has_value()) co_return std::unexpected(StoreError::rolled_back);
  co_return closed;
}

io::Task<Result<void, StoreError>> LogStore::close_but_for(std::vector<io::NewFile>& last) {
  co_await committer_.idle();
  if (!state_.ready()) co_return std::unexpected(state_.fenced() ? StoreError::fenced : StoreError::closed);
  // Until nothing came while the flush was under way.
  do {
    const bool is_sealed = co_await roller_.seal_closed();
    if (!is_sealed) co_return std::unexpected(fenced() ? StoreError::fenced : StoreError::rolled_back);
    auto flushed = co_await flush();
    if (!flushed.has_value()) co_return std::unexpected(flushed.error());
    co_await committer_.idle();
    if (!state_.ready()) co_return std::unexpected(StoreError::fenced);
  } while (durable_end() != end() || roller_.has_unsealed());
  state_.status = LogStatus::closed;
  auto left = co_await committer_.leave_journal();
  if (!left.has_value()) co_return std::unexpected(StoreError::fenced);
  if (!state_.shared.closes_many || !may_stay_bare()) {
    const io::IoStatus added = co_await add_closing_files(last);
    if (!added.has_value()) co_return std::unexpected(StoreError::fenced);
  }
  // A gap in the active segment is not recorded yet. If this fails, a later start reports the gap as damage.
  if (!state_.settings.cleanup_compact) (void)co_await extents_.save();
  for (const auto& segment : state_.segments) segment->log.close();
  state_.tail.clear();
  co_return Result<void, StoreError>{};
}

io::Task<void> LogStore::abandon() {
  if (!state_.fenced()) state_.status = LogStatus::closed;
  committer_.drop_staged();
  committer_.fail_flushes(StoreError::closed);
  co_await committer_.idle();
  committer_.note_segments_synced();  // nothing needs them any more
  state_.tail.clear();
}

}  // namespace highwater::engine
