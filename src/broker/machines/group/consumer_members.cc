#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/machines/group/assignors.h"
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

namespace {

template <class Key>
Key key_of(const ConsumerGroup& group) {
  Key key;
  key.group_id = wire::Text::borrow(group.id());
  return key;
}
template <class Key>
Key key_of(const ConsumerGroup& group, std::string_view member) {
  Key key = key_of<Key>(group);
  key.member_id = wire::Text::borrow(member);
  return key;
}

// What the assignor has to know, as a value. Topics that do not exist are left out.
AssignmentTask task_of(const ConsumerGroup& group, const metadata::MetadataImage& image, Assignor assignor) {
  AssignmentTask task;
  task.assignor = assignor;
  std::map<std::pair<const TopicNames*, std::string_view>, std::size_t> known;
  const auto add = [&](const TopicNames& names, std::vector<Uuid>& topic_ids) {
    for (const std::string& name : names) {
      const metadata::TopicImage* topic = image.find_topic(name);
      if (topic == nullptr) continue;
      topic_ids.push_back(topic->id);
      task.topics.emplace(topic->id, static_cast<std::int32_t>(topic->partitions.size()));
    }
  };
  for (const auto& [id, member] : group.members()) {
    const MemberDetails& details = member.details;
    // Members that say the same share one value of names (ConsumerGroup::set_details).
    const auto [subscription, is_new] = known.try_emplace({details.topics.get(), details.pattern}, known.size());
    if (is_new) {
      std::vector<Uuid>& topic_ids = task.subscriptions.emplace_back();
      add(*details.topics, topic_ids);
      const auto resolved = group.resolved_patterns().find(details.pattern);
      if (resolved != group.resolved_patterns().end()) add(resolved->second.topics, topic_ids);
      std::ranges::sort(topic_ids);
      const auto repeated = std::ranges::unique(topic_ids);
      topic_ids.erase(repeated.begin(), repeated.end());
    }
    task.members.push_back({id, details.instance_id, subscription->second, group.target_of(id)});
  }
  return task;
}

}  // namespace

std::string ConsumerGroups::new_member_id() {
  while (true) {
    // A random UUID of version 4 (RFC 9562). Kafka avoids a dash in front, which command lines take for an option.
    const std::uint64_t high = (book_.random.next() & ~0xF000ull) | 0x4000ull;
    const std::uint64_t low = (book_.random.next() & ~(3ull << 62)) | 2ull << 62;
    std::string id = Uuid::from_halves(high, low).to_text();
    if (id.front() != '-') return id;
  }
}

void ConsumerGroups::replace_static(ConsumerGroup& group, std::string_view old_member, std::string_view new_member) {
  const std::string old_id(old_member);
  ConsumerMember member = *group.find(old_id);
  const ConsumerGroup::Target target = group.target_of(old_id);
  member.current.epoch = member.current.previous_epoch = joining_epoch;

  book_.timers.cancel({TimerKey::Kind::consumer_session, group.id(), old_id});
  book_.timers.cancel({TimerKey::Kind::consumer_rebalance, group.id(), old_id});
  erase<ConsumerGroupCurrentMemberAssignmentValue>(key_of<ConsumerGroupCurrentMemberAssignmentKey>(group, old_id));
  erase<ConsumerGroupTargetAssignmentMemberValue>(key_of<ConsumerGroupTargetAssignmentMemberKey>(group, old_id));
  erase<ConsumerGroupMemberMetadataValue>(key_of<ConsumerGroupMemberMetadataKey>(group, old_id));
  write(key_of<ConsumerGroupMemberMetadataKey>(group, new_member), value_of(member.details));
  write(key_of<ConsumerGroupTargetAssignmentMemberKey>(group, new_member),
        target == nullptr ? ConsumerGroupTargetAssignmentMemberValue() : value_of(*target));
  write(key_of<ConsumerGroupCurrentMemberAssignmentKey>(group, new_member), value_of(member.current));
}

