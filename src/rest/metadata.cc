#include "rest/metadata.h"

#include <fmt/core.h>

namespace highwater::rest {

Outcome<kafka::TopicFacts> find_topic(const AdminRequest& request) {
  const std::string& name = request.http.parameter("topic");
  return checked(request.admin(fmt::format("Topic '{}'", name)).describe_topic(name));
}

Outcome<kafka::PartitionFacts> find_partition(const AdminRequest& request) {
  auto topic = find_topic(request);
  if (!topic) return refuse(topic.error());
  const auto index = partition_parameter(request.http);
  for (kafka::PartitionFacts& partition : topic->partitions)
    if (index && partition.index == *index) return std::move(partition);
  return refuse(Code::partition_not_found, "Partition not found.");
}

Outcome<kafka::Metadata> find_all_topics(const AdminRequest& request) {
  auto metadata = checked(request.admin().describe_all_topics());
  if (metadata)
    std::erase_if(metadata->topics, [](const auto& each) { return !each.second || each.second->is_internal; });
  return metadata;
}

Outcome<kafka::Offsets> find_offsets(const AdminRequest& request, const kafka::Partitions& partitions,
                                     std::int64_t timestamp) {
  kafka::Offsets offsets;
  for (const auto& [partition, offset] : request.admin("Partition").list_offsets(partitions, timestamp)) {
    if (!offset) return refuse(offset.error());
    offsets.emplace(partition, *offset);
  }
  return offsets;
}

}  // namespace highwater::rest
