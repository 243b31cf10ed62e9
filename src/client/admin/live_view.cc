#include "client/admin/live_view.h"

#include <utility>

#include "client/admin/hedged_call.h"
#include "client/admin/timed_calls.h"
#include "client/consumer/list_offsets.h"

namespace highwater::client::admin {
namespace {

constexpr Duration silence_max = Duration::from_seconds(1);

struct LeaderOffsets {
  Partitions partitions;
  ListedOffsets starts;
  ListedOffsets ends;  // empty if the leader is silent
};

void add_found(const ListedOffsets& listed, std::map<Partition, Offset>& offsets) {
  for (const auto& [partition, offset] : listed)
    if (offset) offsets[partition] = *offset;
}

}  // namespace

io::Task<Result<ClusterDescription>> view_cluster(Client client) {
  FencedBrokers fenced = FencedBrokers::include;
  const auto describe = [&] { return describe_cluster(client, fenced); };
  auto cluster = co_await hedged<Result<ClusterDescription>>(client, describe);
  if (cluster || !cluster.error().is_unsupported()) co_return cluster;
  fenced = FencedBrokers::omit;
  cluster = co_await hedged<Result<ClusterDescription>>(client, describe);
  co_return cluster;
}

io::Task<Result<Metadata>> view_metadata(Client client, std::optional<TopicNames> topics) {
  return hedged<Result<Metadata>>(client, [=] { return fetch_metadata(client, topics); });
}

io::Task<OffsetView> view_offsets(Client client, std::map<NodeId, Partitions> replicas) {
  Cluster& cluster = *client.cluster;
  Partitions partitions;
  for (const auto& [broker, hosted] : replicas) partitions.insert(hosted.begin(), hosted.end());
  const auto refresh = [&] { return cluster.refresh_existing(topics_of(partitions)); };
  co_await hedged<ClientResult<void>>(client, refresh);
  std::map<NodeId, LeaderOffsets> leaders;
  for (const Partition& partition : partitions)
    if (const auto leader = cluster.leader(partition.topic, partition.index))
      leaders[leader->node].partitions.insert(partition);
  {
    TimedCalls calls(cluster.reactor());
    constexpr Isolation all = Isolation::read_uncommitted;
    for (auto& [broker, led] : leaders) {
      calls.add(client::list_offsets(cluster, led.partitions, earliest_timestamp, all), led.starts);
      calls.add(client::list_offsets(cluster, led.partitions, latest_timestamp, all), led.ends);
    }
    co_await calls.wait(silence_max);
  }
  OffsetView view;
  for (const auto& [broker, led] : leaders) {
    add_found(led.starts, view.log_starts);
    add_found(led.ends, view.high_watermarks);
    if (led.ends.empty()) replicas.erase(broker);
  }
  // Last, so that a replica in sync never appears to be behind the high watermark.
  std::map<NodeId, LogEnds> ends;
  TimedCalls calls(cluster.reactor());
  for (const auto& entry : replicas)
    if (cluster.brokers().contains(entry.first)) calls.add(list_log_ends(client, {entry}), ends[entry.first]);
  co_await calls.wait(silence_max);
  for (auto& [broker, reported] : ends) view.log_ends.merge(reported);
  co_return view;
}

}  // namespace highwater::client::admin
