// Members ask for their assignment; the leader brings those of all.
#include <fmt/format.h>

#include <utility>

#include "broker/machines/group/classic_group.h"
#include "broker/machines/group/classic_groups.h"
#include "broker/machines/group/id_list.h"
#include "common/protocol/messages/sync_group_request.h"

namespace highwater::group {

using State = ClassicGroup::State;

namespace {

messages::SyncGroupResponse sync_error(ErrorCode error) {
  messages::SyncGroupResponse answer;
  answer.error_code = api::wire_code(error);
  return answer;
}

messages::SyncGroupResponse assignment_of(const ClassicGroup& group, const ClassicMember& member) {
  messages::SyncGroupResponse answer;
  answer.protocol_type = group.group_protocol_type();
  answer.protocol_name = group.protocol();
  answer.assignment = wire::Blob(member.assignment);
  return answer;
}

// Older clients do not say it.
bool contradicts(const std::optional<wire::Text>& said, const std::optional<std::string>& is) {
  return said && is && *said != *is;
}

}  // namespace

void ClassicGroups::on_sync(RequestId request, const Caller& /*caller*/, const messages::SyncGroupRequest& what,
                            Now now) {
  const auto refuse = [&](ErrorCode error) { book_.answer(request, sync_error(error)); };
  ClassicGroup* group = find(what.group_id.view());
  if (group == nullptr) return refuse(ErrorCode::unknown_member_id);
  const std::string_view id = what.member_id.view();
  const ErrorCode error = check_member(*group, id, what.group_instance_id, "sync-group");
  if (error != ErrorCode::none) return refuse(error);
  if (what.generation_id != group->generation()) return refuse(ErrorCode::illegal_generation);
  if (contradicts(what.protocol_type, group->group_protocol_type()) ||
      contradicts(what.protocol_name, group->protocol())) {
    return refuse(ErrorCode::inconsistent_group_protocol);
  }
  if (group->state() == State::preparing_rebalance) return refuse(ErrorCode::rebalance_in_progress);

  ClassicMember& member = *group->find(id);
  note_sync(*group, member);
  if (group->state() == State::stable) return book_.answer(request, assignment_of(*group, member));
  // The client asked again over another connection; Kafka never answers the first request.
  if (const auto earlier = std::exchange(member.sync, request)) {
    book_.answer(*earlier, sync_error(ErrorCode::rebalance_in_progress));
  }
  if (group->is_leader(id)) take_assignments(*group, what, now);
}

void ClassicGroups::take_assignments(ClassicGroup& group, const messages::SyncGroupRequest& what, Now now) {
  book_.log.info(
      "Assignment received from leader {} for group {} for generation {}. The group has {} members, {} of "
      "which are static.",
      what.member_id.view(), group.id(), group.generation(), group.members().size(), group.static_members());
  for (auto& [id, member] : group.members()) member.assignment = {};
  for (const auto& [id, assignment] : what.assignments) {
    const ByteView bytes = assignment.view();
    if (ClassicMember* member = group.find(id.view())) member->assignment = std::vector(bytes.begin(), bytes.end());
  }
  std::vector<std::string> without;
  for (const auto& [id, member] : group.members()) {
    if (member.assignment.empty()) without.push_back(id);
  }
  if (!without.empty()) {
    book_.log.warn("The leader of group {} assigned nothing to [{}] in generation {}.", group.id(), id_list(without),
                   group.generation());
  }
  // Kafka's record still has the time at which the group began to wait for the leader.
  StateRecord record = group.record();
  if (!book_.can_store(record)) {
    book_.log.warn(
        "Group {} cannot become stable: its record of {} bytes exceeds max.message.bytes of __consumer_offsets.",
        group.id(), record.value->size());
    for (auto& [id, member] : group.members()) member.assignment = {};
    answer_syncs(group, ErrorCode::unknown_server_error, now);
    return rebalance_or_complete(
        group,
        fmt::format("Error UNKNOWN_SERVER_ERROR when storing group assignment during SyncGroup (member: {}): the "
                    "group is larger than max.message.bytes of __consumer_offsets",
                    what.member_id.view()),
        now);
  }
  book_.write(std::move(record));
  answer_syncs(group, ErrorCode::none, now);
  group.transition(State::stable, now.wall);
  ++book_.rebalances.classic;
}

void ClassicGroups::answer_syncs(ClassicGroup& group, ErrorCode error, Now now) {
  for (auto& [id, member] : group.members()) {
    if (!member.sync) continue;
    const RequestId waiting = *std::exchange(member.sync, std::nullopt);
    book_.answer(waiting, error == ErrorCode::none ? assignment_of(group, member) : sync_error(error));
    start_session(group, member, now);
  }
}

void ClassicGroups::note_sync(ClassicGroup& group, ClassicMember& member) {
  group.forget_sync(member);
  if (group.all_synced()) book_.timers.cancel({TimerKey::Kind::classic_sync, group.id(), {}});
}

void ClassicGroups::expel_without_sync(ClassicGroup& group, Now now) {
  const std::vector<std::string> silent = group.members_without_sync();
  if (silent.empty()) return;
  for (const std::string& id : silent) remove(group, id);
  begin_rebalance(group, fmt::format("Removing [{}] on pending sync request expiration", id_list(silent)), now);
}

}  // namespace highwater::group
