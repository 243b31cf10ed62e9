#include "broker/machines/group/streams_group.h"

#include <algorithm>
#include <utility>

#include "broker/machines/group/consumer_group.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/streams_group_current_member_assignment_key.h"
#include "common/protocol/messages/streams_group_current_member_assignment_value.h"
#include "common/protocol/messages/streams_group_member_metadata_key.h"
#include "common/protocol/messages/streams_group_member_metadata_value.h"
#include "common/protocol/messages/streams_group_metadata_key.h"
#include "common/protocol/messages/streams_group_metadata_value.h"
#include "common/protocol/messages/streams_group_target_assignment_member_key.h"
#include "common/protocol/messages/streams_group_target_assignment_member_value.h"
#include "common/protocol/messages/streams_group_target_assignment_metadata_key.h"
#include "common/protocol/messages/streams_group_target_assignment_metadata_value.h"
#include "common/protocol/messages/streams_group_topology_key.h"

namespace highwater::group {

using namespace messages;  // NOLINT: twelve records

namespace {

static_assert(StreamsGroup::epoch_record == StreamsGroupMetadataKey::message_key);

StreamsEpochInputs stored_inputs(const StreamsGroupMetadataValue& value) {
  StreamsEpochInputs inputs{value.metadata_hash, value.validated_topology_epoch, {}};
  if (value.last_assignment_configs)
    for (const auto& config : *value.last_assignment_configs)
      inputs.assignment_configs[config.key.str()] = config.value.str();
  return inputs;
}

StreamsMember::Details stored_details(const StreamsGroupMemberMetadataValue& value) {
  StreamsMember::Details details;
  details.instance_id = optional_string(value.instance_id);
  details.rack_id = optional_string(value.rack_id);
  details.client_id = value.client_id.str();
  details.client_host = value.client_host.str();
  details.rebalance_timeout_ms = value.rebalance_timeout_ms;
  details.topology_epoch = value.topology_epoch;
  details.process_id = value.process_id.str();
  if (value.user_endpoint) details.endpoint = {value.user_endpoint->host.str(), value.user_endpoint->port};
  for (const auto& tag : value.client_tags) details.tags[tag.key.str()] = tag.value.str();
  return details;
}

// A custom assignor of Kafka may have given a member one task in two roles, of which it can have only the first.
StreamsTasks stored_target(const StreamsGroupTargetAssignmentMemberValue& value) {
  StreamsTasks tasks = tasks_of(value.active_tasks, value.standby_tasks, value.warmup_tasks);
  std::erase_if(tasks, [&](const auto& task) { return role_in(tasks, task.first) != task.first.role; });
  return tasks;
}

StreamsMember::Current stored_current(const StreamsGroupCurrentMemberAssignmentValue& value) {
  using State = StreamsMember::State;
  const bool is_known =
      value.state >= std::to_underlying(State::stable) && value.state <= std::to_underlying(State::unreleased_tasks);
  return {value.member_epoch, value.previous_member_epoch, is_known ? State{value.state} : State::unknown,
          tasks_of(value.active_tasks, value.standby_tasks, value.warmup_tasks, value.member_epoch),
          tasks_of(value.active_tasks_pending_revocation, value.standby_tasks_pending_revocation,
                   value.warmup_tasks_pending_revocation, value.member_epoch)};
}

}  // namespace

bool StreamsGroup::is_member_record(std::int16_t type) {
  return type == StreamsGroupMemberMetadataKey::message_key ||
         type == StreamsGroupTargetAssignmentMemberKey::message_key ||
         type == StreamsGroupCurrentMemberAssignmentKey::message_key;
}

std::string_view StreamsGroup::state_name() const {
  if (members_.empty()) return "Empty";
  if (topology_ == nullptr || topology_->value.epoch != inputs_.validated_topology_epoch) return "NotReady";
  if (epochs_.needs_assignment()) return "Assigning";
  const auto is_reconciled = [&](const auto& each) { return each.second.current.is_reconciled_to(epochs_.assignment); };
  return std::ranges::all_of(members_, is_reconciled) ? "Stable" : "Reconciling";
}

const StreamsMember* StreamsGroup::find(std::string_view member) const {
  const auto found = members_.find(member);
  return found == members_.end() ? nullptr : &found->second;
}

const StreamsTasks* StreamsGroup::target_of(std::string_view member) const {
  const auto found = targets_.find(member);
  return found == targets_.end() ? nullptr : &found->second;
}

const std::string* StreamsGroup::static_member(std::string_view instance) const {
  const auto found = static_members_.find(instance);
  return found == static_members_.end() ? nullptr : &found->second;
}

const StreamsTasks& StreamsGroup::step_of(std::string_view member) const {
  static const StreamsTasks nothing;
  if (const auto found = step.tasks.find(member); found != step.tasks.end()) return found->second;
  const StreamsTasks* target = target_of(member);
  return target != nullptr ? *target : nothing;
}

bool StreamsGroup::is_unreleased(const StreamsTask& task, const StreamsMember& member) const {
  for (const TaskRole role : task_roles) {
    const auto found = owners_.find(task.as(role));
    if (found == owners_.end()) continue;
    const bool are_both_active = role == TaskRole::active && task.role == TaskRole::active;
    for (const StreamsMember* owner : found->second)
      if (owner != &member && (are_both_active || owner->details.process_id == member.details.process_id)) return true;
  }
  return false;
}

bool StreamsGroup::is_subscribed_to(std::string_view topic) const {
  return !is_empty() && topology_ != nullptr && topology_->reader_of(topic) != nullptr;
}

ErrorCode StreamsGroup::check_commit(const Committer& who) const {
  if ((who.generation_or_epoch < 0 && is_empty()) || who.names_nobody()) return ErrorCode::none;
  const StreamsMember* member = find(who.member_id);
  if (member == nullptr) return ErrorCode::unknown_member_id;
  if (!who.is_transactional && !api::offset_commit_knows_member_epochs(who.version))
    return ErrorCode::unsupported_version;
  return who.generation_or_epoch > member->current.epoch ? ErrorCode::stale_member_epoch : ErrorCode::none;
}

ErrorCode StreamsGroup::check_partition_commit(const Committer& who, const CommitTopic& topic,
                                               std::int32_t partition) const {
  const StreamsMember* member = who.names_nobody() ? nullptr : find(who.member_id);
  if (member == nullptr || who.generation_or_epoch == member->current.epoch) return ErrorCode::none;
  const StreamsTopology::Subtopology* reader = topology_ != nullptr ? topology_->reader_of(topic.name) : nullptr;
  if (reader == nullptr) return ErrorCode::stale_member_epoch;
  const StreamsTask task{TaskRole::active, reader->subtopology_id.str(), partition};
  for (const StreamsTasks* tasks : {&member->current.assigned, &member->current.revoking})
    if (const auto found = tasks->find(task); found != tasks->end() && found->second <= who.generation_or_epoch)
      return ErrorCode::none;
  return ErrorCode::stale_member_epoch;
}

ErrorCode StreamsGroup::check_fetch(std::string_view member_id, std::int32_t member_epoch) const {
  const StreamsMember* member = find(member_id);
  if (member == nullptr) return ErrorCode::unknown_member_id;
  return member_epoch == member->current.epoch ? ErrorCode::none : ErrorCode::stale_member_epoch;
}

void StreamsGroup::set_current(StreamsMember& member, StreamsMember::Current current) {
  for (const StreamsTasks* tasks : {&member.current.assigned, &member.current.revoking})
    for (const auto& [task, epoch] : *tasks) {
      auto& owners = owners_[task];
      std::erase(owners, &member);
      if (owners.empty()) owners_.erase(task);
    }
  member.current = std::move(current);
  for (const StreamsTasks* tasks : {&member.current.assigned, &member.current.revoking})
    for (const auto& [task, epoch] : *tasks) owners_[task].push_back(&member);
}

void StreamsGroup::set_details(const std::string& member, StreamsMember::Details details) {
  auto& stored = members_[member].details;
  if (stored.instance_id) {
    const std::string* owner = static_member(*stored.instance_id);
    if (owner != nullptr && *owner == member) static_members_.erase(*stored.instance_id);
  }
  stored = std::move(details);
  if (stored.instance_id) static_members_[*stored.instance_id] = member;
}

void StreamsGroup::remove_member(const std::string& member) {
  set_details(member, {});
  set_current(members_[member], {});
  members_.erase(member);
  end_shutdown_if_all_left();
}

// Static members that restart within their sessions would else be told to shut down again and again.
void StreamsGroup::end_shutdown_if_all_left() {
  const auto has_left = [](const auto& each) { return each.second.current.epoch == static_left_epoch; };
  if (shutdown_requester && std::ranges::all_of(members_, has_left)) shutdown_requester.reset();
}

bool StreamsGroup::apply(const GroupRecordKey& key, std::optional<ByteView> value) {
  const std::string member(key.member);
  switch (key.type) {
    case StreamsGroupMetadataKey::message_key:
      return apply_decoded<StreamsGroupMetadataValue>(value, [&](const auto* stored) {
        if (stored == nullptr) return;
        epochs_.group = stored->epoch;
        inputs_ = stored_inputs(*stored);
        description_epochs_ = {stored->stored_description_topology_epoch, stored->failed_description_topology_epoch};
      });
    case StreamsGroupTargetAssignmentMetadataKey::message_key:
      return apply_decoded<StreamsGroupTargetAssignmentMetadataValue>(value, [&](const auto* stored) {
        epochs_.assignment = stored != nullptr ? stored->assignment_epoch : -1;
        epochs_.assigned_at_ms = stored != nullptr ? stored->assignment_timestamp : 0;
      });
    case StreamsGroupTopologyKey::message_key:
      return apply_decoded<StreamsGroupTopologyValue>(value, [&](const auto* stored) {
        topology_ = stored != nullptr ? make_counted<StateKind::groups>(StreamsTopology(*stored)) : nullptr;
        configuration = {};
      });
    case StreamsGroupMemberMetadataKey::message_key:
      return apply_decoded<StreamsGroupMemberMetadataValue>(value, [&](const auto* stored) {
        if (stored == nullptr) return remove_member(member);
        set_details(member, stored_details(*stored));
      });
    case StreamsGroupTargetAssignmentMemberKey::message_key:
      return apply_decoded<StreamsGroupTargetAssignmentMemberValue>(value, [&](const auto* stored) {
        targets_.erase(member);
        if (stored != nullptr) targets_.emplace(member, stored_target(*stored));
      });
    case StreamsGroupCurrentMemberAssignmentKey::message_key:
      return apply_decoded<StreamsGroupCurrentMemberAssignmentValue>(value, [&](const auto* stored) {
        if (stored != nullptr) return set_current(members_[member], stored_current(*stored));
        if (members_.contains(member))
          set_current(members_[member], {left_epoch, left_epoch, StreamsMember::State::stable, {}, {}});
      });
    default:
      return false;
  }
}

void StreamsGroup::add_tombstones(std::vector<StateRecord>& records) const {
  for (const auto& [member, unused] : members_)
    for (StateRecord& record : streams_records::member_tombstones(id(), member)) records.push_back(std::move(record));
  records.push_back(tombstone(StreamsGroupTargetAssignmentMetadataKey{id()}));
  records.push_back(tombstone(StreamsGroupMetadataKey{id()}));
  records.push_back(tombstone(StreamsGroupTopologyKey{id()}));
}

StateRecord streams_records::epoch(std::string_view group, std::int32_t epoch, const StreamsEpochInputs& inputs,
                                   const DescriptionEpochs& descriptions) {
  StreamsGroupMetadataValue value;
  value.epoch = epoch;
  value.metadata_hash = inputs.metadata_hash;
  value.validated_topology_epoch = inputs.validated_topology_epoch;
  value.stored_description_topology_epoch = descriptions.stored;
  value.failed_description_topology_epoch = descriptions.failed;
  for (const auto& [key, setting] : inputs.assignment_configs) value.last_assignment_configs->push_back({key, setting});
  return group_record(StreamsGroupMetadataKey{group}, value);
}

StateRecord streams_records::assignment_epoch(std::string_view group, std::int32_t epoch, WallTime now) {
  return group_record(StreamsGroupTargetAssignmentMetadataKey{group},
                      StreamsGroupTargetAssignmentMetadataValue{epoch, now.ms});
}

StateRecord streams_records::topology(std::string_view group, const StreamsGroupTopologyValue& topology) {
  return group_record(StreamsGroupTopologyKey{group}, topology);
}

StateRecord streams_records::details(std::string_view group, std::string_view member,
                                     const StreamsMember::Details& details) {
  StreamsGroupMemberMetadataValue value;
  value.instance_id = optional_text(details.instance_id);
  value.rack_id = optional_text(details.rack_id);
  value.client_id = details.client_id;
  value.client_host = details.client_host;
  value.rebalance_timeout_ms = details.rebalance_timeout_ms;
  value.topology_epoch = details.topology_epoch;
  value.process_id = details.process_id;
  if (details.endpoint) value.user_endpoint = {details.endpoint->host, details.endpoint->port};
  for (const auto& [key, tag] : details.tags) value.client_tags.push_back({key, tag});
  return group_record(StreamsGroupMemberMetadataKey{group, member}, value);
}

StateRecord streams_records::target(std::string_view group, std::string_view member, const StreamsTasks& tasks) {
  StreamsGroupTargetAssignmentMemberValue value;
  list_tasks(tasks, value.active_tasks, value.standby_tasks, value.warmup_tasks);
  return group_record(StreamsGroupTargetAssignmentMemberKey{group, member}, value);
}

StateRecord streams_records::current(std::string_view group, std::string_view member,
                                     const StreamsMember::Current& current) {
  StreamsGroupCurrentMemberAssignmentValue value;
  value.member_epoch = current.epoch;
  value.previous_member_epoch = current.previous_epoch;
  value.state = std::to_underlying(current.state);
  list_tasks(current.assigned, value.active_tasks, value.standby_tasks, value.warmup_tasks);
  list_tasks(current.revoking, value.active_tasks_pending_revocation, value.standby_tasks_pending_revocation,
             value.warmup_tasks_pending_revocation);
  return group_record(StreamsGroupCurrentMemberAssignmentKey{group, member}, value);
}

std::vector<StateRecord> streams_records::member_tombstones(std::string_view group, std::string_view member) {
  return {tombstone(StreamsGroupCurrentMemberAssignmentKey{group, member}),
          tombstone(StreamsGroupTargetAssignmentMemberKey{group, member}),
          tombstone(StreamsGroupMemberMetadataKey{group, member})};
}

}  // namespace highwater::group
