#include "broker/machines/group/group_machine.h"

#include <algorithm>
#include <utility>

#include "broker/machines/coordination/state_records.h"
#include "broker/machines/group/classic_group.h"
#include "broker/machines/group/consumer_group.h"
#include "broker/machines/group/limits.h"
#include "broker/machines/group/share_groups.h"
#include "broker/machines/group/streams_groups.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/text.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/alter_share_group_offsets_request.h"
#include "common/protocol/messages/consumer_group_current_member_assignment_key.h"
#include "common/protocol/messages/consumer_group_heartbeat_request.h"
#include "common/protocol/messages/consumer_group_metadata_key.h"
#include "common/protocol/messages/consumer_group_regular_expression_key.h"
#include "common/protocol/messages/delete_groups_request.h"
#include "common/protocol/messages/delete_share_group_offsets_request.h"
#include "common/protocol/messages/group_metadata_key.h"
#include "common/protocol/messages/group_metadata_value.h"
#include "common/protocol/messages/heartbeat_request.h"
#include "common/protocol/messages/join_group_request.h"
#include "common/protocol/messages/leave_group_request.h"
#include "common/protocol/messages/legacy_offset_commit_key.h"
#include "common/protocol/messages/offset_commit_key.h"
#include "common/protocol/messages/offset_commit_request.h"
#include "common/protocol/messages/offset_delete_request.h"
#include "common/protocol/messages/share_group_heartbeat_request.h"
#include "common/protocol/messages/streams_group_heartbeat_request.h"
#include "common/protocol/messages/sync_group_request.h"
#include "common/protocol/messages/txn_offset_commit_request.h"

