#include "client/library/partition_counts.h"

#include "client/admin/call.h"
#include "client/library/admin_body.h"
#include "common/protocol/messages/metadata_request.h"
#include "common/protocol/messages/metadata_response.h"

namespace highwater::kafka {

Result<std::vector<PartitionCount>> count_partitions_on_brokers(const Admin& client, const std::string& topic) {
  messages::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace().emplace_back().name = wire::Text(topic);
  const auto parse = [](const messages::MetadataResponse& response, auto /*node*/) {
    std::vector<PartitionCount> counts;
    for (const auto& found : response.topics)
      if (!found.partitions.empty())
        counts.push_back({found.topic_id.to_text(), static_cast<std::int32_t>(found.partitions.size())});
    return admin::unless_failed(response, std::move(counts));
  };
  const AdminBody& body = AdminBody::of(client);
  return body.run("Counting the partitions of topic '" + topic + "'",
                  admin::call_all_brokers<messages::MetadataResponse, PartitionCount>(body.handle(), request, parse));
}

}  // namespace highwater::kafka
