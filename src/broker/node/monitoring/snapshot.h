// The values that one scrape has copied from the cores. They are read at slightly different times.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/log/journal/journal.h"
#include "broker/engine/quorum/quorum_metrics.h"
#include "broker/engine/remote/reads/read_counters.h"
#include "broker/engine/remote/tiering/partition_stats.h"
#include "broker/engine/share/share_metrics.h"
#include "broker/node/disk_reserves.h"
#include "broker/recovery/repair/options.h"
#include "broker/server/network/server_metrics.h"
#include "common/io/memory_pool.h"
#include "common/protocol/api/unread.h"

namespace highwater::node::monitoring {

struct ReplicaSample {
  TopicPartition id;
  bool leads = false;
  std::int32_t min_isr = 1;
  Offset start = 0;
  Offset high_watermark = 0;
  Offset end = 0;
  std::uint64_t bytes = 0;
  std::size_t segments = 0;
  Offset last_stable = 0;
  std::size_t producer_ids = 0;
  std::optional<std::int64_t> open_transaction_timestamp;  // of the last write of the oldest one
};

struct CleanerSample {
  double dirty_ratio_max = 0;
  Duration since_search_max;
  Duration pass_max;
  std::uint64_t passes = 0;
  std::map<std::string, std::size_t> uncleanable;  // by log directory
};

struct GroupSample {
  struct Topic {
    std::string name;
    // By partition. A group that subscribes has no_offset for those without a commit.
    std::vector<std::pair<std::int32_t, Offset>> committed;
  };
  std::string id;
  std::size_t members = 0;
  std::vector<Topic> topics;
  api::unread::GroupKind kind = api::unread::GroupKind::subscribed;
};

struct SharePartitionEntry {
  std::string group;
  TopicPartition partition;
  engine::SharePartitionSample sample;
};

struct ListenerSample : server::ListenerCounters {
  std::size_t connections = 0;
  std::map<std::pair<std::string, std::string>, std::size_t> software;  // connections by name and version
};

struct PartitionChanges {
  std::uint64_t isr_shrinks = 0;
  std::uint64_t isr_expands = 0;
  std::uint64_t unclean_elections = 0;
  std::map<NodeId, std::uint64_t> fencings;  // without a clean stop, of the registered brokers
};

struct SchemaSample {
  std::uint64_t rejected_records = 0;
  std::uint64_t deferred_batches = 0;
  std::uint64_t lookups = 0;
  std::uint64_t failed_lookups = 0;
  std::uint64_t cache_entries = 0;
};

struct TieringSample {
  void add_core(const engine::TieringCounters& core);
  void add_core(const engine::RemoteReadCounters& core);
  void add_replica(const Uuid& topic_id, const engine::TieredPartitionStats& replica, Instant now);

  // Sizes and lags are those of led partitions, so that sums over all brokers are right.
  engine::TieredPartitionStats all_topics;
  std::map<Uuid, engine::TieredPartitionStats> topics;
  engine::TieringCounters counters;
  engine::RemoteReadCounters reads;
  std::uint64_t rebuilds = 0;
  std::uint64_t rebuild_errors = 0;
  std::uint64_t cached_bytes = 0;
  std::uint64_t downloaded_bytes = 0;
  std::size_t loading_replicas = 0;
  std::size_t partitions_with_gaps = 0;
  std::uint64_t missing_segments = 0;
  std::uint64_t foreign_segments = 0;
  std::size_t replicas_without_objects = 0;
  std::size_t replicas_keeping_segments = 0;
  Duration longest_failure;
};

// no_offset if the leader did not respond. The start is read only where a group has not reached the end.
struct LogRange {
  Offset start = no_offset;
  Offset end = no_offset;  // the high watermark
  Offset lowest_commit = INT64_MAX;
};
using EndOffsets = std::map<TopicPartition, LogRange>;

struct Snapshot {
  metadata::ImageHandle image;
  engine::QuorumMetrics quorum;
  PartitionChanges changes;
  std::vector<double> core_cpu_seconds;
  std::uint64_t core_messages = 0;
  std::map<std::string, io::MemoryUse> memory;  // by part

  std::map<server::RequestKind, server::RequestTimes> requests;
  std::map<std::pair<std::int16_t, api::ErrorCode>, std::uint64_t> errors;
  std::map<std::string, ListenerSample> listeners;
  std::size_t queued_requests = 0;
  std::size_t queued_responses = 0;
  std::size_t fetch_sessions = 0;
  std::uint64_t fetch_session_evictions = 0;

  server::TopicTraffic all_topics;
  std::map<Uuid, server::TopicTraffic> topics;
  std::uint64_t replication_bytes_in = 0;
  std::uint64_t replication_bytes_out = 0;

  std::deque<ReplicaSample> replicas;  // a vector would be reallocated on a core
  std::size_t offline_replicas = 0;
  std::size_t unchecked_replicas = 0;  // that the start has left closed
  Offset follower_lag_max = 0;
  std::uint64_t set_asides = 0;
  std::uint64_t set_aside_failures = 0;
  metrics::Histogram sync_latency;
  engine::JournalCounters journal;
  std::uint64_t group_syncs = 0;
  std::vector<engine::RepairCounters> repair;  // by core
  std::vector<std::string> online_directories;
  std::vector<std::string> offline_directories;
  CleanerSample cleaner;
  std::int64_t late_transaction_before = 0;   // a timestamp
  std::map<std::string, bool> is_unwritable;  // by log directory
  std::uint64_t disk_handovers = 0;
  std::vector<ReserveSample> reserves;
  SchemaSample schemas;
  std::optional<TieringSample> tiering;

  engine::ShareCounters shares;
  engine::ShareSessionSample share_sessions;
  std::deque<SharePartitionEntry> share_partitions;

  std::deque<GroupSample> groups;
  std::map<std::string, std::map<std::string, std::size_t>> groups_by_state;  // by type, then by state
  std::size_t committed_offsets = 0;
  std::uint64_t share_rebalances = 0;
  std::uint64_t streams_rebalances = 0;
  std::uint64_t consumer_rebalances = 0;
  std::uint64_t classic_rebalances = 0;
  std::size_t group_bytes_left = 0;  // for `groups` and `share_partitions`
  std::size_t omitted_groups = 0;
  std::size_t loaded_group_partitions = 0;  // of __consumer_offsets, whose groups were all visited
  EndOffsets end_offsets;                   // of the groups' partitions
};

}  // namespace highwater::node::monitoring
