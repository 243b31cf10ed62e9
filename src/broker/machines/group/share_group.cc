#include "broker/machines/group/share_group.h"

#include <utility>

#include "broker/machines/group/consumer_records.h"
#include "common/protocol/messages/share_group_current_member_assignment_key.h"
#include "common/protocol/messages/share_group_current_member_assignment_value.h"
#include "common/protocol/messages/share_group_member_metadata_key.h"
#include "common/protocol/messages/share_group_member_metadata_value.h"
#include "common/protocol/messages/share_group_metadata_key.h"
#include "common/protocol/messages/share_group_metadata_value.h"
#include "common/protocol/messages/share_group_state_partition_metadata_key.h"
#include "common/protocol/messages/share_group_state_partition_metadata_value.h"
#include "common/protocol/messages/share_group_target_assignment_member_key.h"
#include "common/protocol/messages/share_group_target_assignment_member_value.h"
#include "common/protocol/messages/share_group_target_assignment_metadata_key.h"
#include "common/protocol/messages/share_group_target_assignment_metadata_value.h"

namespace highwater::group {

using namespace messages;  // NOLINT: twelve records

namespace {

static_assert(ShareGroup::epoch_record == ShareGroupMetadataKey::message_key);

template <class Topic>
Partitions stored_partitions(const std::vector<Topic>& topics) {
  Partitions partitions;
  for (const Topic& topic : topics) {
    if (topic.partitions.empty()) continue;
    make_ascending(partitions[topic.topic_id] = topic.partitions);
  }
  return partitions;
}

ShareStateIndex stored_index(const ShareGroupStatePartitionMetadataValue& value) {
  ShareStateIndex index{
      stored_partitions(value.initializing_topics), stored_partitions(value.initialized_topics), {}, {}};
  // Also without partitions: the group has state for only a part of such a topic.
  for (const auto& topic : value.initializing_topics) index.initializing.try_emplace(topic.topic_id);
  for (const auto* topics : {&value.initializing_topics, &value.initialized_topics})
    for (const auto& topic : *topics) index.names[topic.topic_id] = topic.topic_name.str();
  for (const auto& topic : value.deleting_topics) index.deleting[topic.topic_id] = topic.topic_name.str();
  return index;
}

}  // namespace

void ShareStateIndex::forget(const Uuid& topic) {
  initializing.erase(topic);
  initialized.erase(topic);
  deleting.erase(topic);
  names.erase(topic);
}

bool ShareGroup::is_member_record(std::int16_t type) {
  return type == ShareGroupMemberMetadataKey::message_key || type == ShareGroupTargetAssignmentMemberKey::message_key ||
         type == ShareGroupCurrentMemberAssignmentKey::message_key;
}

const ShareMember* ShareGroup::find(std::string_view member) const {
  const auto found = members_.find(member);
  return found == members_.end() ? nullptr : &found->second;
}

const Partitions* ShareGroup::target_of(std::string_view member) const {
  const auto found = targets_.find(member);
  return found == targets_.end() ? nullptr : &found->second;
}

void ShareGroup::set_details(std::string_view member, ShareMember::Details details) {
  auto& stored = members_[std::string(member)].details;
  for (const std::string& topic : details.topics) ++topics_[topic];
  for (const std::string& topic : stored.topics)
    if (--topics_[topic] == 0) topics_.erase(topic);
  stored = std::move(details);
}

bool ShareGroup::apply(const GroupRecordKey& key, std::optional<ByteView> value) {
  const std::string member(key.member);
  if (key.type != ShareGroupCurrentMemberAssignmentKey::message_key) reviewed_at = no_offset;
  switch (key.type) {
    case ShareGroupMetadataKey::message_key:
      return apply_decoded<ShareGroupMetadataValue>(value, [&](const auto* stored) {
        if (stored == nullptr) return;
        epochs_.group = stored->epoch;
        metadata_hash_ = stored->metadata_hash;
      });
    case ShareGroupTargetAssignmentMetadataKey::message_key:
      return apply_decoded<ShareGroupTargetAssignmentMetadataValue>(value, [&](const auto* stored) {
        epochs_.assignment = stored != nullptr ? stored->assignment_epoch : -1;
        epochs_.assigned_at_ms = stored != nullptr ? stored->assignment_timestamp : 0;
      });
    case ShareGroupStatePartitionMetadataKey::message_key:
      return apply_decoded<ShareGroupStatePartitionMetadataValue>(
          value, [&](const auto* stored) { state_ = stored != nullptr ? stored_index(*stored) : ShareStateIndex(); });
    case ShareGroupMemberMetadataKey::message_key:
      return apply_decoded<ShareGroupMemberMetadataValue>(value, [&](const auto* stored) {
        if (stored == nullptr) {
          set_details(member, {});
          members_.erase(member);
          return;
        }
        set_details(member, {optional_string(stored->rack_id), stored->client_id.str(), stored->client_host.str(),
                             topic_names_of(stored->subscribed_topic_names)});
      });
    case ShareGroupTargetAssignmentMemberKey::message_key:
      return apply_decoded<ShareGroupTargetAssignmentMemberValue>(value, [&](const auto* stored) {
        targets_.erase(member);
        if (stored != nullptr) targets_.emplace(member, stored_partitions(stored->topic_partitions));
      });
    case ShareGroupCurrentMemberAssignmentKey::message_key:
      return apply_decoded<ShareGroupCurrentMemberAssignmentValue>(value, [&](const auto* stored) {
        if (stored != nullptr) {
          members_[member].current = ShareMember::Current{stored->member_epoch, stored->previous_member_epoch,
                                                          stored_partitions(stored->assigned_partitions)};
        } else if (members_.contains(member)) {
          members_[member].current = ShareMember::Current{left_epoch, left_epoch, {}};
        }
      });
    default:
      return false;
  }
}

void ShareGroup::add_tombstones(std::vector<StateRecord>& records) const {
  for (const auto& [member, unused] : members_)
    for (StateRecord& record : share_records::member_tombstones(id(), member)) records.push_back(std::move(record));
  records.push_back(tombstone(ShareGroupTargetAssignmentMetadataKey{id()}));
  records.push_back(tombstone(ShareGroupStatePartitionMetadataKey{id()}));
  records.push_back(tombstone(ShareGroupMetadataKey{id()}));
}

StateRecord share_records::epoch(std::string_view group, std::int32_t epoch, std::int64_t metadata_hash) {
  return group_record(ShareGroupMetadataKey{group}, ShareGroupMetadataValue{epoch, metadata_hash});
}

StateRecord share_records::assignment_epoch(std::string_view group, std::int32_t epoch, WallTime now) {
  return group_record(ShareGroupTargetAssignmentMetadataKey{group},
                      ShareGroupTargetAssignmentMetadataValue{epoch, now.ms});
}

StateRecord share_records::state(std::string_view group, const ShareStateIndex& index) {
  ShareGroupStatePartitionMetadataValue value;
  for (const auto& [topic, indexes] : index.initializing)
    value.initializing_topics.push_back({topic, index.names.at(topic), indexes});
  for (const auto& [topic, indexes] : index.initialized)
    value.initialized_topics.push_back({topic, index.names.at(topic), indexes});
  for (const auto& [topic, name] : index.deleting) value.deleting_topics.push_back({topic, name});
  return group_record(ShareGroupStatePartitionMetadataKey{group}, value);
}

StateRecord share_records::details(std::string_view group, std::string_view member,
                                   const ShareMember::Details& details) {
  const ShareGroupMemberMetadataValue value{optional_text(details.rack_id),
                                            details.client_id,
                                            details.client_host,
                                            {details.topics.begin(), details.topics.end()}};
  return group_record(ShareGroupMemberMetadataKey{group, member}, value);
}

StateRecord share_records::target(std::string_view group, std::string_view member, const Partitions& partitions) {
  ShareGroupTargetAssignmentMemberValue value;
  for (const auto& [topic, indexes] : partitions) value.topic_partitions.push_back({topic, indexes});
  return group_record(ShareGroupTargetAssignmentMemberKey{group, member}, value);
}

StateRecord share_records::current(std::string_view group, std::string_view member,
                                   const ShareMember::Current& current) {
  ShareGroupCurrentMemberAssignmentValue value;
  value.member_epoch = current.epoch;
  value.previous_member_epoch = current.previous_epoch;
  for (const auto& [topic, indexes] : current.assigned) value.assigned_partitions.push_back({topic, indexes});
  return group_record(ShareGroupCurrentMemberAssignmentKey{group, member}, value);
}

std::vector<StateRecord> share_records::member_tombstones(std::string_view group, std::string_view member) {
  return {tombstone(ShareGroupCurrentMemberAssignmentKey{group, member}),
          tombstone(ShareGroupTargetAssignmentMemberKey{group, member}),
          tombstone(ShareGroupMemberMetadataKey{group, member})};
}

}  // namespace highwater::group
