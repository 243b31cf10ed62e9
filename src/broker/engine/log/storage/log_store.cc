#include "broker/engine/log/storage/log_store.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/files/replace_latest.h"
#include "broker/engine/log/storage/opening/open_log.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/log/storage/segments/time_index_note.h"
#include "broker/machines/log/producer_snapshot.h"
#include "broker/machines/log/roll.h"
#include "common/foundation/base/check.h"

namespace highwater::engine {

LogStore::LogStore(Deps deps, std::string directory, const configs::TopicSettings& settings, StoreListener& listener)
    : reactor_(deps.reactor),
      shared_(deps.shared),
      counters_(deps.counters),
      logger_(std::move(deps.logger)),
      directory_(std::move(directory)),
      settings_(settings),
      listener_(listener),
      admission_(0, 0),
      tail_(shared_.tails),
      tasks_(deps.reactor.ready()) {}

LogStore::~LogStore() = default;

SegmentRules LogStore::segment_rules() const {
  return {static_cast<std::uint32_t>(settings_.index_interval_bytes),
          static_cast<std::uint32_t>(settings_.segment_index_bytes)};
}

Offset LogStore::segment_base_of(Offset offset) const { return segment_at(offset)->base; }

Offset LogStore::sealed_end() const {
  const auto open = std::ranges::find_if(segments_, [](const auto& segment) { return !segment->sealed; });
  return open == segments_.end() ? end() : (*open)->base;
}

std::uint64_t LogStore::bytes_of_segment(Offset base) const {
  const Segment* segment = segment_at(base);
  return segment->base == base ? segment->size : 0;
}

std::uint64_t LogStore::size_bytes() const {
  std::uint64_t sum = 0;
  for (const auto& segment : segments_) sum += segment->size;
  return sum;
}

std::uint64_t LogStore::unsynced_bytes() const {
  std::uint64_t sum = 0;
  for (auto at = segments_.rbegin(); at != segments_.rend(); ++at) {
    sum += (*at)->written - (*at)->synced;
    if ((*at)->synced != 0) break;  // they are synced in their order
  }
  return sum;
}

std::uint64_t LogStore::unwritten_bytes() const {
  std::uint64_t sum = 0;
  for (auto at = segments_.rbegin(); at != segments_.rend() && (*at)->size != (*at)->written; ++at)
    sum += (*at)->size - (*at)->written;
  return sum;
}

void LogStore::add_segment(Offset base) {
  Segment::Deps deps{shared_.files, shared_.indexes};
  segments_.push_back(std::make_unique<Segment>(deps, directory_, base, reactor_.wall_now()));
  Segment& segment = *segments_.back();
  segment.indexes_are_loaded(Segment::Eviction::never);
  segment.log.set_sync_check([this, &segment](PooledFile::Sync sync) {
    // No sync will come for a log that is fenced or closed, nor for a segment that has left the log.
    if (segment.synced == segment.written || state_ == State::fenced || state_ == State::closed) return true;
    if (segments_.empty() || segment_at(segment.base) != &segment) return true;
    if (sync == PooledFile::Sync::due) committer_.request_sync(log::SyncRequest::idle_file);
    return false;
  });
  const std::int64_t jitter_limit = log::jitter_limit(settings_.segment_jitter_ms, roller_.segment_ms());
  if (jitter_limit > 0) segment.jitter_ms = reactor_.random().between(0, jitter_limit - 1);
}

io::NewFile LogStore::epochs_file() const {
  return {join_path(directory_, epoch_checkpoint_name),
          Slice::copy_of(as_bytes(admission_.epochs().checkpoint_text()))};
}

io::Task<Result<void, StoreError>> LogStore::write_epochs() {
  auto saved = co_await save_epochs();
  if (saved.has_value()) co_return Result<void, StoreError>{};
  if (saved.error() == io::IoError::no_space || saved.error() == io::IoError::too_many_files)
    co_return std::unexpected(StoreError::rolled_back);
  fence(fmt::format("writing the leader epochs of {} failed: {}", directory_, io::io_error_text(saved.error())));
  co_return std::unexpected(StoreError::fenced);
}

io::Task<io::IoStatus> LogStore::save_epochs() {
  if (!epochs_dirty_) co_return io::IoStatus{};
  epochs_dirty_ = false;
  const auto make = [this] { return epochs_file(); };
  auto replaced = co_await replace_latest(shared_.files, directory_, make);
  if (replaced.has_value()) {
    epochs_on_disk_ = true;
  } else {
    epochs_dirty_ = true;
  }
  co_return replaced;
}

void LogStore::report_progress() {
  if (ready()) listener_.on_progress();
}

io::Task<void> LogStore::idle() {
  while (committer_.is_busy() || roller_.is_sealing() || is_replacing()) co_await next_idle_check();
}

// Ready when one of the activities that idle() waits for has ended.
io::Future<io::Done> LogStore::next_idle_check() {
  auto [promise, future] = reactor_.make_future<io::Done>();
  idle_waiters_.push_back(std::move(promise));
  return std::move(future);
}

void LogStore::wake_idle_waiters() {
  for (io::Promise<io::Done>& waiter : std::exchange(idle_waiters_, {})) waiter.complete({});
}

bool LogStore::has_only_new_empty_epochs() const {
  log::EpochCache with_records = admission_.epochs();
  with_records.truncate_from_end(end());
  return loaded_.epochs.has_value() && std::ranges::equal(with_records.entries(), loaded_.epochs->entries());
}

// Without an index, Apache Kafka derives all of these files from the segment, also after a clean stop.
bool LogStore::may_stay_bare() const {
  if (!loaded_.is_bare || cuts_ != 0 || epochs_on_disk_ || segments_.size() != 1 || is_tiered()) return false;
  const Segment& only = *segments_.front();
  return only.base == 0 && start() == 0 && only.size <= bare_log_bytes_max && !only.has_aborted_file();
}

io::Task<void> LogStore::add_closing_files(std::vector<io::NewFile>& last) {
  Segment& active = *segments_.back();
  active.finish_times();
  active.add_indexes(last);
  if (needs_time_index_note(active))
    last.push_back(
        {join_path(directory_, time_index_note_name), Slice::copy_of(as_bytes(time_index_note_text(active)))});
  const bool is_unchanged = end() == loaded_.closed_end && cuts_ == 0;
  if (is_unchanged && shared_.closes_many && has_only_new_empty_epochs()) epochs_dirty_ = false;
  // Kafka expects the file even when it says nothing.
  if (epochs_dirty_ || !epochs_on_disk_) last.push_back(epochs_file());
  if (is_tiered()) last.push_back(TieredLog(*this).file());
  // Of a log that nothing was ever written to Kafka leaves none (ProducerStateManager.takeSnapshot).
  // The one at a local start is there already, or must stay missing (tiered_log.h).
  const bool has_snapshot = is_unchanged && loaded_.snapshot == end();
  if (!has_snapshot && end() > 0 && (end() > local_start() || start() == local_start())) {
    Slice producers = co_await roller_.encode_producers();
    last.push_back({join_path(directory_, offset_file_name(end(), suffix::snapshot)), std::move(producers)});
  }
}

io::Task<Result<void, StoreError>> LogStore::close() {
  std::vector<io::NewFile> last;
  auto closed = co_await close_but_for(last);
  if (!closed.has_value()) co_return closed;
  auto replaced = co_await shared_.files.file_system().replace_files(std::move(last));
  if (!replaced.has_value()) co_return std::unexpected(StoreError::rolled_back);
  co_return closed;
}

io::Task<Result<void, StoreError>> LogStore::close_but_for(std::vector<io::NewFile>& last) {
  co_await idle();
  if (state_ != State::ready)
    co_return std::unexpected(state_ == State::fenced ? StoreError::fenced : StoreError::closed);
  // Until nothing came while the flush was under way.
  do {
    const bool is_sealed = co_await roller_.seal_closed();
    if (!is_sealed) co_return std::unexpected(fenced() ? StoreError::fenced : StoreError::rolled_back);
    auto flushed = co_await flush();
    if (!flushed.has_value()) co_return std::unexpected(flushed.error());
    co_await idle();
    if (state_ != State::ready) co_return std::unexpected(StoreError::fenced);
  } while (durable_end() != end() || roller_.has_unsealed());
  state_ = State::closed;
  auto left = co_await committer_.leave_journal();
  if (!left.has_value()) co_return std::unexpected(StoreError::fenced);
  if (!shared_.closes_many || !may_stay_bare()) co_await add_closing_files(last);
  // A gap in the active segment is not recorded yet. If this fails, a later start reports the gap as damage.
  if (!settings_.cleanup_compact) (void)co_await extents_.save();
  for (const auto& segment : segments_) segment->log.close();
  tail_.clear();
  co_return Result<void, StoreError>{};
}

io::Task<void> LogStore::abandon() {
  if (state_ != State::fenced) state_ = State::closed;
  committer_.drop_staged();
  committer_.fail_flushes(StoreError::closed);
  co_await idle();
  committer_.note_segments_synced();  // nothing needs them any more
  tail_.clear();
}

Segment* LogStore::segment_at(Offset offset) const {
  const auto after = std::ranges::upper_bound(segments_, offset, {}, [](const auto& segment) { return segment->base; });
  return after == segments_.begin() ? segments_.front().get() : (after - 1)->get();
}

std::size_t LogStore::number_after(Offset base) const {
  const auto after = std::ranges::upper_bound(segments_, base, {}, [](const auto& segment) { return segment->base; });
  return static_cast<std::size_t>(after - segments_.begin());
}

Segment* LogStore::segment_after(Offset base) const {
  const auto after = std::ranges::upper_bound(segments_, base, {}, [](const auto& segment) { return segment->base; });
  return after == segments_.end() ? nullptr : after->get();
}

Offset LogStore::limit_of(const Segment& segment) const {
  const Segment* next = segment_after(segment.base);
  return next != nullptr ? next->base : written_end();
}

std::vector<AbortedTxn> LogStore::aborted_between(Offset from, Offset upper) const {
  std::vector<AbortedTxn> found;
  if (from >= upper) return found;
  auto at = std::ranges::upper_bound(segments_, from, {}, [](const auto& segment) { return segment->base; });
  if (at != segments_.begin()) --at;
  for (; at != segments_.end(); ++at)
    if ((*at)->aborted.collect(from, upper, found) == TxnIndex::Search::complete) break;
  return found;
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

void LogStore::retire(std::unique_ptr<Segment> segment, std::vector<std::string>& paths) {
  roller_.on_retired(*segment);
  retired_.add(std::move(segment), paths);
}

// The first leader epoch begins at the log's start, which decides when the two checkpoints of the start disagree.
// Nothing waits for this write, so the epochs stay dirty until it has ended.
io::Task<void> LogStore::record_start() {
  io::NewFile file = epochs_file();
  const auto written = co_await shared_.files.file_system().replace_file(std::move(file.path), file.content);
  if (!written.has_value()) co_return;
  epochs_on_disk_ = true;
  if (as_text(file.content.view()) == admission_.epochs().checkpoint_text()) epochs_dirty_ = false;
}

io::Task<io::IoStatus> LogStore::remove_epochs_file() {
  epochs_on_disk_ = false;
  auto removed = co_await shared_.files.file_system().remove(join_path(directory_, epoch_checkpoint_name));
  if (removed.has_value()) removed = co_await shared_.files.sync_directory(directory_);
  epochs_dirty_ = true;
  co_return removed;
}

}  // namespace highwater::engine
