// What consumers with the classic protocol tell each other through the coordinator: a version in two bytes and a
// message. Kafka: org.apache.kafka.clients.consumer.internals.ConsumerProtocol.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/machines/group/partitions.h"
#include "common/foundation/base/bytes.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/messages/consumer_protocol_assignment.h"
#include "common/protocol/messages/consumer_protocol_subscription.h"

namespace highwater::group {

// Nothing when the bytes are no such message. Versions that are newer than ours begin like ours. Views stay on the
// bytes.
std::optional<messages::ConsumerProtocolSubscription> read_subscription(ByteView bytes);
std::optional<messages::ConsumerProtocolAssignment> read_assignment(ByteView bytes);

// What a member shall have, in the version in which it subscribed; nothing when that cannot be read. Topics that are
// gone are left out.
std::optional<std::vector<std::uint8_t>> assignment_bytes(const Partitions& partitions, ByteView subscription,
                                                          const metadata::MetadataImage& image);

// By the ids of the topics; those that do not exist are left out.
template <class TopicPartitions>
Partitions partitions_of(const std::vector<TopicPartitions>& topics, const metadata::MetadataImage& image) {
  Partitions partitions;
  for (const auto& named : topics) {
    const metadata::TopicImage* topic = image.find_topic(named.topic.view());
    if (topic == nullptr || named.partitions.empty()) continue;
    auto& indexes = partitions[topic->id];
    indexes.insert(indexes.end(), named.partitions.begin(), named.partitions.end());
    make_ascending(indexes);
  }
  return partitions;
}

}  // namespace highwater::group
