// One replica of a partition: its log and its leader or follower state. Used on one core only. The ReplicaManager owns
// the requests; a partition refers to them by ticket.
//
//   append: validate -> assign offsets -> write, in arrival order
//   log progress -> machines/replica -> acknowledgements and high watermark -> parked reads
//
// Kafka: kafka.cluster.Partition and UnifiedLog's append path.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/resume_note.h"
#include "broker/engine/log/storage/log_store.h"
#include "broker/engine/log/storage/opening/open_log.h"
#include "broker/engine/replication/partition/assignment.h"
#include "broker/engine/replication/partition/follower.h"
#include "broker/engine/replication/partition/integrity.h"
#include "broker/engine/replication/partition/outcomes.h"
#include "broker/engine/replication/partition/queries.h"
#include "broker/machines/replica/leader.h"
#include "common/foundation/base/vector_queue.h"
#include "common/protocol/records/batch_validation.h"

namespace highwater::engine {

class LeaderLease;
class Partition;
class SchemaValidator;
class ValidationThread;
struct OffloadedValidation;
struct AcksOneTopic;
struct ValidatedTopic;

// Returns the batch validation rules for a topic's settings.
records::TopicRules rules_of(const configs::TopicSettings& settings, std::uint64_t inflated_max);

// Receives the progress of appends.
class AppendEvents {
 public:
  virtual ~AppendEvents() = default;
  // The append got its offsets or was rejected. After a rejection, on_completed() is not called.
  virtual void on_admitted(replica::TicketId ticket, AppendOutcome&& outcome) = 0;
  // The append was acknowledged or has failed.
  virtual void on_completed(replica::TicketId ticket, ErrorCode error) = 0;
};

// Receives the state changes of partitions.
class PartitionEvents {
 public:
  virtual ~PartitionEvents() = default;
  // A read may have another result or effect now. Parked reads are rechecked at the end of this loop iteration.
  virtual void on_change(Partition& partition) = 0;
  virtual void on_offline(Partition& partition, const std::string& reason) = 0;
  // The replica became leader, in a new epoch or after its log was reopened.
  virtual void on_leading(Partition& partition) = 0;
  virtual void on_not_leading(Partition& partition) = 0;
  // The leader proposes a new ISR. Pass the controller's response to Partition::on_in_sync_answer().
  virtual void on_isr_proposal(Partition& partition, replica::InSyncWish wish) = 0;
  // The leader's log start offset is ahead of this follower's.
  virtual void on_leader_log_start(Partition& partition) = 0;
  // Called for a follower on every assignment, and after its log was reopened or truncated. Also called when a
  // follower fails: Partition::follows() is false from then on, and fetching for it must stop.
  virtual void on_following(Partition& partition) = 0;
  // Whether something compares the end of this log with remote storage (Partition::EndCheck).
  virtual bool checks_end(const Partition& /*partition*/) const { return false; }
  // Asks for that. It must not be done before this returns.
  virtual void on_end_unchecked(Partition& /*partition*/) {}
  // What its resume note has asked for is durable.
  virtual void on_resumed(Partition& /*partition*/) {}
};

struct PartitionCounters {
  std::uint64_t appends = 0;
  std::uint64_t appends_refused = 0;
  std::uint64_t duplicates = 0;
  std::uint64_t batches_rewritten = 0;
  std::uint64_t validations_sliced = 0;
  std::uint64_t validations_offloaded = 0;
};

// One append to one partition.
struct AppendJob {
  Slice records;
  AppendOptions options;
  replica::TicketId ticket = 0;
  WriteRight right = {};
  std::shared_ptr<OffloadedValidation> offloaded = nullptr;  // set by the partition
};

class Partition final : private StoreListener {
 public:
  struct Deps {
    io::Reactor& reactor;
    StoreShared& shared;
    StoreCounters& store_counters;
    PartitionCounters& counters;
    AppendEvents& appends;
    PartitionEvents& events;
    Logger logger;
    const replica::Brokers& brokers;
    Duration lag_max;  // replica.lag.time.max.ms
    LeaderLease& lease;
    SchemaValidator& schemas;
    ValidationThread& validation_thread;
  };
  struct Identity {
    TopicPartition id;
    std::string topic;
    std::string path;           // of its directory
    std::size_t directory = 0;  // number of the log directory
    NodeId self = no_node;
  };
  Partition(Deps deps, Identity identity, const configs::TopicSettings& settings, std::uint64_t inflated_max);
  ~Partition();

