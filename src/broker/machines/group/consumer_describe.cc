#include <algorithm>

#include "broker/machines/group/consumer_groups.h"

namespace highwater::group {

namespace {

using messages::ConsumerGroupDescribeResponse;
using Topics = std::vector<ConsumerGroupDescribeResponse::TopicPartitions>;

std::optional<wire::Text> text_of(const std::optional<std::string>& text) {
  if (!text) return {};
  return wire::Text(*text);
}

// Topics that are gone are left out.
Topics topics_of(const Partitions& partitions, const metadata::MetadataImage& image) {
  Topics topics;
  for (const auto& [topic_id, indexes] : partitions) {
    const metadata::TopicImage* topic = image.find_topic(topic_id);
    if (topic != nullptr) topics.push_back({topic_id, topic->name, indexes});
  }
  return topics;
}

// A member answers for what it revokes until it says that it did.
Partitions held_by(const CurrentAssignment& current) {
  Partitions held;
  for (const auto* owned : {&current.assigned, &current.revoking}) {
    for (const auto& [topic_id, partitions] : *owned) {
      for (const OwnedPartition& partition : partitions) held[topic_id].push_back(partition.index);
    }
  }
  for (auto& [topic_id, indexes] : held) make_ascending(indexes);
  return held;
}

}  // namespace

ConsumerGroupDescribeResponse::DescribedGroup ConsumerGroups::describe(const ConsumerGroup& group) const {
  ConsumerGroupDescribeResponse::DescribedGroup described;
  described.group_id = group.id();
  described.group_state = group.state_name();
  described.group_epoch = group.epoch();
  described.assignment_epoch = group.assignment_epoch();
  described.assignor_name = name_of(assignor_of(group));
  described.members.reserve(group.members().size());
  for (const auto& [id, member] : group.members()) {
    auto& one = described.members.emplace_back();
    one.member_id = id;
    one.instance_id = text_of(member.details.instance_id);
    one.rack_id = text_of(member.details.rack_id);
    one.member_epoch = member.current.epoch;
    one.client_id = member.details.client_id;
    one.client_host = member.details.client_host;
    for (const std::string& topic : *member.details.topics) one.subscribed_topic_names.emplace_back(topic);
    one.subscribed_topic_regex = member.details.pattern;
    one.assignment.topic_partitions = topics_of(held_by(member.current), *book_.image);
    const ConsumerGroup::Target target = group.target_of(id);
    if (target != nullptr) one.target_assignment.topic_partitions = topics_of(*target, *book_.image);
    one.member_type = member.is_classic() ? 0 : 1;
  }
  return described;
}

}  // namespace highwater::group
