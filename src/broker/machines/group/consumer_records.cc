#include "broker/machines/group/consumer_records.h"

#include <algorithm>

namespace highwater::group {

namespace {

using StoredPartitions = std::vector<messages::ConsumerGroupCurrentMemberAssignmentValue::TopicPartitions>;

std::optional<wire::Text> borrowed(const std::optional<std::string>& text) {
  if (!text) return {};
  return wire::Text::borrow(*text);
}

std::optional<std::string> copied(const std::optional<wire::Text>& text) {
  if (!text) return {};
  return text->str();
}

std::vector<wire::Text> borrowed(const TopicNames& names) {
  std::vector<wire::Text> texts;
  texts.reserve(names.size());
  for (const std::string& name : names) texts.push_back(wire::Text::borrow(name));
  return texts;
}

StoredPartitions stored(const OwnedPartitions& owned) {
  StoredPartitions topics;
  topics.reserve(owned.size());
  for (const auto& [topic_id, partitions] : owned) {
    auto& topic = topics.emplace_back();
    topic.topic_id = topic_id;
    topic.partitions.reserve(partitions.size());
    topic.assignment_epochs->reserve(partitions.size());
    for (const OwnedPartition& partition : partitions) {
      topic.partitions.push_back(partition.index);
      topic.assignment_epochs->push_back(partition.since_epoch);
    }
  }
  return topics;
}

OwnedPartitions loaded(const StoredPartitions& topics, std::int32_t member_epoch) {
  OwnedPartitions owned;
  for (const auto& topic : topics) {
    // Before Kafka 4.3 records did not say since when; a static member that left has a negative epoch.
    const bool has_epochs = topic.assignment_epochs && topic.assignment_epochs->size() == topic.partitions.size();
    auto& partitions = owned[topic.topic_id];
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
      partitions.push_back(
          {topic.partitions[i], has_epochs ? (*topic.assignment_epochs)[i] : std::max(member_epoch, 0)});
    }
    std::ranges::sort(partitions);
    const auto repeated = std::ranges::unique(partitions, {}, &OwnedPartition::index);
    partitions.erase(repeated.begin(), repeated.end());
    if (partitions.empty()) owned.erase(topic.topic_id);
  }
  return owned;
}

MemberState state_of(std::int8_t number) {
  return number >= 0 && number <= 2 ? static_cast<MemberState>(number) : MemberState::unknown;
}

}  // namespace

messages::ConsumerGroupMemberMetadataValue value_of(const MemberDetails& details) {
  messages::ConsumerGroupMemberMetadataValue value;
  value.instance_id = borrowed(details.instance_id);
  value.rack_id = borrowed(details.rack_id);
  value.client_id = wire::Text::borrow(details.client_id);
  value.client_host = wire::Text::borrow(details.client_host);
  value.subscribed_topic_names = borrowed(*details.topics);
  value.subscribed_topic_regex = wire::Text::borrow(details.pattern);
  value.rebalance_timeout_ms = details.rebalance_timeout_ms;
  value.server_assignor = borrowed(details.assignor);
  value.classic_member_metadata.reset();
  if (details.classic) {
    auto& classic = value.classic_member_metadata.emplace();
    classic.session_timeout_ms = details.classic->session_timeout_ms;
    for (const MemberProtocol& protocol : details.classic->protocols) {
      classic.supported_protocols.push_back({wire::Text::borrow(protocol.name), wire::Blob::borrow(protocol.metadata)});
    }
  }
  return value;
}

MemberDetails details_of(const messages::ConsumerGroupMemberMetadataValue& value) {
  MemberDetails details;
  details.instance_id = copied(value.instance_id);
  details.rack_id = copied(value.rack_id);
  details.client_id = value.client_id.str();
  details.client_host = value.client_host.str();
  details.topics = make_counted<StateKind::groups>(topic_names_of(value.subscribed_topic_names));
  if (value.subscribed_topic_regex) details.pattern = value.subscribed_topic_regex->str();
  details.rebalance_timeout_ms = value.rebalance_timeout_ms;
  details.assignor = copied(value.server_assignor);
  if (value.classic_member_metadata) {
    ClassicSide& classic = details.classic.emplace();
    classic.session_timeout_ms = value.classic_member_metadata->session_timeout_ms;
    for (const auto& protocol : value.classic_member_metadata->supported_protocols) {
      const ByteView metadata = protocol.metadata.view();
      classic.protocols.push_back({protocol.name.str(), {metadata.begin(), metadata.end()}});
    }
  }
  return details;
}

messages::ConsumerGroupCurrentMemberAssignmentValue value_of(const CurrentAssignment& current) {
  messages::ConsumerGroupCurrentMemberAssignmentValue value;
  value.member_epoch = current.epoch;
  value.previous_member_epoch = current.previous_epoch;
  value.state = static_cast<std::int8_t>(current.state);
  value.assigned_partitions = stored(current.assigned);
  value.partitions_pending_revocation = stored(current.revoking);
  return value;
}

CurrentAssignment current_of(const messages::ConsumerGroupCurrentMemberAssignmentValue& value) {
  return {value.member_epoch, value.previous_member_epoch, state_of(value.state),
          loaded(value.assigned_partitions, value.member_epoch),
          loaded(value.partitions_pending_revocation, value.member_epoch)};
}

messages::ConsumerGroupTargetAssignmentMemberValue value_of(const Partitions& target) {
  messages::ConsumerGroupTargetAssignmentMemberValue value;
  value.topic_partitions.reserve(target.size());
  for (const auto& [topic_id, partitions] : target) value.topic_partitions.push_back({topic_id, partitions});
  return value;
}

Partitions target_of(const messages::ConsumerGroupTargetAssignmentMemberValue& value) {
  Partitions target;
  for (const auto& topic : value.topic_partitions) {
    if (topic.partitions.empty()) continue;
    auto& partitions = target[topic.topic_id];
    partitions.insert(partitions.end(), topic.partitions.begin(), topic.partitions.end());
    make_ascending(partitions);
  }
  return target;
}

messages::ConsumerGroupRegularExpressionValue value_of(const ResolvedPattern& resolved) {
  messages::ConsumerGroupRegularExpressionValue value;
  value.topics = borrowed(resolved.topics);
  value.version = resolved.image_offset;
  value.timestamp = resolved.resolved_at_ms;
  return value;
}

ResolvedPattern resolved_of(const messages::ConsumerGroupRegularExpressionValue& value) {
  return {topic_names_of(value.topics), value.version, value.timestamp};
}

TopicNames topic_names_of(const std::vector<wire::Text>& names) {
  TopicNames sorted;
  sorted.reserve(names.size());
  for (const wire::Text& name : names) sorted.push_back(name.str());
  std::ranges::sort(sorted);
  const auto repeated = std::ranges::unique(sorted);
  sorted.erase(repeated.begin(), repeated.end());
  return sorted;
}

}  // namespace highwater::group
