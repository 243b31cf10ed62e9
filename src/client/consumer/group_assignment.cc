#include "client/consumer/group_assignment.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"
#include "common/protocol/messages/consumer_protocol_assignment.h"
#include "common/protocol/messages/consumer_protocol_subscription.h"

namespace highwater::client {

namespace {

using messages::ConsumerProtocolAssignment;
using messages::ConsumerProtocolSubscription;

// Both messages stand behind their version. A newer one begins as the newest that we know does.
template <class Message>
wire::Blob encode_versioned(const Message& message) {
  wire::Writer writer;
  writer.i16(Message::highest_version);
  encode(writer, message, Message::highest_version);
  return wire::Blob(writer.flatten());
}

template <class Message>
std::optional<Message> decode_versioned(ByteView bytes) {
  wire::Reader reader(bytes);
  const std::int16_t version = std::min(reader.i16(), Message::highest_version);
  Message message;
  if (version < Message::lowest_version || !decode(reader, version, message)) return std::nullopt;
  return message;
}

template <class Listed>
std::vector<Listed> by_topic(const GroupPartitions& partitions) {
  std::vector<Listed> topics;
  for (const auto& [topic, index] : partitions) {
    if (topics.empty() || topics.back().topic != topic)
      topics.push_back({.topic = wire::Text(topic), .partitions = {}});
    topics.back().partitions.push_back(index);
  }
  return topics;
}

template <class Listed>
GroupPartitions from_topics(const std::vector<Listed>& topics) {
  GroupPartitions partitions;
  for (const Listed& topic : topics) {
    for (const std::int32_t index : topic.partitions) partitions.insert({topic.topic.str(), index});
  }
  return partitions;
}

}  // namespace

GroupPartitions difference(const GroupPartitions& from, const GroupPartitions& without) {
  GroupPartitions left;
  std::ranges::set_difference(from, without, std::inserter(left, left.end()));
  return left;
}

std::string to_text(const GroupPartition& partition) { return partition.topic + '-' + std::to_string(partition.index); }

std::map<std::string, std::vector<std::size_t>> subscribers_by_topic(const std::vector<Subscriber>& subscribers,
                                                                     const PartitionCounts& counts) {
  std::map<std::string, std::vector<std::size_t>> topics;
  for (std::size_t member = 0; member < subscribers.size(); ++member) {
    for (const std::string& topic : subscribers[member].subscription.topics) {
      if (!counts.contains(topic)) continue;
      std::vector<std::size_t>& members = topics[topic];
      if (members.empty() || members.back() != member) members.push_back(member);
    }
  }
  return topics;
}

wire::Blob encode_subscription(const Subscription& subscription) {
  ConsumerProtocolSubscription message;
  for (const std::string& topic : subscription.topics) message.topics.emplace_back(topic);
  std::ranges::sort(message.topics);
  message.owned_partitions = by_topic<ConsumerProtocolSubscription::TopicPartition>(subscription.owned);
  message.generation_id = subscription.generation;
  if (subscription.user_data) message.user_data = wire::Blob(as_bytes(*subscription.user_data));
  if (!subscription.rack.empty()) message.rack_id = wire::Text(subscription.rack);
  return encode_versioned(message);
}

std::optional<Subscription> decode_subscription(ByteView bytes) {
  const auto message = decode_versioned<ConsumerProtocolSubscription>(bytes);
  if (!message.has_value()) return std::nullopt;
  Subscription subscription{
      .topics = {}, .owned = from_topics(message->owned_partitions), .generation = message->generation_id};
  for (const wire::Text& topic : message->topics) subscription.topics.push_back(topic.str());
  if (message->user_data) subscription.user_data = as_text(message->user_data->view());
  if (message->rack_id) subscription.rack = message->rack_id->str();
  return subscription;
}

wire::Blob encode_assignment(const MemberAssignment& assignment) {
  ConsumerProtocolAssignment message;
  message.assigned_partitions = by_topic<ConsumerProtocolAssignment::TopicPartition>(assignment.partitions);
  if (assignment.user_data) message.user_data = wire::Blob(as_bytes(*assignment.user_data));
  return encode_versioned(message);
}

std::optional<MemberAssignment> decode_member_assignment(ByteView bytes) {
  // A member without partitions may be sent no bytes at all.
  if (bytes.empty()) return MemberAssignment();
  const auto message = decode_versioned<ConsumerProtocolAssignment>(bytes);
  if (!message) return std::nullopt;
  MemberAssignment assignment{.partitions = from_topics(message->assigned_partitions)};
  if (message->user_data) assignment.user_data = as_text(message->user_data->view());
  return assignment;
}

std::optional<GroupPartitions> decode_assignment(ByteView bytes) {
  std::optional<MemberAssignment> assignment = decode_member_assignment(bytes);
  if (!assignment) return std::nullopt;
  return std::move(assignment->partitions);
}

}  // namespace highwater::client
