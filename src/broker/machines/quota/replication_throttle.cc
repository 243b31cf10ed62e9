#include "broker/machines/quota/replication_throttle.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace highwater::quota {

ThrottledPartitions throttled_on(std::string_view replicas, NodeId broker) {
  if (replicas == "*") return {.all = true, .some = {}};
  ThrottledPartitions result;
  while (!replicas.empty()) {
    const std::string_view item = replicas.substr(0, replicas.find(','));
    replicas.remove_prefix(std::min(item.size() + 1, replicas.size()));
    const char* const end = item.data() + item.size();
    std::int32_t partition = 0;
    NodeId node = no_node;
    const auto [colon, error] = std::from_chars(item.data(), end, partition);
    if (error != std::errc() || colon == end || *colon != ':') continue;
    if (std::from_chars(colon + 1, end, node).ptr == end && node == broker) result.some.insert(partition);
  }
  return result;
}

void ReplicationThrottle::set_topic(const Uuid& topic, ThrottledPartitions partitions) {
  if (partitions.all || !partitions.some.empty()) {
    topics_[topic] = std::move(partitions);
  } else {
    topics_.erase(topic);
  }
}

bool ReplicationThrottle::covers(const TopicPartition& partition) const {
  if (topics_.empty()) return false;
  const auto topic = topics_.find(partition.topic_id);
  return topic != topics_.end() && (topic->second.all || topic->second.some.contains(partition.index));
}

}  // namespace highwater::quota
