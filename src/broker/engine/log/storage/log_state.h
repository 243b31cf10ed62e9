// The state that the parts of one LogStore share, with the queries on it. It does no I/O. The store never hands it out.
// The invariants hold at every suspension once the log is open. Before that, LogLoader may set any field.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/log/storage/commit/tail.h"
#include "broker/engine/log/storage/segments/segment.h"
#include "broker/engine/log/storage/store_events.h"
#include "broker/engine/log/storage/store_shared.h"
#include "broker/machines/log/admission.h"
#include "broker/machines/log/commit.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/result.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::engine {

using SegmentList = std::vector<std::unique_ptr<Segment>>;

enum class LogStatus : std::uint8_t {
  closed,     // before the opening has ended, and after close() or abandon()
  ready,      // the only one that takes appends
  repairing,  // a rollback or a truncation is in progress
  fenced,     // final
};

// What the folder had when the log was opened.
struct LoadedFiles {
  bool is_bare = false;           // no more than the segment at offset 0: no index, snapshot or epochs
  Offset closed_end = no_offset;  // while the segments end here, the folder looks as a clean stop has left it
  Offset snapshot = no_offset;
  std::optional<log::EpochCache> epochs;  // those with records; kept only if the log was closed
};

struct LogState {
  struct Deps {
    io::Reactor& reactor;
    StoreShared& shared;
    StoreCounters& counters;
    Logger logger;
  };
  LogState(Deps deps, std::string own_directory, const configs::TopicSettings& topic_settings,
           io::TaskGroup& own_tasks);

  io::Reactor& reactor;
  StoreShared& shared;
  StoreCounters& counters;
  const Logger logger;
  const std::string directory;
  DiskActivity& disk;    // of the log directory
  io::TaskGroup& tasks;  // destroyed before this state and the parts
  configs::TopicSettings settings;
  LogStatus status = LogStatus::closed;  // LogFailures, LogTruncation, and the store when it closes

  // Sorted by base offset; the last one is active. It is never empty, and the
  // sealed segments come before all others. In each, synced <= written <= size. LogRoller adds at the end. A segment
  // that leaves goes to RetiredSegments or SegmentReplacer, which keep it while it is pinned.
  SegmentList segments;
  // The newest batches. While the log is ready, it has at least those from written_end() to end().
  Tail tail;
  // The log start and end offsets, the leader epochs and the producers. start() <= local_start() <= end().
  log::Admission admission{0, 0};
  // commit.synced_end() <= durable_end() <= written_end() <= end(). Only LogCommitter changes it.
  log::Commit commit;

  // Rises whenever written bytes are truncated, rolled back or repaired, or a transaction index is rebuilt.
  std::uint64_t cuts = 0;
  // Rises whenever a closed segment is replaced or inserted. A search then starts again.
  std::uint64_t replacements = 0;
  // SegmentReplacer. Meanwhile a segment's path may name another file; no segment is removed, and a truncation or
  // close waits.
  bool is_replacing = false;
  // LogStart and TieredLog, one at a time. No replacement begins meanwhile.
  bool is_removing = false;

  // No power cut brings back a segment below it. LogStart raises it, and LogTruncation resets it.
  Offset files_begin = 0;
  // The segments below it were dropped for their remote copies. At most end(). TieredLog and LogTruncation.
  Offset local_floor = 0;
  // See TieredLog::uploaded_end(). A truncation lowers it to the new end.
  std::optional<Offset> uploaded_end;

  // Whoever changes the epochs sets it, and only epoch_checkpoint.h and the closing clear it.
  bool has_unsaved_epochs = false;
  bool has_epochs_file = false;
  bool has_local_start_file = false;  // true if the folder may have one (local_start_file.h)
  LoadedFiles loaded;

  bool ready() const { return status == LogStatus::ready; }
  bool is_closed() const { return status == LogStatus::closed; }
  bool fenced() const { return status == LogStatus::fenced; }
  // Ends the opening or a repair. A fenced log stays fenced.
  void set_ready() { status = fenced() ? LogStatus::fenced : LogStatus::ready; }

  Offset start() const { return admission.log_start(); }
  Offset local_start() const { return std::max(start(), local_floor); }
  Offset end() const { return admission.log_end(); }
  Offset written_end() const { return commit.written_end(); }
  Offset durable_end() const { return commit.durable_end(); }
  // What was read under another version may no longer be in the log.
  std::uint64_t version() const { return (2 * (cuts + replacements)) + (is_replacing ? 1 : 0); }

  bool is_tiered() const { return settings.remote_storage; }
  bool has_local_retention() const { return is_tiered() && !settings.remote_copy_disabled; }
  SegmentRules segment_rules() const;

  // A segment is valid until the next suspension, unless it is pinned.
  Segment* segment_at(Offset offset) const;   // the first one for an offset below it
  Segment* segment_after(Offset base) const;  // null behind the last one
  // The index of segment_after(base). A loop that waits resumes with it, because earlier segments may have gone.
  std::size_t number_after(Offset base) const;
  Offset segment_base_of(Offset offset) const { return segment_at(offset)->base; }
  Offset first_segment_base() const { return segments.front()->base; }
  bool has_segments_below_start() const {
    return segments.size() > 1 && segments[1]->base <= local_start() && segments.front()->sealed;
  }
  // Of a tiered log whose oldest records are only remote.
  bool starts_below_first_segment() const { return start() < first_segment_base(); }
  // A TxnIndexCheck from this offset covers the transactions that began in remote records.
  Offset txn_check_offset() const { return first_segment_base() - (starts_below_first_segment() ? 1 : 0); }
  // The offsets in the segment's file are below this.
  Offset limit_of(const Segment& segment) const;
  // Aborted transactions that overlap [from, upper).
  std::vector<AbortedTxn> aborted_between(Offset from, Offset upper) const;

  // Completes when a commit, a background sync, a sealing or a replacement has ended.
  io::Future<io::Done> next_idle_check();
  void wake_idle_waiters();

 private:
  std::vector<io::Promise<io::Done>> idle_waiters_;
};

}  // namespace highwater::engine
