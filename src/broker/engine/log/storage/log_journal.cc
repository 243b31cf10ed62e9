// The journal's part in a log (docs/decisions/0003): a small write is durable once the journal has it, and the segment
// is synced later.
#include <fmt/format.h>

#include <cstdint>
#include <memory>
#include <utility>

#include "broker/engine/log/storage/disk_budget.h"
#include "broker/engine/log/storage/log_store.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/io/write_back.h"

namespace highwater::engine {

namespace {

// The largest write that a cloud disk counts as one operation. A block of the journal may have to wait for one.
constexpr std::uint64_t write_back_bytes = std::uint64_t{256} << 10;

}  // namespace

void LogStore::use_journal(const TopicPartition& partition) {
  const auto found = shared_.journals.find(directory_.substr(0, directory_.rfind('/')));
  if (found == shared_.journals.end()) return;
  // Logs that grow at the same rate must not all reach a step at once.
  write_back_phase_ = static_cast<std::uint32_t>(crypto::crc32c(as_bytes(directory_)) % write_back_bytes);
  journal_ = std::make_unique<JournaledLog>(found->second, partition, [this] {
    is_sync_requested_ = is_write_back_due_ = true;
    resume_commits();
  });
}

bool LogStore::suits_journal(std::uint64_t bytes) const {
  return bytes < journal_append_bytes_max && !is_large_write(bytes) && !continues_large_writes(bytes);
}

// An entry must continue durable bytes; otherwise a replay would leave a hole before it.
bool LogStore::may_continue_in_journal() const { return durable_end_ == written_end_ || !ahead_.small.empty(); }

// For the batches that were written ahead and the staged ones.
std::optional<LogStore::JournalWrite> LogStore::plan_journal_write() {
  const std::vector<Staged> ahead = std::exchange(ahead_.small, {});
  if (journal_ == nullptr || settings_.durability != configs::Durability::fsync || is_sync_requested_) return {};
  if (is_in_group_) return {};
  if (ahead.empty() && (staged_.empty() || durable_end_ != written_end_)) return {};
  const Segment& active = *segments_.back();
  if ((ahead.empty() ? staged_ : ahead).front().segment != &active || !active.on_disk) return {};
  // A copy of the folder would pass for complete without the journal.
  if (durable_end_ == closed_end_) return {};
  std::uint64_t position = active.written;
  for (const Staged& piece : ahead) position -= piece.length;
  if (!suits_journal(active.size - position) || active.size > UINT32_MAX) return {};
  const auto epoch = admission_.epochs().latest();
  JournalWrite write;
  write.entry = {.partition = {},
                 .segment = active.base,
                 .position = static_cast<std::uint32_t>(position),
                 .leader_epoch = epoch.has_value() ? epoch->epoch : no_epoch,
                 .end = end()};
  write.batches.reserve(ahead.size() + staged_.size());
  for (const Staged& piece : ahead) write.batches.push_back(piece.chunk.part(piece.start, piece.length));
  for (const Staged& piece : staged_) write.batches.push_back(piece.chunk.part(piece.start, piece.length));
  return write;
}

// False if the segment must be synced instead. A write ahead may be under way afterwards.
io::Task<bool> LogStore::commit_to_journal(JournalWrite write) {
  Segment& active = *segments_.back();
  // The log has rolled during the write, and may have left the journal for that.
  if (active.base != write.entry.segment) co_return false;
  const Segment::Pin pin(active);
  const std::uint64_t end_position = active.written;
  const DiskActivity::Operation operation(disk_, DiskActivity::Operation::Kind::sync);
  const Instant started = reactor_.now();
  auto appended = journal_->append(write.entry, std::move(write.batches));
  allow_write_ahead_for_readers();
  const JournalOutcome outcome = co_await std::move(appended);
  ahead_.is_allowed = ahead_.is_small = false;
  if (outcome == JournalOutcome::unavailable) co_return false;
  if (outcome == JournalOutcome::failed) {
    fence(journal_->journal().failure());
    co_return true;
  }
  counters_.sync_latency.record(reactor_.now() - started);
  if (disk_.budget != nullptr) disk_.budget->sync_times().record(started, reactor_.now());
  if (!journaled_from_.has_value()) journaled_from_ = durable_end_;
  durable_end_ = write.entry.end;
  answer_flushes();
  note_committed();
  write_back(active, write.entry.position, end_position);
  co_return true;
}

// Whether the staged batches can be written now, and join the next entry. Under a backlog, the next round takes any
// size.
bool LogStore::has_small_write() const {
  const Segment& active = *segments_.back();
  if (state_ != State::ready || staged_.empty() || staged_.front().segment != &active || !active.on_disk) return false;
  if (ticket_ != nullptr) return true;
  std::uint64_t bytes = active.size - active.written;
  for (const Staged& piece : ahead_.small) bytes += piece.length;
  return suits_journal(bytes);
}

// Journalled bytes go to the segment's blocks step by step, each just after a block of the journal. Left to the
// segment's next sync or to the kernel, they would fill the disk's queue at once, and the journal would wait behind
// them.
void LogStore::write_back(Segment& segment, std::uint64_t from, std::uint64_t to) {
  const std::uint64_t beyond_step = (to + write_back_phase_) % write_back_bytes;
  io::File* const file = segment.log.if_open();
  if (beyond_step >= to - from || file == nullptr) return;
  ++counters_.write_backs;
  file->start_write_back((to - beyond_step) / io::direct_unit * io::direct_unit);
}

// Only between two commits.
bool LogStore::may_sync_in_background() const {
  return is_sync_requested_ && !is_syncing_in_background_ && journaled_from_.has_value() &&
         settings_.durability == configs::Durability::fsync;
}

// Small writes go on through the journal meanwhile.
io::Task<void> LogStore::sync_in_background(Offset covered) {
  io::SyncKind kind = io::SyncKind::data;
  // A slow group would let the journal overflow under a backlog.
  if (std::exchange(is_write_back_due_, false))
    kind = has_disk_backlog() ? io::SyncKind::data_in_group : io::SyncKind::data_in_background;
  const std::uint64_t dirty_bytes = std::min(unsynced_bytes(), write_back_bytes);
  io::IoStatus synced;
  {
    const DiskActivity::Operation operation(disk_, DiskActivity::Operation::Kind::sync);
    synced = co_await sync_segments(kind);
  }
  is_syncing_in_background_ = false;
  if (synced.has_value()) {
    journaled_from_ = durable_end_ > covered ? std::optional(covered) : std::nullopt;
    if (DiskQueue* const queue = disk_queue()) queue->note_written_back(dirty_bytes);
    // A new request may be about later entries.
    if (!is_sync_requested_) journal_->note_request_synced();
  } else {
    fence(fmt::format("syncing {} failed: {}", directory_, io::io_error_text(synced.error())));
  }
  for (io::Promise<io::Done>& waiter : std::exchange(idle_waiters_, {})) waiter.complete({});
}

io::Task<void> LogStore::end_background_sync() {
  for (std::size_t i = 0; i < segments_.size() && is_syncing_in_background_; ++i) {
    io::File* const file = segments_[i]->log.if_open();
    if (file != nullptr && segments_[i]->synced != segments_[i]->written) file->start_write_back(io::whole_file);
  }
  while (is_syncing_in_background_) co_await next_idle_check();
}

void LogStore::note_segments_synced() {
  journaled_from_.reset();
  is_sync_requested_ = is_write_back_due_ = false;
  if (journal_ == nullptr) return;
  journal_->note_synced();
  // A failed journal may lack the release of an earlier log of this partition, so its directory must go offline.
  if (state_ == State::ready && !journal_->journal().failure().empty()) fence(journal_->journal().failure());
}

// Afterwards no replay changes the log's files. A failure fences the log. No other commit may be under way.
io::Task<io::IoStatus> LogStore::leave_journal() {
  if (journal_ == nullptr || !journal_->has_entries()) co_return io::IoStatus{};
  const DiskActivity::Operation operation(disk_, DiskActivity::Operation::Kind::sync);
  auto done = co_await sync_all();
  if (!done.has_value()) {
    fence(fmt::format("syncing {} failed: {}", directory_, io::io_error_text(done.error())));
    co_return done;
  }
  note_segments_synced();
  if (state_ == State::closed && journal_->journal().is_stopping()) co_return done;
  const JournalOutcome outcome = co_await journal_->release();
  if (outcome == JournalOutcome::durable) co_return io::IoStatus{};
  fence(journal_->journal().failure());
  co_return std::unexpected(io::IoError::media);
}

}  // namespace highwater::engine
