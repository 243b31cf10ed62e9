// The journal's part in a log (docs/dev/decisions/0003): a small write is durable once the journal has it, and the
// segment is synced later.
#include <cstdint>
#include <memory>
#include <utility>

#include "broker/engine/log/storage/commit/log_committer.h"
#include "broker/engine/log/storage/commit/log_roll.h"
#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/log_failures.h"
#include "broker/engine/log/storage/segments/segment_view.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/io/write_back.h"

namespace highwater::engine {

namespace {

// The largest write that a cloud disk counts as one operation. A block of the journal may have to wait for one.
constexpr std::uint64_t write_back_bytes = std::uint64_t{256} << 10;

}  // namespace

void LogCommitter::use_journal(const TopicPartition& partition) {
  const auto found = state_.shared.journals.find(state_.directory.substr(0, state_.directory.rfind('/')));
  if (found == state_.shared.journals.end()) return;
  // Logs that grow at the same rate must not all reach a step at once.
  write_back_phase_ = static_cast<std::uint32_t>(crypto::crc32c(as_bytes(state_.directory)) % write_back_bytes);
  journal_ =
      std::make_unique<JournaledLog>(found->second, partition, [this] { request_sync(log::SyncRequest::journal); });
}

std::uint64_t LogCommitter::journal_bytes_max() const {
  // A replay raises the recovery point, which must not pass an unsealed segment.
  if (journal_ == nullptr || roller_.has_unsealed() || state_.segments.back()->size > UINT32_MAX) return 0;
  // A copy of the folder would pass for complete without the journal.
  return commit_.durable_end() == state_.loaded.closed_end ? 0 : journal_append_bytes_max;
}

// For the kept and the staged batches, which reach the log's end.
LogCommitter::SentEntry LogCommitter::send_entry() {
  keep_staged();
  const Pieces pieces = std::exchange(kept_, {});
  std::vector<Slice> batches;
  batches.reserve(pieces.list.size());
  for (const Staged& piece : pieces.list) batches.push_back(piece.chunk.part(piece.start, piece.length));
  const Segment& active = *state_.segments.back();
  const auto epoch = state_.admission.epochs().latest();
  const JournalEntry entry{.partition = {},
                           .segment = active.base,
                           .position = static_cast<std::uint32_t>(active.size - pieces.bytes),
                           .leader_epoch = epoch.has_value() ? epoch->epoch : no_epoch,
                           .end = state_.end()};
  HW_CHECK(active.written + staged_.bytes == active.size);
  return {.segment = active.base,
          .position = entry.position,
          .end_position = active.size,
          .sent_at = reactor_.now(),
          .outcome = journal_->append(entry, std::move(batches))};
}

io::Task<void> LogCommitter::await_entry(SentEntry entry) {
  // The log may have rolled during the write, but the segment stays until its successor has a file.
  Segment& segment = *state_.segment_at(entry.segment);
  const Segment::Pin pin(segment);
  const DiskActivity::Operation operation(state_.disk, DiskActivity::Operation::Kind::sync);
  start_write_ahead();
  const JournalOutcome outcome = co_await std::move(entry.outcome);
  if (outcome != JournalOutcome::durable) {
    commit_.end_step();
    if (outcome == JournalOutcome::failed) failures_.fence(journal_->journal().failure());
    co_return;
  }
  if (!commit_.on_journaled()) co_return;
  state_.counters.sync_latency.record(reactor_.now() - entry.sent_at);
  if (state_.disk.budget != nullptr) state_.disk.budget->sync_times().record(entry.sent_at, reactor_.now());
  note_durable();
  write_back(segment, entry.position, entry.end_position);
}

// Journalled bytes go to the segment's blocks step by step, each just after a block of the journal. Left to the
// segment's next sync or to the kernel, they would fill the disk's queue at once, and the journal would wait behind
// them. The same goes for the bytes of a page-cache log.
void LogCommitter::write_back(Segment& segment, std::uint64_t from, std::uint64_t to) {
  const std::uint64_t beyond_step = (to + write_back_phase_) % write_back_bytes;
  io::File* const file = segment.log.if_open();
  if (beyond_step >= to - from || file == nullptr) return;
  ++state_.counters.write_backs;
  file->start_write_back((to - beyond_step) / io::direct_unit * io::direct_unit);
}

io::Task<void> LogCommitter::sync_in_background() {
  io::SyncKind kind = io::SyncKind::data;
  // A slow group would let the journal overflow under a backlog.
  const bool has_backlog = disk_queue() != nullptr && disk_queue()->has_backlog();
  if (commit_.background_sync() == log::SyncRequest::journal)
    kind = has_backlog ? io::SyncKind::data_in_group : io::SyncKind::data_in_background;
  const std::uint64_t dirty_bytes = std::min(SegmentView(state_).unsynced_bytes(), write_back_bytes);
  io::IoStatus synced;
  {
    const DiskActivity::Operation operation(state_.disk, DiskActivity::Operation::Kind::sync);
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
  state_.wake_idle_waiters();
}

io::Task<void> LogCommitter::end_background_sync() {
  for (std::size_t i = 0; i < state_.segments.size() && commit_.is_syncing_in_background(); ++i) {
    io::File* const file = state_.segments[i]->log.if_open();
    if (file != nullptr && state_.segments[i]->synced != state_.segments[i]->written)
      file->start_write_back(io::whole_file);
  }
  while (commit_.is_syncing_in_background()) co_await state_.next_idle_check();
}

void LogCommitter::note_segments_synced() {
  commit_.on_segments_synced();
  if (journal_ == nullptr) return;
  journal_->note_synced();
  // A failed journal may lack the release of an earlier log of this partition, so its directory must go offline.
  if (state_.ready() && !journal_->journal().failure().empty()) failures_.fence(journal_->journal().failure());
}

// Afterwards no replay changes the log's files. A failure fences the log. No other commit may be under way.
io::Task<io::IoStatus> LogCommitter::leave_journal() {
  if (journal_ == nullptr || !journal_->has_entries()) co_return io::IoStatus{};
  const DiskActivity::Operation operation(state_.disk, DiskActivity::Operation::Kind::sync);
  auto done = co_await sync_all();
  if (!done.has_value()) {
    sync_failed(done.error());
    co_return done;
  }
  note_segments_synced();
  if (state_.is_closed() && journal_->journal().is_stopping()) co_return done;
  const JournalOutcome outcome = co_await journal_->release();
  if (outcome == JournalOutcome::durable) co_return io::IoStatus{};
  failures_.fence(journal_->journal().failure());
  co_return std::unexpected(io::IoError::media);
}

void LogCommitter::on_fenced() {
  if (journal_ != nullptr) journal_->note_fenced();
  drop_staged();
  fail_flushes(StoreError::fenced);
}

}  // namespace highwater::engine
