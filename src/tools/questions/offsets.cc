#include "tools/questions/offsets.h"

#include "client/cluster/errors.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"

namespace highwater::tools {
namespace {

constexpr NodeId no_replica = -1;

Outcome<void> ask_leader(Session& session, NodeId leader, const PartitionNames& partitions, std::int64_t time,
                         FoundOffsets& found) {
  messages::ListOffsetsRequest request;
  request.replica_id = no_replica;
  for (const PartitionName& partition : partitions) {
    if (request.topics.empty() || !(request.topics.back().name == partition.topic))
      request.topics.emplace_back().name = wire::Text(partition.topic);
    auto& wanted = request.topics.back().partitions.emplace_back();
    wanted.partition_index = partition.index;
    wanted.timestamp = time;
  }
  const auto reply = session.ask_node<messages::ListOffsetsResponse>(leader, request, "listOffsets");
  if (!reply) return std::unexpected(reply.error());
  for (const auto& topic : reply->value.topics)
    for (const auto& one : topic.partitions) {
      const api::ErrorCode code = api::error_from_wire(one.error_code);
      const PartitionName partition{topic.name.str(), one.partition_index};
      if (code == api::ErrorCode::none) {
        found.insert_or_assign(partition, one.offset);
      } else {
        found.insert_or_assign(partition, std::unexpected(refused_by_broker(code)));
      }
    }
  return {};
}

}  // namespace

Outcome<FoundOffsets> ask_offsets(Session& session, const PartitionNames& partitions, std::int64_t time) {
  FoundOffsets found;
  PartitionNames left = partitions;
  for (Attempts attempts = session.attempts(); !left.empty();) {
    std::set<std::string> topics;
    for (const PartitionName& partition : left) topics.insert(partition.topic);
    const Outcome<Catalog> catalog = ask_catalog(session, topics, "listOffsets(api=METADATA)");
    if (!catalog) return std::unexpected(catalog.error());
    std::map<NodeId, PartitionNames> by_leader;
    for (const PartitionName& partition : left) by_leader[catalog->leader(partition)].insert(partition);
    for (const auto& [leader, theirs] : by_leader) {
      if (leader == no_node) {
        const Refusal refusal = refused_by_broker(api::ErrorCode::leader_not_available);
        for (const PartitionName& partition : theirs) found.insert_or_assign(partition, std::unexpected(refusal));
      } else if (const auto asked = ask_leader(session, leader, theirs, time, found); !asked) {
        return std::unexpected(asked.error());
      }
    }
    // A leader may have moved, or may still be on its way.
    std::erase_if(left, [&found](const PartitionName& partition) {
      const auto answer = found.find(partition);
      return answer == found.end() || answer->second || !client::asks_for_metadata(answer->second.error().code);
    });
    if (!left.empty() && !attempts.again()) break;
  }
  return found;
}

Outcome<Offsets> ask_all_offsets(Session& session, const PartitionNames& partitions, std::int64_t time) {
  const Outcome<FoundOffsets> found = ask_offsets(session, partitions, time);
  if (!found) return std::unexpected(found.error());
  Offsets offsets;
  for (const auto& [partition, offset] : *found) {
    if (!offset) return std::unexpected(offset.error());
    offsets[partition] = *offset;
  }
  return offsets;
}

}  // namespace highwater::tools
