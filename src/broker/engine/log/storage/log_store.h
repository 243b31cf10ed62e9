// The files of one log: segments in Kafka's format with their indexes, the leader epoch checkpoint, producer snapshots.
// Executes what machines/log decides. One per log, on the log's core; used by engine/replication/partition for
// partitions and by engine/quorum/metadata_log for the metadata log.
//
//   append() ─► tail (memory) ─► one write per turn and segment ─► written_end ─► journal or fdatasync ─► durable_end
//
// commit/log_committer.h does that. The other jobs have their own classes too, in the folders beside it.
//
// Failures (rule W11):
//   no space   the partial write is cut back, everything above written_end is taken back, also from the Admission; the
//              listener hears it; later appends are tried anew once the state is ready() again
//   any doubt  the log is fenced for the life of the process: no append, no read at or above durable_end
// open_log.h opens and recovers it.
// Files: docs/formats/log.md. Index entries and checkpoints are complete on the disk after a roll and after close();
// between, recovery makes them anew from the active segment.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/journal/journal.h"
#include "broker/engine/log/storage/commit/commit_slots.h"
#include "broker/engine/log/storage/commit/log_committer.h"
#include "broker/engine/log/storage/commit/log_roll.h"
#include "broker/engine/log/storage/commit/tail.h"
#include "broker/engine/log/storage/compaction/log_replace.h"
#include "broker/engine/log/storage/disk/disk_activity.h"
#include "broker/engine/log/storage/disk/disk_queue.h"
#include "broker/engine/log/storage/disk/written_bytes.h"
#include "broker/engine/log/storage/files/leaving_files.h"
#include "broker/engine/log/storage/files/open_files.h"
#include "broker/engine/log/storage/log_truncate.h"
#include "broker/engine/log/storage/retention/log_start.h"
#include "broker/engine/log/storage/retention/segment_expiry.h"
#include "broker/engine/log/storage/segments/segment.h"
#include "broker/engine/log/storage/segments/segment_extents.h"
#include "broker/engine/log/storage/transactions/txn_index_check.h"
#include "broker/machines/log/admission.h"
#include "broker/machines/log/compaction_choice.h"
#include "broker/machines/log/producer_snapshot.h"
#include "broker/machines/log/retention.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/result.h"
#include "common/foundation/compress/context_shelf.h"
#include "common/foundation/metrics/histogram.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::engine {

// What the logs of one core share. Outlives them.
struct StoreShared {
  StoreShared(io::Reactor& reactor, std::size_t open_files, std::size_t tail_bytes, std::size_t index_bytes,
              std::size_t scan_bytes_per_directory = SIZE_MAX)
      : scans(reactor.ready(), scan_bytes_per_directory),
        files(reactor, open_files, &scans),
        files_per_directory(open_files),
        leaving(reactor),
        tails(tail_bytes, std::size_t{1} << 20),
        indexes(index_bytes) {}

  ScanMemory scans;
  OpenFiles files;
  std::size_t files_per_directory;
  std::map<const DiskActivity*, CommitSlots> commits;  // a directory that hangs keeps only its own slots
  std::size_t sealing_logs = 0;
  LeavingFiles leaving;
  TailMemory tails;
  IndexMemory indexes;
  WrittenBytes written;
  DiskActivities disks;
  std::map<std::string, Journal> journals;           // by the path of the log directory; none if they are turned off
  compress::ContextShelf shelf;                      // for batches that are validated or rewritten
  std::int64_t producer_expiration_ms = 86'400'000;  // producer.id.expiration.ms
  std::uint64_t large_write_bytes = 0;               // highwater.large.write.bytes; 0: no write is large
  bool closes_many = false;  // a stop then omits the files that a start can derive; see close_but_for()
};

