// The consumer that the library, the tools and the simulator share: subscription, group membership, positions and
// commits. Background tasks fetch ahead, send heartbeats and commit. Runs on one reactor; the cluster must outlive it.
//
//   consumer.subscribe({.topics = {"orders"}});
//   while (running) {
//     const ConsumerEvent event = co_await consumer.poll(sink, deadline);
//     ...
//   }
//   co_await consumer.close();
//
// A group's assignment changes only within poll(). Kafka: KafkaConsumer.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/consumer/commit_queue.h"
#include "client/consumer/fetch_buffer.h"
#include "client/consumer/fetcher.h"
#include "client/consumer/group_member.h"
#include "client/consumer/read_turn.h"
#include "client/consumer/topic_watch.h"
#include "common/foundation/regex/regex.h"

namespace highwater::client {

struct ConsumerOptions {
  FetchOptions fetch;
  std::optional<GroupOptions> group;  // without topics
  bool auto_commit = true;            // only with a group
  Duration auto_commit_interval = Duration::from_seconds(5);
  Duration call_timeout = Duration::from_seconds(60);  // no retry of a call starts later
  std::size_t poll_records_max = 500;
  // How often to look for added partitions, if more often than the metadata expires.
  std::optional<Duration> topic_check_interval = {};
  // Added to the heartbeat interval while the application has been idle since the last heartbeat: see begin_idle().
  Duration idle_heartbeat_delay = {};
  bool exclude_internal_topics = true;  // from patterns
  // False forbids topic creation for all users of the cluster object, as does a subscription by pattern.
  bool allow_auto_create = true;
  std::optional<std::string> turn = {};  // the name of its ReadTurn, if it takes turns
};

// Either names, or a pattern that whole names must match.
struct TopicSelection {
  std::vector<std::string> topics;
  std::optional<Regex> pattern;
};

struct ConsumerEvent {
  enum class Kind : std::uint8_t {
    none,
    assigned,  // before their first record
    revoked,   // they stay assigned until the next poll, so their offsets can be committed
    lost,      // they may have another owner already
    error,     // retrying will not fix it
    topic,     // only after Consumer::report_topic_events()
  };
  Kind kind = Kind::none;
  GroupPartitions partitions;
  ConsumerError error;
  TopicEvent topic = {};
};

using PartitionOffsets = std::map<GroupPartition, Offset>;

ConsumerError outdated_offset_error(const GroupPartition& partition, Offset offset);

class Consumer final : private CommitQueue::Owner {
 public:
  Consumer(Cluster& cluster, ConsumerOptions options);
  Consumer(const Consumer&) = delete;
  Consumer& operator=(const Consumer&) = delete;

  // Joins the group; without a group, reads all partitions of the topics. Call unsubscribe() before changing either
  // the subscription or the assignment.
  void subscribe(TopicSelection selection);
  void assign(const GroupPartitions& partitions);
  // Waits for pending commits, drops all partitions and leaves the group.
  io::Task<ConsumerResult<void>> unsubscribe();
  // auto_commit(), then unsubscribe().
  io::Task<ConsumerResult<void>> close();
  // Sends the subscription and the assignors' user data again.
  void request_rebalance();
  // Without this, the default of each TopicEvent applies unreported.
  enum class Reporting : std::uint8_t { off, on };
  void report_topic_events(Reporting reporting) { reports_topic_events_ = reporting == Reporting::on; }

  // Delivers records or returns an event, never both. Also returns when only positions advanced, and at the deadline.
  // Calling it marks the records and the event of the previous call as processed.
  io::Task<ConsumerEvent> poll(RecordSink& sink, Instant deadline);
  // The error that is being retried at the moment.
  std::optional<ConsumerError> transient_error() const;

  // The parts of poll(), for a caller on another thread. Only PollScope, begin_idle(), end_idle() and buffer() may be
  // used off the reactor.
  class PollScope {
   public:
    explicit PollScope(Consumer& consumer);
    ~PollScope() { ++*polls_; }
    PollScope(const PollScope&) = delete;
    PollScope& operator=(const PollScope&) = delete;

