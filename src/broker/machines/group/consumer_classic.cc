// Members with the classic protocol in a consumer group: to them each step towards the target assignment looks like a
// rebalance, which a heartbeat announces. Kafka: classicGroupJoinToConsumerGroup and its siblings.
#include <algorithm>
#include <utility>

#include "broker/machines/group/consumer_groups.h"
#include "broker/machines/group/consumer_protocol.h"
#include "broker/machines/group/consumer_records.h"
#include "broker/machines/group/limits.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/heartbeat_request.h"
#include "common/protocol/messages/join_group_request.h"
#include "common/protocol/messages/leave_group_request.h"
#include "common/protocol/messages/sync_group_request.h"

namespace highwater::group {

namespace {

std::vector<MemberProtocol> protocols_of(const messages::JoinGroupRequest& what) {
  std::vector<MemberProtocol> protocols;
  for (const auto& protocol : what.protocols) {
    const ByteView metadata = protocol.metadata.view();
    protocols.push_back({protocol.name.str(), {metadata.begin(), metadata.end()}});
  }
  return protocols;
}

MemberDetails details_after(const MemberDetails& before, const Caller& caller, const messages::JoinGroupRequest& what,
                            const messages::ConsumerProtocolSubscription& subscription) {
  MemberDetails details = before;
  if (what.group_instance_id) details.instance_id = what.group_instance_id->str();
  if (subscription.rack_id && !subscription.rack_id->empty()) details.rack_id = subscription.rack_id->str();
  if (what.rebalance_timeout_ms != -1) details.rebalance_timeout_ms = what.rebalance_timeout_ms;
  details.topics = make_counted<StateKind::groups>(topic_names_of(subscription.topics));
  details.pattern.clear();  // classic consumers match patterns themselves
  details.client_id = caller.client_id;
  details.client_host = caller.client_host;
  details.classic = ClassicSide{what.session_timeout_ms, protocols_of(what)};
  return details;
}

}  // namespace

bool ConsumerGroups::on_classic_join(RequestId request, const Caller& caller, const messages::JoinGroupRequest& what,
                                     Now now) {
  ConsumerGroup& group = *find(what.group_id.view());
  messages::JoinGroupResponse answer;
  answer.protocol_name.reset();
  if (group.is_empty()) {
    if (what.member_id.empty()) {
      end_empty(group);
      return false;
    }
    answer.member_id = what.member_id.owned();
    answer.error_code = api::wire_code(ErrorCode::unknown_member_id);
  } else {
    const std::string id = what.member_id.empty() ? new_member_id() : what.member_id.str();
    const ErrorCode error = check_join(group, id, caller, what);
    if (error == ErrorCode::member_id_required) {
      book_.log.info(
          "[GroupId {}] Dynamic member with unknown member id joins the consumer group. Created a new member id {} and "
          "requesting the member to rejoin with this id.",
          group.id(), id);
      give_id(id);
      answer.member_id = id;
      answer.error_code = api::wire_code(error);
    } else if (error == ErrorCode::none) {
      answer = classic_join(group, id, caller, what, now);
    } else {
      answer.error_code = api::wire_code(error);
    }
  }
  book_.answer(request, std::move(answer));
  return true;
}

void ConsumerGroups::end_empty(const ConsumerGroup& group) {
  const std::string id = group.id();
  std::vector<StateRecord> end;
  group.add_tombstones(end);
  for (StateRecord& record : end) book_.write(std::move(record));
  book_.timers.cancel_all(id);
  book_.groups.erase(id);
  book_.log.info("[GroupId {}] Converted the empty consumer group to a classic group.", id);
}

ErrorCode ConsumerGroups::check_join(const ConsumerGroup& group, std::string_view id, const Caller& caller,
                                     const messages::JoinGroupRequest& what) const {
  if (book_.settings.migration == MigrationPolicy::disabled) {
    book_.log.info(
        "Cannot join the consumer group {} with the classic protocol because the group migration is disabled.",
        group.id());
    return ErrorCode::inconsistent_group_protocol;
  }
  if (auto why = check_size(group, id, what.group_instance_id)) return why->error;
  if (!group.supports(what.protocol_type.view(), protocols_of(what))) return ErrorCode::inconsistent_group_protocol;
  if (api::join_group_requires_member_id(caller.version) && what.member_id.empty() && !what.group_instance_id)
    return ErrorCode::member_id_required;
  if (what.group_instance_id && !what.member_id.empty()) {
    const std::string_view instance = what.group_instance_id->view();
    const std::string* owner = group.static_member(instance);
    if (owner == nullptr) return ErrorCode::unknown_member_id;
    if (*owner != id) return fenced(group, id, instance, *owner).error;
  }
  // All protocols of a consumer carry the same subscription.
  const auto subscription = read_subscription(what.protocols.front().metadata.view());
  if (!subscription) return ErrorCode::inconsistent_group_protocol;
  if (auto why = check_record(group, id, details_after(MemberDetails(), caller, what, *subscription)))
    return why->error;
  const ConsumerMember* member = group.find(id);
  const Partitions owned = partitions_of(subscription->owned_partitions, *book_.image);
  // It was a member until its session ended, and does not know that yet. Let in again, it would commit offsets of what
  // others read by now. Apache Kafka lets it in here, but neither in a classic group nor with the new protocol.
  if (member == nullptr && !what.member_id.empty() && !owned.empty() && std::ranges::count(given_ids_, id) == 0) {
    book_.log.info("[GroupId {}] Member {} claims partitions that it no longer owns, and must rejoin.", group.id(), id);
    return ErrorCode::unknown_member_id;
  }
  return member != nullptr && must_rejoin(*member, owned) ? ErrorCode::fenced_member_epoch : ErrorCode::none;
}

void ConsumerGroups::give_id(std::string id) {
  if (given_ids_.size() == given_ids_max) given_ids_.pop_front();
  given_ids_.push_back(std::move(id));
}

messages::JoinGroupResponse ConsumerGroups::classic_join(ConsumerGroup& group, const std::string& id,
                                                         const Caller& caller, const messages::JoinGroupRequest& what,
                                                         Now now) {
  const auto subscription = read_subscription(what.protocols.front().metadata.view());
  // The last member with the new protocol gives its instance id to a classic one: the group becomes classic.
  const std::string* owner = what.group_instance_id ? group.static_member(what.group_instance_id->view()) : nullptr;
  const bool is_last = owner != nullptr && !group.find(*owner)->is_classic();
  const std::int32_t epoch_before = group.epoch();

  if (group.find(id) == nullptr) std::erase(given_ids_, id);
  if (!what.group_instance_id || what.member_id.empty()) join(group, id, what.group_instance_id, "classic");
  const LastLook look = last_look(group);
  const ConsumerMember* member = group.find(id);
  const Change change = update_member(
      group, id,
      details_after(member == nullptr ? MemberDetails() : member->details.value(), caller, what, *subscription));
  refresh_patterns(group, look, caller, now);
  if (change.subscription) {
    begin_epoch(group);
  } else {
    check_topics(group);
  }

  const bool may_become_classic = is_last && may_downgrade(group, 0, 0);
  const bool is_stale = group.assignment_epoch() < group.epoch();
  if (!may_become_classic) renew_target(group, change.new_assignor, now);
  if (!may_become_classic || !is_stale) {
    const Heard heard{partitions_of(subscription->owned_partitions, *book_.image), change.subscription};
    reconcile(group, id, heard, now);
  }
  messages::JoinGroupResponse answer;
  answer.member_id = id;
  answer.generation_id = group.find(id)->current.epoch;
  answer.protocol_type = consumer_protocol_type;
  answer.protocol_name = what.protocols.front().name.owned();
  if (may_become_classic) {
    const std::string reason = "Downgrade group " + group.id() + " from consumer to classic with stale assignment.";
    if (downgrade(group, {}, epoch_before, is_stale ? std::optional<std::string_view>(reason) : std::nullopt, now)) {
      return answer;
    }
  }
  cancel_timer(TimerKey::Kind::consumer_join, group, id);
  set_timer(TimerKey::Kind::consumer_session, group, id, Duration::from_ms(what.session_timeout_ms), now);
  set_timer(TimerKey::Kind::consumer_sync, group, id, Duration::from_ms(what.rebalance_timeout_ms), now);
  return answer;
}

ErrorCode ConsumerGroups::check_classic(const ConsumerGroup& group, std::string_view id,
                                        const std::optional<wire::Text>& instance_id, std::int32_t generation) const {
  if (instance_id) {
    const std::string* owner = group.static_member(instance_id->view());
    if (owner == nullptr) return ErrorCode::unknown_member_id;
    if (*owner != id) return fenced(group, id, instance_id->view(), *owner).error;
  }
  const ConsumerMember* member = group.find(id);
  if (member == nullptr || !member->is_classic()) return ErrorCode::unknown_member_id;
  return member->current.epoch == generation ? ErrorCode::none : ErrorCode::illegal_generation;
}

void ConsumerGroups::expect_join(const ConsumerGroup& group, std::string_view id, Now now) {
  const TimerKey key{TimerKey::Kind::consumer_join, group.id(), std::string(id)};
  if (book_.timers.is_set(key)) return;
  book_.timers.set(key, now.instant + Duration::from_ms(group.find(id)->details.rebalance_timeout_ms));
}

void ConsumerGroups::on_classic_sync(RequestId request, const Caller& /*caller*/,
                                     const messages::SyncGroupRequest& what, Now now) {
  const ConsumerGroup& group = *find(what.group_id.view());
  const std::string_view id = what.member_id.view();
  messages::SyncGroupResponse answer;
  const auto refuse = [&](ErrorCode error) {
    answer.error_code = api::wire_code(error);
    book_.answer(request, std::move(answer));
  };
  const ErrorCode error = check_classic(group, id, what.group_instance_id, what.generation_id);
  if (error != ErrorCode::none) return refuse(error);
  const ConsumerMember& member = *group.find(id);
  const auto& protocols = member.details.classic->protocols;
  if ((what.protocol_type && *what.protocol_type != consumer_protocol_type) || protocols.empty() ||
      (what.protocol_name && *what.protocol_name != protocols.front().name)) {
    return refuse(ErrorCode::inconsistent_group_protocol);
  }
  // A member that revokes has joined already; it learns of the newer assignment once it is done.
  if (group.assignment_epoch() > member.current.epoch && member.current.state != MemberState::unrevoked_partitions) {
    expect_join(group, id, now);
    return refuse(ErrorCode::rebalance_in_progress);
  }
  const auto assignment =
      assignment_bytes(without_epochs(member.current.assigned), protocols.front().metadata, *book_.image);
  if (!assignment) return refuse(ErrorCode::unknown_server_error);

  cancel_timer(TimerKey::Kind::consumer_sync, group, id);
  set_timer(TimerKey::Kind::consumer_session, group, id, Duration::from_ms(member.details.classic->session_timeout_ms),
            now);
  answer.protocol_type = what.protocol_type.transform([](const wire::Text& text) { return text.owned(); });
  answer.protocol_name = what.protocol_name.transform([](const wire::Text& text) { return text.owned(); });
  answer.assignment = wire::Blob::copy_of(*assignment);
  book_.answer(request, std::move(answer));
}

void ConsumerGroups::on_classic_heartbeat(RequestId request, const Caller& /*caller*/,
                                          const messages::HeartbeatRequest& what, Now now) {
  const ConsumerGroup& group = *find(what.group_id.view());
  const std::string_view id = what.member_id.view();
  ErrorCode error = check_classic(group, id, what.group_instance_id, what.generation_id);
  if (error == ErrorCode::none) {
    const ConsumerMember& member = *group.find(id);
    set_timer(TimerKey::Kind::consumer_session, group, id,
              Duration::from_ms(member.details.classic->session_timeout_ms), now);
    // There is a newer assignment, something to revoke, or something that others have given up by now.
    const bool must_join = member.current.epoch < group.assignment_epoch() ||
                           member.current.state == MemberState::unrevoked_partitions ||
                           (member.current.state == MemberState::unreleased_partitions && !group.waits_for_others(id));
    if (must_join) {
      expect_join(group, id, now);
      error = ErrorCode::rebalance_in_progress;
    }
  }
  messages::HeartbeatResponse answer;
  answer.error_code = api::wire_code(error);
  book_.answer(request, answer);
}

void ConsumerGroups::on_classic_leave(RequestId request, const Caller& /*caller*/,
                                      const messages::LeaveGroupRequest& what, Now now) {
  ConsumerGroup& group = *find(what.group_id.view());
  messages::LeaveGroupResponse answer;
  std::set<std::string, std::less<>> leaving;
  for (const auto& who : what.members) {
    const auto member = leaving_member(group, who);
    if (member) leaving.insert(*member);
    answer.members.push_back(
        {.member_id = who.member_id.owned(),
         .group_instance_id = who.group_instance_id.transform([](const wire::Text& text) { return text.owned(); }),
         .error_code = api::wire_code(member ? ErrorCode::none : member.error())});
  }
  remove_members(group, leaving, now);
  book_.answer(request, std::move(answer));
}

std::expected<std::string, ErrorCode> ConsumerGroups::leaving_member(
    const ConsumerGroup& group, const messages::leave_group_request_parts::MemberIdentity& who) const {
  const std::string_view reason = who.reason ? who.reason->view() : "not provided";
  if (!who.group_instance_id) {
    if (group.find(who.member_id.view()) == nullptr) return std::unexpected(ErrorCode::unknown_member_id);
    book_.log.info(
        "[GroupId {}] Dynamic member {} has left group through explicit `LeaveGroup` request; client reason: {}",
        group.id(), who.member_id.view(), reason);
    return who.member_id.str();
  }
  const std::string_view instance = who.group_instance_id->view();
  const std::string* owner = group.static_member(instance);
  if (owner == nullptr) return std::unexpected(ErrorCode::unknown_member_id);
  // An administrator knows the instance id alone.
  if (!who.member_id.empty() && who.member_id != *owner) {
    return std::unexpected(fenced(group, who.member_id.view(), instance, *owner).error);
  }
  book_.log.info(
      "[GroupId {}] Static member {} with instance id {} has left group through explicit `LeaveGroup` request; client "
      "reason: {}",
      group.id(), who.member_id.view(), instance, reason);
  return *owner;
}

}  // namespace highwater::group
