#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/machines/group/consumer_groups.h"
#include "broker/machines/group/consumer_protocol.h"
#include "broker/machines/group/consumer_records.h"
#include "common/protocol/messages/consumer_group_current_member_assignment_key.h"
#include "common/protocol/messages/consumer_group_member_metadata_key.h"
#include "common/protocol/messages/consumer_group_metadata_key.h"
#include "common/protocol/messages/consumer_group_metadata_value.h"
#include "common/protocol/messages/consumer_group_target_assignment_member_key.h"
#include "common/protocol/messages/consumer_group_target_assignment_metadata_key.h"
#include "common/protocol/messages/consumer_group_target_assignment_metadata_value.h"

namespace highwater::group {

namespace {

// Clients take GROUP_ID_NOT_FOUND for: this group does not speak your protocol.
std::unexpected<Refusal> no_upgrade(const ClassicGroup& group, std::string_view reason) {
  return std::unexpected(
      Refusal{ErrorCode::group_id_not_found,
              fmt::format("Cannot upgrade classic group {} to consumer group because {}.", group.id(), reason)});
}

MemberDetails details_of(const ClassicMember& member, const messages::ConsumerProtocolSubscription& subscription) {
  MemberDetails details;
  details.instance_id = member.instance_id;
  if (subscription.rack_id && !subscription.rack_id->empty()) details.rack_id = subscription.rack_id->str();
  details.client_id = member.client_id;
  details.client_host = member.client_host;
  details.topics = make_counted<StateKind::groups>(topic_names_of(subscription.topics));
  details.rebalance_timeout_ms = member.rebalance_timeout_ms;
  details.classic = ClassicSide{member.session_timeout_ms, member.protocols};
  return details;
}

struct Upgrading {
  const ClassicMember* member;
  messages::ConsumerProtocolSubscription subscription;
  Partitions partitions;
};

// A cooperative member keeps what the last assignment took from it until it joins again (KIP-429), and all it has while
// there is no new assignment. It said so when it joined; of two that name a partition the later generation is right.
// Apache Kafka takes these partitions for free, and then they have two owners for a while.
void add_still_owned(std::vector<Upgrading>& members, const metadata::MetadataImage& image) {
  std::set<TopicPartition> taken;
  for (const Upgrading& each : members) {
    for (const auto& [topic_id, indexes] : each.partitions) {
      for (const std::int32_t index : indexes) taken.insert({topic_id, index});
    }
  }
  std::ranges::sort(members, std::ranges::greater(), [](const Upgrading& each) {
    return std::pair(each.subscription.generation_id, std::string_view(each.member->id));
  });
  for (Upgrading& each : members) {
    Partitions owned = partitions_of(each.subscription.owned_partitions, image);
    for (auto& [topic_id, indexes] : owned) {
      std::erase_if(indexes, [&](std::int32_t index) { return !taken.insert({topic_id, index}).second; });
      if (indexes.empty()) continue;
      auto& has = each.partitions[topic_id];
      has.insert(has.end(), indexes.begin(), indexes.end());
      make_ascending(has);
    }
  }
}

// Those that the member was asked to give up are its own until it says that it did.
Partitions held_by(const ConsumerMember& member) {
  Partitions held = without_epochs(member.current.assigned);
  for (const auto& [topic_id, indexes] : without_epochs(member.current.revoking)) {
    auto& all = held[topic_id];
    all.insert(all.end(), indexes.begin(), indexes.end());
    make_ascending(all);
  }
  return held;
}

}  // namespace

std::expected<std::unique_ptr<ConsumerGroup>, Refusal> ConsumerGroups::upgraded(const ClassicGroup& group) const {
  const auto refuse = [&](std::string_view reason) {
    book_.log.info("Cannot upgrade classic group {} to consumer group because {}.", group.id(), reason);
    return no_upgrade(group, reason);
  };
  const MigrationPolicy policy = book_.settings.migration;
  if (policy != MigrationPolicy::upgrade && policy != MigrationPolicy::bidirectional) {
    return refuse("online upgrade is disabled");
  }
  if (!group.uses_consumer_protocol()) return refuse("the group does not use the consumer embedded protocol");
  if (std::cmp_greater(group.members().size(), book_.settings.consumer_size_max)) {
    return refuse("the group size exceeds the consumer group maximum size");
  }

  std::vector<Upgrading> members;
  for (const auto& [unused, member] : group.members()) {
    // Before the first vote any of its protocols says what the member subscribes to.
    const ByteView metadata = group.protocol()            ? member.metadata(*group.protocol())
                              : !member.protocols.empty() ? ByteView(member.protocols.front().metadata)
                                                          : ByteView();
    auto subscription = read_subscription(metadata);
    auto assignment = member.assignment.empty() ? std::optional<messages::ConsumerProtocolAssignment>(std::in_place)
                                                : read_assignment(member.assignment);
    if (!subscription || !assignment) return refuse("the embedded consumer protocol is malformed");
    if (assignment->user_data && !assignment->user_data->empty()) {
      return refuse(
          "an unsupported custom assignor is in use. Please refer to the documentation or switch to a "
          "default assignor before re-attempting the upgrade");
    }
    members.push_back(
        {&member, std::move(*subscription), partitions_of(assignment->assigned_partitions, *book_.image)});
  }
  add_still_owned(members, *book_.image);

  auto draft = std::make_unique<ConsumerGroup>(group.id());
  const std::int32_t generation = group.generation();
  draft->set_epoch(generation, 0);
  draft->set_assignment_epoch(generation, 0);
  for (auto& [member, subscription, partitions] : members) {
    const std::string& id = member->id;
    draft->set_details(id, details_of(*member, subscription));
    draft->set_current(id, {generation, generation, MemberState::stable, owned_since(partitions, generation), {}});
    draft->set_target(id, std::move(partitions));
  }
  return draft;
}

ConsumerGroup& ConsumerGroups::begin(std::unique_ptr<ConsumerGroup> draft, Now now) {
  using namespace messages;  // NOLINT: six records
  const std::string id = draft->id();
  const wire::Text group_id = wire::Text::borrow(id);
  bool is_assigned = true;
  if (Group* before = book_.find(id); before != nullptr) {
    const bool was_empty = before->is_empty();
    is_assigned = static_cast<ClassicGroup&>(*before).state() == ClassicGroup::State::stable;
    classic_.release(static_cast<ClassicGroup&>(*before));
    std::vector<StateRecord> end;
    before->add_tombstones(end);
    for (StateRecord& record : end) book_.write(std::move(record));
    book_.groups.erase(id);
    book_.log.info("[GroupId {}] Converted the {}classic group to a consumer group.", id, was_empty ? "empty " : "");
  }
  if (draft->members().empty()) {
    ConsumerGroup& group = *draft;
    book_.groups.emplace(id, std::move(draft));
    return group;
  }

  for (const auto& [member, state] : draft->members()) {
    write(ConsumerGroupMemberMetadataKey{group_id, wire::Text::borrow(member)}, value_of(state.details));
  }
  // In the middle of a rebalance nobody has what those had who went: without the hash of its topics the group is
  // assigned anew at the next heartbeat.
  const std::int64_t hash = is_assigned ? hashes_.of_group(draft->topics(), book_.image) : 0;
  write(ConsumerGroupMetadataKey{group_id}, ConsumerGroupMetadataValue{draft->epoch(), hash});
  for (const auto& [member, unused] : draft->members()) {
    write(ConsumerGroupTargetAssignmentMemberKey{group_id, wire::Text::borrow(member)},
          value_of(*draft->target_of(member)));
  }
  write(ConsumerGroupTargetAssignmentMetadataKey{group_id},
        ConsumerGroupTargetAssignmentMetadataValue{draft->assignment_epoch(), draft->assigned_at_ms()});
  for (const auto& [member, state] : draft->members()) {
    write(ConsumerGroupCurrentMemberAssignmentKey{group_id, wire::Text::borrow(member)}, value_of(state.current));
  }
  for (const auto& [member, state] : draft->members()) {
    set_timer(TimerKey::Kind::consumer_session, *draft, member,
              Duration::from_ms(state.details.classic->session_timeout_ms), now);
  }
  return find_or_make(id);
}

bool ConsumerGroups::may_downgrade(const ConsumerGroup& group, std::size_t leaving, std::size_t leaving_classic) const {
  const std::size_t staying = group.members().size() - leaving;
  if (group.classic_members() - leaving_classic != staying || staying == 0) return false;
  const MigrationPolicy policy = book_.settings.migration;
  if (policy != MigrationPolicy::downgrade && policy != MigrationPolicy::bidirectional) {
    book_.log.info("Cannot downgrade consumer group {} to classic group because the online downgrade is disabled.",
                   group.id());
    return false;
  }
  if (std::cmp_greater(staying, book_.settings.classic_size_max)) {
    book_.log.info(
        "Cannot downgrade consumer group {} to classic group because its group size is greater than classic group max "
        "size.",
        group.id());
    return false;
  }
  return true;
}

bool ConsumerGroups::downgrade(ConsumerGroup& group, const std::set<std::string, std::less<>>& leaving,
                               std::int32_t generation, std::optional<std::string_view> rebalance_reason, Now now) {
  ClassicGroup::Start start;
  start.state = ClassicGroup::State::stable;
  start.generation = generation;
  start.protocol_type = consumer_protocol_type;
  start.state_since = now.wall.ms;
  auto classic = std::make_unique<ClassicGroup>(group.id(), std::move(start));
  bool is_settled = true;
  for (const auto& [id, member] : group.members()) {
    if (leaving.contains(id)) continue;
    const MemberDetails& details = member.details;
    ClassicMember same;
    same.id = id;
    same.instance_id = details.instance_id;
    same.client_id = details.client_id;
    same.client_host = details.client_host;
    same.rebalance_timeout_ms = details.rebalance_timeout_ms;
    same.session_timeout_ms = details.classic->session_timeout_ms;
    same.protocols = details.classic->protocols;
    classic->add(std::move(same), consumer_protocol_type);
    is_settled = is_settled && member.current.is_reconciled_to(group.assignment_epoch());
  }
  classic->choose_protocol();
  for (auto& [id, member] : classic->members()) {
    // Not what it shall have, as in Apache Kafka: another member may still read that.
    auto bytes = assignment_bytes(held_by(*group.find(id)), member.metadata(classic->protocol().value_or(GroupText())),
                                  *book_.image);
    if (!bytes) {
      book_.log.warn("Cannot downgrade the consumer group {}: fail to parse the Consumer Protocol {}.", group.id(),
                     consumer_protocol_type);
      return false;
    }
    member.assignment = std::move(*bytes);
  }

  const std::string id = group.id();
  if (!book_.can_store(classic->record())) {
    book_.log.warn(
        "Cannot downgrade the consumer group {}: as a classic group it is larger than max.message.bytes of "
        "__consumer_offsets.",
        id);
    return false;
  }
  std::vector<StateRecord> end;
  group.add_tombstones(end);
  for (StateRecord& record : end) book_.write(std::move(record));
  book_.timers.cancel_all(id);
  book_.groups.erase(id);
  if (!is_settled && !rebalance_reason) rebalance_reason = "partitions were being moved between members";
  classic_.adopt(std::move(classic), now, rebalance_reason);
  book_.log.info("[GroupId {}] Converted the consumer group to a classic group.", id);
  return true;
}

}  // namespace highwater::group
