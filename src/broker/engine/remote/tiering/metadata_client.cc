#include "broker/engine/remote/tiering/metadata_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "broker/engine/quorum/membership/broker_channel.h"
#include "broker/machines/tiering/metadata_records.h"
#include "common/link/call.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/messages/produce_request.h"
#include "common/protocol/messages/produce_response.h"
#include "common/protocol/records/batch_builder.h"

namespace highwater::engine {

namespace {

constexpr std::int32_t append_timeout_ms = 5000;
constexpr std::int32_t partition_fetch_bytes = 256 << 10;  // applied in one turn (rule L1)
constexpr std::int32_t total_fetch_bytes = 16 << 20;
constexpr std::size_t merged_batch_bytes = 256 << 10;  // well below max.message.bytes

link::ChannelOptions metadata_channel_options(const RemoteMetadataClient::Options& options, std::string_view purpose) {
  return {.client_id = fmt::format("broker-{}-remote-log-metadata-{}", options.node_id, purpose),
          .connect_timeout = Duration::from_seconds(2),
          .request_timeout = Duration::from_seconds(7),
          .idle_max = Duration::from_seconds(300),
          .security = options.security};
}

messages::FetchRequest metadata_fetch(const Uuid& id, const std::vector<RemoteMetadataClient::Position>& positions) {
  messages::FetchRequest request;
  request.min_bytes = 1;
  request.max_bytes = total_fetch_bytes;
  auto& topic = request.topics.emplace_back();
  topic.topic = tiering::metadata_topic;
  topic.topic_id = id;
  for (const RemoteMetadataClient::Position& position : positions) {
    auto& partition = topic.partitions.emplace_back();
    partition.partition = position.partition;
    partition.current_leader_epoch = position.leader_epoch;
    partition.fetch_offset = position.offset;
    partition.last_fetched_epoch = position.epoch_before;
    partition.partition_max_bytes = partition_fetch_bytes;
  }
  return request;
}

// The appends to one partition, which share a batch.
struct MergedBatch {
  records::BatchBuilder builder{records::BatchOptions()};
  std::vector<std::size_t> appends;
};

}  // namespace

RemoteMetadataClient::RemoteMetadataClient(io::Reactor& reactor, const metadata::ImageHandle& image, Options options)
    : reactor_(reactor),
      image_(image),
      options_(std::move(options)),
      long_polls_(reactor, metadata_channel_options(options_, "consumer")),
      fetches_(reactor, metadata_channel_options(options_, "replay")),
      produces_(reactor, metadata_channel_options(options_, "producer")),
      offsets_(reactor, image, options_.node_id, options_.listener, options_.security),
      appends_(reactor,
               [this](NodeId leader, std::vector<Append> appends) { return produce(leader, std::move(appends)); }) {}

io::Task<std::vector<RemoteMetadataClient::Fetched>> RemoteMetadataClient::fetch(NodeId leader, Uuid topic,
                                                                                 std::vector<Position> positions,
                                                                                 Poll poll) {
  std::vector<Fetched> results(positions.size());
  link::Peers& peers = poll == Poll::immediate ? fetches_ : long_polls_;
  const auto channel = co_await broker_channel(peers, image_, options_.listener, leader);
  if (!channel.has_value()) co_return results;
  messages::FetchRequest request = metadata_fetch(topic, positions);
  request.max_wait_ms = std::to_underlying(poll);
  const link::CallOptions options;
  const auto response = co_await link::call<messages::FetchResponse>(*channel, std::move(request), options);
  if (!response.has_value()) co_return results;
  // A throttled response has no partitions.
  for (Fetched& result : results) result.error = api::error_from_wire(response->value.error_code);
  for (const auto& answered : response->value.responses)
    for (const auto& data : answered.partitions) {
      const auto asked = std::ranges::find(positions, data.partition_index, &Position::partition);
      if (asked == positions.end()) continue;
      Fetched& result = results[static_cast<std::size_t>(asked - positions.begin())];
      const bool is_redirected = data.preferred_read_replica != no_node;
      result.error = is_redirected ? api::ErrorCode::not_leader_or_follower : api::error_from_wire(data.error_code);
      result.has_diverged = data.diverging_epoch.end_offset != no_offset;
      result.log_start = data.log_start_offset;
      if (data.records.has_value() && !data.records->empty()) result.batches = Slice::copy_of(data.records->view());
    }
  co_return results;
}

io::Task<std::vector<RemoteMetadataClient::Appended>> RemoteMetadataClient::produce(NodeId leader,
                                                                                    std::vector<Append> appends) {
  std::vector<Appended> results(appends.size(), std::unexpected(api::ErrorCode::network_exception));
  const Uuid topic_id = appends.back().topic;
  std::map<std::int32_t, MergedBatch> batches;
  for (std::size_t i = 0; i < appends.size(); ++i) {
    if (appends[i].topic != topic_id) continue;
    MergedBatch& batch = batches[appends[i].partition];
    if (batch.builder.size_so_far() > merged_batch_bytes) continue;
    batch.appends.push_back(i);
    for (const std::vector<std::uint8_t>& value : appends[i].values)
      batch.builder.append({.timestamp = reactor_.wall_now().ms, .value = records::Nullable::of(value)});
  }
  messages::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = append_timeout_ms;
  auto& topic = request.topic_data.emplace_back();
  topic.name = tiering::metadata_topic;
  topic.topic_id = topic_id;
  std::map<std::int32_t, std::int32_t> counts;
  for (auto& [index, batch] : batches) {
    counts[index] = batch.builder.count();
    auto& partition = topic.partition_data.emplace_back();
    partition.index = index;
    partition.records = wire::Records(Slice::copy_of(batch.builder.finish()));
  }

  const auto channel = co_await broker_channel(produces_, image_, options_.listener, leader);
  if (!channel.has_value()) co_return results;
  const link::CallOptions options;
  const auto response = co_await link::call<messages::ProduceResponse>(*channel, std::move(request), options);
  if (!response.has_value()) co_return results;
  for (const auto& answered : response->value.responses)
    for (const auto& partition : answered.partition_responses) {
      const api::ErrorCode error = api::error_from_wire(partition.error_code);
      const Offset end = std::min(partition.base_offset, INT64_MAX / 2) + counts[partition.index];
      for (const std::size_t i : batches[partition.index].appends)
        results[i] = error == api::ErrorCode::none ? Appended(end) : std::unexpected(error);
    }
  co_return results;
}

}  // namespace highwater::engine
