// What an admitted heartbeat changes in a streams group, and the group's timers.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "broker/machines/group/consumer_group.h"
#include "broker/machines/group/streams_groups.h"
#include "broker/machines/group/streams_reconcile.h"
#include "broker/machines/group/streams_warmup.h"
#include "common/protocol/api/versions.h"

namespace highwater::group {
namespace {

using messages::StreamsGroupHeartbeatResponse;
using StreamsState = StreamsMember::State;

// Tasks are revoked, and released ones granted, without a new epoch. So only the member's report shows that such a
// response was lost; clients repeat it after every failed heartbeat.
bool has_missed_tasks(const StreamsMember::Current& current, const std::optional<StreamsTasks>& owned) {
  if (!owned || current.previous_epoch != current.epoch) return false;
  const auto is_assigned = [&](const auto& task) { return current.assigned.contains(task.first); };
  return owned->size() != current.assigned.size() || !std::ranges::all_of(*owned, is_assigned);
}

// Without tags the map is that of Kafka 4.3, so that an upgrade alone starts no rebalance.
std::map<std::string, std::string> assignment_configs(const StreamsGroupSettings& settings) {
  std::map<std::string, std::string> configs{{"num.standby.replicas", std::to_string(settings.standby_replicas)}};
  if (!settings.rack_tags.empty())
    configs["rack.aware.assignment.tags"] = fmt::format("{}", fmt::join(settings.rack_tags, ","));
  return configs;
}

void note_progress(StreamsGroup& group, const std::string& member, std::optional<TaskOffsets> offsets,
                   std::optional<TaskOffsets> end_offsets, std::int16_t version) {
  StreamsMember::Progress& progress = group.progress_of(member);
  progress.is_reported = api::streams_heartbeat_has_long_recovery_lag(version);
  if ((offsets || end_offsets) && !group.step.tasks.empty()) group.step_review_at = {};
  if (offsets) progress.offsets = std::move(*offsets);
  if (end_offsets) progress.end_offsets = std::move(*end_offsets);
}

void report_missing_tags(const StreamsMember& member, const std::vector<std::string>& required,
                         std::vector<StreamsGroupHeartbeatResponse::Status>& statuses) {
  std::vector<std::string_view> missing;
  for (const std::string& tag : required)
    if (!member.details.tags.contains(tag)) missing.push_back(tag);
  if (missing.empty()) return;
  statuses.push_back(
      {std::to_underlying(StreamsStatus::missing_client_tags),
       fmt::format("Missing required client tags for rack-aware standby assignment: [{:.1000}]. Configure them via "
                   "'client.tag.<tagKey>' in your Streams config.",
                   fmt::format("{}", fmt::join(missing, ", ")))});
}

std::vector<StreamsGroupHeartbeatResponse::Status> statuses(const StreamsGroup& group, const StreamsMember& member,
                                                            std::string_view delay) {
  std::vector<StreamsGroupHeartbeatResponse::Status> all;
  const auto add = [&](StreamsStatus status, std::string_view detail) {
    all.push_back({std::to_underlying(status), detail});
  };
  if (const std::int32_t epoch = group.topology()->value.epoch; member.details.topology_epoch < epoch)
    add(StreamsStatus::stale_topology,
        fmt::format("The member's topology epoch {} is behind the group's topology epoch {}.",
                    member.details.topology_epoch, epoch));
  if (!delay.empty()) add(StreamsStatus::assignment_delayed, delay);
  if (const auto& problem = group.configuration.topology->problem) add(problem->status, problem->detail);
  if (group.shutdown_requester)
    add(StreamsStatus::shutdown_application,
        fmt::format("Streams group member {:.1000} encountered a fatal error and requested a shutdown for the entire "
                    "application.",
                    *group.shutdown_requester));
  return all;
}

}  // namespace

void StreamsGroups::on_heartbeat(RequestId request, const Caller& caller, const Heartbeat& what, Now now) {
  Outcome outcome;
  if (auto why = check_request(what)) {
    outcome = std::unexpected(std::move(*why));
  } else {
    outcome = what.member_epoch < joining_epoch ? leave(what, now) : heartbeat(caller, what, now);
  }
  if (!outcome) outcome = StreamsHeartbeatAnswer{response_to<StreamsGroupHeartbeatResponse>(outcome.error()), {}};
  book_.answer(request, std::move(*outcome));
}

StreamsGroups::Outcome StreamsGroups::heartbeat(const Caller& caller, const Heartbeat& what, Now now) {
  auto admitted = admit(caller, what);
  if (!admitted) return std::unexpected(std::move(admitted.error()));
  const std::string id = what.group_id.str();
  const std::string member_id = what.member_id.str();
  const bool is_joining = what.member_epoch == joining_epoch;
  if (is_joining) book_.log.info("[GroupId {}] Member {} joins the streams group.", id, member_id);
  const StreamsGroupSettings settings = streams_group_settings(book_.settings, *book_.image, id);
  StreamsGroup& group = store(what, *admitted, settings, now);
  note_progress(group, member_id, std::move(admitted->offsets), std::move(admitted->end_offsets), caller.version);
  const StreamsMember& member = *group.find(member_id);
  // A member with an older epoch has missed the response that carried its tasks.
  const bool needs_tasks = is_joining || what.member_epoch != member.current.epoch;
  const std::string_view delay = renew_target(group, settings, now);
  renew_step(group, settings, now);
  const bool has_changed = reconcile(group, member_id, admitted->owned, now);
  book_.timers.set({TimerKey::Kind::streams_session, id, member_id}, now.instant + settings.times.session_timeout);
  if (what.shutdown_application && !group.shutdown_requester) group.shutdown_requester = member_id;

  StreamsHeartbeatAnswer answer{{}, group.configuration.topology->missing_topics};
  StreamsGroupHeartbeatResponse& response = answer.response;
  response.member_id = member_id;
  response.member_epoch = member.current.epoch;
  response.heartbeat_interval_ms = static_cast<std::int32_t>(settings.times.heartbeat_interval.ms());
  response.task_offset_interval_ms = static_cast<std::int32_t>(settings.warmup.offset_interval.ms());
  if (api::streams_heartbeat_has_long_recovery_lag(caller.version))
    response.acceptable_recovery_lag = settings.warmup.acceptable_lag;
  response.status = statuses(group, member, delay);
  if (api::streams_heartbeat_knows_missing_client_tags(caller.version))
    report_missing_tags(member, settings.rack_tags, *response.status);
  if (needs_tasks || has_changed || has_missed_tasks(member.current, admitted->owned))
    list_tasks(member.current.assigned, response.active_tasks.emplace(), response.standby_tasks.emplace(),
               response.warmup_tasks.emplace());
  if (admitted->changes_endpoint || (has_changed && member.details.endpoint)) ++group.endpoints_epoch;
  response.endpoint_information_epoch = group.endpoints_epoch;
  if (what.endpoint_information_epoch != group.endpoints_epoch) response.partitions_by_user_endpoint = endpoints(group);
  return answer;
}

StreamsGroup& StreamsGroups::store(const Heartbeat& what, Admitted& admitted, const StreamsGroupSettings& settings,
                                   Now now) {
  const std::string id = what.group_id.str();
  if (Group* other = book_.find(id); other != nullptr && other->type() == Group::Type::classic) {
    classic_.release(static_cast<ClassicGroup&>(*other));
    book_.end(*other);
    book_.log.info("[GroupId {}] Converted the empty classic group to a streams group.", id);
  }
  const bool was_empty = find(id) == nullptr || find(id)->is_empty();
  if (admitted.replaced) {
    replace_member(*find(id), *admitted.replaced, what.member_id.str(), std::move(*admitted.member_record));
  } else if (admitted.member_record) {
    write(std::move(*admitted.member_record));
  }
  if (admitted.topology_record) write(std::move(*admitted.topology_record));
  StreamsGroup& group = *find(id);
  group.configuration = admitted.configuration;

  const StreamsEpochInputs inputs{group.configuration.metadata_hash,
                                  group.configuration.topology->problem ? -1 : group.topology()->value.epoch,
                                  assignment_configs(settings)};
  if (admitted.needs_assignment || inputs != group.inputs()) begin_epoch(group, inputs);
  if (was_empty && settings.initial_delay > Duration() && !waits_for_members(group))
    book_.timers.set({TimerKey::Kind::streams_initial_delay, id, {}}, now.instant + settings.initial_delay);
  return group;
}

void StreamsGroups::begin_epoch(const StreamsGroup& group, const StreamsEpochInputs& inputs) {
  write(streams_records::epoch(group.id(), group.epochs().group + 1, inputs, group.description_epochs()));
  ++book_.rebalances.streams;
  book_.log.info("[GroupId {}] Bumped streams group epoch to {}.", group.id(), group.epochs().group);
}

bool StreamsGroups::waits_for_members(const StreamsGroup& group) const {
  return book_.timers.is_set({TimerKey::Kind::streams_initial_delay, group.id(), {}});
}

std::string_view StreamsGroups::renew_target(StreamsGroup& group, const StreamsGroupSettings& settings, Now now) {
  if (waits_for_members(group)) return "Assignment delayed due to the configured initial rebalance delay.";
  if (!group.epochs().needs_assignment()) return {};
  if (group.epochs().assigned_within(settings.times.assignment_interval, now.wall))
    return "Assignment delayed due to the configured assignment interval.";

  if (settings.assignor && *settings.assignor != sticky_assignor)
    book_.log.warn(
        "[GroupId {}] The configured task assignor '{}' is not available; falling back to the default assignor '{}'.",
        group.id(), *settings.assignor, sticky_assignor);
  std::vector<TaskCandidate> candidates;
  for (const auto& [id, member] : group.members())
    candidates.push_back({member.details.process_id, group.target_of(id), &member.current.assigned,
                          &member.progress.offsets, &member.details.tags});
  const std::vector<StreamsTasks> assignments =
      assign_tasks(candidates, group.configuration.topology->tasks, settings.standby_replicas, settings.rack_tags);
  std::size_t i = 0;
  for (const auto& [id, member] : group.members()) {
    const StreamsTasks& next = assignments[i++];
    const StreamsTasks* previous = group.target_of(id);
    if (previous == nullptr || *previous != next) write(streams_records::target(group.id(), id, next));
  }
  write(streams_records::assignment_epoch(group.id(), group.epochs().group, now.wall));
  return {};
}

// Within an epoch the step stays the same. The next one gets an epoch of its own, once all members have reached this
// one.
void StreamsGroups::renew_step(StreamsGroup& group, const StreamsGroupSettings& settings, Now now) {
  const bool is_new_epoch = group.step_epoch != group.epochs().assignment;
  if (!is_new_epoch && (now.instant < group.step_review_at || group.state_name() != "Stable")) return;
  group.step = plan_step(group, settings.warmup, now.instant);
  group.step_review_at = now.instant;
  const auto has_step = [&](const auto& each) {
    return std::ranges::equal(each.second.current.assigned | std::views::keys,
                              group.step_of(each.first) | std::views::keys);
  };
  if (is_new_epoch) {
    group.step_epoch = group.epochs().assignment;
  } else if (std::ranges::all_of(group.members(), has_step)) {
    group.step_review_at =
        group.step.tasks.empty() ? Instant::never() : now.instant + settings.times.heartbeat_interval;
  } else {
    begin_epoch(group, group.inputs());
    write(streams_records::assignment_epoch(group.id(), group.epochs().group, WallTime{group.epochs().assigned_at_ms}));
    group.step_epoch = group.epochs().assignment;
  }
}

bool StreamsGroups::reconcile(StreamsGroup& group, const std::string& id, const std::optional<StreamsTasks>& owned,
                              Now now) {
  const StreamsMember& member = *group.find(id);
  if (member.current.is_reconciled_to(group.epochs().assignment)) return false;
  const StreamsMember::Current next = next_tasks(group, member, group.step_of(id), owned);
  if (next == member.current) return false;
  const bool has_changed = next.assigned != member.current.assigned;
  write(streams_records::current(group.id(), id, next));
  set_rebalance_timer(group, id, now);
  return has_changed;
}

void StreamsGroups::set_rebalance_timer(const StreamsGroup& group, const std::string& id, Now now) {
  const StreamsMember& member = *group.find(id);
  TimerKey key{TimerKey::Kind::streams_rebalance, group.id(), id};
  if (member.current.state != StreamsState::unrevoked_tasks || member.current.epoch == static_left_epoch)
    return book_.timers.cancel(key);
  book_.timers.set(std::move(key), now.instant + Duration::from_ms(member.details.rebalance_timeout_ms));
}

StreamsGroups::Outcome StreamsGroups::leave(const Heartbeat& what, Now now) {
  const std::string member = what.member_id.str();
  StreamsGroup* group = find(what.group_id.view());
  if (group == nullptr) return std::unexpected(missing_group(book_, what.group_id.view(), "streams"));
  if (what.instance_id)
    if (auto why = check_instance(*group, what)) return std::unexpected(std::move(*why));
  if (group->find(member) == nullptr) return std::unexpected(unknown_member(group->id(), member));
  if (what.shutdown_application && !group->shutdown_requester) group->shutdown_requester = member;
  if (what.member_epoch == static_left_epoch) {
    leave_temporarily(*group, member);
  } else {
    book_.log.info("[GroupId {}] Member {} left the streams group.", group->id(), member);
    remove_member(*group, member);
    group->note_departure(now.wall);
  }
  StreamsHeartbeatAnswer answer;
  answer.response.member_id = member;
  answer.response.member_epoch = what.member_epoch;
  return answer;
}

void StreamsGroups::erase_member(StreamsGroup& group, const std::string& member) {
  for (StateRecord& record : streams_records::member_tombstones(group.id(), member)) write(std::move(record));
  book_.timers.cancel({TimerKey::Kind::streams_session, group.id(), member});
  book_.timers.cancel({TimerKey::Kind::streams_rebalance, group.id(), member});
}

void StreamsGroups::remove_member(StreamsGroup& group, const std::string& member) {
  erase_member(group, member);
  begin_epoch(group, group.inputs());
  // An empty group has its assignment, and the next member need not wait for the assignment interval.
  if (group.is_empty()) write(streams_records::assignment_epoch(group.id(), group.epochs().group, WallTime{}));
}

void StreamsGroups::on_timer(const TimerKey& key, Now now) {
  StreamsGroup* group = find(key.group);
  if (group == nullptr || group->is_empty()) return;
  if (key.kind == TimerKey::Kind::streams_initial_delay) {
    renew_target(*group, streams_group_settings(book_.settings, *book_.image, key.group), now);
  } else if (group->find(key.member) != nullptr) {
    const bool is_silent = key.kind == TimerKey::Kind::streams_session;
    book_.log.info("[GroupId {}] Member {} fenced from the group because {}.", key.group, key.member,
                   is_silent ? "the member session expired" : "it did not revoke its tasks within the timeout");
    remove_member(*group, key.member);
    group->note_departure(now.wall);
  }
}

void StreamsGroups::on_loaded(Now now) {
  for (const auto& [id, unused] : book_.groups) {
    const StreamsGroup* group = find(id);
    if (group == nullptr) continue;
    book_.log.info("Loaded streams group {} with {} members.", id, group->member_count());
    const Duration timeout = streams_group_settings(book_.settings, *book_.image, id).times.session_timeout;
    for (const auto& [member, state] : group->members()) {
      book_.timers.set({TimerKey::Kind::streams_session, id, member}, now.instant + timeout);
      set_rebalance_timer(*group, member, now);
    }
  }
}

}  // namespace highwater::group