ConsumerGroups::Change ConsumerGroups::update_member(ConsumerGroup& group, std::string_view id, MemberDetails details) {
  const ConsumerMember* member = group.find(id);
  const MemberDetails before = member == nullptr ? MemberDetails() : member->details.value();
  if (member != nullptr && details == before) return {};
  const bool topics_changed = *details.topics != *before.topics;
  const bool pattern_changed = details.pattern != before.pattern;
  const bool pattern_is_new = group.pattern_subscribers(details.pattern) == 0;
  const std::string assignor = details.assignor.value_or("");
  Change change{.subscription = topics_changed, .epoch_due = topics_changed};
  if (!group.wishes_for(assignor)) change.new_assignor = assignor;
  const Assignor assignor_before = assignor_of(group);
  write(key_of<ConsumerGroupMemberMetadataKey>(group, id), value_of(details));
  if (assignor_of(group, change.new_assignor) != assignor_before) change.epoch_due = true;
  if (topics_changed) {
    book_.log.debug("[GroupId {}] Member {} updated its subscribed topics to: {}.", group.id(), id,
                    fmt::join(*details.topics, ", "));
  }
  if (!pattern_changed) return change;

  book_.log.debug("[GroupId {}] Member {} updated its subscribed regex to: {}.", group.id(), id, details.pattern);
  if (!before.pattern.empty() && group.pattern_subscribers(before.pattern) == 0) {
    auto key = key_of<ConsumerGroupRegularExpressionKey>(group);
    key.regular_expression = wire::Text::borrow(before.pattern);
    erase<ConsumerGroupRegularExpressionValue>(key);
  }
  // A new pattern says nothing before it is resolved, and that brings a new epoch of its own.
  const bool is_known =
      details.pattern.empty() || (!pattern_is_new && group.resolved_patterns().contains(details.pattern));
  change.subscription = true;
  change.epoch_due = change.epoch_due || is_known;
  change.new_pattern = pattern_is_new && !details.pattern.empty();
  return change;
}

ConsumerGroups::Refused ConsumerGroups::check_record(const ConsumerGroup& group, std::string_view id,
                                                     const MemberDetails& details) const {
  const auto key = key_of<ConsumerGroupMemberMetadataKey>(group, id);
  if (book_.can_store(state_record(key, value_of(details), ConsumerGroupMemberMetadataValue::highest_version)))
    return {};
  return Refusal{ErrorCode::unknown_server_error,
                 "The subscription is larger than max.message.bytes of __consumer_offsets allows."};
}

std::int64_t ConsumerGroups::hash_of_topics(ConsumerGroup& group) {
  const bool is_known = group.topics_checked_at == book_.image->offset() && !group.has_other_topics;
  if (is_known) return group.metadata_hash();
  group.topics_checked_at = book_.image->offset();
  group.has_other_topics = false;
  return hashes_.of_group(group.topics(), book_.image);
}

void ConsumerGroups::begin_epoch(ConsumerGroup& group) { write_epoch(group, hash_of_topics(group)); }

void ConsumerGroups::write_epoch(ConsumerGroup& group, std::int64_t hash) {
  const std::int32_t epoch = group.epoch() + 1;
  write(key_of<ConsumerGroupMetadataKey>(group), ConsumerGroupMetadataValue{epoch, hash});
  ++book_.rebalances.consumer;
  book_.log.info("[GroupId {}] Bumped group epoch to {} with metadata hash {}.", group.id(), epoch, hash);
  if (group.has_partition_metadata_record) {
    erase<ConsumerGroupPartitionMetadataValue>(key_of<ConsumerGroupPartitionMetadataKey>(group));
  }
}

void ConsumerGroups::check_topics(ConsumerGroup& group) {
  if (group.topics_checked_at == book_.image->offset()) return;
  const std::int64_t hash = hash_of_topics(group);
  if (hash != group.metadata_hash()) write_epoch(group, hash);
}

Assignor ConsumerGroups::assignor_of(const ConsumerGroup& group, std::string_view newest) const {
  std::optional<std::string> name = group.preferred_assignor(newest);
  if (!name && !book_.settings.assignors.empty()) name = book_.settings.assignors.front();
  // A member may have wished for one that the configuration had before.
  return name ? assignor_named(*name).value_or(Assignor::uniform) : Assignor::uniform;
}

