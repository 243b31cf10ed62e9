// Takes the appends of one log from its tail to the disk. It carries out the steps of machines/log/commit.h.
//
// Group commit: what is appended while a write is under way leaves with the next one. In fsync durability a small write
// has an entry in the journal, and a large one is followed by its fdatasync; in page-cache durability only flush(),
// flush.messages, flush.ms, a roll and a close sync. While the disk has a backlog, its scheduler (disk_queue.h) decides
// when a write that is not large is made durable, and in which of the two ways.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "broker/engine/log/journal/journal.h"
#include "broker/engine/log/storage/commit/commit_slots.h"
#include "broker/engine/log/storage/commit/tail.h"
#include "broker/engine/log/storage/disk/disk_queue.h"
#include "broker/engine/log/storage/log_state.h"
#include "broker/engine/log/storage/segments/segment.h"
#include "broker/machines/log/commit.h"
#include "common/foundation/base/result.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class LogFailures;
class LogRoller;

class LogCommitter final : private io::TurnEndHook {
 public:
  struct Deps {
    LogState& state;
    LogRoller& roller;
    LogFailures& failures;
    StoreListener& listener;
  };
  explicit LogCommitter(Deps deps);

  void reset(Offset end) { commit_.reset(end); }
  void on_truncated(Offset end) { commit_.on_truncated(end); }

  // The loop and its writes: log_commit.cc.
  void stage(Segment& segment, const Tail::Place& place, Offset end, log::Followers followers);
  void drop_staged() { staged_ = {}; }
  bool wants_commit() const { return commit_.wants_commit(facts()); }
  void resume();
  // Until no commit, sync, sealing or replacement is in progress, and every segment has its file.
  io::Task<void> idle();
  // The same, and nothing is staged.
  io::Task<void> all_written();

  // Syncs of segments: log_sync.cc.
  void request_sync(log::SyncRequest request);
  io::Task<io::IoStatus> sync_segment(Segment& segment, io::SyncKind kind = io::SyncKind::data);
  io::Task<io::IoStatus> sync_before_roll();
  void sync_sealed_later();
  io::Task<void> sync_behind();

  // The journal: log_journal.cc.
  void use_journal(const TopicPartition& partition);
  std::unique_ptr<JournaledLog> take_journal() { return std::move(journal_); }
  io::Task<io::IoStatus> leave_journal();
  void note_segments_synced();
  void on_fenced();

  // Flushes, flush.messages and flush.ms: log_flush.cc.
  io::Future<Result<void, StoreError>> flush();
  void fail_flushes(StoreError error, Offset above = no_offset);
  Offset committed_end() const;

  void leave_round();

 private:
  struct Staged {
    Segment* segment = nullptr;
    Slice chunk;
    std::size_t start = 0;
    std::size_t length = 0;
    Offset end = 0;  // one past its last batch
  };
  struct Pieces {
    std::vector<Staged> list;
    std::uint64_t bytes = 0;
  };
  struct SentEntry {
    Offset segment = 0;  // its base
    std::uint64_t position = 0;
    std::uint64_t end_position = 0;
    Instant sent_at;
    io::Future<JournalOutcome> outcome;
  };
  struct FlushWaiter {
    Offset end;
    io::Promise<Result<void, StoreError>> promise;
  };

  void at_turn_end() override;
  bool syncs_each_write() const;
  bool is_busy() const;
  void report_progress();
  bool wants_segment() const;
  log::CommitFacts facts() const;
  log::CommitStep begin_step(log::CommitStep previous);
  io::Task<void> commit_loop();
  io::Task<void> collect();
  void end_group();
  void keep_staged();
  io::Task<void> write_staged();
  io::Task<io::IoStatus> write_run(std::span<const Staged> run);
  void start_write_ahead();
  io::Task<void> write_ahead();
  io::Future<io::Done> wait_for_write_ahead();
  DiskQueue* disk_queue() const;
  void note_durable();

  io::Task<void> sync_written();
  io::Task<io::IoStatus> sync_all();
  io::Task<io::IoStatus> sync_segments(io::SyncKind kind);
  io::Task<void> sync_sealed();
  void sync_failed(io::IoError error);

  std::uint64_t journal_bytes_max() const;
  SentEntry send_entry();
  io::Task<void> await_entry(SentEntry entry);
  void write_back(Segment& segment, std::uint64_t from, std::uint64_t to);
  io::Task<void> sync_in_background();
  io::Task<void> end_background_sync();

  bool has_too_many_unsynced() const;
  void answer_flushes();
  void schedule_flush();
  io::Task<void> flush_at(Instant due);

  LogState& state_;
  LogRoller& roller_;
  LogFailures& failures_;
  StoreListener& listener_;
  io::Reactor& reactor_;
  CommitSlots& slots_;
  log::Commit& commit_;  // in the state
  Pieces staged_;
  Pieces kept_;  // for the next entry in the journal
  Offset kept_from_ = 0;
  io::Promise<io::Done> write_ahead_ended_;
  std::vector<FlushWaiter> flushes_;
  std::unique_ptr<JournaledLog> journal_;      // null if the log has no journal
  std::unique_ptr<DiskQueue::Ticket> ticket_;  // while the log waits for a round or is in one
  Instant commit_began_;
  Instant flush_timer_ = Instant::never();
  std::uint64_t unreported_bytes_ = 0;            // appended since note_committed()
  std::uint32_t write_back_phase_ = 0;            // bytes
  io::IoError write_error_ = io::IoError::other;  // of the last failed write
  log::Followers followers_ = log::Followers::none;
  bool is_syncing_sealed_ = false;
};

}  // namespace highwater::engine