   private:
    std::atomic<std::uint64_t>* polls_;
  };
  FetchBuffer& buffer() { return buffer_; }
  // `listener` is called whenever FetchBuffer::drain() has something to do, or transient_error() has changed.
  void on_ready(std::move_only_function<void()> listener) { on_ready_ = std::move(listener); }
  void resume_fetching() { fetcher_.wake(); }  // after Drained::made_room
  io::Task<ConsumerEvent> take_event();        // after Drained::has_event
  void acknowledge_event();
  // Instead of acknowledge_event(), after a TopicEvent.
  enum class Decision : std::uint8_t {
    proceed,  // with the default, unless the application has called seek()
    halt,     // the partition keeps its position and gives nothing until seek()
    repeat,   // the event was not handled
  };
  void decide(Decision decision);
  // While the application waits for on_ready(), it counts as polling.
  void begin_idle() { is_idle_ = true; }
  void end_idle();

  // These fail for a partition that is not assigned.
  // Without an id, the offset refers to the topic that the application last heard of.
  ConsumerResult<void> seek(const GroupPartition& partition, Offset offset, Uuid topic_id = {});
  ConsumerResult<void> pause(const GroupPartitions& partitions);
  ConsumerResult<void> resume(const GroupPartitions& partitions);
  // Waits until the position is known.
  io::Task<ConsumerResult<Offset>> position(GroupPartition partition);
  const GroupPartitions& paused() const { return paused_; }

  // The topic that the application's offsets of a partition refer to, and the highest one that can stem from it.
  FetchPosition commit_limit(const GroupPartition& partition) const;
  // The commit proceeds whether or not the future is awaited. Offsets without a topic id are subject to commit_limit().
  io::Future<ConsumerResult<void>> commit(OffsetsToCommit offsets);
  // With ConsumerOptions::auto_commit, commits everything delivered. Always waits for earlier commits.
  io::Task<ConsumerResult<void>> auto_commit();
  // For commits, also in transactions. A member that was expelled keeps its last identity until it has rejoined:
  // coordinators do not fence a commit that names no member.
  MemberIdentity identity() const override;
  // Waits for offsets that are pending in transactions. Omits partitions without a committed offset.
  io::Task<ConsumerResult<PartitionOffsets>> committed(GroupPartitions partitions);
  // Omits partitions without a record that recent.
  io::Task<ConsumerResult<PartitionOffsets>> offsets_for(GroupPartitions partitions, std::int64_t timestamp);
  io::Task<ConsumerResult<std::int32_t>> partition_count(std::string topic);

 private:
  enum class Activity : std::uint8_t { membership, subscription, positions, fetch, commit };

  enum class Stage : std::uint8_t {
    unpositioned,  // waits for its topic and its committed offset
    unverified,    // has a position, and waits for metadata that confirms the topic's id
    fetching,
    announced,  // a TopicEvent follows its buffered records
    deciding,   // the application is handling that event
    halted,
  };
  struct Assigned {
    Stage stage = Stage::unpositioned;
    Instant since;                         // of the last restart()
    std::optional<TopicEvent::Kind> told;  // a condition that lasts, and is not reported again
    Uuid announced_id;                     // of a recreated topic, until the position is in it
  };
  struct Released {
    FetchPosition position;  // the last one
    Instant at;
    std::optional<TopicEvent::Kind> told;
  };

  Instant now() const { return reactor_->now(); }
  io::Future<io::Done> back_off() { return reactor_->sleep_until(now() + options_.fetch.backoff); }
  io::Task<void> fetch_loop();
  void handle_problem(const FetchProblem& problem);
  // A retriable error becomes the activity's transient error, any other an event.
  void report(Activity activity, ErrorAction action, ConsumerError error);
  // After any change to the buffer, the events or the transient errors.
  void publish();

  // consumer_partitions.cc
  ConsumerResult<void> check_assigned(const GroupPartitions& partitions) const;
  void add_partitions(const GroupPartitions& partitions);
  void remove_partitions(const GroupPartitions& partitions);
  // Drops what is buffered, and starts over at the application's position. A dropped event or error arises again.
  void restart(const GroupPartition& partition);
  // The same, unless the partition waits for the application.
  void rewind(const GroupPartition& partition);
  // Takes the step that the topic's state allows.
  void advance(const GroupPartition& partition, Assigned& state);
  void fetch_from(const GroupPartition& partition, FetchPosition position);
  void start_at(const GroupPartition& partition, const CommittedOffset& committed);
  void handle_jump(const PositionJump& jump);
  bool should_tell(const GroupPartition& partition, TopicEvent::Kind kind) const;
  void announce(TopicEvent event);
  void announce_released(const std::string& name, const TopicWatch& topic);
  void queue_notice(TopicEvent event);
  std::int32_t partition_count_of(const std::string& name) const;
  ConsumerEvent begin_decision(TopicEvent event);

