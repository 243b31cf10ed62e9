// The commit path of one log: how far it is written and durable, and what the disk does for it next.
// engine/log/storage/commit/log_committer.h carries out the steps. Offsets are ends, that is one past the last record.
//
// Appends leave in groups. Each step but the write may be left out:
//
//   collect ─► write ─► journal ─► sync, unless the journal took it ─► end_group
//
// The journal's entry leaves when the write begins, so that the disk works during the copy into the page cache. The
// group is durable only when both have succeeded. A write ahead and a sync in the background may run beside the steps
// that wait.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "common/foundation/base/ids.h"

namespace highwater::log {

// Followers fetch what is written. Without them, fewer and larger writes are cheaper.
enum class Followers : std::uint8_t { none, some };

// Who needs the segments themselves synced, in rising order of priority.
enum class SyncRequest : std::uint8_t {
  none,
  idle_file,  // to close it
  journal,    // to reuse its space
};

// The log's part in a round of the disk's scheduler.
enum class Round : std::uint8_t { none, waiting, to_journal, to_segment };

struct CommitFacts {
  bool is_ready = true;
  bool syncs_each_write = true;
  bool wants_flush = false;  // a caller waits for one, or flush.messages is exceeded
  bool has_file = true;      // the active segment
  bool has_slot = true;      // one of those that limit the logs which write or sync at once
  Followers followers = Followers::none;
  Offset end = 0;
  std::uint64_t staged_bytes = 0;  // appended, and not handed to a write
  // The driver keeps the batches of writes ahead for the next entry, until a write or sync step begins.
  std::uint64_t kept_bytes = 0;
  Offset kept_from = 0;                        // the written end if there are none
  bool is_in_active_segment = true;            // the kept and the staged batches
  std::uint64_t journal_bytes_max = 0;         // an entry is smaller; 0 while the log cannot use a journal
  std::uint64_t large_bytes = UINT64_MAX;      // from here on, a write is worth a sync of its own
  std::uint64_t scheduled_bytes = UINT64_MAX;  // from here on, it waits for a round
  std::uint64_t unsynced_bytes = 0;
};

enum class CommitStep : std::uint8_t {
  finish,
  collect,  // then on_round()
  wait_for_slot,
  write,             // then on_write_ended()
  write_with_entry,  // likewise; it first sends an entry to the journal, and `journal` always follows
  journal,           // awaits that entry; then on_journaled(), or end_step() if the journal has not taken it
  sync,              // then on_synced(), or end_step() if it has failed
  sync_in_background,
  wait_for_write_ahead,
  roll_back,  // after a failed write, whose entry may be durable and must be released
  end_group,
};

enum class WriteResult : std::uint8_t { written, failed };

class Commit {
 public:
  Offset written_end() const { return written_; }
  Offset durable_end() const { return durable_; }
  // From here to the durable end, only the journal has the batches on the disk.
  Offset synced_end() const { return journaled_from_.value_or(durable_); }
  Offset undurable_records() const { return written_ - durable_; }

  // The log was opened or restarted, and its files are synced.
  void reset(Offset end) { written_ = durable_ = end; }
  void on_truncated(Offset end);
  void on_written(Offset end);

  bool is_idle() const { return phase_ == Phase::idle; }
  bool wants_commit(const CommitFacts& facts) const;
  // Begins the step. The previous one must have ended.
  CommitStep next(const CommitFacts& facts);
  void on_round(Round route);
  void on_write_ended(WriteResult result);
  bool needs_durability() const { return needs_durability_; }
  // A roll syncs, which must not overlap another step, and a replay ignores an entry for a closed segment.
  bool may_begin_segment() const { return !is_writing_ahead_ && !has_sent_entry_; }
  // False if the entry's write has failed, so that nothing has become durable.
  bool on_journaled();
  void on_synced();
  void end_step();

  bool is_in_round() const { return round_ != Round::none; }
  void leave_round() { round_ = Round::none; }
  // What the next entry or sync has to make durable.
  std::uint64_t uncommitted_bytes(const CommitFacts& facts) const;

  // Staged batches that are written while a step waits, so that followers can fetch them. Then on_write_ended().
  bool is_waiting() const {
    return phase_ == Phase::collecting || phase_ == Phase::journaling || phase_ == Phase::syncing;
  }
  bool begin_write_ahead(const CommitFacts& facts);
  bool is_writing_ahead() const { return is_writing_ahead_; }

  void request_sync(SyncRequest request) { request_ = std::max(request_, request); }
  bool is_sync_requested() const { return request_ != SyncRequest::none; }
  // The request that it serves.
  SyncRequest background_sync() const { return background_; }
  bool is_syncing_in_background() const { return background_ != SyncRequest::none; }
  void on_background_synced();
  void on_background_sync_failed() { background_ = SyncRequest::none; }
  // Nothing depends on the journal any more.
  void on_segments_synced();
  // Page-cache durability: a sync that no append waited for. The log may have been truncated meanwhile.
  void on_synced_behind(Offset end) { advance_durable(std::min(end, written_)); }

  // flush.ms has passed for everything that is written.
  void on_flush_timer() { overdue_end_ = written_; }
  bool needs_flush_timer() const { return written_ > std::max(durable_, overdue_end_); }

 private:
  // Those that end in -ing have a step under way.
  enum class Phase : std::uint8_t {
    idle,
    new_group,
    collecting,
    collected,
    writing,
    written,
    journaling,
    syncing,
    ended
  };

  CommitStep begin_group(const CommitFacts& facts);
  CommitStep begin_write(const CommitFacts& facts);
  CommitStep make_durable(const CommitFacts& facts);
  CommitStep enter(Phase phase, CommitStep step);
  bool wants_sync(const CommitFacts& facts) const;
  bool suits_journal(const CommitFacts& facts) const;
  void advance_durable(Offset end);

  // synced_end() <= durable_ <= written_, and at most one write is under way.
  Offset written_ = 0;
  Offset durable_ = 0;
  Offset overdue_end_ = 0;
  std::optional<Offset> journaled_from_;
  Offset step_end_ = 0;        // what the write, the entry or the sync covers
  Offset background_end_ = 0;  // likewise, the sync in the background
  Phase phase_ = Phase::idle;
  Round round_ = Round::none;
  SyncRequest request_ = SyncRequest::none;
  SyncRequest background_ = SyncRequest::none;
  bool needs_durability_ = false;  // of this group
  bool has_sent_entry_ = false;    // from write_with_entry until the journal step begins
  bool has_failed_write_ = false;  // until the rollback begins
  bool has_rolled_back_ = false;   // and no batch has been written since
  bool is_writing_ahead_ = false;
  bool was_last_write_large_ = false;
};

}  // namespace highwater::log
