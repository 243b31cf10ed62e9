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
#include <string>
#include <vector>

#include "client/consumer/commit_queue.h"
#include "client/consumer/fetch_buffer.h"
#include "client/consumer/fetcher.h"
#include "client/consumer/group_member.h"
#include "foundation/regex/regex.h"

namespace highwater::client {

struct ConsumerOptions {
  FetchOptions fetch;
  std::optional<GroupOptions> group;  // without topics
  bool auto_commit = true;            // only with a group
  Duration auto_commit_interval = Duration::from_seconds(5);
  Duration call_timeout = Duration::from_seconds(60);  // no retry of a call starts later
  std::size_t poll_records_max = 500;
  bool exclude_internal_topics = true;  // from patterns
  // False forbids topic creation for all users of the cluster object, as does a subscription by pattern.
  bool allow_auto_create = true;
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
  };
  Kind kind = Kind::none;
  GroupPartitions partitions;
  ConsumerError error;
};

using PartitionOffsets = std::map<GroupPartition, Offset>;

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

  // Delivers records or returns an event, never both. Also returns when only positions advanced, and at the deadline.
  // Calling it marks the records and the event of the previous call as processed.
  io::Task<ConsumerEvent> poll(RecordSink& sink, Instant deadline);
  // The error that is being retried at the moment.
  std::optional<ConsumerError> transient_error() const;

  // The parts of poll(), for a caller on another thread. Only PollScope and buffer() may be used off the reactor.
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
  // `listener` is called whenever FetchBuffer::drain() may have something new.
  void on_ready(std::move_only_function<void()> listener) { on_ready_ = std::move(listener); }
  void resume_fetching() { fetcher_.wake(); }  // after Drained::made_room
  io::Task<ConsumerEvent> take_event();        // after Drained::has_event
  void acknowledge_event();

  // These fail for a partition that is not assigned.
  ConsumerResult<void> seek(const GroupPartition& partition, Offset offset);
  ConsumerResult<void> pause(const GroupPartitions& partitions);
  ConsumerResult<void> resume(const GroupPartitions& partitions);
  // Waits until the position is known.
  io::Task<ConsumerResult<Offset>> position(GroupPartition partition);
  const GroupPartitions& paused() const { return paused_; }

  // The commit proceeds whether or not the future is awaited.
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

  Instant now() const { return reactor_->now(); }
  io::Future<io::Done> back_off() { return reactor_->sleep_until(now() + options_.fetch.backoff); }
  io::Task<void> fetch_loop();
  void handle_problem(const FetchProblem& problem);
  ConsumerResult<void> check_assigned(const GroupPartitions& partitions) const;
  void add_partitions(const GroupPartitions& partitions);
  void remove_partitions(const GroupPartitions& partitions);
  void fetch_from(const GroupPartition& partition, FetchPosition position);
  // Drops what is buffered and fetches it again.
  void rewind(const GroupPartition& partition);
  // A retriable error becomes the activity's transient error, any other an event.
  void report(Activity activity, ErrorAction action, ConsumerError error);
  // After any change to the buffer or the events.
  void publish();

  // consumer_subscription.cc
  io::Task<void> subscription_loop(TopicSelection selection);
  std::vector<std::string> matching_topics(const Regex& pattern);
  // Returns whether all of them exist.
  bool apply_topics(const std::vector<std::string>& topics);
  io::Task<void> membership_loop();
  void queue_rebalance(ConsumerEvent::Kind kind, GroupPartitions partitions);
  io::Task<void> wait_for_application();
  io::Task<void> leave_until_polled();
  bool is_polled_in_time();

  // consumer_offsets.cc
  io::Task<void> position_loop();
  void start_at(const GroupPartition& partition, const ClientResult<CommittedOffset>& committed);
  io::Task<void> auto_commit_loop();
  bool may_retry_commit(const GroupPartition& partition, const MemberIdentity& sent_as) const override;
  void on_committed(const GroupPartition& partition, Offset offset) override;

  io::Reactor* reactor_;
  Cluster* cluster_;
  ConsumerOptions options_;
  ClusterOptions::Creation auto_create_;  // without a pattern
  Fetcher fetcher_;
  FetchBuffer buffer_;
  GroupPartitions paused_;
  GroupPartitions unpositioned_;  // waiting for their committed offsets
  std::uint64_t assignment_version_ = 0;

  std::deque<ConsumerEvent> rebalances_;
  std::optional<ConsumerEvent> unacknowledged_;
  std::deque<ConsumerError> errors_;
  std::optional<ConsumerError> fatal_error_;  // returned by every poll until unsubscribe()
  std::map<Activity, ConsumerError> transient_errors_;

  std::unique_ptr<GroupMember> member_;
  MemberIdentity last_identity_;
  bool is_stepping_ = false;
  std::atomic<std::uint64_t> polls_ = 0;  // odd during a poll
  std::uint64_t polls_seen_ = 0;
  Instant polled_at_;

  // Null without a group. Not the member's connection, which a join may block for minutes.
  std::unique_ptr<GroupCoordinator> coordinator_;
  std::unique_ptr<CommitQueue> commits_;
  std::move_only_function<void()> on_ready_;
  Notifier ready_;    // records, positions or events arrived
  Notifier changed_;  // the assignment or the subscription changed, or an event was acknowledged
  std::unique_ptr<io::TaskGroup> subscription_;  // last: their frames use all of the above
  io::TaskGroup tasks_;
};

}  // namespace highwater::client