struct StoreCounters {
  std::uint64_t appended_batches = 0;
  std::uint64_t appended_bytes = 0;
  std::uint64_t writes = 0;
  std::uint64_t write_backs = 0;
  std::uint64_t syncs = 0;
  std::uint64_t group_syncs = 0;  // of those, in a round of the disk's scheduler
  std::uint64_t rolls = 0;
  std::uint64_t reads_from_tail = 0;
  std::uint64_t reads_from_files = 0;
  std::uint64_t checked_bytes = 0;  // for fetches, on the loop
  std::uint64_t checked_runs = 0;   // on the reader threads
  std::uint64_t no_space = 0;
  std::uint64_t fenced = 0;
  metrics::Histogram sync_latency;
};

// What the owner of a log hears. Called from the log's own turn; it must not destroy the log there.
class StoreListener {
 public:
  virtual ~StoreListener() = default;
  // One of the ends moved up.
  virtual void on_progress() = 0;
  // Everything from `end` on is gone. The log takes appends again when on_ready() comes.
  virtual void on_rolled_back(Offset end) = 0;
  virtual void on_ready() = 0;
  virtual void on_fenced(const std::string& reason) = 0;
};

// What the folder had when the log was opened.
struct LoadedFiles {
  bool is_bare = false;           // no more than the segment at offset 0: no index, snapshot or epochs
  Offset closed_end = no_offset;  // while the segments end here, the folder looks as a clean stop has left it
  Offset snapshot = no_offset;
  std::optional<log::EpochCache> epochs;  // those with records; kept only if the log was closed
};

class LogStore final : private StoreControl {
 public:
  struct Deps {
    io::Reactor& reactor;
    StoreShared& shared;
    StoreCounters& counters;
    Logger logger;
  };
  // `directory` is the log's own, `<log.dir>/<topic>-<index>`.
  LogStore(Deps deps, std::string directory, const configs::TopicSettings& settings, StoreListener& listener);
  ~LogStore();

  // Before open_log(), for the log of a partition: small writes are made durable by the journal of its log directory.
  void use_journal(const TopicPartition& partition) { committer_.use_journal(partition); }
  // Likewise. The owner then stores no recovery point but those from claim_recovery_point().
  void seal_in_background() { roller_.seal_in_background(); }

  // What may come next, and the log's producers and epochs. become_leader() and the like go through it; append() calls
  // its apply().
  log::Admission& admission() { return admission_; }
  const log::Admission& admission() const { return admission_; }

  bool ready() const { return state_ == State::ready; }
  bool is_closed() const { return state_ == State::closed; }
  bool fenced() const { return state_ == State::fenced; }

  // One whole batch, stamped, at or above the log's end; only when ready(). The bytes are copied.
  void append(ByteView batch, const log::BatchFacts& facts, log::Followers followers = log::Followers::none);
  // Ready when everything appended so far is durable, whatever the durability setting says.
  io::Future<Result<void, StoreError>> flush() { return committer_.flush(); }
  // With page-cache durability: what was written so far is durable when this is done, and no append waits for it.
  io::Task<void> sync_behind() { return committer_.sync_behind(); }
  // Epochs were changed through admission(): the checkpoint is written with the next roll, recovery point or close.
  void note_epochs_changed() { epochs_dirty_ = true; }
  io::Task<Result<void, StoreError>> write_epochs();