  // Opens or creates the log. A failure leaves the partition offline.
  io::Task<Result<OpenReport, OpenFailure>> open(OpenPlan plan, std::optional<Offset> high_watermark);
  // Becomes leader or follower. Stale leader epochs are ignored.
  void assign(const Assignment& assignment);
  // Prepares to truncate a follower's log to `end`, which is validated here. Assignments are ignored until
  // end_truncation(). Warns if committed records are lost (an unclean election), unless the leader has deleted them
  // too.
  enum class LeaderHas : std::uint8_t { other_records, nothing_left };
  ErrorCode begin_truncation(Offset end, LeaderHas leader = LeaderHas::other_records);
  void end_truncation();
  // The log end offset, allowing for a truncation in progress.
  Offset kept_end() const { return std::min(truncating_to_.value_or(store_.end()), store_.end()); }
  void configure(const configs::TopicSettings& settings);
  // Fails all pending and future requests with NOT_LEADER_OR_FOLLOWER.
  void resign();
  // Stops leading without waiting for the metadata. Only if the controller has ended that leader epoch.
  void step_down(Epoch ended);
  // Takes the replica offline permanently.
  void fail(const std::string& reason);
  // As LogStore::close_but_for.
  io::Task<Result<void, StoreError>> close(std::vector<io::NewFile>& last);

  // Follower side (follower.cc). Whether the replica currently follows `leader` in `epoch`.
  bool follows(NodeId leader, Epoch epoch) const;
  NodeId followed_leader() const { return following_.leader; }
  FetchPosition fetch_position() const { return fetch_position(store_.end()); }
  FetchPosition fetch_position(Offset end) const;
  // Whether a fetch from the log end is allowed; a fetch offset acknowledges all records before it.
  bool may_fetch() const;
  // Whether the leader's log start is still to be checkpointed here. Fetches name the old one meanwhile.
  bool is_start_moving() const { return following_.start_moves || start_to_follow().has_value(); }
  // Whether the log has reached the last high watermark received in this epoch.
  bool has_caught_up() const { return following_.has_response && store_.end() >= following_.leaders_high_watermark; }
  bool has_committed_leaders_watermark() const;
  // Records between this log's end and that high watermark.
  Offset follower_lag() const {
    return leads() ? 0 : std::max<Offset>(following_.leaders_high_watermark - store_.end(), 0);
  }
  CopyOutcome copy(ByteView records, const LeaderResponse& answer);
  // Whether the disk has refused the records that follow the log end.
  bool is_copy_refused() const { return following_.refused_at == store_.written_end(); }
  // True once after each such refusal.
  bool take_copy_refusal() { return std::exchange(following_.must_back_off, false); }
  void on_disk_stalled() { notify_waiters(); }
  // Ready when all records below `end` may be acknowledged, when the replica stops following, or its disk stalls.
  io::Future<io::Done> committed(Offset end);
  // The same for the checkpoint of a new log start.
  io::Future<io::Done> start_checkpointed() { return committed(no_offset); }
  // Tells `watch` once: when the committed end moves, a write is refused, the disk stalls or the replica stops
  // following. Replaces an earlier watch.
  void watch_commit(const std::shared_ptr<CommitWatch>& watch);
  // Returns the leader's log start offset if this log should adopt it, and then pauses fetching.
  std::optional<Offset> begin_following_start();
  // Applies the checkpointed start and resumes fetching. Pass no_offset if the checkpoint failed.
  void end_following_start(Offset start);
  // Call after the log was emptied and restarted at `start`.
  void begin_at(Offset start);

  // partition_resume.cc. A leader gives out no offset that remote storage has, or that its resume note excludes.
  enum class EndCheck : std::uint8_t {
    done,      // also if it has copied records of a leader that was checked
    due,       // at the first append
    running,   // appends wait
    resuming,  // it is elected, but does not lead, so its log may be replaced
    blocked,   // it leads, but refuses appends
  };
  EndCheck end_check() const { return end_check_; }
  // Call before the first assignment.
  void set_resume_note(const ResumeNote& note);
  bool has_resume_note() const { return resume_note_.has_value(); }
  bool has_restored_metadata() const { return has_resume_note() && resume_note_->is_metadata_restored; }
  // The lowest offset that a new record may get, if that is above the log end.
  Offset next_offset() const { return next_offset_; }
  // These three are for an elected replica. Call assign() after the last two, so that it leads.
  void begin_resuming();
  void block_appends();
  void pass_end_check(Offset next_offset);

  void append(AppendJob job);
  void forget(replica::TicketId ticket);
  // Acknowledges the acks=1 writes that have waited for the lease.
  void on_lease_renewed();
  // Whether a change of leader could lose an acks=0 or acks=1 write.
  bool has_unreplicated_acks() const { return std::min(acks_one_end_, store_.end()) > high_watermark_; }
  // Whether another replica could take over from this leader without an unclean election.
  bool may_be_replaced() const {
    return leads() && (leader_->in_sync().largest_size() > 1 || !leader_->enough_in_sync());
  }
  // A producer is about to write here in a transaction.
  TransactionResult begin_transaction(const TransactionQuery& query);
  bool has_open_transaction(ProducerId producer, std::int16_t epoch) const;

