#include "broker/node/monitoring/end_offset_reader.h"

#include <algorithm>
#include <chrono>
#include <future>

#include "broker/engine/replication/partition/outcomes.h"
#include "common/link/call.h"
#include "common/protocol/messages/list_offsets_request.h"
#include "common/protocol/messages/list_offsets_response.h"

namespace highwater::node::monitoring {
namespace {

constexpr Duration leader_timeout = Duration::from_seconds(2);
constexpr std::size_t partitions_per_request = 500;

messages::ListOffsetsRequest offsets_request(const metadata::MetadataImage& image,
                                             std::span<const TopicPartition> partitions, std::int64_t timestamp) {
  messages::ListOffsetsRequest request;
  request.replica_id = no_node;
  std::optional<Uuid> topic;
  for (const TopicPartition& id : partitions) {
    if (std::exchange(topic, id.topic_id) != id.topic_id)
      request.topics.emplace_back().name = wire::Text(image.find_topic(id.topic_id)->name);
    auto& partition = request.topics.back().partitions.emplace_back();
    partition.partition_index = id.index;
    partition.timestamp = timestamp;
  }
  return request;
}

void store_offsets(const metadata::MetadataImage& image, const messages::ListOffsetsResponse& response,
                   Offset LogRange::* field, EndOffsets& ends) {
  for (const auto& topic : response.topics) {
    const metadata::TopicImage* known = image.find_topic(topic.name.view());
    if (known == nullptr) continue;
    for (const auto& partition : topic.partitions) {
      const auto end = ends.find({known->id, partition.partition_index});
      if (end != ends.end() && partition.error_code == 0) end->second.*field = partition.offset;
    }
  }
}

// Has an entry for every partition of a group, and values for those that this broker leads.
EndOffsets local_end_offsets(const Snapshot& snapshot) {
  EndOffsets ends;
  for (const GroupSample& group : snapshot.groups) {
    for (const GroupSample::Topic& topic : group.topics) {
      const metadata::TopicImage* known = snapshot.image->find_topic(topic.name);
      if (known == nullptr) continue;
      for (const auto& [index, offset] : topic.committed) {
        LogRange& range = ends[{known->id, index}];
        range.lowest_commit = std::min(range.lowest_commit, offset);
      }
    }
  }
  for (const ReplicaSample& replica : snapshot.replicas)
    if (const auto end = ends.find(replica.id); replica.leads && end != ends.end()) {
      end->second.start = replica.start;
      end->second.end = replica.high_watermark;
    }
  return ends;
}

}  // namespace

// Belongs to the reactor once the queries have started.
struct EndOffsetReader::Round {
  metadata::ImageHandle image;
  EndOffsets ends;  // empty once the scrape has stopped waiting
  std::map<NodeId, std::vector<TopicPartition>> by_leader;
  std::size_t finished = 0;
  std::promise<void> done;
};

EndOffsetReader::EndOffsetReader(io::Reactor& reactor, CoreCaller& caller, const configs::BrokerSettings& settings,
                                 const link::Security& security)
    : reactor_(reactor), caller_(caller), settings_(settings), tasks_(std::in_place, reactor.ready()) {
  peers_.emplace(reactor, link::ChannelOptions{.client_id = "broker-" + std::to_string(settings.node_id) + "-metrics",
                                               .connect_timeout = leader_timeout,
                                               .request_timeout = leader_timeout,
                                               .security = security});
}

void EndOffsetReader::close() {
  tasks_.reset();
  peers_.reset();
}

EndOffsets EndOffsetReader::read(const Snapshot& snapshot) {
  const auto round = std::make_shared<Round>();
  round->image = snapshot.image;
  round->ends = local_end_offsets(snapshot);
  for (const auto& [id, range] : round->ends) {
    const metadata::PartitionImage* partition = snapshot.image->find_partition(id);
    if (range.end == no_offset && partition != nullptr && partition->leader != settings_.node_id)
      round->by_leader[partition->leader].push_back(id);
  }
  if (round->by_leader.empty()) return std::move(round->ends);
  const std::future<void> done = round->done.get_future();
  const bool started = caller_.call(reactor_, [&] {
    for (const auto& [leader, partitions] : round->by_leader) tasks_->spawn(query(round, leader));
  });
  if (started) done.wait_for(std::chrono::milliseconds(leader_timeout.ms()));
  EndOffsets ends;
  caller_.call(reactor_, [&] { ends.swap(round->ends); });
  return ends;
}

io::Task<void> EndOffsetReader::query(std::shared_ptr<Round> round, NodeId leader) {
  std::vector<TopicPartition>& partitions = round->by_leader.at(leader);
  const bool has_responded = co_await list_offsets(*round, leader, engine::latest_timestamp);
  std::erase_if(partitions, [&](const TopicPartition& id) {
    const auto range = round->ends.find(id);
    return range == round->ends.end() || range->second.lowest_commit >= range->second.end;
  });
  if (has_responded) co_await list_offsets(*round, leader, engine::earliest_timestamp);
  if (++round->finished == round->by_leader.size()) round->done.set_value();
}

// Returns whether the leader has responded for all of its partitions.
io::Task<bool> EndOffsetReader::list_offsets(Round& round, NodeId leader, std::int64_t timestamp) {
  const metadata::BrokerImage* broker = round.image->find_broker(leader);
  const metadata::ListenerImage* listener =
      broker != nullptr ? broker->find_listener(settings_.inter_broker_listener_name) : nullptr;
  const auto field = timestamp == engine::latest_timestamp ? &LogRange::end : &LogRange::start;
  std::span<const TopicPartition> rest = round.by_leader.at(leader);
  while (listener != nullptr && !rest.empty() && !round.ends.empty()) {
    const io::Address address{listener->host, listener->port};
    auto channel = co_await peers_->channel(address);
    if (!channel) break;
    const std::size_t count = std::min(rest.size(), partitions_per_request);
    auto request = offsets_request(*round.image, rest.first(count), timestamp);
    const link::CallOptions options;
    auto response = co_await link::call<messages::ListOffsetsResponse>(*channel, std::move(request), options);
    if (!response) break;
    store_offsets(*round.image, response->value, field, round.ends);
    rest = rest.subspan(count);
  }
  co_return rest.empty();
}

}  // namespace highwater::node::monitoring