  // The log start offset. Epochs are kept from there on, but only a tiered log can have records below local_start().
  Offset start() const { return admission_.log_start(); }
  Offset local_start() const { return std::max(start(), start_.local_floor()); }
  bool is_tiered() const { return settings_.remote_storage; }
  // The records of this log from start() up to there are in remote storage, so local retention may remove them. Unknown
  // after open_log(), a restart and disabling, until it is set again; a truncation lowers it.
  std::optional<Offset> uploaded_end() const { return start_.uploaded_end(); }
  void set_uploaded_end(std::optional<Offset> end) { start_.set_uploaded_end(end); }
  struct SegmentSpan {
    Offset base = 0;
    Offset end = 0;  // the next segment's base
    std::uint64_t size_bytes = 0;
  };
  // The closed segment that holds max(offset, local_start()), if there is one.
  std::optional<SegmentSpan> closed_segment_at(Offset offset) const;
  struct Backlog {
    std::size_t closed_segments = 0;
    std::uint64_t closed_bytes = 0;
    std::uint64_t active_bytes = 0;
  };
  // Of the segments from that one on. Linear in their number.
  Backlog backlog_from(Offset offset) const;
  // The epoch file was lost: remote records cannot be located, and no remote segment may be deleted for its epochs.
  bool lacks_remote_epochs() const;
  Offset end() const { return admission_.log_end(); }
  Offset written_end() const { return committer_.state().written_end(); }
  Offset durable_end() const { return committer_.state().durable_end(); }
  // Below it the segments themselves are synced.
  Offset synced_end() const { return committer_.state().synced_end(); }
  // What may be checkpointed: at most synced_end(). Later rolls keep it valid (log_roll.h).
  Offset claim_recovery_point() const { return roller_.claim_recovery_point(); }
  // What may be acknowledged: written or durable, as the settings say. It falls back while flush.messages is exceeded.
  Offset committed_end() const { return committer_.committed_end(); }
  Offset first_segment_base() const { return segments_.front()->base; }
  // The same as a power cut would leave it: files that go have their names until that is durable.
  Offset files_begin() const { return std::min(start_.files_begin(), segments_.front()->base); }
  // Base of the segment that holds `offset`.
  Offset segment_base_of(Offset offset) const;
  // Segments that begin below it are closed and whole in their files. Want of space may open the last of them again.
  Offset sealed_end() const;
  // Of the segment that begins there; 0 when none does.
  std::uint64_t bytes_of_segment(Offset base) const;
  std::uint64_t size_bytes() const;
  // In the files, perhaps not on the disk.
  std::uint64_t unsynced_bytes() const;
  // Appended and still only in memory.
  std::uint64_t unwritten_bytes() const;
  std::size_t segment_count() const { return segments_.size(); }
  const std::string& directory() const { return directory_; }
  // Of the log directory that holds this log.
  DiskActivity& disk() const { return disk_; }

  // Only from memory; nothing means that read() must be asked.
  std::optional<LogRead> try_read(const ReadLimits& limits) { return reader_.try_read(limits); }
  // `limits.from` within [local_start, end].
  io::Task<Result<LogRead, StoreError>> read(ReadLimits limits) { return reader_.read(limits); }

  using Found = TimeLookup::Found;
  // The first local record at or after `timestamp`, below `upper`.
  io::Task<Result<std::optional<Found>, StoreError>> find_by_time(std::int64_t timestamp, Offset upper) {
    return times_.find_by_time(timestamp, upper);
  }
  // The first record that has the largest timestamp.
  io::Task<Result<std::optional<Found>, StoreError>> find_largest_time() { return times_.find_largest_time(); }
  // Aborted transactions that touch [from, upper).
  std::vector<AbortedTxn> aborted_between(Offset from, Offset upper) const;
  std::vector<Offset> contradicted_segments() const { return extents_.contradicted(); }
  TxnIndexCheck& txn_index_check() { return txn_index_check_; }

  // Cuts the log so that it ends at `end` (a follower that diverged, a raft log); waits for the file. Nobody appends
  // meanwhile. Below the log's start it begins anew at `end`, as in UnifiedLog.truncateTo; only a negative offset is
  // refused, and one between start and local start. A recovery point above `end` must have left its checkpoint before,
  // durably: a log that ends below it is not opened again.
  io::Task<Result<void, StoreError>> truncate_to(Offset end) { return truncation_.truncate_to(end); }
  // Throws everything away; the log begins anew at `offset`. The same holds.
  io::Task<Result<void, StoreError>> restart_at(Offset offset) { return restart_at(RemoteHistory{offset, offset}); }
  // The same for a tiered log. After a crash it is a prefix of the old log, empty, or the new one.
  io::Task<Result<void, StoreError>> restart_at(RemoteHistory history) {
    return truncation_.restart_at(std::move(history));
  }

