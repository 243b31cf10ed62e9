// The commit path of one log: how far it is written and durable, and which disk operation it waits for.
// engine/log/storage/commit/log_committer.h drives it. Offsets are ends, that is one past the last record.
//
//   Idle ─► Choosing ─► Idle
//            ▲    └─► Collecting, Writing, Journaling or Syncing ─┐
//            └────────────────────────────────────────────────────┘
//
// A write ahead and a sync in the background may run beside these steps.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <variant>

#include "common/foundation/base/ids.h"

namespace highwater::log {

// Which appends may be written while a step waits for the disk.
enum class WriteAhead : std::uint8_t { none, small, large };

// Who needs the segments themselves synced, in rising order of priority.
enum class SyncRequest : std::uint8_t {
  none,
  idle_file,  // to close it
  journal,    // to reuse its space
};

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
  void on_written(Offset end) { written_ = std::max(written_, end); }

  bool is_idle() const { return std::holds_alternative<Idle>(step_); }
  void begin();
  void finish();
  // The steps. An entry in the journal and a sync cover what is written when they begin.
  void begin_collecting(WriteAhead ahead) { enter(Collecting{ahead}); }
  void begin_writing();
  void begin_journaling(WriteAhead ahead) { enter(Journaling{written_, ahead}); }
  void begin_syncing(WriteAhead ahead) { enter(Syncing{written_, ahead}); }
  void on_journaled();
  void on_synced();
  // Ends any step without making anything durable.
  void end_step();

  // What may begin now.
  WriteAhead allowed_ahead() const;
  bool is_writing_ahead() const { return is_writing_ahead_; }
  void begin_write_ahead();
  void end_write_ahead() { is_writing_ahead_ = false; }

  void request_sync(SyncRequest request) { request_ = std::max(request_, request); }
  bool is_sync_requested() const { return request_ != SyncRequest::none; }
  bool may_sync_in_background() const;
  bool is_syncing_in_background() const { return background_end_.has_value(); }
  // Returns the request that it serves.
  SyncRequest begin_background_sync();
  void on_background_synced();
  void on_background_sync_failed() { background_end_.reset(); }
  // Nothing depends on the journal any more.
  void on_segments_synced();
  // Page-cache durability: a sync that no append waited for. The log may have been truncated meanwhile.
  void on_synced_behind(Offset end) { advance_durable(std::min(end, written_)); }

  // flush.ms has passed for everything that is written.
  void on_flush_timer() { overdue_end_ = written_; }
  bool is_flush_overdue() const { return durable_ < std::min(overdue_end_, written_); }
  bool needs_flush_timer() const { return written_ > std::max(durable_, overdue_end_); }

 private:
  struct Idle {};
  struct Choosing {};
  struct Collecting {  // waits for a round of the disk's scheduler
    WriteAhead ahead;
  };
  struct Writing {};
  struct Journaling {
    Offset end;
    WriteAhead ahead;
  };
  struct Syncing {
    Offset end;
    WriteAhead ahead;
  };
  using Step = std::variant<Idle, Choosing, Collecting, Writing, Journaling, Syncing>;

  void enter(Step step);
  void advance_durable(Offset end);

  Step step_;
  Offset written_ = 0;
  Offset durable_ = 0;
  Offset overdue_end_ = 0;
  std::optional<Offset> journaled_from_;
  std::optional<Offset> background_end_;  // what the sync in the background covers
  SyncRequest request_ = SyncRequest::none;
  bool is_writing_ahead_ = false;
};

}  // namespace highwater::log
