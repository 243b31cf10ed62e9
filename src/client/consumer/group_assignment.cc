#include "client/consumer/group_assignment.h"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "foundation/wire/reader.h"
#include "foundation/wire/writer.h"
#include "protocol/messages/consumer_protocol_assignment.h"
#include "protocol/messages/consumer_protocol_subscription.h"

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

bool subscribes(const Subscriber& subscriber, const std::string& topic) {
  return std::ranges::find(subscriber.subscription.topics, topic) != subscriber.subscription.topics.end();
}

GroupAssignment nothing_for(const std::vector<Subscriber>& subscribers) {
  GroupAssignment assignment;
  for (const Subscriber& each : subscribers) assignment[each.member_id];
  return assignment;
}

// Who owns what, by the members' own words. Of two that claim a partition the one of the later generation is right.
std::map<GroupPartition, const Subscriber*> owners_of(const std::vector<Subscriber>& subscribers) {
  std::map<GroupPartition, const Subscriber*> owners;
  for (const Subscriber& each : subscribers) {
    for (const GroupPartition& partition : each.subscription.owned) {
      const Subscriber*& owner = owners[partition];
      if (owner == nullptr || owner->subscription.generation < each.subscription.generation) owner = &each;
    }
  }
  return owners;
}

// Gives each partition to the subscriber that has the fewest, its owner first among equals; then moves single ones
// until nobody has two more than another that could take one.
class StickyBalance {
 public:
  explicit StickyBalance(const std::vector<Subscriber>& subscribers)
      : subscribers_(&subscribers), assignment_(nothing_for(subscribers)) {}

  void keep(const GroupPartition& partition, const Subscriber& owner) {
    assignment_[owner.member_id].insert(partition);
  }

  void give(const GroupPartition& partition) {
    const Subscriber* const taker = poorest(partition.topic);
    if (taker != nullptr) assignment_[taker->member_id].insert(partition);
  }

  void level() {
    for (bool moved = true; moved;) {
      moved = false;
      for (const Subscriber& rich : *subscribers_) moved = give_one_away(rich) || moved;
    }
  }

  GroupAssignment take() { return std::move(assignment_); }

 private:
  const Subscriber* poorest(const std::string& topic) const {
    const Subscriber* found = nullptr;
    for (const Subscriber& each : *subscribers_) {
      if (!subscribes(each, topic)) continue;
      if (found == nullptr || count(each) < count(*found)) found = &each;
    }
    return found;
  }

  std::size_t count(const Subscriber& subscriber) const { return assignment_.at(subscriber.member_id).size(); }

  bool give_one_away(const Subscriber& rich) {
    GroupPartitions& own = assignment_[rich.member_id];
    for (const GroupPartition& partition : own) {
      const Subscriber* const taker = poorest(partition.topic);
      if (taker == nullptr || count(*taker) + 1 >= own.size()) continue;
      assignment_[taker->member_id].insert(partition);
      own.erase(partition);
      return true;
    }
    return false;
  }

  const std::vector<Subscriber>* subscribers_;
  GroupAssignment assignment_;
};

}  // namespace

GroupPartitions difference(const GroupPartitions& from, const GroupPartitions& without) {
  GroupPartitions left;
  std::ranges::set_difference(from, without, std::inserter(left, left.end()));
  return left;
}

GroupAssignment assign_ranges(const std::vector<Subscriber>& subscribers, const PartitionCounts& counts) {
  GroupAssignment assignment = nothing_for(subscribers);
  for (const auto& [topic, count] : counts) {
    std::vector<const Subscriber*> takers;
    for (const Subscriber& each : subscribers) {
      if (subscribes(each, topic)) takers.push_back(&each);
    }
    if (takers.empty()) continue;
    // Static members first: their places do not depend on the ids that coordinators give.
    std::ranges::sort(takers, {}, [](const Subscriber* each) {
      return std::tuple(!each->instance_id.has_value(), each->instance_id.value_or(each->member_id));
    });
    const auto shares = static_cast<std::int32_t>(takers.size());
    std::int32_t next = 0;
    for (std::int32_t i = 0; i < shares; ++i) {
      const std::int32_t share = count / shares + (i < count % shares ? 1 : 0);
      for (const std::int32_t end = next + share; next < end; ++next) {
        assignment[takers[static_cast<std::size_t>(i)]->member_id].insert({topic, next});
      }
    }
  }
  return assignment;
}

GroupAssignment assign_cooperatively(const std::vector<Subscriber>& subscribers, const PartitionCounts& counts) {
  const auto owners = owners_of(subscribers);
  StickyBalance balance(subscribers);
  std::vector<GroupPartition> free;
  for (const auto& [topic, count] : counts) {
    for (std::int32_t index = 0; index < count; ++index) {
      const GroupPartition partition{topic, index};
      const auto owner = owners.find(partition);
      if (owner != owners.end() && subscribes(*owner->second, topic)) {
        balance.keep(partition, *owner->second);
      } else {
        free.push_back(partition);
      }
    }
  }
  for (const GroupPartition& partition : free) balance.give(partition);
  balance.level();
  GroupAssignment assignment = balance.take();
  for (auto& [member, partitions] : assignment) {
    std::erase_if(partitions, [&](const GroupPartition& partition) {
      const auto owner = owners.find(partition);
      return owner != owners.end() && owner->second->member_id != member;
    });
  }
  return assignment;
}

wire::Blob encode_subscription(const Subscription& subscription) {
  ConsumerProtocolSubscription message;
  for (const std::string& topic : subscription.topics) message.topics.emplace_back(topic);
  std::ranges::sort(message.topics);
  message.owned_partitions = by_topic<ConsumerProtocolSubscription::TopicPartition>(subscription.owned);
  message.generation_id = subscription.generation;
  return encode_versioned(message);
}

std::optional<Subscription> decode_subscription(ByteView bytes) {
  const auto message = decode_versioned<ConsumerProtocolSubscription>(bytes);
  if (!message.has_value()) return std::nullopt;
  Subscription subscription{
      .topics = {}, .owned = from_topics(message->owned_partitions), .generation = message->generation_id};
  for (const wire::Text& topic : message->topics) subscription.topics.push_back(topic.str());
  return subscription;
}

wire::Blob encode_assignment(const GroupPartitions& partitions) {
  ConsumerProtocolAssignment message;
  message.assigned_partitions = by_topic<ConsumerProtocolAssignment::TopicPartition>(partitions);
  return encode_versioned(message);
}

std::optional<GroupPartitions> decode_assignment(ByteView bytes) {
  // Whoever has nothing to do may be sent no bytes at all.
  if (bytes.empty()) return GroupPartitions();
  const auto message = decode_versioned<ConsumerProtocolAssignment>(bytes);
  if (!message.has_value()) return std::nullopt;
  return from_topics(message->assigned_partitions);
}

}  // namespace highwater::client
