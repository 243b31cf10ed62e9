// The share consumer (KIP-932) that the library, the tools and the simulator use. Runs on one reactor; the cluster must
// outlive it. Records are fetched only while a poll finds none, because their locks run from the fetch on.
//
//   consumer.subscribe({"jobs"});
//   while (running) {
//     const auto count = co_await consumer.poll(sink, deadline);
//     ... consumer.acknowledge(partition, offset, AcknowledgeType::accept);
//   }
//   co_await consumer.close();
//
// An acknowledgement is sent once, in the session that acquired the record. If it fails, the broker delivers the record
// again. Kafka: ShareConsumerImpl, ShareConsumeRequestManager.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster/group_types.h"
#include "client/share/share_member.h"

namespace highwater::client {

struct ShareDelivery {
  std::int16_t count = 0;  // 1 for the first
  Instant requested;       // when the fetch was sent; the lock began later
  PartitionLeader leader;  // whom it was sent to
};

// Receives the records of a poll. It must not call the consumer.
class ShareSink {
 public:
  // Precedes each run of records from one fetch of one partition.
  virtual void begin(const FetchedBatches& /*source*/) {}
  // Returns false to leave the record for the next poll.
  virtual bool accept(const FetchedBatches& source, const FetchedRecord& record, const ShareDelivery& delivery) = 0;

 protected:
  ~ShareSink() = default;
};

struct AcknowledgementResult {
  GroupPartition partition;
  Acknowledgements acknowledgements;
  ClientResult<void> result;
  NodeId node = no_node;
};

using ShareCommitResults = std::map<GroupPartition, ClientResult<void>>;

class ShareConsumer {
 public:
  ShareConsumer(Cluster& cluster, ShareOptions options);
  ShareConsumer(const ShareConsumer&) = delete;
  ShareConsumer& operator=(const ShareConsumer&) = delete;

  // Joins the group, or changes the subscription.
  void subscribe(std::vector<std::string> topics);
  // Commits like commit_async(), then delivers up to poll_records_max records and returns their number. With explicit
  // acknowledgement it fails while a record of the last poll has none.
  io::Task<ConsumerResult<std::size_t>> poll(ShareSink& sink, Instant deadline);
  // From now on a poll acquires at most `records`, from one broker at a time. For a consumer that will stop at a known
  // count: a record that it acquired and did not take would lose one of its deliveries.
  void limit_acquisition(std::int32_t records);
  // Ends the current poll, or else the next one that would wait.
  void wakeup();

  // For a record of the last poll; the last call before a commit counts. A renewed record is delivered again.
  // Background work never uses what this does, so another thread may call it while no other call is in progress.
  ConsumerResult<void> acknowledge(const GroupPartition& partition, Offset offset, AcknowledgeType type);
  void commit_async();
  // Returns a result for each partition that had something to commit.
  io::Task<ShareCommitResults> commit();
  // `listener` gets the result of every acknowledgement, however it was committed. It must not call the consumer.
  void on_acknowledged(std::move_only_function<void(const AcknowledgementResult&)> listener) {
    on_acknowledged_ = std::move(listener);
  }

  // Commits explicit acknowledgements, releases all other records and leaves the group. Returns the first error of an
  // acknowledgement that was still to be sent. subscribe() may follow.
  io::Task<ConsumerResult<void>> close();

  // As the last response told it.
  std::optional<Duration> lock_timeout() const { return lock_timeout_; }
  // The error that is being retried at the moment.
  std::optional<ConsumerError> transient_error() const;

 private:
  struct Leader;

  // Where records came from, and so where their acknowledgements go.
  struct Origin {
    std::shared_ptr<Leader> leader;
    SharedFetch fetch;
  };

  struct Buffered {
    std::shared_ptr<const Origin> origin;
    std::unique_ptr<AcquiredRecords> records;
  };

  struct Delivery {
    std::shared_ptr<const Origin> origin;
    AcquiredRange range;  // one offset, except for gaps and corrupt batches
    std::optional<AcknowledgeType> type;
  };

  // The acknowledgements of one origin in one commit.
  struct Commit {
    SharedFetch fetch;
    Acknowledgements acknowledgements;
    std::deque<AcquiredRange> renewals;
    std::optional<ClientResult<void>> result;
  };
  using Commits = std::vector<std::shared_ptr<Commit>>;

  struct Leader {
    ShareSession session;
    std::deque<std::shared_ptr<Commit>> commits = {};  // not yet sent
    SharePartitions wanted = {};                       // a poll waits for a fetch of these
    bool is_busy = false;
    bool is_fetching = false;
  };

  Instant now() const { return cluster_->reactor().now(); }
  ConsumerResult<std::size_t> drain(ShareSink& sink);
  // Returns false if the poll is complete.
  bool deliver(const Buffered& buffered, const AcquiredItem& item, ShareSink& sink, std::size_t& count);
  void buffer(const std::shared_ptr<Leader>& leader, Acquisition acquisition);
  // Queues the deliveries that have a type, or with `otherwise` all of them.
  Commits queue_commits(std::optional<AcknowledgeType> otherwise);
  void queue_commit(const std::shared_ptr<Leader>& leader, const std::shared_ptr<Commit>& commit);
  std::optional<AcknowledgeType> implied_type() const;
  io::Task<ShareCommitResults> wait_for(Commits commits, Instant deadline);

  // share_requests.cc
  void request_fetches();
  void start_requests();
  io::Task<void> serve(std::shared_ptr<Leader> leader);
  // Moves commits from the leader's queue into one request, up to the first that repeats an offset.
  static Commits take_commits(Leader& leader, SessionAcknowledgements& acknowledgements);
  // Returns false after a fetch error.
  io::Task<bool> send_next(std::shared_ptr<Leader> leader);
  void finish_commit(const std::shared_ptr<Leader>& leader, Commit& commit, ClientResult<void> result);
  void report_fetch_error(const ClientError& error, std::string attempted);

  Cluster* cluster_;
  ShareOptions options_;
  compress::ContextShelf shelf_;
  Notifier changed_;
  std::unique_ptr<ShareMember> member_;
  std::map<NodeId, std::shared_ptr<Leader>> leaders_;
  std::deque<Buffered> buffered_;
  std::map<GroupPartition, std::map<Offset, Delivery>> delivered_;  // by the last poll, and not yet committed
  std::size_t renewing_ = 0;                                        // commits with renewals and without a result
  bool fetches_in_turns_ = false;                                   // from one broker at a time
  NodeId last_fetched_ = no_node;
  bool is_woken_ = false;
  bool is_closing_ = false;
  std::optional<Duration> lock_timeout_;
  std::optional<ConsumerError> error_;
  std::optional<ConsumerError> transient_error_;
  std::move_only_function<void(const AcknowledgementResult&)> on_acknowledged_;
  io::TaskGroup tasks_;  // last: their frames use all of the above
};

}  // namespace highwater::client