void ConsumerGroups::renew_target(ConsumerGroup& group, std::string_view newest, Now now) {
  if (group.assignment_epoch() >= group.epoch()) return;
  const std::int64_t interval = consumer_group_times(book_.settings, *book_.image, group.id()).assignment_interval.ms();
  // An assignment that is dated after now was made while the clock was ahead. It delays nothing.
  const bool is_recent = group.assigned_at_ms() <= now.wall.ms && group.assigned_at_ms() > now.wall.ms - interval;
  if (group.assigned_at_ms() != 0 && is_recent) return;

  const AssignmentTask task = task_of(group, *book_.image, assignor_of(group, newest));
  const Assignments assignments = assign(task);
  for (std::size_t i = 0; i < assignments.size(); ++i) {
    if (assignments[i] == task.members[i].assigned) continue;
    write(key_of<ConsumerGroupTargetAssignmentMemberKey>(group, task.members[i].id), value_of(*assignments[i]));
  }
  write(key_of<ConsumerGroupTargetAssignmentMetadataKey>(group),
        ConsumerGroupTargetAssignmentMetadataValue{group.epoch(), now.wall.ms});
  book_.log.info("[GroupId {}] Computed a new target assignment for epoch {} with '{}' assignor.", group.id(),
                 group.epoch(), name_of(task.assignor));
}

bool ConsumerGroups::reconcile(ConsumerGroup& group, std::string_view id, const Heard& heard, Now now) {
  const ConsumerMember& member = *group.find(id);
  const CurrentAssignment next = next_assignment(group, id, heard, *book_.image);
  const bool is_same = next == member.current;
  if (is_same && next.state != MemberState::unrevoked_partitions) return false;
  const bool has_changed = next.assigned != member.current.assigned;
  if (!is_same) write(key_of<ConsumerGroupCurrentMemberAssignmentKey>(group, id), value_of(next));
  if (member.is_classic()) return has_changed;  // those have a time to join and a time to sync
  // One that began to revoke as a classic member has no timer yet.
  if (is_same && book_.timers.is_set({TimerKey::Kind::consumer_rebalance, group.id(), std::string(id)})) return false;
  if (next.state == MemberState::unrevoked_partitions) {
    set_timer(TimerKey::Kind::consumer_rebalance, group, id, Duration::from_ms(member.details.rebalance_timeout_ms),
              now);
  } else {
    cancel_timer(TimerKey::Kind::consumer_rebalance, group, id);
  }
  return has_changed;
}

void ConsumerGroups::remove_members(ConsumerGroup& group, const std::set<std::string, std::less<>>& members, Now now) {
  if (members.empty()) return;
  std::size_t classic = 0;
  std::set<std::string> patterns;
  for (const std::string& id : members) {
    const ConsumerMember& member = *group.find(id);
    classic += member.is_classic() ? 1 : 0;
    if (!member.details.pattern.empty()) patterns.insert(member.details.pattern);
  }
  if (may_downgrade(group, members.size(), classic) &&
      downgrade(group, members, group.epoch(),
                fmt::format("Downgrade group {} from consumer to classic for member leaving.", group.id()), now)) {
    return;
  }
  for (const std::string& id : members) {
    erase<ConsumerGroupCurrentMemberAssignmentValue>(key_of<ConsumerGroupCurrentMemberAssignmentKey>(group, id));
    erase<ConsumerGroupTargetAssignmentMemberValue>(key_of<ConsumerGroupTargetAssignmentMemberKey>(group, id));
    erase<ConsumerGroupMemberMetadataValue>(key_of<ConsumerGroupMemberMetadataKey>(group, id));
    for (const auto kind : {TimerKey::Kind::consumer_session, TimerKey::Kind::consumer_rebalance,
                            TimerKey::Kind::consumer_join, TimerKey::Kind::consumer_sync}) {
      cancel_timer(kind, group, id);
    }
  }
  for (const std::string& pattern : patterns) {
    if (group.pattern_subscribers(pattern) != 0) continue;
    auto key = key_of<ConsumerGroupRegularExpressionKey>(group);
    key.regular_expression = wire::Text::borrow(pattern);
    erase<ConsumerGroupRegularExpressionValue>(key);
  }
  begin_epoch(group);
  group.note_departure(now.wall);
  // Without a time, the assignment interval does not delay the next member.
  if (group.is_empty())
    write(key_of<ConsumerGroupTargetAssignmentMetadataKey>(group),
          ConsumerGroupTargetAssignmentMetadataValue{group.epoch(), 0});
}

void ConsumerGroups::set_timer(TimerKey::Kind kind, const ConsumerGroup& group, std::string_view member, Duration after,
                               Now now) {
  book_.timers.set({kind, group.id(), std::string(member)}, now.instant + after);
}

void ConsumerGroups::cancel_timer(TimerKey::Kind kind, const ConsumerGroup& group, std::string_view member) {
  book_.timers.cancel({kind, group.id(), std::string(member)});
}

}  // namespace highwater::group
