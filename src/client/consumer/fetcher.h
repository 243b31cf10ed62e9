// Fetches whole batches of assigned partitions: fetch sessions (KIP-227), offset reset, validation of positions after
// a leader change (KIP-320), checksums, and reading from followers (KIP-392). Runs on one reactor; the cluster must
// outlive it. Kafka: Fetcher, OffsetFetcher.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/consumer/fetched_records.h"
#include "client/consumer/list_offsets.h"
#include "client/consumer/notifier.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::client {

struct FetchOptions {
  std::int32_t wait_ms_max = 500;
  // If set, the wait grows up to this while fetches stay empty. Such a fetch is interrupted when it is outdated.
  std::optional<std::int32_t> idle_wait_ms_max = {};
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

// A condition that fetching ran into. The fetcher keeps trying, unless a PositionJump says otherwise.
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

// A position that was set by the reset policy or a truncation. It follows the partition's batches in the same result.
struct PositionJump {
  enum class Cause : std::uint8_t { no_position, before_start, beyond_end, diverged };
  Cause cause = Cause::no_position;
  GroupPartition partition;
  Offset offset = no_offset;  // the invalid position; for `diverged`, where the logs diverge
  FetchPosition to = {};      // no_offset with Reset::none: the partition is then unassigned
};

struct FetchResult {
  std::vector<FetchedBatches> fetched;
  std::vector<FetchProblem> problems;
  std::vector<PositionJump> jumps;
  bool has_new_metadata = false;
  bool has_response = false;  // a fetch succeeded, perhaps without naming any partition

  bool empty() const { return fetched.empty() && problems.empty() && jumps.empty(); }
};

class Fetcher {
 public:
  Fetcher(Cluster& cluster, FetchOptions options);
  Fetcher(const Fetcher&) = delete;
  Fetcher& operator=(const Fetcher&) = delete;

  // Fetches from `position`; no_offset applies the reset policy. `epoch` is the leader epoch of the record before it.
  // For an assigned partition this is a seek, which drops what was fetched and ends a pause.
  void assign(std::string topic, std::int32_t partition, Offset position, Epoch epoch = no_epoch);
  // The same with its own reset policy. Nothing is fetched while the topic has another id than the position.
  void assign(const GroupPartition& partition, FetchPosition position, FetchOptions::Reset reset);
  // The same, followed by pause().
  void assign_paused(const GroupPartition& partition, FetchPosition position, FetchOptions::Reset reset);
  void unassign(const std::string& topic, std::int32_t partition);
  Offset position(const std::string& topic, std::int32_t partition) const;
  FetchPosition position(const GroupPartition& partition) const;
  void pause(const std::string& topic, std::int32_t partition);
  void resume(const std::string& topic, std::int32_t partition);

  // For the responses of all brokers together, which may arrive at once. Each may still have one batch of any size.
  void set_total_bytes(std::size_t bytes) { total_bytes_ = bytes; }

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
    FetchOptions::Reset reset = FetchOptions::Reset::none;  // that of the options once records have been fetched
    Offset out_of_range = no_offset;                        // the former position, while a new one is looked up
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
  struct Source {
    std::int32_t empty_fetches = 0;  // in a row
    bool is_fetching = false;
    std::shared_ptr<link::Channel> long_poll;  // set while a fetch waits for longer than wait_ms_max
    bool is_interrupted = false;
  };
  using PartitionData = messages::fetch_response_parts::PartitionData;

  Instant now() const { return cluster_->reactor().now(); }
  void start_fetches();
  // Nothing if the metadata is that of another topic with the same name.
  std::optional<PartitionLeader> leader_of(const GroupPartition& partition, const PartitionState& state) const;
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
  io::Task<void> reset_positions(GroupPartitions partitions, FetchOptions::Reset policy);
  void begin_reset(const GroupPartition& partition, PartitionState& state);
  void jump(PositionJump jump);
  io::Task<void> validate_positions(NodeId node, GroupPartitions partitions);

  // fetcher_requests.cc
  io::Task<void> fetch_from(NodeId node);
  // Returns false after a problem.
  io::Task<bool> exchange(NodeId node);
  std::int32_t wait_ms_for(const Source& source) const;
  void fill_request(messages::FetchRequest& request, NodeId node, Session& session);
  void handle_response(NodeId node, const messages::FetchResponse& response, const Slice& frame);
  void handle_error(const GroupPartition& partition, PartitionState& state, api::ErrorCode code);
  bool is_leader_outdated(PartitionState& state) const;
  // `bytes_before`: of records in earlier partitions of the response.
  void handle_records(const GroupPartition& partition, PartitionState& state, const PartitionData& data,
                      const Slice& frame, std::size_t bytes_before);

  Cluster* cluster_;
  FetchOptions options_;
  std::size_t total_bytes_ = SIZE_MAX;
  std::map<GroupPartition, PartitionState> assigned_;
  std::map<NodeId, Session> sessions_;
  FetchResult results_;
  std::map<NodeId, Source> sources_;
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