namespace highwater::group {
namespace {

using messages::ConsumerGroupDescribeResponse;
using messages::DescribeGroupsResponse;
using messages::ListGroupsResponse;

bool passes(std::string_view value, std::span<const std::string> filter) {
  if (filter.empty()) return true;
  return std::ranges::find(filter, lower_case(value)) != filter.end();
}

}  // namespace

GroupMachine::GroupMachine(GroupSettings settings, Random random, Logger log)
    : book_(std::move(settings), random, std::move(log)),
      share_(std::make_unique<ShareGroups>(book_)),
      streams_(std::make_unique<StreamsGroups>(book_, classic_)) {}

GroupMachine::~GroupMachine() = default;

// --- Requests -------------------------------------------------------------------------------------------------------

const ConsumerGroup* GroupMachine::consumer_group(std::string_view id) const {
  const Group* group = book_.find(id);
  const bool is_one = group != nullptr && group->type() == Group::Type::consumer;
  return is_one ? static_cast<const ConsumerGroup*>(group) : nullptr;
}

void GroupMachine::on_join(RequestId request, const Caller& caller, const messages::JoinGroupRequest& what, Now now) {
  const EventCheck check(book_, what.group_id.view());
  if (consumer_group(what.group_id.view()) != nullptr) {
    if (classic_.refuse_join(request, what)) return;
    if (consumer_.on_classic_join(request, caller, what, now)) return;
  }
  // As in Kafka, an empty streams group gives way to a classic one, which inherits its offsets.
  const Group* group = book_.find(what.group_id.view());
  if (group != nullptr && group->type() == Group::Type::streams && group->is_empty() && what.member_id.empty()) {
    if (classic_.refuse_join(request, what)) return;
    book_.end(*group);
  }
  classic_.on_join(request, caller, what, now);
}

void GroupMachine::on_sync(RequestId request, const Caller& caller, const messages::SyncGroupRequest& what, Now now) {
  const EventCheck check(book_, what.group_id.view());
  if (consumer_group(what.group_id.view()) != nullptr) return consumer_.on_classic_sync(request, caller, what, now);
  classic_.on_sync(request, caller, what, now);
}

void GroupMachine::on_heartbeat(RequestId request, const Caller& caller, const messages::HeartbeatRequest& what,
                                Now now) {
  const EventCheck check(book_, what.group_id.view());
  if (consumer_group(what.group_id.view()) != nullptr)
    return consumer_.on_classic_heartbeat(request, caller, what, now);
  classic_.on_heartbeat(request, caller, what, now);
}

void GroupMachine::on_leave(RequestId request, const Caller& caller, const messages::LeaveGroupRequest& what, Now now) {
  const EventCheck check(book_, what.group_id.view());
  if (consumer_group(what.group_id.view()) != nullptr) return consumer_.on_classic_leave(request, caller, what, now);
  classic_.on_leave(request, caller, what, now);
}

void GroupMachine::on_consumer_heartbeat(RequestId request, const Caller& caller,
                                         const messages::ConsumerGroupHeartbeatRequest& what, Now now) {
  const EventCheck check(book_, what.group_id.view());
  consumer_.on_heartbeat(request, caller, what, now);
}

void GroupMachine::on_offset_commit(RequestId request, const Caller& caller, const messages::OffsetCommitRequest& what,
                                    Now now) {
  const EventCheck check(book_, what.group_id.view());
  offsets_.on_commit(request, caller, what, now);
}

void GroupMachine::on_transactional_commit(RequestId request, const Caller& caller,
                                           const messages::TxnOffsetCommitRequest& what, Now now) {
  const EventCheck check(book_, what.group_id.view());
  offsets_.on_transactional_commit(request, caller, what, now);
}

void GroupMachine::on_offset_delete(RequestId request, const Caller& /*caller*/,
                                    const messages::OffsetDeleteRequest& what, Now /*now*/) {
  const EventCheck check(book_, what.group_id.view());
  offsets_.on_delete(request, what);
}

void GroupMachine::on_share_heartbeat(RequestId request, const Caller& caller,
                                      const messages::ShareGroupHeartbeatRequest& what, Now now) {
  const EventCheck check(book_, what.group_id.view());
  share_->on_heartbeat(request, caller, what, now);
}

void GroupMachine::on_streams_heartbeat(RequestId request, const Caller& caller,
                                        const messages::StreamsGroupHeartbeatRequest& what, Now now) {
  const EventCheck check(book_, what.group_id.view());
  streams_->on_heartbeat(request, caller, what, now);
}

void GroupMachine::on_alter_share_offsets(RequestId request, const messages::AlterShareGroupOffsetsRequest& what) {
  const EventCheck check(book_, what.group_id.view());
  share_->on_alter_offsets(request, what);
}

void GroupMachine::on_delete_share_offsets(RequestId request, const messages::DeleteShareGroupOffsetsRequest& what) {
  const EventCheck check(book_, what.group_id.view());
  share_->on_delete_offsets(request, what);
}

std::optional<ShareStateJob> GroupMachine::take_share_state_job() { return share_->take_job(); }
void GroupMachine::on_share_state_job_done(const ShareStateJob& job, Now now) {
  const EventCheck check(book_, job.group);
  share_->on_job_done(job, now);
}

void GroupMachine::on_delete_groups(RequestId request, const Caller& /*caller*/,
                                    const messages::DeleteGroupsRequest& what, Now /*now*/) {
  HW_CHECK(what.groups_names.size() == 1);
  const std::string id = what.groups_names[0].str();
  const EventCheck check(book_, id);
  if (find_group<ShareGroup>(book_, id) != nullptr) return share_->on_delete_group(request, id);
  messages::DeleteGroupsResponse response;
  response.results.push_back({id, api::wire_code(delete_group(id))});
  book_.answer(request, std::move(response));
}

ErrorCode GroupMachine::delete_group(std::string_view id) {
  const Group* group = book_.find(id);
  if (group == nullptr) return ErrorCode::group_id_not_found;
  if (const ErrorCode error = group->check_delete(); error != ErrorCode::none) return error;
  const std::size_t offsets = offsets_.delete_all(id);
  book_.log.info("The group {} was deleted. A total of {} offsets were removed.", id, offsets);
  book_.end(*group);
  return ErrorCode::none;
}

// --- Questions ------------------------------------------------------------------------------------------------------

DescribeGroupsResponse::DescribedGroup GroupMachine::describe(std::string_view id, std::int16_t version) const {
  const Group* group = book_.find(id);
  if (group != nullptr && group->type() == Group::Type::classic)
    return static_cast<const ClassicGroup&>(*group).describe();
  DescribeGroupsResponse::DescribedGroup missing;
  missing.group_id = id;
  missing.group_state = "Dead";
  if (!api::describe_groups_knows_not_found(version)) return missing;
  missing.error_code = api::wire_code(ErrorCode::group_id_not_found);
  missing.error_message =
      fmt::format(fmt::runtime(group == nullptr ? "Group {} not found." : "Group {} is not a classic group."), id);
  return missing;
}

ConsumerGroupDescribeResponse::DescribedGroup GroupMachine::describe_consumer_group(std::string_view id) const {
  if (const ConsumerGroup* group = consumer_group(id)) return consumer_.describe(*group);
  ConsumerGroupDescribeResponse::DescribedGroup missing;
  missing.group_id = id;
  missing.error_code = api::wire_code(ErrorCode::group_id_not_found);
  missing.error_message = fmt::format(
      fmt::runtime(book_.find(id) == nullptr ? "Group {} not found." : "Group {} is not a consumer group."), id);
  return missing;
}

messages::ShareGroupDescribeResponse::DescribedGroup GroupMachine::describe_share_group(std::string_view id) const {
  return share_->describe(id);
}

messages::StreamsGroupDescribeResponse::DescribedGroup GroupMachine::describe_streams_group(std::string_view id) const {
  return streams_->describe(id);
}

Partitions GroupMachine::share_partitions(std::string_view id) const {
  const ShareGroup* group = find_group<ShareGroup>(book_, id);
  return group != nullptr ? group->state().initialized : Partitions();
}

std::vector<ListGroupsResponse::ListedGroup> GroupMachine::list(std::span<const std::string> states,
                                                                std::span<const std::string> types) const {
  std::vector<std::string> wanted_states, wanted_types;
  for (const std::string& state : states) wanted_states.push_back(lower_case(trimmed(state)));
  std::ranges::replace(wanted_states, "not_ready", "notready");  // Kafka's spelling in filters
  for (const std::string& type : types) wanted_types.push_back(lower_case(type));
  std::vector<ListGroupsResponse::ListedGroup> listed;
  for (const auto& [id, group] : book_.groups) {
    if (!passes(group->type_name(), wanted_types) || !passes(group->state_name(), wanted_states)) continue;
    listed.push_back({id, group->protocol_type(), group->state_name(), group->type_name()});
  }
  return listed;
}

// --- The log --------------------------------------------------------------------------------------------------------

void GroupMachine::replay(const coordination::StoredRecord& record) {
  const std::int16_t type = record_type(record.key);
  switch (type) {
    case messages::LegacyOffsetCommitKey::message_key:
    case messages::OffsetCommitKey::message_key:
      return offsets_.replay(record);
    case messages::GroupMetadataKey::message_key: {
      messages::GroupMetadataKey key;
      messages::GroupMetadataValue value;
      if (!decode_key(record.key, key)) return;
      if (!record.value) return classic_.replay(key, nullptr);
      if (decode_value(*record.value, value)) classic_.replay(key, &value);
      return;
    }
    default:
      if ((type >= messages::ConsumerGroupMetadataKey::message_key &&
           type <= messages::ConsumerGroupCurrentMemberAssignmentKey::message_key) ||
          type == messages::ConsumerGroupRegularExpressionKey::message_key)
        consumer_.replay(type, record.key, record.value);
      if (ShareGroup::is_record(type)) replay_group_record<ShareGroup>(book_, record.key, record.value);
      if (StreamsGroup::is_record(type)) replay_group_record<StreamsGroup>(book_, record.key, record.value);
  }
  if (type != messages::ConsumerGroupMetadataKey::message_key && type != StreamsGroup::epoch_record) return;
  const auto key = parse_group_key(record.key);
  if (Group* const group = key ? book_.find(key->group) : nullptr) group->note_departure(WallTime{record.timestamp});
}

void GroupMachine::replay_marker(ProducerId producer, coordination::TransactionEnd end) {
  offsets_.replay_marker(producer, end);
}

void GroupMachine::on_loaded(const metadata::ImageHandle& image, Now now) {
  book_.image = image;
  classic_.on_loaded(now);
  consumer_.on_loaded(now);
  share_->on_loaded(now);
  streams_->on_loaded(now);
  if (checks_invariants())
    for (const auto& [id, group] : book_.groups) report_violation(book_.find_violation({id}));
  next_expiry_ = now.instant + book_.settings.offsets_retention_check_interval;
}

void GroupMachine::on_image(const metadata::ImageHandle& image, Now now) {
  const metadata::ImageHandle before = std::exchange(book_.image, image);
  offsets_.on_image(before);
  consumer_.on_image(before, now);
  share_->on_image(before);
}

// --- Time -----------------------------------------------------------------------------------------------------------

void GroupMachine::on_timer(const TimerKey& key, Now now) {
  const EventCheck check(book_, key.group);
  switch (key.kind) {
    case TimerKey::Kind::classic_heartbeat:
    case TimerKey::Kind::classic_join:
    case TimerKey::Kind::classic_sync:
      return classic_.on_timer(key, now);
    case TimerKey::Kind::consumer_session:
    case TimerKey::Kind::consumer_rebalance:
    case TimerKey::Kind::consumer_join:
    case TimerKey::Kind::consumer_sync:
      return consumer_.on_timer(key, now);
    case TimerKey::Kind::share_session:
      return share_->on_session_timeout(key);
    case TimerKey::Kind::streams_session:
    case TimerKey::Kind::streams_rebalance:
    case TimerKey::Kind::streams_initial_delay:
      return streams_->on_timer(key, now);
  }
}

void GroupMachine::tick(Now now) {
  for (std::size_t fired = 0; fired < timers_per_slice; ++fired) {
    const auto key = book_.timers.take_due(now.instant);
    if (!key) break;
    on_timer(*key, now);
  }
  if (offsets_.has_to_clean()) offsets_.clean_some();
  if (next_expiry_ <= now.instant) expire_some(now);
}

Instant GroupMachine::next_deadline() const {
  if (offsets_.has_to_clean()) return Instant{};
  return std::min(book_.timers.next(), next_expiry_);
}

// A round over all groups, in slices; the next one begins an interval after its end.
void GroupMachine::expire_some(Now now) {
  std::size_t seen = 0;
  auto at = book_.groups.upper_bound(expired_up_to_);
  while (seen < looked_at_per_slice && at != book_.groups.end()) {
    const Group& group = *at->second;
    ++at;
    expired_up_to_ = group.id();
    seen += 1 + offsets_.count(group.id());
    if (group.type() == Group::Type::share) continue;  // its state is in the share coordinator
    // Unlike Apache Kafka, we keep an empty group while a new member still has to come back with the id it was given.
    // With a short check interval, that member might otherwise never get in.
    if (offsets_.expire(group, now) && group.is_empty() && !group.has_pending_members()) book_.end(group);
  }
  if (at != book_.groups.end()) return;
  expired_up_to_.clear();
  next_expiry_ = now.instant + book_.settings.offsets_retention_check_interval;
}

std::vector<StateRecord> GroupMachine::take_records() { return std::exchange(book_.records, {}); }
std::vector<Answered> GroupMachine::take_answers() { return std::exchange(book_.answers, {}); }

}  // namespace highwater::group