  // consumer_topics.cc
  void watch(const std::string& topic);
  void request_topic_check();
  std::vector<std::string> topics_in_use() const;
  io::Task<void> topic_loop(TopicSelection selection);
  std::vector<std::string> matching_topics(const Regex& pattern);
  void select(const std::vector<std::string>& topics);
  // Applies the cluster's metadata.
  void check_topics();
  void report_missing_topics(const TopicSelection& selection);

  // consumer_subscription.cc
  io::Task<void> membership_loop();
  void queue_rebalance(ConsumerEvent::Kind kind, GroupPartitions partitions);
  io::Task<void> wait_for_application();
  io::Task<void> leave_until_polled();
  bool is_polled_in_time();

  // consumer_turns.cc
  void follow_turn();
  io::Task<void> turn_loop();
  std::size_t response_bytes_max() const;

  // consumer_offsets.cc
  io::Task<void> position_loop();
  GroupPartitions partitions_to_position() const;
  void report_lookup_failure(const GroupPartition& partition, const ClientError& cause);
  io::Task<void> auto_commit_loop();
  bool may_retry_commit(const GroupPartition& partition, const MemberIdentity& sent_as) const override;
  bool confirm_deletion(const GroupPartition& partition, const OffsetToCommit& offset) override;
  void on_committed(const GroupPartition& partition, const OffsetToCommit& offset) override;

  io::Reactor* reactor_;
  Cluster* cluster_;
  ConsumerOptions options_;
  ClusterOptions::Creation auto_create_;  // without a pattern
  Fetcher fetcher_;
  FetchBuffer buffer_;
  // The same partitions as in buffer_. Only those in Stage::fetching are in fetcher_, with the id in topics_.
  std::map<GroupPartition, Assigned> assigned_;
  GroupPartitions paused_;
  std::uint64_t assignment_version_ = 0;
  std::unique_ptr<ReadTurn> turn_;  // null unless it takes turns
  ReadTurn::State turn_state_ = ReadTurn::State::none;

  // These last until unsubscribe().
  std::set<std::string> selected_;
  std::map<std::string, TopicWatch> topics_;  // includes all that are selected or assigned
  std::map<GroupPartition, Released> released_;
  std::map<GroupPartition, Offset> old_ends_;  // how far deleted topics had been read
  bool is_check_wanted_ = false;

  bool reports_topic_events_ = false;
  std::vector<TopicEvent> notices_;     // not about an assigned partition; one per kind and partition
  std::optional<TopicEvent> deciding_;  // taken from buffer_
  std::deque<ConsumerEvent> rebalances_;
  std::optional<ConsumerEvent> unacknowledged_;
  std::deque<ConsumerError> errors_;
  std::optional<ConsumerError> fatal_error_;  // returned by every poll until unsubscribe()
  std::map<Activity, ConsumerError> transient_errors_;
  std::optional<ConsumerError> published_error_;  // transient_error() at the last publish()

  std::unique_ptr<GroupMember> member_;
  MemberIdentity last_identity_;
  bool is_stepping_ = false;
  std::atomic<std::uint64_t> polls_ = 0;  // odd during a poll
  std::atomic<bool> is_idle_ = false;
  std::uint64_t polls_seen_ = 0;
  Instant polled_at_;

  // Null without a group. Not the member's connection, which a join may block for minutes.
  std::unique_ptr<GroupCoordinator> coordinator_;
  std::unique_ptr<CommitQueue> commits_;
  std::move_only_function<void()> on_ready_;
  Notifier ready_;    // records, positions or events arrived
  Notifier changed_;  // the assignment or the subscription changed, or an event was acknowledged
  Notifier check_wanted_;
  Notifier turn_changed_;
  std::unique_ptr<io::TaskGroup> subscription_;  // last: their frames use all of the above
  io::TaskGroup tasks_;
};

}  // namespace highwater::client
