// One log on the disk: segments in Kafka's format with their indexes, the leader epoch checkpoint and producer
// snapshots (docs/dev/formats/log.md). It executes what machines/log decides, on the log's core, for a Partition or the
// MetadataLog. Kafka: UnifiedLog, LocalLog.
//
//   append() ─► tail (memory) ─► one write per turn and segment ─► written_end ─► journal or fdatasync ─► durable_end
//
// The work is done by the parts in the folders beside this file. Each gets the LogState and the other parts that it
// calls, and none knows the store. log_failures.h says what happens after an I/O error.
//
// Index entries and checkpoints are complete on the disk after a roll and after close(). In between, recovery rebuilds
// them from the active segment.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/commit/log_committer.h"
#include "broker/engine/log/storage/commit/log_roll.h"
#include "broker/engine/log/storage/compaction/compaction_pass.h"
#include "broker/engine/log/storage/compaction/log_replace.h"
#include "broker/engine/log/storage/log_failures.h"
#include "broker/engine/log/storage/log_state.h"
#include "broker/engine/log/storage/log_truncate.h"
#include "broker/engine/log/storage/opening/open_log.h"
#include "broker/engine/log/storage/retention/log_start.h"
#include "broker/engine/log/storage/retention/segment_expiry.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/log/storage/segments/segment_editor.h"
#include "broker/engine/log/storage/segments/segment_extents.h"
#include "broker/engine/log/storage/segments/segment_view.h"
#include "broker/engine/log/storage/transactions/txn_index_check.h"

namespace highwater::engine {

class LogStore final {
 public:
  using Deps = LogState::Deps;
  // `directory` is the log's own, `<log.dir>/<topic>-<index>`.
  LogStore(Deps deps, std::string directory, const configs::TopicSettings& settings, StoreListener& listener);
  ~LogStore();

  // -- Opening and closing

  // Before open(), for the log of a partition: small writes are made durable by the journal of its log directory.
  void use_journal(const TopicPartition& partition) { committer_.use_journal(partition); }
  // Likewise. The owner then stores no recovery point but those from claim_recovery_point().
  void seal_in_background() { roller_.seal_in_background(); }
  // Once, before any other use. Creates the directory if it is missing. A refusal names file and position, and nothing
  // is truncated then.
  io::Task<Result<OpenReport, OpenFailure>> open(OpenPlan plan);
  // After open(), for a log whose readers check it: what was loaded is compared with the batches before it is used.
  io::Task<void> distrust_files(OpenPlan plan);
  // Writes and syncs everything, completes the indexes as Kafka does, and takes a producer snapshot at the end. Only
  // the queries and the destructor may be called afterwards.
  io::Task<Result<void, StoreError>> close();
  // The same, but the small files that end the log are only added to `last`. The log is closed cleanly once the caller
  // has written them, together with those of other logs (FileSystem::replace_files). Only what the disk lacks is added.
  // With StoreShared::closes_many, epochs without records are not, and a small log that has none of the files gets
  // none.
  io::Task<Result<void, StoreError>> close_but_for(std::vector<io::NewFile>& last);
  // Stops using the files without writing to them; for a log whose directory is removed.
  io::Task<void> abandon();
  // After abandon(). Release the log's entries before another log of the partition is created. May be null.
  std::unique_ptr<JournaledLog> take_journal() { return committer_.take_journal(); }

  bool ready() const { return state_.ready(); }
  bool fenced() const { return state_.fenced(); }
  void configure(const configs::TopicSettings& settings);
  const configs::TopicSettings& settings() const { return state_.settings; }
  bool is_tiered() const { return state_.is_tiered(); }
  // Of the log directory, which all its logs share.
  DiskActivity& disk() const { return state_.disk; }

  // -- Offsets and segments

  // The log start offset. Epochs are kept from there on, but only a tiered log can have records below local_start().
  Offset start() const { return state_.start(); }
  Offset local_start() const { return state_.local_start(); }
  Offset end() const { return state_.end(); }
  Offset written_end() const { return state_.written_end(); }
  Offset durable_end() const { return state_.durable_end(); }
  // What may be acknowledged: written or durable, as the settings say. It falls back while flush.messages is exceeded.
  Offset committed_end() const { return committer_.committed_end(); }
  // What may be checkpointed: at most SegmentView::synced_end(). Later rolls keep it valid (log_roll.h).
  Offset claim_recovery_point() const { return roller_.claim_recovery_point(); }