  // Returns none if this replica is the leader and the caller's epoch matches.
  ErrorCode check_leader(Epoch callers_epoch) const;
  // Like check_leader(), but lets consumers read from a follower.
  ErrorCode check_reader(Epoch callers_epoch, const ReadOptions& options) const;
  // prepare_read() fills in everything except the records. If `readable`, records below `upper` may be read.
  struct ReadBounds {
    Offset upper = 0;
    bool readable = false;
    bool is_remote = false;  // the offset is below the local start
  };
  ReadBounds prepare_read(const ReadPart& part, const ReadOptions& options, ReadOutcome& outcome) const;
  // Records a follower's fetch offset. Call only on arrival: the offset of a parked fetch may be stale.
  void note_fetch(const ReadPart& part, const ReadOptions& options);
  // As replica::Leader::on_repeated_fetch.
  void note_repeated_fetch(NodeId follower, Offset offset, Instant at);
  // Whether the read that gave `outcome` would find nothing new, and have no effect, until the next on_change().
  bool is_idle(const ReadPart& part, const ReadOptions& options, const ReadOutcome& outcome) const;
  // Records the high watermark and log start sent to a follower. A later change completes its fetch at once.
  void note_sent(NodeId follower, const ReadOutcome& outcome);
  bool owes_news(NodeId follower) const;
  // A load from the remote store has ended; rechecks parked reads.
  void on_remote_load() {
    ++remote_loads_;
    events_.on_change(*this);
  }
  std::uint64_t remote_loads() const { return remote_loads_; }
  // The lowest log start offset among live replicas, or -1 if unknown.
  Offset lowest_start() const;
  // ISR maintenance (partition_in_sync.cc). These three do nothing on a follower.
  void note_silence(NodeId follower);
  void check_follower_lag();
  void on_in_sync_answer(Epoch asked_in, const replica::InSyncAnswer& answer);
  void add_aborted(Offset from, Offset upper, ReadOutcome& outcome) const;
  // Like check_leader(), but lets tools ask a follower.
  ErrorCode check_lookup(const OffsetQuery& query) const;
  // A lookup by time finds only records below this offset.
  Offset lookup_limit(const OffsetQuery& query, Isolation isolation) const;
  io::Task<OffsetResult> find_offset(OffsetQuery query, Isolation isolation);
  // Validates a DeleteRecords offset and returns the resulting log start offset.
  Result<Offset, ErrorCode> start_without(Offset before) const;
  // Advances the leader's log start offset. The caller must have checkpointed it.
  ErrorCode move_start(Offset start, DeleteReason reason = DeleteReason::request);
  // The same for retention, on any replica; local retention advances only the local start. Logs the reason for each
  // segment; the caller removes the files.
  io::Task<bool> delete_segments(std::vector<LogStore::Deletable> segments);
  EpochResult find_epoch_end(const EpochQuery& query) const;
  // Appends the next page of producers (rule L1). Returns false when there are no more, or when they do not fit
  // into memory beside those that the request has listed for other partitions.
  bool add_producers(ProducersResult& answer, std::size_t listed_before) const;

  LogStore& store() { return store_; }
  const LogStore& store() const { return store_; }
  const Identity& identity() const { return identity_; }
  Epoch leader_epoch() const { return leader_epoch_; }
  bool leads() const { return leader_.has_value(); }
  const replica::Leader* leader() const { return leader_.has_value() ? &*leader_ : nullptr; }
  bool online() const { return online_; }
  Offset high_watermark() const { return high_watermark_; }
  Offset last_stable_offset() const;
  // A running total of the bytes that `reader` may see. Parked reads compare two values of it.
  std::uint64_t visible_bytes(NodeId reader) const;

  // Maintained by LogCleaner: where its next pass starts, and whether corruption prevents compaction.
  std::optional<Offset> compacted_to;
  bool is_uncleanable = false;

  Integrity integrity;
  // Maintained by the ReplicaManager: the log may lack records, so it follows but neither leads nor serves.
  bool is_suspect = false;
  // Maintained by LogResumer: the remote segments below it have been compared with the log.
  Offset compared_remote_end = 0;
  // Maintained by HostedPartitions: the next checkpoint of high watermarks will look at it.
  bool is_checkpoint_due = false;

  // Maintained by ReadProcessor: the watches of fetches that wait for this partition, and the sessions in which it is
  // idle.
  struct Watch {
    std::uint64_t id;
    std::size_t place;  // among the partitions of that watch
  };
  std::vector<Watch> watches;
  std::vector<ReadSessionId> idle_sessions;
  bool change_pending = false;

