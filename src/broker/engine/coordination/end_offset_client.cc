#include "broker/engine/coordination/end_offset_client.h"

#include <map>

#include "broker/engine/quorum/membership/broker_channel.h"
#include "common/link/call.h"
#include "common/protocol/messages/list_offsets_request.h"
#include "common/protocol/messages/list_offsets_response.h"

namespace highwater::engine {

EndOffsetClient::EndOffsetClient(io::Reactor& reactor, const metadata::ImageHandle& image, NodeId self,
                                 std::string listener, const link::Security& security)
    : image_(image),
      listener_(std::move(listener)),
      peers_(reactor, {.client_id = "broker-" + std::to_string(self) + "-end-offsets",
                       .connect_timeout = Duration::from_seconds(2),
                       .request_timeout = Duration::from_seconds(5),
                       .security = security}),
      latest_(reactor, [this](NodeId node,
                              std::vector<Query> queries) { return send(node, std::move(queries), latest_timestamp); }),
      earliest_(reactor,
                [this](NodeId node, std::vector<Query> queries) {
                  return send(node, std::move(queries), earliest_timestamp);
                }),
      earliest_local_(reactor, [this](NodeId node, std::vector<Query> queries) {
        return send(node, std::move(queries), earliest_local_timestamp);
      }) {}

io::Task<std::vector<OffsetResult>> EndOffsetClient::send(NodeId node, std::vector<Query> queries,
                                                          std::int64_t timestamp) {
  std::vector<OffsetResult> results(queries.size(), {.error = api::ErrorCode::network_exception});
  std::map<Query, std::vector<std::size_t>> positions;  // a request must not name a partition twice
  for (std::size_t i = 0; i < queries.size(); ++i) positions[queries[i]].push_back(i);
  messages::ListOffsetsRequest request;
  request.replica_id = no_node;
  for (const auto& [query, unused] : positions) {
    if (request.topics.empty() || request.topics.back().name != query.first)
      request.topics.emplace_back().name = query.first;
    auto& partition = request.topics.back().partitions.emplace_back();
    partition.partition_index = query.second;
    partition.timestamp = timestamp;
  }

  auto channel = co_await broker_channel(peers_, image_, listener_, node);
  if (!channel) co_return results;
  const link::CallOptions options;
  auto response = co_await link::call<messages::ListOffsetsResponse>(*channel, std::move(request), options);
  if (!response) co_return results;
  for (const auto& topic : response->value.topics)
    for (const auto& partition : topic.partitions)
      for (const std::size_t i : positions[{topic.name.str(), partition.partition_index}])
        results[i] = {.error = api::error_from_wire(partition.error_code), .offset = partition.offset};
  co_return results;
}

}  // namespace highwater::engine