  SegmentView segments() const { return SegmentView(state_); }
  Offset first_segment_base() const { return state_.first_segment_base(); }
  // Of the segment that holds `offset`.
  Offset segment_base_of(Offset offset) const { return state_.segment_base_of(offset); }

  // -- Writing

  // One whole batch, stamped, at or above the log's end; only when ready(). The bytes are copied.
  void append(ByteView batch, const log::BatchFacts& facts, log::Followers followers = log::Followers::none);
  // Completes when everything appended so far is durable, whatever the durability setting says.
  io::Future<Result<void, StoreError>> flush() { return committer_.flush(); }
  // With page-cache durability: makes what was written so far durable, and no append waits for it.
  io::Task<void> sync_behind() { return committer_.sync_behind(); }
  // Begins a new segment there and waits for its file. False if the log no longer ends there, or the roll has failed.
  io::Task<bool> roll_at(Offset offset) { return roller_.roll_at(offset); }
  // Begins a new segment at once, unless the active one is empty or the log is not ready. The old one closes shortly.
  void begin_roll();
  // Truncates the log so that it ends at `end`, and waits for the file. Nobody may append meanwhile. Below the log's
  // start it begins anew at `end`, as in UnifiedLog.truncateTo; only a negative offset is refused, and one between
  // start and local start. A recovery point above `end` must have left its checkpoint before, durably: a log that ends
  // below it is not opened again.
  io::Task<Result<void, StoreError>> truncate_to(Offset end) { return truncation_.truncate_to(end); }
  // Deletes everything, under the same conditions; the local log begins anew at `history.end`. After a crash it is a
  // prefix of the old log, empty, or the new one. Kafka: truncateFullyAndStartAt.
  io::Task<Result<void, StoreError>> restart_at(RemoteHistory history) {
    return truncation_.restart_at(std::move(history));
  }

  // -- Leader epochs and producers

  // Decides what may be appended next, and has the epochs and the producers.
  const log::Admission& admission() const { return state_.admission; }
  // After these two, the checkpoint is written with the next roll or close.
  void become_leader(Epoch epoch);
  void replace_epochs(log::EpochCache epochs);
  // log::ProducerTable documents these four.
  void on_high_watermark(Offset high_watermark) { producers().on_high_watermark(high_watermark); }
  void on_leading_after_others(Instant now) { producers().on_leading_after_others(now); }
  void note_marker(ProducerId producer, Instant connection) { producers().note_marker(producer, connection); }
  log::VerificationGuard start_verification(const log::BatchFacts& batch, log::EpochBump bump, WallTime now) {
    return producers().start_verification(batch, bump, now);
  }
  struct ExpiredProducers {
    ProducerId last = 0;  // where the next call continues
    std::size_t checked = 0;
    std::size_t removed = 0;
  };
  // Checks the next producers by id. A pass begins after INT64_MIN, which also expires the verifications.
  ExpiredProducers expire_producers(ProducerId after, std::size_t count_max, std::int64_t expiration_ms);

  // -- Reading

  // Only from memory; nothing means that read() must be asked.
  std::optional<LogRead> try_read(const ReadLimits& limits) { return reader_.try_read(limits); }
  // `limits.from` within [local_start, end].
  io::Task<Result<LogRead, StoreError>> read(ReadLimits limits) { return reader_.read(limits); }
  // For checked reads. The segment is one of this log, and the caller has pinned it.
  io::Task<io::IoStatus> load_indexes(const Segment& segment);
  // See SharedRuns::take().
  io::Task<CheckedRun> take_checked_run(const Segment& segment, ReadLimits limits, BatchRules rules) {
    return segment.runs.take(state_, segment, limits, std::move(rules));
  }
  void count_checked_bytes(std::uint64_t bytes) { state_.counters.checked_bytes += bytes; }

