// The journal's part in a log (docs/decisions/0003): a small write is durable once the journal has it, and the segment
// is synced later.
#include <cstdint>
#include <memory>
#include <utility>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/log_store.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/io/write_back.h"

namespace highwater::engine {

namespace {

// The largest write that a cloud disk counts as one operation. A block of the journal may have to wait for one.
constexpr std::uint64_t write_back_bytes = std::uint64_t{256} << 10;

}  // namespace

void LogCommitter::use_journal(const TopicPartition& partition) {
  const auto found = store_.shared_.journals.find(store_.directory_.substr(0, store_.directory_.rfind('/')));
  if (found == store_.shared_.journals.end()) return;
  // Logs that grow at the same rate must not all reach a step at once.
  write_back_phase_ = static_cast<std::uint32_t>(crypto::crc32c(as_bytes(store_.directory_)) % write_back_bytes);
  journal_ =
      std::make_unique<JournaledLog>(found->second, partition, [this] { request_sync(log::SyncRequest::journal); });
}

bool LogCommitter::suits_journal(std::uint64_t bytes) const {
  return bytes < journal_append_bytes_max && !is_large_write(bytes) && !continues_large_writes(bytes);
}

// An entry must continue durable bytes; otherwise a replay would leave a hole before it.
bool LogCommitter::may_continue_in_journal() const {
  return commit_.durable_end() == commit_.written_end() || !ahead_.small.empty();
}

// For the batches that were written ahead and the staged ones.
std::optional<LogCommitter::JournalWrite> LogCommitter::plan_journal_write() {
  const std::vector<Staged> ahead = std::exchange(ahead_.small, {});
  if (journal_ == nullptr || !syncs_each_write() || commit_.is_sync_requested()) return {};
  if (route_ == disk::Route::segment) return {};
  // A replay raises the recovery point, which must not pass an unsealed segment.
  if (store_.roller_.has_unsealed()) return {};
  if (ahead.empty() && (staged_.empty() || commit_.durable_end() != commit_.written_end())) return {};
  const Segment& active = *store_.segments_.back();
  if ((ahead.empty() ? staged_ : ahead).front().segment != &active || !active.on_disk) return {};
  // A copy of the folder would pass for complete without the journal.
  if (commit_.durable_end() == store_.closed_end_) return {};
  std::uint64_t position = active.written;
  for (const Staged& piece : ahead) position -= piece.length;
  if (!suits_journal(active.size - position) || active.size > UINT32_MAX) return {};
  const auto epoch = store_.admission_.epochs().latest();
  JournalWrite write;
  write.entry = {.partition = {},
                 .segment = active.base,
                 .position = static_cast<std::uint32_t>(position),
                 .leader_epoch = epoch.has_value() ? epoch->epoch : no_epoch,
                 .end = store_.end()};
  write.batches.reserve(ahead.size() + staged_.size());
  for (const Staged& piece : ahead) write.batches.push_back(piece.chunk.part(piece.start, piece.length));
  for (const Staged& piece : staged_) write.batches.push_back(piece.chunk.part(piece.start, piece.length));
  return write;
}

// False if the segment must be synced instead. A write ahead may be under way afterwards.
io::Task<bool> LogCommitter::commit_to_journal(JournalWrite write) {
  Segment& active = *store_.segments_.back();
  // The log has rolled during the write, and a replay ignores entries for a closed segment.
  if (active.base != write.entry.segment) co_return false;
  const Segment::Pin pin(active);
  const std::uint64_t end_position = active.written;
  const DiskActivity::Operation operation(store_.disk_, DiskActivity::Operation::Kind::sync);
  const Instant started = reactor_.now();
  HW_CHECK(write.entry.end == commit_.written_end());
  commit_.begin_journaling(ahead_for_readers());
  auto appended = journal_->append(write.entry, std::move(write.batches));
  start_write_ahead();
  const JournalOutcome outcome = co_await std::move(appended);
  if (outcome != JournalOutcome::durable) commit_.end_step();
  if (outcome == JournalOutcome::unavailable) co_return false;
  if (outcome == JournalOutcome::failed) {
    store_.fence(journal_->journal().failure());
    co_return true;
  }
  store_.counters_.sync_latency.record(reactor_.now() - started);
  if (store_.disk_.budget != nullptr) store_.disk_.budget->sync_times().record(started, reactor_.now());
  commit_.on_journaled();
  answer_flushes();
  note_committed();
  write_back(active, write.entry.position, end_position);
  co_return true;
}

// Whether the staged batches can be written now, and join the next entry. Under a backlog, the next round takes any
// size.
bool LogCommitter::has_small_write() const {
  const Segment& active = *store_.segments_.back();
  if (!store_.ready() || staged_.empty() || staged_.front().segment != &active || !active.on_disk) return false;
  if (ticket_ != nullptr) return true;
  std::uint64_t bytes = active.size - active.written;
  for (const Staged& piece : ahead_.small) bytes += piece.length;
  return suits_journal(bytes);
}

// Journalled bytes go to the segment's blocks step by step, each just after a block of the journal. Left to the
// segment's next sync or to the kernel, they would fill the disk's queue at once, and the journal would wait behind
// them. The same goes for the bytes of a page-cache log.
void LogCommitter::write_back(Segment& segment, std::uint64_t from, std::uint64_t to) {
  const std::uint64_t beyond_step = (to + write_back_phase_) % write_back_bytes;
  io::File* const file = segment.log.if_open();
  if (beyond_step >= to - from || file == nullptr) return;
  ++store_.counters_.write_backs;
  file->start_write_back((to - beyond_step) / io::direct_unit * io::direct_unit);
}

bool LogCommitter::may_sync_in_background() const { return syncs_each_write() && commit_.may_sync_in_background(); }

// Small writes go on through the journal meanwhile.
io::Task<void> LogCommitter::sync_in_background(log::SyncRequest request) {
  io::SyncKind kind = io::SyncKind::data;
  // A slow group would let the journal overflow under a backlog.
  if (request == log::SyncRequest::journal)
    kind = has_disk_backlog() ? io::SyncKind::data_in_group : io::SyncKind::data_in_background;
  const std::uint64_t dirty_bytes = std::min(store_.unsynced_bytes(), write_back_bytes);
  io::IoStatus synced;
  {
    const DiskActivity::Operation operation(store_.disk_, DiskActivity::Operation::Kind::sync);
    synced = co_await sync_segments(kind);
  }
  if (synced.has_value()) {
    commit_.on_background_synced();
    if (DiskQueue* const queue = disk_queue()) queue->note_written_back(dirty_bytes);
    // A new request may be about later entries.
    if (!commit_.is_sync_requested()) journal_->note_request_synced();
  } else {
    commit_.on_background_sync_failed();
    sync_failed(synced.error());
  }
  store_.wake_idle_waiters();
}

io::Task<void> LogCommitter::end_background_sync() {
  for (std::size_t i = 0; i < store_.segments_.size() && commit_.is_syncing_in_background(); ++i) {
    io::File* const file = store_.segments_[i]->log.if_open();
    if (file != nullptr && store_.segments_[i]->synced != store_.segments_[i]->written)
      file->start_write_back(io::whole_file);
  }
  while (commit_.is_syncing_in_background()) co_await store_.next_idle_check();
}

void LogCommitter::note_segments_synced() {
  commit_.on_segments_synced();
  if (journal_ == nullptr) return;
  journal_->note_synced();
  // A failed journal may lack the release of an earlier log of this partition, so its directory must go offline.
  if (store_.ready() && !journal_->journal().failure().empty()) store_.fence(journal_->journal().failure());
}

// Afterwards no replay changes the log's files. A failure fences the log. No other commit may be under way.
io::Task<io::IoStatus> LogCommitter::leave_journal() {
  if (journal_ == nullptr || !journal_->has_entries()) co_return io::IoStatus{};
  const DiskActivity::Operation operation(store_.disk_, DiskActivity::Operation::Kind::sync);
  auto done = co_await sync_all();
  if (!done.has_value()) {
    sync_failed(done.error());
    co_return done;
  }
  note_segments_synced();
  if (store_.state_ == LogStore::State::closed && journal_->journal().is_stopping()) co_return done;
  const JournalOutcome outcome = co_await journal_->release();
  if (outcome == JournalOutcome::durable) co_return io::IoStatus{};
  store_.fence(journal_->journal().failure());
  co_return std::unexpected(io::IoError::media);
}

void LogCommitter::on_fenced() {
  if (journal_ != nullptr) journal_->note_fenced();
  staged_.clear();
  fail_flushes(StoreError::fenced);
}

}  // namespace highwater::engine
