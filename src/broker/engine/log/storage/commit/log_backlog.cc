// A log on a disk with a backlog (docs/decisions/0025): its writes collect until the scheduler puts them into a round.
#include <memory>
#include <utility>

#include "broker/engine/log/storage/disk/disk_queue.h"
#include "broker/engine/log/storage/log_store.h"

namespace highwater::engine {

// Null for a log that waits for no sync, or has no journal to choose.
DiskQueue* LogCommitter::disk_queue() const {
  return journal_ != nullptr && syncs_each_write() ? store_.disk_.queue.get() : nullptr;
}

bool LogCommitter::has_disk_backlog() const { return disk_queue() != nullptr && disk_queue()->has_backlog(); }

// Appended, and not durable.
std::uint64_t LogCommitter::uncommitted_bytes() const {
  if (!may_continue_in_journal()) return store_.unwritten_bytes() + store_.unsynced_bytes();
  // The pieces of a write that is under way are in both sums.
  std::uint64_t bytes = store_.unwritten_bytes();
  for (const Staged& piece : ahead_.small) bytes += piece.end <= commit_.written_end() ? piece.length : 0;
  return bytes;
}

// A round must not wait for a sync in the background, which may be slow.
bool LogCommitter::needs_round() const {
  return has_disk_backlog() && !commit_.is_syncing_in_background() && store_.segments_.back()->on_disk &&
         disk_queue()->schedules(uncommitted_bytes());
}

// Afterwards no write is under way. The result is that of the writes that ran meanwhile.
io::Task<io::IoStatus> LogCommitter::wait_for_round() {
  const bool may_journal = may_continue_in_journal();
  ticket_ = std::make_unique<DiskQueue::Ticket>(*disk_queue(), uncommitted_bytes());
  auto granted = ticket_->wait();
  commit_.begin_collecting(ahead_for_readers());
  start_write_ahead();
  route_ = co_await std::move(granted);
  commit_.end_step();
  auto written = co_await end_write_ahead();
  if (!may_journal || !written.has_value()) ahead_.small.clear();
  co_return written;
}

void LogCommitter::leave_round() {
  ticket_.reset();
  route_.reset();
}

void LogCommitter::note_committed() {
  const Duration latency = reactor_.now() - std::exchange(commit_began_, reactor_.now());
  const std::uint64_t bytes = std::exchange(unreported_bytes_, 0);
  if (DiskQueue* const queue = disk_queue()) queue->note_durable(bytes, latency);
}

}  // namespace highwater::engine
