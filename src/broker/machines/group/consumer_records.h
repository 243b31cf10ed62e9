// What `__consumer_offsets` keeps of a consumer group, from the group's state and back. Values that are made here
// borrow from what they are made of. Kafka: GroupCoordinatorRecordHelpers, ConsumerGroupMember.Builder.updateWith.
#pragma once

#include "broker/machines/group/consumer_group.h"
#include "common/protocol/messages/consumer_group_current_member_assignment_value.h"
#include "common/protocol/messages/consumer_group_member_metadata_value.h"
#include "common/protocol/messages/consumer_group_regular_expression_value.h"
#include "common/protocol/messages/consumer_group_target_assignment_member_value.h"

namespace highwater::group {

messages::ConsumerGroupMemberMetadataValue value_of(const MemberDetails& details);
MemberDetails details_of(const messages::ConsumerGroupMemberMetadataValue& value);

messages::ConsumerGroupCurrentMemberAssignmentValue value_of(const CurrentAssignment& current);
CurrentAssignment current_of(const messages::ConsumerGroupCurrentMemberAssignmentValue& value);

messages::ConsumerGroupTargetAssignmentMemberValue value_of(const Partitions& target);
Partitions target_of(const messages::ConsumerGroupTargetAssignmentMemberValue& value);

messages::ConsumerGroupRegularExpressionValue value_of(const ResolvedPattern& resolved);
ResolvedPattern resolved_of(const messages::ConsumerGroupRegularExpressionValue& value);

// Names as they come from outside: in any order, perhaps twice.
TopicNames topic_names_of(const std::vector<wire::Text>& names);

}  // namespace highwater::group
