#include <utility>

#include "broker/machines/group/consumer_groups.h"
#include "broker/machines/group/consumer_records.h"
#include "common/protocol/messages/consumer_group_current_member_assignment_key.h"
#include "common/protocol/messages/consumer_group_member_metadata_key.h"
#include "common/protocol/messages/consumer_group_metadata_key.h"
#include "common/protocol/messages/consumer_group_metadata_value.h"
#include "common/protocol/messages/consumer_group_partition_metadata_key.h"
#include "common/protocol/messages/consumer_group_partition_metadata_value.h"
#include "common/protocol/messages/consumer_group_regular_expression_key.h"
#include "common/protocol/messages/consumer_group_target_assignment_member_key.h"
#include "common/protocol/messages/consumer_group_target_assignment_metadata_key.h"
#include "common/protocol/messages/consumer_group_target_assignment_metadata_value.h"

namespace highwater::group {

using namespace messages;  // NOLINT: fourteen records

ConsumerGroup* ConsumerGroups::find(std::string_view id) const {
  Group* group = book_.find(id);
  const bool is_one = group != nullptr && group->type() == Group::Type::consumer;
  return is_one ? static_cast<ConsumerGroup*>(group) : nullptr;
}

ConsumerGroup& ConsumerGroups::find_or_make(std::string_view id) {
  if (ConsumerGroup* known = find(id)) return *known;
  // A classic group of this name only keeps offsets: the log has an end for any other before a consumer group begins.
  auto made = std::make_unique<ConsumerGroup>(std::string(id));
  ConsumerGroup& group = *made;
  book_.groups.insert_or_assign(std::string(id), std::move(made));
  return group;
}

void ConsumerGroups::apply(const ConsumerGroupMetadataKey& key, const ConsumerGroupMetadataValue* value) {
  ConsumerGroup* group = group_of(key.group_id.view(), value);
  if (group == nullptr) return;
  if (value != nullptr) {
    group->set_epoch(value->epoch, value->metadata_hash);
  } else {
    book_.timers.cancel_all(group->id());
    book_.groups.erase(book_.groups.find(key.group_id.view()));
  }
}

void ConsumerGroups::apply(const ConsumerGroupPartitionMetadataKey& key,
                           const ConsumerGroupPartitionMetadataValue* value) {
  ConsumerGroup* group = group_of(key.group_id.view(), value);
  if (group != nullptr) group->has_partition_metadata_record = value != nullptr;
}

void ConsumerGroups::apply(const ConsumerGroupMemberMetadataKey& key, const ConsumerGroupMemberMetadataValue* value) {
  ConsumerGroup* group = group_of(key.group_id.view(), value);
  if (group == nullptr) return;
  if (value != nullptr) {
    group->set_details(key.member_id.view(), details_of(*value));
  } else {
    group->remove_member(key.member_id.view());
  }
}

void ConsumerGroups::apply(const ConsumerGroupTargetAssignmentMetadataKey& key,
                           const ConsumerGroupTargetAssignmentMetadataValue* value) {
  ConsumerGroup* group = group_of(key.group_id.view(), value);
  if (group == nullptr) return;
  if (value != nullptr) {
    group->set_assignment_epoch(value->assignment_epoch, value->assignment_timestamp);
  } else {
    group->set_assignment_epoch(-1, 0);
  }
}

void ConsumerGroups::apply(const ConsumerGroupTargetAssignmentMemberKey& key,
                           const ConsumerGroupTargetAssignmentMemberValue* value) {
  ConsumerGroup* group = group_of(key.group_id.view(), value);
  if (group == nullptr) return;
  if (value != nullptr) {
    group->set_target(key.member_id.view(), target_of(*value));
  } else {
    group->remove_target(key.member_id.view());
  }
}

void ConsumerGroups::apply(const ConsumerGroupCurrentMemberAssignmentKey& key,
                           const ConsumerGroupCurrentMemberAssignmentValue* value) {
  ConsumerGroup* group = group_of(key.group_id.view(), value);
  if (group == nullptr) return;
  if (value != nullptr) {
    group->set_current(key.member_id.view(), current_of(*value));
  } else if (group->find(key.member_id.view()) != nullptr) {
    CurrentAssignment nothing;
    nothing.epoch = nothing.previous_epoch = left_epoch;
    group->set_current(key.member_id.view(), std::move(nothing));
  }
}

void ConsumerGroups::apply(const ConsumerGroupRegularExpressionKey& key,
                           const ConsumerGroupRegularExpressionValue* value) {
  ConsumerGroup* group = group_of(key.group_id.view(), value);
  if (group == nullptr) return;
  if (value != nullptr) {
    group->set_pattern(key.regular_expression.view(), resolved_of(*value));
  } else {
    group->remove_pattern(key.regular_expression.view());
  }
}

template <class Key, class Value>
void ConsumerGroups::replay_as(ByteView key, std::optional<ByteView> value) {
  Key decoded_key;
  Value decoded_value;
  if (!decode_key(key, decoded_key) || (value && !decode_value(*value, decoded_value))) {
    book_.log.warn("A record of type {} cannot be read and is skipped.", Key::message_key);
    return;
  }
  apply(decoded_key, value ? &decoded_value : nullptr);
}

void ConsumerGroups::replay(std::int16_t type, ByteView key, std::optional<ByteView> value) {
  switch (type) {
    case ConsumerGroupMetadataKey::message_key:
      return replay_as<ConsumerGroupMetadataKey, ConsumerGroupMetadataValue>(key, value);
    case ConsumerGroupPartitionMetadataKey::message_key:
      return replay_as<ConsumerGroupPartitionMetadataKey, ConsumerGroupPartitionMetadataValue>(key, value);
    case ConsumerGroupMemberMetadataKey::message_key:
      return replay_as<ConsumerGroupMemberMetadataKey, ConsumerGroupMemberMetadataValue>(key, value);
    case ConsumerGroupTargetAssignmentMetadataKey::message_key:
      return replay_as<ConsumerGroupTargetAssignmentMetadataKey, ConsumerGroupTargetAssignmentMetadataValue>(key,
                                                                                                             value);
    case ConsumerGroupTargetAssignmentMemberKey::message_key:
      return replay_as<ConsumerGroupTargetAssignmentMemberKey, ConsumerGroupTargetAssignmentMemberValue>(key, value);
    case ConsumerGroupCurrentMemberAssignmentKey::message_key:
      return replay_as<ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue>(key, value);
    case ConsumerGroupRegularExpressionKey::message_key:
      return replay_as<ConsumerGroupRegularExpressionKey, ConsumerGroupRegularExpressionValue>(key, value);
    default:
      book_.log.debug("A record of type {} is not a consumer group record and is skipped.", type);
  }
}

void ConsumerGroups::on_loaded(Now now) {
  seen_topics_ = book_.image;
  newest_topics_at_ = book_.image->offset();
  for (const auto& [id, group] : book_.groups) {
    if (group->type() != Group::Type::consumer) continue;
    const auto& loaded = static_cast<const ConsumerGroup&>(*group);
    const GroupTimes times = consumer_group_times(book_.settings, *book_.image, id);
    book_.log.info("Loaded consumer group {} with {} members.", id, loaded.members().size());
    for (const auto& [member, state] : loaded.members()) {
      set_timer(TimerKey::Kind::consumer_session, loaded, member, times.session_timeout, now);
      if (state.current.state != MemberState::unrevoked_partitions) continue;
      set_timer(TimerKey::Kind::consumer_rebalance, loaded, member,
                Duration::from_ms(state.details.rebalance_timeout_ms), now);
    }
  }
}

}  // namespace highwater::group
