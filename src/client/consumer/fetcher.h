// Fetches whole batches of assigned partitions: fetch sessions (KIP-227), offset reset, validation of positions after
// a leader change (KIP-320), checksums, and reading from followers (KIP-392). Runs on one reactor; the cluster must
// outlive it. Kafka: Fetcher, OffsetFetcher.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/consumer/fetched_records.h"
#include "client/consumer/list_offsets.h"
#include "client/consumer/notifier.h"
#include "protocol/messages/fwd.h"

namespace highwater::client {

struct FetchOptions {
  std::int32_t wait_ms_max = 500;
  std::int32_t min_bytes = 1;
  std::int32_t max_bytes = 50 << 20;
  std::int32_t partition_bytes_max = 1 << 20;
  Isolation isolation = Isolation::read_uncommitted;
  enum class Reset : std::uint8_t { earliest, latest, by_duration, none } reset = Reset::earliest;
  std::int64_t reset_duration_ms = 0;
  Duration backoff = Duration::from_ms(100);
  std::string rack;
  bool check_crcs = true;
  bool names_leader_epoch = true;  // false imitates clients before Kafka 2.1, for the simulator
};

// A condition that fetching ran into. The fetcher keeps trying in every case.
struct FetchProblem {
  enum class Kind : std::uint8_t {
    retriable,
    failed,     // will not go away without intervention
    corrupt,    // the batch at `offset` is damaged
    reset,      // the position was out of range and is being reset
    truncated,  // the log diverges at `offset`; the position moves there unless the policy is Reset::none
  };
  Kind kind = Kind::retriable;
  GroupPartition partition;  // an empty topic: the whole request
  ClientError error = {};
  Offset offset = no_offset;
};

struct FetchResult {
  std::vector<FetchedBatches> fetched;
  std::vector<FetchProblem> problems;
  GroupPartitions moved;  // whose position was set by a reset or a truncation
};

class Fetcher {
 public:
  Fetcher(Cluster& cluster, FetchOptions options);
  Fetcher(const Fetcher&) = delete;
  Fetcher& operator=(const Fetcher&) = delete;

  // Fetches from `position`; no_offset applies the reset policy. `epoch` is the leader epoch of the record before it.
  // For an assigned partition this is a seek, which drops what was fetched and ends a pause.
  void assign(std::string topic, std::int32_t partition, Offset position, Epoch epoch = no_epoch);
  void unassign(const std::string& topic, std::int32_t partition);
  Offset position(const std::string& topic, std::int32_t partition) const;
  FetchPosition position(const GroupPartition& partition) const;
  void pause(const std::string& topic, std::int32_t partition);
  void resume(const std::string& topic, std::int32_t partition);

  // One round: looks up leaders and positions, then waits for one fetch from each broker.
  io::Task<FetchResult> poll();
  // Returns whatever arrives first, so that a slow or dead broker does not delay the others.
  // With Work::lookups_only it starts no new fetch.
  enum class Work : std::uint8_t { all, lookups_only };
  io::Task<FetchResult> poll_any(Work work = Work::all);
  // Ends a waiting poll_any().
  void wake() { changed_.notify(); }
  // list_offsets() for one partition, with a metadata refresh where one is due.
  io::Task<ClientResult<Offset>> offset_for(std::string topic, std::int32_t partition, std::int64_t timestamp);

 private:
  struct PartitionState {
    FetchPosition position;
    Epoch validated_in = no_epoch;  // the leader epoch in which the position is known to be valid
    Uuid topic_id;
    // What the fetch session with `requested_from` holds.
    Offset requested_offset = no_offset;
    Epoch requested_epoch = no_epoch;
    NodeId requested_from = no_node;
    std::uint64_t last_served = 0;  // served_ when it last returned records
    bool paused = false;
    NodeId replica = no_node;  // the preferred read replica
    Instant replica_until;
    Instant distrust_until = Instant::never();  // see is_leader_outdated()
  };
  struct Session {
    std::int32_t id = 0;
    std::int32_t epoch = 0;
    std::map<GroupPartition, Uuid> members;
    std::shared_ptr<link::Channel> channel;  // a session is used only on the connection that created it
  };
  using PartitionData = messages::fetch_response_parts::PartitionData;

  Instant now() const { return cluster_->reactor().now(); }
  void start_fetches();
  // no_node if the partition cannot be fetched now.
  NodeId source_of(const GroupPartition& partition, const PartitionState& state) const;
  void report(api::ApiKey api, const GroupPartition& partition, const ClientError& error);
  void report(FetchProblem problem);
  void drop_results(const GroupPartition& partition);

  // fetcher_positions.cc
  // Returns whether any lookup is needed. Those that are due run in `lookups_`.
  bool start_lookups();
  std::vector<std::string> topics_to_refresh() const;
  bool needs_validation(const PartitionState& state, const PartitionLeader& leader) const;
  io::Task<void> refresh_metadata(std::vector<std::string> topics);
  io::Task<void> update_positions(NodeId node, GroupPartitions partitions);
  io::Task<void> reset_positions(GroupPartitions partitions);
  io::Task<void> validate_positions(NodeId node, GroupPartitions partitions);

  // fetcher_requests.cc
  io::Task<void> fetch_from(NodeId node);
  // Returns false after a problem.
  io::Task<bool> exchange(NodeId node);
  void fill_request(messages::FetchRequest& request, NodeId node, Session& session);
  void handle_response(NodeId node, const messages::FetchResponse& response, const Slice& frame);
  void handle_error(const GroupPartition& partition, PartitionState& state, api::ErrorCode code);
  bool is_leader_outdated(PartitionState& state) const;
  // `bytes_before`: of records in earlier partitions of the response.
  void handle_records(const GroupPartition& partition, PartitionState& state, const PartitionData& data,
                      const Slice& frame, std::size_t bytes_before);

  Cluster* cluster_;
  FetchOptions options_;
  std::map<GroupPartition, PartitionState> assigned_;
  std::map<NodeId, Session> sessions_;
  FetchResult results_;
  std::set<NodeId> fetching_;
  std::uint64_t served_ = 0;
  bool metadata_wanted_ = false;
  // When the next lookup may start; never while one is running.
  Instant next_refresh_;
  std::map<NodeId, Instant> next_update_;
  Notifier changed_;
  io::TaskGroup lookups_;  // last: their frames use all of the above
  io::TaskGroup fetches_;
};

}  // namespace highwater::client