  using Leaving = SegmentExpiry::Leaving;
  // Whether retention removes only the local copies of records, and leaves the log start offset alone.
  bool has_local_retention() const { return is_tiered() && !settings_.remote_copy_disabled; }
  // Changes nothing. The last segment found may be the one that the log writes to: then call roll_at() first. It is
  // the only one that can have Fate::awaits_upload.
  io::Task<std::vector<Leaving>> find_leaving(Offset high_watermark) { return expiry_.find_leaving(high_watermark); }
  // The same for the leader of a tiered log that has no uploaded record left: the segments beyond the total retention,
  // which go without an upload (KAFKA-19952). Otherwise nothing, since remote records expire first.
  io::Task<std::vector<Leaving>> find_expired_uploads(Offset high_watermark) {
    return expiry_.find_expired_uploads(high_watermark);
  }
  // A line for each, in the words of Apache Kafka.
  io::Task<void> tell_of(std::vector<Leaving> leaving, Logger to) {
    return expiry_.tell_of(std::move(leaving), std::move(to));
  }
  // A new segment begins there. False when the log does not end there any more, or could not do it.
  io::Task<bool> roll_at(Offset offset) { return roller_.roll_at(offset); }

  // The log begins at `offset`, within [start, end], from now on. What lies below stays in its files for the while.
  Result<void, StoreError> move_start(Offset offset) { return start_.move_start(offset); }
  // Segments that lie wholly below the local start go away after file.delete.delay.ms. The start should be durable
  // before.
  bool has_segments_below_start() const { return start_.has_segments_below_start(); }
  io::Task<void> remove_below_start() { return start_.remove_below_start(); }
  // For when the start cannot be written down: the log begins there because nothing else is left. Then move_start().
  io::Task<bool> drop_files_below(Offset offset) { return start_.drop_files_below(offset); }
  // Both, and the epochs are written down.
  io::Task<Result<void, StoreError>> advance_start(Offset offset) { return start_.advance_start(offset); }

  using Closed = SegmentReplacer::Closed;
  // The segments that nothing is appended to any more, with the timestamps that the rules ask for: of those that reach
  // behind `from`. Nothing when they cannot be read.
  io::Task<std::optional<Closed>> find_closed(log::CompactionRules rules, Offset from) {
    return replacer_.find_closed(rules, from);
  }

  void configure(const configs::TopicSettings& settings) {
    settings_ = settings;
    if (!is_tiered()) set_uploaded_end(std::nullopt);
    committer_.resume();
  }
  const configs::TopicSettings& settings() const { return settings_; }

  // Writes out and syncs everything, ends indexes as Kafka does, leaves a producer snapshot at the end. Nothing may be
  // called afterwards but the destructor.
  io::Task<Result<void, StoreError>> close();
  // The same, but for the small files that end the log: they are added to `last`, and the log is closed cleanly when
  // whoever closes many logs has replaced all of them (FileSystem::replace_files). Only what the disk lacks is added.
  // With StoreShared::closes_many, epochs without records are not, and a small log that has none of the files gets
  // none.
  io::Task<Result<void, StoreError>> close_but_for(std::vector<io::NewFile>& last);
  // Stops using the files without writing to them; for a log whose directory goes away.
  io::Task<void> abandon();
  // After abandon(). Release the log's entries before another log of the partition is created. May be null.
  std::unique_ptr<JournaledLog> take_journal() { return committer_.take_journal(); }