 private:
  struct Slow;

  void on_progress() override;
  void on_rolled_back(Offset end) override;
  void on_ready() override;
  void on_fenced(const std::string& reason) override;

  ErrorCode check_append(const AppendJob& job) const;
  void pump();
  void begin(AppendJob& job);
  bool try_finish(AppendJob& job, records::BatchValidation& validation, const records::ProduceTerms& terms);
  bool has_known_schemas(const records::BatchValidation& validation);
  void finish(AppendJob& job, ByteView batch, const records::Verdict& verdict);
  void note_deferred_batch(ProducerId producer);
  bool lacks_memory_for_producer(const log::BatchFacts& batch);
  void admit(const AppendJob& job, MutableBytes batch, const records::Verdict& verdict);
  void refuse(const AppendJob& job, ErrorCode error, std::string message = {});
  void note_acks_one(Offset end);
  void check_lease();
  void stop_leading();
  void follow(NodeId leader);
  void note_copied();
  std::optional<Offset> start_to_follow() const;
  bool may_acknowledge(Offset end) const;
  void notify_waiters();
  void forget_above(Offset end);
  // partition_resume.cc
  void update_end_check(const Assignment& assignment, Epoch former_epoch);
  void begin_end_check();
  void skip_used_offsets();
  void trust_end();
  io::Task<void> remove_resume_note();
  // mirror_append.cc
  void append_mirrored(AppendJob& job);
  log::Followers followers() const {
    return leader_->followers().empty() ? log::Followers::none : log::Followers::some;
  }
  bool skips_marker(const log::BatchFacts& batch) const;
  // slow_append.cc
  records::ProduceTerms terms_of(const AppendJob& job) const;
  void offload(AppendJob& job);
  // False if the loop must validate the batch after all.
  bool continue_offloaded(AppendJob& job);
  io::Task<void> await_offloaded(AppendJob job);
  bool finish_offloaded(AppendJob& job);
  enum class Where : std::uint8_t { loop, worker };
  void start_slowly(AppendJob job, const records::TopicRules& topic_rules, records::ProduceTerms terms);
  io::Task<void> append_slowly(std::shared_ptr<Slow> slow, Where where);
  // False if the process has no memory for the batch's window.
  io::Task<bool> validate_slowly(std::shared_ptr<Slow> slow, Where where);
  // Returns false if the batch must get a retriable error. A rejection is in the verdict.
  io::Task<bool> check_schemas(std::shared_ptr<Slow> slow, Where where);
  void settle();
  Logger partition_logger() const;
  void log_isr_proposal(const replica::InSyncWish& wish) const;
  void note_watermark(Offset high_watermark);
  bool advance_start(Offset start, std::string_view reason);
  Logger segment_logger() const;
  ErrorCode find_latest(Isolation isolation, OffsetResult& answer) const;

  io::Reactor& reactor_;
  PartitionCounters& counters_;
  AppendEvents& appends_;
  PartitionEvents& events_;
  Logger logger_;
  Identity identity_;
  std::string name_;  // "topic-3"
  std::uint64_t inflated_max_;
  records::TopicRules rules_;
  SchemaValidator& schemas_;
  std::shared_ptr<const ValidatedTopic> validated_topic_;  // null without schema validation
  compress::ContextShelf& shelf_;
  ValidationThread& validation_thread_;
  Instant only_first_batches_until_;  // of unknown producers
  LogStore store_;
  const replica::Brokers& brokers_;
  Duration lag_max_;
  LeaderLease& lease_;
  std::shared_ptr<AcksOneTopic> acks_one_;  // null until this leader takes such a write
  Offset acks_one_end_ = 0;
  std::optional<replica::Leader> leader_;
  Following following_;
  Epoch leader_epoch_ = no_epoch;
  bool online_ = false;
  bool failed_ = false;  // permanent, even if set while the log is being opened
  bool resigned_ = false;
  std::optional<ResumeNote> resume_note_;
  EndCheck end_check_ = EndCheck::due;
  Offset next_offset_ = 0;
  Offset high_watermark_ = 0;
  std::optional<Offset> truncating_to_;
  std::uint64_t appended_bytes_ = 0;
  std::uint64_t visible_bytes_ = 0;
  std::uint64_t remote_loads_ = 0;
  struct Appended {
    Offset end;
    std::uint64_t bytes;  // appended so far, this one included
  };
  VectorQueue<Appended> above_watermark_;
  VectorQueue<AppendJob> queue_;
  bool validating_ = false;
  replica::TicketId validating_ticket_ = 0;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
