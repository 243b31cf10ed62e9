#include "broker/recovery/repair/peer_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/quorum/membership/broker_channel.h"
#include "broker/engine/replication/partition/integrity.h"
#include "common/link/call.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"

namespace highwater::engine {

namespace {

using messages::FetchRequest;
using messages::FetchResponse;

constexpr std::int16_t topic_id_version = 13;
constexpr std::int32_t fetch_bytes = 1 << 20;

link::ChannelOptions repair_channel_options(const RepairOptions& options) {
  link::ChannelOptions channel;
  channel.client_id = fmt::format("broker-{}-repair", options.node_id);
  channel.connect_timeout = Duration::from_seconds(2);
  channel.request_timeout = Duration::from_seconds(10);
  channel.answer_bytes_max = INT32_MAX;  // the first batch comes whole, whatever its size
  channel.security = options.security;
  return channel;
}

FetchRequest request_for(const PeerReader::Query& query, Epoch leader_epoch) {
  FetchRequest request;
  request.max_bytes = fetch_bytes;
  auto& topic = request.topics.emplace_back();
  topic.topic_id = query.id.topic_id;
  auto& partition = topic.partitions.emplace_back();
  partition.partition = query.id.index;
  partition.current_leader_epoch = leader_epoch;
  partition.fetch_offset = query.from;
  partition.last_fetched_epoch = query.epoch_before;
  partition.partition_max_bytes = fetch_bytes;
  return request;
}

Result<PeerReader::Fetched> fetched_in(const FetchResponse& response) {
  if (response.error_code != 0) return PeerReader::Fetched{.error = api::error_from_wire(response.error_code)};
  if (response.responses.empty() || response.responses.front().partitions.empty())
    return failure("it is throttling fetch requests");
  const auto& data = response.responses.front().partitions.front();
  if (data.diverging_epoch.epoch != no_epoch)
    return failure("its log diverges from the local log before the damaged offsets");
  if (data.preferred_read_replica != no_node) return failure("it redirects to another replica");
  const ByteView records = data.records.has_value() ? data.records->view() : ByteView{};
  return PeerReader::Fetched{api::error_from_wire(data.error_code), records.empty() ? Slice() : Slice::copy_of(records),
                             data.high_watermark};
}

}  // namespace

PeerReader::PeerReader(io::Reactor& reactor, const metadata::ImageHandle& image, const RepairOptions& options)
    : image_(image),
      self_(options.node_id),
      listener_(options.listener),
      peers_(reactor, repair_channel_options(options)) {}

std::vector<PeerReader::Peer> PeerReader::peers_of(const TopicPartition& id) const {
  std::vector<Peer> peers;
  const metadata::PartitionImage* partition = image_->find_partition(id);
  if (partition == nullptr) return peers;
  for (const NodeId node : partition->replicas) {
    const metadata::BrokerImage* broker = image_->find_broker(node);
    if (node == self_ || broker == nullptr || broker->fenced) continue;
    const bool is_in_sync = std::ranges::find(partition->isr, node) != partition->isr.end();
    peers.insert(is_in_sync ? peers.begin() : peers.end(), Peer{node, is_in_sync});
  }
  return peers;
}

io::Task<Result<PeerReader::Fetched, PeerReader::Problem>> PeerReader::read(Query query) {
  auto fetched = co_await fetch(query, no_node);
  if (fetched.has_value() && fetched->error == api::ErrorCode::topic_authorization_failed) {
    fetched = co_await fetch(query, self_);
  } else if (fetched.has_value() && fetched->error == api::ErrorCode::kafka_storage_error) {
    auto again = co_await fetch(query, repairing_replica);
    if (again.has_value() && again->error == api::ErrorCode::none) fetched = std::move(again);
  }
  if (!fetched.has_value()) co_return std::unexpected(Problem{std::move(fetched.error().text)});
  if (fetched->error == api::ErrorCode::none) co_return std::move(*fetched);
  const std::string text = fmt::format("it responds with {}", api::error_name(fetched->error));
  co_return std::unexpected(Problem{text, fetched->error});
}

io::Task<Result<PeerReader::Fetched>> PeerReader::fetch(Query query, NodeId as_replica) {
  const metadata::PartitionImage* partition = image_->find_partition(query.id);
  if (partition == nullptr) co_return failure("the partition is deleted");
  FetchRequest request = request_for(query, partition->leader_epoch);
  const auto channel = co_await broker_channel(peers_, image_, listener_, query.peer);
  if (!channel.has_value()) co_return failure("it cannot be reached");
  const auto version = (*channel)->version_of(api::ApiKey::fetch, topic_id_version, FetchRequest::highest_version);
  if (!version.has_value()) co_return failure("its Fetch version is too old");
  if (as_replica != no_node && api::fetch_has_replica_state(*version)) {
    request.replica_state = {.replica_id = as_replica, .replica_epoch = broker_epoch_};
  } else {
    request.replica_id = as_replica;
  }
  const link::CallOptions options;
  const auto response = co_await link::call<FetchResponse>(*channel, std::move(request), options);
  if (!response.has_value()) co_return failure("it does not respond");
  co_return fetched_in(response->value);
}

}  // namespace highwater::engine
