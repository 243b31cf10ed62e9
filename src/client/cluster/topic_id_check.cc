#include "client/cluster/topic_id_check.h"

#include "common/protocol/messages/metadata_request.h"
#include "common/protocol/messages/metadata_response.h"

namespace highwater::client {

messages::MetadataRequest topic_id_request(const std::map<GroupPartition, OffsetToCommit>& offsets) {
  messages::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  auto& topics = request.topics.emplace();
  const std::string* last = nullptr;
  for (const auto& [partition, offset] : offsets) {
    if (offset.topic_id.is_zero() || (last != nullptr && *last == partition.topic)) continue;
    last = &partition.topic;
    topics.emplace_back().name = partition.topic;
  }
  return request;
}

std::map<GroupPartition, api::ErrorCode> outdated_offsets(const std::map<GroupPartition, OffsetToCommit>& offsets,
                                                          const messages::MetadataResponse& response) {
  std::map<GroupPartition, api::ErrorCode> codes;
  for (const auto& topic : response.topics) {
    const std::string name = topic.name ? topic.name->str() : std::string();
    const api::ErrorCode code = api::error_from_wire(topic.error_code);
    for (auto each = offsets.lower_bound({name, 0}); each != offsets.end() && each->first.topic == name; ++each) {
      const Uuid& id = each->second.topic_id;
      if (id.is_zero()) continue;
      if (code != api::ErrorCode::none) {
        codes[each->first] = code;
      } else if (!topic.topic_id.is_zero() && topic.topic_id != id) {
        codes[each->first] = api::ErrorCode::unknown_topic_id;
      }
    }
  }
  return codes;
}

}  // namespace highwater::client
