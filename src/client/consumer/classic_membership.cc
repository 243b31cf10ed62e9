#include "client/consumer/classic_membership.h"

#include <fmt/format.h>

#include "common/protocol/messages/heartbeat_request.h"
#include "common/protocol/messages/heartbeat_response.h"
#include "common/protocol/messages/join_group_request.h"
#include "common/protocol/messages/join_group_response.h"
#include "common/protocol/messages/leave_group_request.h"
#include "common/protocol/messages/leave_group_response.h"
#include "common/protocol/messages/sync_group_request.h"
#include "common/protocol/messages/sync_group_response.h"

namespace highwater::client {
namespace {

using api::ErrorCode;

// The coordinator may hold a join for the whole rebalance timeout, and the response still has to travel.
constexpr Duration join_slack = Duration::from_seconds(5);

template <class Request>
Request member_request(const std::string& group, const MemberIdentity& identity) {
  Request request;
  request.group_id = group;
  request.member_id = identity.member_id;
  if (identity.instance_id) request.group_instance_id = wire::Text(*identity.instance_id);
  return request;
}

template <class Response>
ClientResult<void> status_of(const ClientResult<link::Answered<Response>>& response, Coordinator& coordinator) {
  if (!response) return std::unexpected(response.error());
  const ErrorCode code = api::error_from_wire(response->value.error_code);
  coordinator.heard(code);
  if (code != ErrorCode::none) return std::unexpected(ClientError::of(code));
  return {};
}

}  // namespace

std::unexpected<GroupError> ClassicMembership::handle_error(api::ApiKey api, const ClientError& error,
                                                            std::string_view detail) {
  const ErrorAction action = classify(api, error);
  if (error.is(ErrorCode::unknown_member_id) || error.is(ErrorCode::fenced_instance_id)) identity_->member_id.clear();
  if (action == ErrorAction::fatal || (action == ErrorAction::rejoin && !error.is(ErrorCode::rebalance_in_progress)))
    identity_->generation = -1;
  const char* const verb = api == api::ApiKey::heartbeat ? "Sending a heartbeat to" : "Joining";
  return std::unexpected(
      GroupError{action, ConsumerError::of(error, fmt::format("{} group '{}'{}", verb, options_->group, detail))});
}

io::Task<GroupResult<Generation>> ClassicMembership::join(GroupProtocol& protocol) {
  auto request = member_request<messages::JoinGroupRequest>(options_->group, *identity_);
  request.session_timeout_ms = static_cast<std::int32_t>(options_->session_timeout.ms());
  request.rebalance_timeout_ms = static_cast<std::int32_t>(options_->rebalance_timeout.ms());
  request.protocol_type = protocol.type();
  std::string offered;
  for (const GroupProtocol::Offer& offer : protocol.offers()) {
    request.protocols.push_back({.name = wire::Text(offer.name), .metadata = wire::Blob(as_bytes(offer.metadata))});
    offered += (offered.empty() ? " with protocol " : " or ") + offer.name;
  }
  const link::CallOptions options{.extra_time = options_->rebalance_timeout + join_slack};
  auto response = co_await coordinator_->ask<messages::JoinGroupResponse>(std::move(request), options);
  const ClientResult<void> status = status_of(response, *coordinator_);
  if (status || status.error().is(ErrorCode::member_id_required))
    identity_->member_id = response->value.member_id.str();
  if (!status) co_return handle_error(api::ApiKey::join_group, status.error(), offered);
  const messages::JoinGroupResponse& joined = response->value;
  identity_->generation = joined.generation_id;
  Generation generation{
      .member = *identity_, .leader = joined.leader.str(), .protocol = joined.protocol_name.value_or("").str()};
  GroupResult<GroupProtocol::Assignments> assignments;
  if (generation.leader == identity_->member_id) {
    JoinedGroup group{.protocol = generation.protocol, .skip_assignment = joined.skip_assignment};
    for (const auto& member : joined.members) {
      group.members.push_back({.id = member.member_id.str(), .metadata = std::string(as_text(member.metadata.view()))});
      if (member.group_instance_id) group.members.back().instance_id = member.group_instance_id->str();
    }
    assignments = co_await protocol.assign(std::move(group));
    if (!assignments) co_return std::unexpected(assignments.error());
  }
  auto synced = co_await sync(protocol.type(), std::move(generation), std::move(*assignments));
  co_return synced;
}

io::Task<GroupResult<Generation>> ClassicMembership::sync(std::string type, Generation generation,
                                                          GroupProtocol::Assignments assignments) {
  auto request = member_request<messages::SyncGroupRequest>(options_->group, *identity_);
  request.generation_id = identity_->generation;
  request.protocol_type = wire::Text(type);
  request.protocol_name = wire::Text(generation.protocol);
  for (const auto& [member, bytes] : assignments)
    request.assignments.push_back({.member_id = wire::Text(member), .assignment = wire::Blob(as_bytes(bytes))});
  const link::CallOptions options{.extra_time = options_->rebalance_timeout + join_slack};
  auto response = co_await coordinator_->ask<messages::SyncGroupResponse>(std::move(request), options);
  if (const auto status = status_of(response, *coordinator_); !status)
    co_return handle_error(api::ApiKey::sync_group, status.error());
  generation.assignment = as_text(response->value.assignment.view());
  co_return generation;
}

io::Task<ClientResult<void>> ClassicMembership::keep_alive() {
  auto request = member_request<messages::HeartbeatRequest>(options_->group, *identity_);
  request.generation_id = identity_->generation;
  const link::CallOptions options;
  auto response = co_await coordinator_->ask<messages::HeartbeatResponse>(std::move(request), options);
  co_return status_of(response, *coordinator_);
}

io::Task<GroupResult<void>> ClassicMembership::heartbeat() {
  const ClientResult<void> status = co_await keep_alive();
  if (!status) co_return handle_error(api::ApiKey::heartbeat, status.error());
  co_return GroupResult<void>{};
}

io::Task<ClientResult<void>> ClassicMembership::leave() {
  identity_->generation = -1;
  if (identity_->member_id.empty() || identity_->instance_id) co_return ClientResult<void>{};
  messages::LeaveGroupRequest request;
  request.group_id = options_->group;
  request.members.push_back(
      {.member_id = wire::Text(std::exchange(identity_->member_id, {})), .reason = wire::Text("the consumer closes")});
  const link::CallOptions options;
  auto response = co_await coordinator_->ask<messages::LeaveGroupResponse>(std::move(request), options);
  if (const auto status = status_of(response, *coordinator_); !status) co_return status;
  for (const auto& member : response->value.members)
    if (const ErrorCode code = api::error_from_wire(member.error_code); code != ErrorCode::none)
      co_return std::unexpected(ClientError::of(code));
  co_return ClientResult<void>{};
}

}  // namespace highwater::client
