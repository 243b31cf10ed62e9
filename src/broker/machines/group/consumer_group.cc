#include "broker/machines/group/consumer_group.h"

#include <algorithm>

#include "broker/machines/coordination/state_records.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/consumer_group_current_member_assignment_key.h"
#include "common/protocol/messages/consumer_group_member_metadata_key.h"
#include "common/protocol/messages/consumer_group_metadata_key.h"
#include "common/protocol/messages/consumer_group_partition_metadata_key.h"
#include "common/protocol/messages/consumer_group_regular_expression_key.h"
#include "common/protocol/messages/consumer_group_target_assignment_member_key.h"
#include "common/protocol/messages/consumer_group_target_assignment_metadata_key.h"

namespace highwater::group {

namespace {

template <class Counts>
void count_up(Counts& counts, const typename Counts::key_type& key) {
  ++counts[key];
}
template <class Counts, class Key>
void count_down(Counts& counts, const Key& key) {
  const auto found = counts.find(key);
  if (found != counts.end() && --found->second == 0) counts.erase(found);
}

// The first member epoch that may commit for a partition which the member has; nothing when it does not have it.
std::optional<std::int32_t> first_epoch(const CurrentAssignment& current, const Uuid& topic_id,
                                        std::int32_t partition) {
  const OwnedPartition* owned = find_owned(current.assigned, topic_id, partition);
  if (owned == nullptr) owned = find_owned(current.revoking, topic_id, partition);
  if (owned == nullptr) return {};
  return owned->since_epoch;
}

ErrorCode wrong_epoch(const ConsumerMember& member) {
  return member.is_classic() ? ErrorCode::illegal_generation : ErrorCode::stale_member_epoch;
}

}  // namespace

MemberDetails::MemberDetails() : topics(make_counted<StateKind::groups>(TopicNames())) {}

bool MemberDetails::operator==(const MemberDetails& other) const {
  return instance_id == other.instance_id && rack_id == other.rack_id && client_id == other.client_id &&
         client_host == other.client_host && (topics == other.topics || *topics == *other.topics) &&
         pattern == other.pattern && rebalance_timeout_ms == other.rebalance_timeout_ms && assignor == other.assignor &&
         classic == other.classic;
}

ConsumerGroup::ConsumerGroup(std::string id) : Group(std::move(id)) {}

std::string_view ConsumerGroup::state_name() const {
  if (members_.empty()) return "Empty";
  if (epoch_ > assignment_epoch_) return "Assigning";
  const auto reconciled = stable_members_.find(assignment_epoch_);
  return reconciled != stable_members_.end() && reconciled->second == members_.size() ? "Stable" : "Reconciling";
}

ErrorCode ConsumerGroup::check_commit(const Committer& who) const {
  // An admin client, or a consumer that manages its partitions itself.
  if (who.generation_or_epoch < 0 && members_.empty()) return ErrorCode::none;
  if (who.names_nobody()) return ErrorCode::none;
  const ConsumerMember* member = find(who.member_id);
  if (member == nullptr) return ErrorCode::unknown_member_id;
  if (!who.is_transactional && !member->is_classic() && !api::offset_commit_knows_member_epochs(who.version))
    return ErrorCode::unsupported_version;
  return who.generation_or_epoch > member->current.epoch ? wrong_epoch(*member) : ErrorCode::none;
}

ErrorCode ConsumerGroup::check_partition_commit(const Committer& who, const CommitTopic& topic,
                                                std::int32_t partition) const {
  const ConsumerMember* member = who.names_nobody() ? nullptr : find(who.member_id);
  if (member == nullptr || who.generation_or_epoch == member->current.epoch) return ErrorCode::none;
  const auto since = first_epoch(member->current, topic.id, partition);
  return since && who.generation_or_epoch >= *since ? ErrorCode::none : wrong_epoch(*member);
}

ErrorCode ConsumerGroup::check_fetch(std::string_view member_id, std::int32_t member_epoch) const {
  const ConsumerMember* member = find(member_id);
  if (member == nullptr) return ErrorCode::unknown_member_id;
  return member_epoch == member->current.epoch ? ErrorCode::none : wrong_epoch(*member);
}

ErrorCode ConsumerGroup::check_delete() const { return is_empty() ? ErrorCode::none : ErrorCode::non_empty_group; }

std::optional<std::int64_t> ConsumerGroup::idle_since(std::int64_t commit_timestamp, std::string_view topic) const {
  if (is_subscribed_to(topic)) return {};
  return commit_or_departure(commit_timestamp);
}

void ConsumerGroup::add_tombstones(std::vector<coordination::StateRecord>& records) const {
  const auto of_group = [&](auto key) {
    key.group_id = wire::Text::borrow(id());
    return key;
  };
  const auto of_members = [&]<class Key>(Key key) {
    for (const auto& [member, unused] : members_) {
      key.member_id = wire::Text::borrow(member);
      records.push_back(tombstone(key));
    }
  };
  of_members(of_group(messages::ConsumerGroupCurrentMemberAssignmentKey()));
  of_members(of_group(messages::ConsumerGroupTargetAssignmentMemberKey()));
  records.push_back(tombstone(of_group(messages::ConsumerGroupTargetAssignmentMetadataKey())));
  of_members(of_group(messages::ConsumerGroupMemberMetadataKey()));
  for (const auto& [pattern, unused] : resolved_) {
    auto key = of_group(messages::ConsumerGroupRegularExpressionKey());
    key.regular_expression = wire::Text::borrow(pattern);
    records.push_back(tombstone(key));
  }
  records.push_back(tombstone(of_group(messages::ConsumerGroupPartitionMetadataKey())));
  records.push_back(tombstone(of_group(messages::ConsumerGroupMetadataKey())));
}

const ConsumerMember* ConsumerGroup::find(std::string_view member) const {
  const auto found = members_.find(member);
  return found == members_.end() ? nullptr : &found->second;
}

const std::string* ConsumerGroup::static_member(std::string_view instance_id) const {
  const auto found = static_members_.find(instance_id);
  return found == static_members_.end() ? nullptr : &found->second;
}

ConsumerGroup::Target ConsumerGroup::target_of(std::string_view member) const {
  const auto found = targets_.find(member);
  return found == targets_.end() ? nullptr : found->second;
}

bool ConsumerGroup::waits_for_others(std::string_view member) const {
  const ConsumerMember* found = find(member);
  if (found == nullptr || found->current.state != MemberState::unreleased_partitions) return false;
  const Target target = target_of(member);
  if (target == nullptr) return false;
  for (const auto& [topic_id, partitions] : *target) {
    for (const std::int32_t partition : partitions) {
      if (is_owned({topic_id, partition}) && find_owned(found->current.assigned, topic_id, partition) == nullptr) {
        return true;
      }
    }
  }
  return false;
}

std::size_t ConsumerGroup::pattern_subscribers(std::string_view pattern) const {
  const auto found = patterns_.find(pattern);
  return found == patterns_.end() ? 0 : found->second;
}

std::optional<std::string> ConsumerGroup::preferred_assignor(std::string_view newest) const {
  // Else of equal ones the last by name: Kafka takes "uniform" before "range".
  const ById<std::size_t>::value_type* most = nullptr;
  for (const auto& wish : assignors_) {
    const bool is_equal = most != nullptr && wish.second == most->second;
    if (most == nullptr || wish.second > most->second || (is_equal && most->first != newest)) most = &wish;
  }
  if (most == nullptr) return {};
  return most->first;
}

bool ConsumerGroup::supports(std::string_view protocol_type, std::span<const MemberProtocol> protocols) const {
  if (protocol_type != consumer_protocol_type) return false;
  return std::ranges::any_of(protocols, [&](const MemberProtocol& protocol) {
    const auto speakers = speakers_.find(protocol.name);
    return (speakers == speakers_.end() ? 0 : speakers->second) == classic_members_;
  });
}

void ConsumerGroup::set_epoch(std::int32_t epoch, std::int64_t metadata_hash) {
  epoch_ = epoch;
  metadata_hash_ = metadata_hash;
}

void ConsumerGroup::set_assignment_epoch(std::int32_t epoch, std::int64_t assigned_at_ms) {
  assignment_epoch_ = epoch;
  assigned_at_ms_ = assigned_at_ms;
}

ConsumerMember& ConsumerGroup::member(std::string_view id) {
  const auto found = members_.find(id);
  if (found != members_.end()) return found->second;
  ConsumerMember& made = members_[std::string(id)];
  add_details(made.details);
  add_current(made.current);
  return made;
}

void ConsumerGroup::set_details(std::string_view id, MemberDetails details) {
  ConsumerMember& changed = member(id);
  // First add, then forget: what old and new have in common stays counted all the time.
  add_details(details);
  forget_details(id, changed.details);
  changed.details = std::move(details);
  if (changed.details.instance_id) static_members_.insert_or_assign(*changed.details.instance_id, std::string(id));
}

void ConsumerGroup::set_current(std::string_view id, CurrentAssignment current) {
  ConsumerMember& changed = member(id);
  add_current(current);
  forget_current(changed.current);
  changed.current = std::move(current);
}

void ConsumerGroup::remove_member(std::string_view id) {
  const auto found = members_.find(id);
  if (found == members_.end()) return;
  forget_details(id, found->second.details);
  forget_current(found->second.current);
  members_.erase(found);
}

void ConsumerGroup::set_target(std::string_view member, Partitions partitions) {
  targets_.insert_or_assign(std::string(member), make_counted<StateKind::groups>(std::move(partitions)));
}

void ConsumerGroup::remove_target(std::string_view member) {
  const auto found = targets_.find(member);
  if (found != targets_.end()) targets_.erase(found);
}

void ConsumerGroup::set_pattern(std::string_view pattern, ResolvedPattern resolved) {
  add_topics(resolved.topics);
  remove_pattern(pattern);
  resolved_.insert_or_assign(std::string(pattern), std::move(resolved));
}

void ConsumerGroup::remove_pattern(std::string_view pattern) {
  const auto found = resolved_.find(pattern);
  if (found == resolved_.end()) return;
  forget_topics(found->second.topics);
  resolved_.erase(found);
}

void ConsumerGroup::add_topics(const TopicNames& names) {
  for (const std::string& name : names) count_up(topics_, name);
  has_other_topics = true;
}

void ConsumerGroup::forget_topics(const TopicNames& names) {
  for (const std::string& name : names) count_down(topics_, name);
  has_other_topics = true;
}

void ConsumerGroup::add_details(MemberDetails& details) {
  const auto [subscription, is_new] = subscriptions_.try_emplace(details.topics, 0);
  if (is_new) add_topics(*details.topics);
  ++subscription->second;
  details.topics = subscription->first;
  if (!details.pattern.empty()) count_up(patterns_, details.pattern);
  if (details.assignor) count_up(assignors_, *details.assignor);
  if (details.classic) {
    ++classic_members_;
    for (const MemberProtocol& protocol : details.classic->protocols) count_up(speakers_, protocol.name);
  }
}

void ConsumerGroup::forget_details(std::string_view id, const MemberDetails& details) {
  const auto subscription = subscriptions_.find(details.topics);
  if (--subscription->second == 0) {
    forget_topics(*details.topics);
    subscriptions_.erase(subscription);
  }
  if (!details.pattern.empty()) count_down(patterns_, details.pattern);
  if (details.assignor) count_down(assignors_, *details.assignor);
  if (details.classic) {
    --classic_members_;
    for (const MemberProtocol& protocol : details.classic->protocols) count_down(speakers_, protocol.name);
  }
  if (details.instance_id) {
    // The instance may belong to another member by now.
    const auto instance = static_members_.find(*details.instance_id);
    if (instance != static_members_.end() && instance->second == id) static_members_.erase(instance);
  }
}

void ConsumerGroup::add_current(const CurrentAssignment& current) {
  if (current.state == MemberState::stable) ++stable_members_[current.epoch];
  for (const auto* owned : {&current.assigned, &current.revoking}) {
    for (const auto& [topic_id, partitions] : *owned) {
      for (const OwnedPartition& partition : partitions) ++owners_[{topic_id, partition.index}];
    }
  }
}

void ConsumerGroup::forget_current(const CurrentAssignment& current) {
  if (current.state == MemberState::stable) count_down(stable_members_, current.epoch);
  for (const auto* owned : {&current.assigned, &current.revoking}) {
    for (const auto& [topic_id, partitions] : *owned) {
      for (const OwnedPartition& partition : partitions) count_down(owners_, TopicPartition{topic_id, partition.index});
    }
  }
}

}  // namespace highwater::group