  using Found = TimeLookup::Found;
  // The first local record at or after `timestamp`, below `upper`.
  io::Task<Result<std::optional<Found>, StoreError>> find_by_time(std::int64_t timestamp, Offset upper) {
    return times_.find_by_time(timestamp, upper);
  }
  // The first record that has the largest timestamp.
  io::Task<Result<std::optional<Found>, StoreError>> find_largest_time() { return times_.find_largest_time(); }

  // Aborted transactions that overlap [from, upper). They are reliable only where the indexes have been checked.
  std::vector<AbortedTxn> aborted_between(Offset from, Offset upper) const {
    return state_.aborted_between(from, upper);
  }
  const TxnIndexCheck& txn_index_check() const { return txn_index_check_; }
  // See TxnIndexCheck::check().
  io::Task<TxnIndexCheck::Checked> check_txn_index(Offset from, Instant deadline) {
    return txn_index_check_.check(from, deadline);
  }

  // -- Retention and compaction

  using Deletable = SegmentExpiry::Deletable;
  // Changes nothing. The last segment found may be the active one: then call roll_at() first. It is the only one that
  // can have Fate::awaits_upload.
  io::Task<std::vector<Deletable>> find_deletable(Offset high_watermark) {
    return expiry_.find_deletable(high_watermark);
  }
  // Logs a line for each, in the words of Apache Kafka.
  io::Task<void> log_deletions(std::vector<Deletable> segments, Logger to) {
    return expiry_.log_deletions(std::move(segments), std::move(to));
  }
  // Sets the log start offset, within [start, end]. The records below it stay in their files for now.
  Result<void, StoreError> move_start(Offset offset) { return start_.move_start(offset); }
  // Segments that lie wholly below the local start are deleted after file.delete.delay.ms. The start should be durable
  // before.
  io::Task<void> remove_below_start() { return start_.remove_below_start(); }
  // Both of those, and it writes the epochs.
  io::Task<Result<void, StoreError>> advance_start(Offset offset) { return start_.advance_start(offset); }
  // For when the start cannot be checkpointed: removes the files below it, which has the same effect. Then call
  // move_start().
  io::Task<bool> drop_files_below(Offset offset) { return start_.drop_files_below(offset); }

  using Closed = SegmentReplacer::Closed;
  // The closed segments. Those that reach behind `from` have the timestamps that the rules need. Nothing if they cannot
  // be read.
  io::Task<std::optional<Closed>> find_closed(log::CompactionRules rules, Offset from) {
    return replacer_.find_closed(rules, from);
  }
  CompactionPass compaction_pass(CompactionGuide& guide, const CompactionPass::Terms& terms);

  // -- The operations that only tiered storage, or only repair, needs

  TieredLog& tiered() { return tiered_; }
  const TieredLog& tiered() const { return tiered_; }
  SegmentEditor& editor() { return editor_; }

 private:
  log::ProducerTable& producers() { return state_.admission.mutable_producers(); }
  bool has_only_new_empty_epochs() const;
  bool may_stay_bare() const;
  io::Task<io::IoStatus> add_closing_files(std::vector<io::NewFile>& last);

  StoreListener& listener_;
  LogState state_;
  LogFailures failures_{{state_, committer_, truncation_, retired_, listener_}};
  RetiredSegments retired_{state_};
  LogReader reader_{state_, failures_};
  TimeLookup times_{state_, reader_};
  SegmentExpiry expiry_{state_, reader_, times_};
  SegmentExtents extents_{state_};
  LogStart start_{{state_, retired_, txn_index_check_, failures_}};
  SegmentReplacer replacer_{{state_, retired_, times_, extents_, failures_}};
  LogTruncation truncation_{{state_, committer_, roller_, reader_, times_, retired_, txn_index_check_, failures_}};
  TxnIndexCheck txn_index_check_{state_, replacer_, tiered_};
  TieredLog tiered_{{state_, committer_, reader_, times_, expiry_, txn_index_check_}};
  SegmentEditor editor_{{state_, replacer_, extents_, txn_index_check_, failures_}};
  LogCommitter committer_{{state_, roller_, failures_, listener_}};
  LogRoller roller_{state_, committer_, extents_, failures_};
  io::TaskGroup tasks_;  // last: frames are destroyed before what they refer to
};

}  // namespace highwater::engine
