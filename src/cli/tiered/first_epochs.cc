#include "cli/tiered/first_epochs.h"

#include <utility>

#include "client/admin/call.h"
#include "common/protocol/messages/list_offsets_request.h"
#include "common/protocol/messages/list_offsets_response.h"
#include "toolkit/queries/offsets.h"

namespace highwater::tools::tiered {
namespace {

using Epochs = std::map<PartitionName, Epoch>;

io::Task<Epochs> ask_first_epochs(admin::Client client, NodeId leader, messages::ListOffsetsRequest request) {
  Epochs epochs;
  auto channel = co_await client.cluster->channel(leader);
  if (!channel) co_return epochs;
  const link::CallOptions options;
  const auto response = co_await link::call<messages::ListOffsetsResponse>(*channel, request, options);
  if (!response) co_return epochs;
  for (const auto& topic : response->value.topics)
    for (const auto& partition : topic.partitions)
      if (partition.error_code == 0) epochs[{topic.name.str(), partition.partition_index}] = partition.leader_epoch;
  co_return epochs;
}

}  // namespace

std::map<PartitionName, Epoch> find_first_epochs(Session& session, const PartitionNames& partitions) {
  const admin::Client client = session.admin();
  std::map<NodeId, messages::ListOffsetsRequest> requests;
  for (const auto& [topic, index] : partitions)
    if (const auto leader = client.cluster->leader(topic, index))
      admin::topic_entry(requests[leader->node].topics, topic)
          .partitions.push_back({.partition_index = index,
                                 .current_leader_epoch = no_epoch,
                                 .timestamp = std::to_underlying(OffsetTime::earliest)});
  Epochs epochs;
  for (auto& [leader, request] : requests) {
    request.replica_id = no_node;
    epochs.merge(session.wait(ask_first_epochs(client, leader, std::move(request))));
  }
  return epochs;
}

}  // namespace highwater::tools::tiered