  // For the parts of the store. A segment is valid until the next suspension, unless it is pinned.
  Segment* segment_at(Offset offset) const;
  Segment* segment_after(Offset base) const;  // null behind the last one
  // The offsets in the segment's file are below this.
  Offset limit_of(const Segment& segment) const;
  // Changes whenever written bytes are cut or replaced. What was read before that proves nothing.
  std::uint64_t version() const { return 2 * (cuts_ + replacements()) + (is_replacing() ? 1 : 0); }
  // Number of the first segment behind `base`: segments in front may go while a loop over them waits.
  std::size_t number_after(Offset base) const;
  std::uint64_t cuts() const { return cuts_; }
  std::uint64_t replacements() const { return replacer_.replacements(); }
  bool is_replacing() const { return replacer_.is_replacing(); }
  bool is_removing() const { return start_.is_removing(); }
  SegmentRules segment_rules() const;
  io::Reactor& reactor() const { return reactor_; }
  StoreShared& shared() const { return shared_; }
  StoreCounters& counters() const { return counters_; }
  const Logger& logger() const { return logger_; }
  SegmentList& segments() { return segments_; }
  Tail& tail() { return tail_; }
  LogReader& reader() { return reader_; }
  TimeLookup& times() { return times_; }
  LogStart& log_start() { return start_; }
  LogCommitter& committer() { return committer_; }
  LogRoller& roller() { return roller_; }
  LogTruncation& truncation() { return truncation_; }
  SegmentExpiry& expiry() { return expiry_; }
  SegmentExtents& extents() { return extents_; }
  SegmentReplacer& replacer() { return replacer_; }
  RetiredSegments& retired() { return retired_; }
  LoadedFiles& loaded() { return loaded_; }
  io::TaskGroup& tasks() { return tasks_; }

  // The log takes no appends between the two. The second also ends the opening; a fenced log stays fenced.
  void begin_repair() { state_ = State::repairing; }
  void set_ready() { state_ = fenced() ? State::fenced : State::ready; }
  void on_open_failed() { state_ = State::fenced; }
  void fence(std::string reason) override;
  void note_cut() { ++cuts_; }
  void report_progress();

  void add_segment(Offset base);
  void retire(std::unique_ptr<Segment> segment, std::vector<std::string>& paths) override;
  io::Task<io::IoStatus> write_indexes(Segment& segment) override;
  io::Task<io::IoResult<PooledFile::Use>> use_patiently(PooledFile& file);
  io::Task<void> write_failed(io::IoError error);

  io::Task<void> idle();
  io::Task<void> all_written();
  io::Future<io::Done> next_idle_check();
  void wake_idle_waiters() override;

  io::Task<io::IoStatus> save_epochs();
  bool has_unsaved_epochs() const { return epochs_dirty_; }
  bool has_epochs_file() const override { return epochs_on_disk_; }
  void note_epochs_file() { epochs_on_disk_ = true; }
  io::Task<void> record_start() override;

 private:
  enum class State : std::uint8_t { closed, ready, repairing, fenced };

  io::NewFile epochs_file() const;
  io::Task<io::IoStatus> remove_epochs_file() override;
  void tell_of_no_room(io::IoError error);
  io::Task<void> roll_back();
  bool has_only_new_empty_epochs() const;
  bool may_stay_bare() const;
  io::Task<void> add_closing_files(std::vector<io::NewFile>& last);

  io::Reactor& reactor_;
  StoreShared& shared_;
  StoreCounters& counters_;
  Logger logger_;
  std::string directory_;
  DiskActivity& disk_ = shared_.disks[directory_.substr(0, directory_.rfind('/'))];
  configs::TopicSettings settings_;
  StoreListener& listener_;
  State state_ = State::closed;
  log::Admission admission_;
  SegmentList segments_;
  std::uint64_t cuts_ = 0;  // at the end of the log
  RetiredSegments retired_{*this};
  LogReader reader_{*this, *this, tail_};
  TimeLookup times_{*this, reader_};
  SegmentExpiry expiry_{*this, times_};
  LogStart start_{{*this, *this, segments_, retired_, tail_, tasks_}};
  SegmentReplacer replacer_{{*this, *this, segments_, retired_, tail_, times_, extents_, tasks_}};
  LogTruncation truncation_{*this};
  SegmentExtents extents_{*this};
  TxnIndexCheck txn_index_check_{*this};
  Tail tail_;
  LogCommitter committer_{*this};
  LogRoller roller_{*this};
  Instant no_room_told_at_;              // a full disk refuses every append
  std::uint64_t no_room_held_back_ = 0;  // and not each of them is worth a line
  bool epochs_dirty_ = false;
  bool epochs_on_disk_ = false;
  LoadedFiles loaded_;
  std::vector<io::Promise<io::Done>> idle_waiters_;
  io::TaskGroup tasks_;  // last: frames go before what they refer to
};

}  // namespace highwater::engine
