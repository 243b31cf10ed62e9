#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/machines/group/consumer_records.h"
#include "broker/machines/group/share_assignor.h"
#include "broker/machines/group/share_groups.h"
#include "common/protocol/messages/share_group_heartbeat_request.h"

namespace highwater::group {
namespace {

std::optional<Refusal> check_share_request(const messages::ShareGroupHeartbeatRequest& what) {
  const auto invalid = [](std::string message) { return Refusal{ErrorCode::invalid_request, std::move(message)}; };
  if (is_blank(what.member_id)) return invalid("MemberId can't be empty.");
  if (is_blank(what.group_id)) return invalid("GroupId can't be empty.");
  if (is_blank(what.rack_id)) return invalid("RackId can't be empty.");
  if (what.member_epoch == joining_epoch && (!what.subscribed_topic_names || what.subscribed_topic_names->empty()))
    return invalid("SubscribedTopicNames must be set in first request.");
  if (what.member_epoch < left_epoch) return invalid("MemberEpoch is invalid.");
  return std::nullopt;
}

// The previous epoch is accepted because the response with the current one may have been lost.
std::optional<Refusal> check_share_epoch(const ShareMember::Current& current, std::int32_t epoch) {
  if (epoch == joining_epoch || epoch == current.epoch) return std::nullopt;
  const bool is_older = epoch < current.epoch;
  if (is_older && epoch == current.previous_epoch) return std::nullopt;
  const std::string previous =
      is_older ? fmt::format(", and it does not match the previous member epoch ({})", current.previous_epoch) : "";
  return Refusal{ErrorCode::fenced_member_epoch,
                 fmt::format("The share group member has a {} member epoch ({}) than the one known by the group "
                             "coordinator ({}){}. The member must abandon all its partitions and rejoin.",
                             is_older ? "smaller" : "greater", epoch, current.epoch, previous)};
}

// The initialized partitions of the topics that exist and have subscribers.
Partitions assignable_partitions(const ShareGroup& group, const metadata::MetadataImage& image) {
  Partitions partitions;
  for (const auto& [id, indexes] : group.state().initialized) {
    const metadata::TopicImage* topic = image.find_topic(id);
    if (topic != nullptr && group.is_subscribed_to(topic->name)) partitions.emplace(id, indexes);
  }
  return partitions;
}

}  // namespace

void ShareGroups::on_heartbeat(RequestId request, const Caller& caller, const Heartbeat& what, Now now) {
  HeartbeatAnswer answer;
  if (auto why = check_share_request(what)) {
    answer = std::unexpected(std::move(*why));
  } else {
    answer = what.member_epoch == left_epoch ? leave(what) : heartbeat(caller, what, now);
  }
  book_.answer(request,
               answer ? std::move(*answer) : response_to<messages::ShareGroupHeartbeatResponse>(answer.error()));
}

std::optional<Refusal> ShareGroups::check_member(const Heartbeat& what) const {
  const std::string_view id = what.group_id.view();
  const bool is_joining = what.member_epoch == joining_epoch;
  const ShareGroup* group = find(id);
  if (group == nullptr) {
    if (book_.find(id) != nullptr) return missing_group(book_, id, "share");
    if (is_joining) return std::nullopt;
    return Refusal{ErrorCode::group_id_not_found, fmt::format("Share group {} not found.", id)};
  }
  if (const ShareMember* member = group->find(what.member_id.view()))
    return check_share_epoch(member->current, what.member_epoch);
  if (std::cmp_greater_equal(group->member_count(), book_.settings.share.size_max))
    return group_is_full("share", book_.settings.share.size_max);
  if (is_joining) return std::nullopt;
  return unknown_member(id, what.member_id.view());
}

ShareGroups::HeartbeatAnswer ShareGroups::heartbeat(const Caller& caller, const Heartbeat& what, Now now) {
  if (auto why = check_member(what)) return std::unexpected(std::move(*why));
  const std::string id = what.group_id.str();
  const std::string member_id = what.member_id.str();
  const ShareMember* known = find(id) != nullptr ? find(id)->find(member_id) : nullptr;
  const ShareMember before = known != nullptr ? *known : ShareMember();

  ShareMember::Details details = before.details;
  if (what.rack_id) details.rack_id = what.rack_id->str();
  if (what.subscribed_topic_names) details.topics = topic_names_of(*what.subscribed_topic_names);
  details.client_id = caller.client_id;
  details.client_host = caller.client_host;
  if (details != before.details) {
    StateRecord record = share_records::details(id, member_id, details);
    if (!book_.can_store(record)) return std::unexpected(record_too_large("subscription"));
    write(std::move(record));
  }
  if (known == nullptr) book_.log.info("[GroupId {}] Member {} joins the share group.", id, member_id);

  ShareGroup& group = *find(id);
  const GroupTimes times = group_times(book_.settings.share.times, "share", *book_.image, id);
  const bool needs_review = group.reviewed_at != book_.image->offset();
  const bool is_new_epoch = details.topics != before.details.topics || (needs_review && is_outdated(group));
  if (is_new_epoch) begin_epoch(group);
  const GroupEpoch epoch = is_new_epoch ? GroupEpoch::raised : GroupEpoch::unchanged;
  const bool is_initialized = !needs_review || initialize_partitions(group, epoch, now);
  renew_target(group, times.assignment_interval, now);
  if (is_initialized) group.reviewed_at = book_.image->offset();
  reconcile(group, member_id);
  book_.timers.set({TimerKey::Kind::share_session, id, member_id}, now.instant + times.session_timeout);

  const ShareMember::Current& current = group.find(member_id)->current;
  messages::ShareGroupHeartbeatResponse answer;
  answer.member_id = member_id;
  answer.member_epoch = current.epoch;
  answer.heartbeat_interval_ms = static_cast<std::int32_t>(times.heartbeat_interval.ms());
  // A member with an older epoch has missed the response that carried its assignment.
  if (what.subscribed_topic_names || what.member_epoch != before.current.epoch ||
      current.assigned != before.current.assigned) {
    auto& topics = answer.assignment.emplace().topic_partitions;
    for (const auto& [topic, indexes] : current.assigned) topics.push_back({topic, indexes});
  }
  return answer;
}

// Whether the topics have changed, or partitions were initialized since the last assignment.
bool ShareGroups::is_outdated(const ShareGroup& group) {
  if (hashes_.of_group(group.topics(), book_.image) != group.metadata_hash()) return true;
  if (group.epochs().needs_assignment()) return false;
  Partitions assigned;
  for (const auto& [member, unused] : group.members())
    if (const Partitions* target = group.target_of(member))
      for (const auto& [topic, indexes] : *target)
        assigned[topic].insert(assigned[topic].end(), indexes.begin(), indexes.end());
  for (auto& [topic, indexes] : assigned) make_ascending(indexes);
  return assigned != assignable_partitions(group, *book_.image);
}

void ShareGroups::begin_epoch(ShareGroup& group) {
  const std::int64_t hash = hashes_.of_group(group.topics(), book_.image);
  write(share_records::epoch(group.id(), group.epochs().group + 1, hash));
  ++book_.rebalances.share;
  book_.log.info("[GroupId {}] Bumped group epoch to {} with metadata hash {}.", group.id(), group.epochs().group,
                 hash);
}

void ShareGroups::renew_target(ShareGroup& group, Duration interval, Now now) {
  if (!group.epochs().needs_assignment() || group.epochs().assigned_within(interval, now.wall)) return;
  const Partitions assignable = assignable_partitions(group, *book_.image);
  std::vector<ShareSubscriber> subscribers;
  for (const auto& [id, member] : group.members()) {
    ShareSubscriber& subscriber = subscribers.emplace_back();
    subscriber.previous = group.target_of(id);
    for (const std::string& name : member.details.topics) {
      const metadata::TopicImage* topic = book_.image->find_topic(name);
      if (topic != nullptr && assignable.contains(topic->id)) subscriber.topics.push_back(topic->id);
    }
    std::ranges::sort(subscriber.topics);
  }
  const std::vector<Partitions> assignments = assign_shares(subscribers, assignable);
  std::size_t i = 0;
  for (const auto& [id, member] : group.members()) {
    const Partitions& next = assignments[i++];
    const Partitions* previous = group.target_of(id);
    if (previous == nullptr || *previous != next) write(share_records::target(group.id(), id, next));
  }
  write(share_records::assignment_epoch(group.id(), group.epochs().group, now.wall));
}

void ShareGroups::reconcile(ShareGroup& group, const std::string& id) {
  const ShareMember& member = *group.find(id);
  const GroupEpochs& epochs = group.epochs();
  if (member.current.epoch == epochs.assignment && !epochs.needs_assignment()) return;
  ShareMember::Current next{epochs.assignment, member.current.previous_epoch, {}};
  if (member.current.epoch != epochs.assignment) next.previous_epoch = member.current.epoch;
  // The target may be older than the member's subscription.
  if (const Partitions* target = group.target_of(id))
    for (const auto& [topic_id, indexes] : *target) {
      const metadata::TopicImage* topic = book_.image->find_topic(topic_id);
      if (topic != nullptr && std::ranges::binary_search(member.details.topics, topic->name))
        next.assigned.emplace(topic_id, indexes);
    }
  if (next != member.current) write(share_records::current(group.id(), id, next));
}

ShareGroups::HeartbeatAnswer ShareGroups::leave(const Heartbeat& what) {
  const std::string member = what.member_id.str();
  ShareGroup* group = find(what.group_id.view());
  if (group == nullptr) return std::unexpected(missing_group(book_, what.group_id.view(), "share"));
  if (group->find(member) == nullptr) return std::unexpected(unknown_member(group->id(), member));
  book_.log.info("[GroupId {}] Member {} left the share group.", group->id(), member);
  remove_member(*group, member);
  messages::ShareGroupHeartbeatResponse answer;
  answer.member_id = member;
  answer.member_epoch = left_epoch;
  return answer;
}

void ShareGroups::remove_member(ShareGroup& group, const std::string& member) {
  for (StateRecord& record : share_records::member_tombstones(group.id(), member)) write(std::move(record));
  book_.timers.cancel({TimerKey::Kind::share_session, group.id(), member});
  begin_epoch(group);
  // Without a time, the assignment interval does not delay the next member.
  if (group.is_empty()) write(share_records::assignment_epoch(group.id(), group.epochs().group, WallTime{0}));
}

void ShareGroups::on_session_timeout(const TimerKey& key) {
  ShareGroup* group = find(key.group);
  if (group == nullptr || group->find(key.member) == nullptr) return;
  book_.log.info("[GroupId {}] Member {} fenced from the group because the member session expired.", key.group,
                 key.member);
  remove_member(*group, key.member);
}

void ShareGroups::on_loaded(Now now) {
  for (const auto& [id, unused] : book_.groups) {
    const ShareGroup* group = find(id);
    if (group == nullptr) continue;
    book_.log.info("Loaded share group {} with {} members.", id, group->member_count());
    const Duration timeout = group_times(book_.settings.share.times, "share", *book_.image, id).session_timeout;
    for (const auto& [member, state] : group->members())
      book_.timers.set({TimerKey::Kind::share_session, id, member}, now.instant + timeout);
  }
}

messages::ShareGroupDescribeResponse::DescribedGroup ShareGroups::describe(std::string_view id) const {
  using Described = messages::ShareGroupDescribeResponse::DescribedGroup;
  const ShareGroup* group = find(id);
  Described described = group != nullptr ? Described() : response_to<Described>(missing_group(book_, id, "share"));
  described.group_id = id;
  if (group == nullptr) return described;
  described.group_state = group->state_name();
  described.group_epoch = group->epochs().group;
  described.assignment_epoch = group->epochs().assignment;
  described.assignor_name = share_assignor_name;
  for (const auto& [member_id, member] : group->members()) {
    auto& one = described.members.emplace_back();
    one.member_id = member_id;
    one.rack_id = optional_text(member.details.rack_id);
    one.member_epoch = member.current.epoch;
    one.client_id = member.details.client_id;
    one.client_host = member.details.client_host;
    one.subscribed_topic_names.assign(member.details.topics.begin(), member.details.topics.end());
    for (const auto& [topic_id, indexes] : member.current.assigned)
      if (const metadata::TopicImage* topic = book_.image->find_topic(topic_id))
        one.assignment.topic_partitions.push_back({topic_id, topic->name, indexes});
  }
  return described;
}

}  // namespace highwater::group
