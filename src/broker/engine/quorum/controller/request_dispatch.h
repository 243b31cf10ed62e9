// Maps each request type to its operation on the controller state machine, and estimates its cost. Heavy to compile:
// only membership/controller_channel.cc includes it.
#pragma once

#include <algorithm>
#include <cstdint>

#include "broker/engine/quorum/controller/controller_event.h"
#include "broker/machines/controller/alter_acls.h"
#include "broker/machines/controller/register_controller.h"
#include "common/protocol/messages/allocate_producer_ids_request.h"
#include "common/protocol/messages/allocate_producer_ids_response.h"
#include "common/protocol/messages/alter_client_quotas_request.h"
#include "common/protocol/messages/alter_client_quotas_response.h"
#include "common/protocol/messages/alter_configs_request.h"
#include "common/protocol/messages/alter_configs_response.h"
#include "common/protocol/messages/alter_partition_reassignments_request.h"
#include "common/protocol/messages/alter_partition_reassignments_response.h"
#include "common/protocol/messages/alter_partition_request.h"
#include "common/protocol/messages/alter_partition_response.h"
#include "common/protocol/messages/alter_user_scram_credentials_request.h"
#include "common/protocol/messages/alter_user_scram_credentials_response.h"
#include "common/protocol/messages/assign_replicas_to_dirs_request.h"
#include "common/protocol/messages/assign_replicas_to_dirs_response.h"
#include "common/protocol/messages/broker_heartbeat_request.h"
#include "common/protocol/messages/broker_heartbeat_response.h"
#include "common/protocol/messages/broker_registration_request.h"
#include "common/protocol/messages/broker_registration_response.h"
#include "common/protocol/messages/controller_registration_request.h"
#include "common/protocol/messages/controller_registration_response.h"
#include "common/protocol/messages/create_delegation_token_request.h"
#include "common/protocol/messages/create_delegation_token_response.h"
#include "common/protocol/messages/create_partitions_request.h"
#include "common/protocol/messages/create_partitions_response.h"
#include "common/protocol/messages/create_topics_request.h"
#include "common/protocol/messages/create_topics_response.h"
#include "common/protocol/messages/delete_topics_request.h"
#include "common/protocol/messages/delete_topics_response.h"
#include "common/protocol/messages/describe_quorum_request.h"
#include "common/protocol/messages/describe_quorum_response.h"
#include "common/protocol/messages/elect_leaders_request.h"
#include "common/protocol/messages/elect_leaders_response.h"
#include "common/protocol/messages/expire_delegation_token_request.h"
#include "common/protocol/messages/expire_delegation_token_response.h"
#include "common/protocol/messages/incremental_alter_configs_request.h"
#include "common/protocol/messages/incremental_alter_configs_response.h"
#include "common/protocol/messages/list_partition_reassignments_request.h"
#include "common/protocol/messages/list_partition_reassignments_response.h"
#include "common/protocol/messages/renew_delegation_token_request.h"
#include "common/protocol/messages/renew_delegation_token_response.h"
#include "common/protocol/messages/unregister_broker_request.h"
#include "common/protocol/messages/unregister_broker_response.h"
#include "common/protocol/messages/unregister_controller_request.h"
#include "common/protocol/messages/unregister_controller_response.h"
#include "common/protocol/messages/update_features_request.h"
#include "common/protocol/messages/update_features_response.h"

namespace highwater::engine {

namespace request_dispatch {

inline auto decide(controller::Controller& controller, const messages::CreateTopicsRequest& request,
                   EventContext& context) {
  return controller.create_topics(request, context.random, context.voters);
}
inline auto decide(controller::Controller& controller, const messages::CreateAclsRequest& request,
                   EventContext& context) {
  return controller::create_acls(controller.image(), request, context.random);
}
inline auto decide(controller::Controller& controller, const messages::DeleteAclsRequest& request, EventContext&) {
  return controller::delete_acls(controller.image(), request);
}
inline auto decide(controller::Controller& controller, const messages::DeleteTopicsRequest& request, EventContext&) {
  return controller.delete_topics(request);
}
inline auto decide(controller::Controller& controller, const messages::BrokerRegistrationRequest& request,
                   EventContext& context) {
  return controller.register_broker(request, context.moment);
}
inline auto decide(controller::Controller& controller, const messages::BrokerHeartbeatRequest& request,
                   EventContext& context) {
  return controller.heartbeat(request, context.moment);
}
inline auto decide(controller::Controller& controller, const messages::AllocateProducerIdsRequest& request,
                   EventContext&) {
  return controller.allocate_producer_ids(request);
}
inline auto decide(controller::Controller& controller, const messages::AlterClientQuotasRequest& request,
                   EventContext&) {
  return controller.alter_client_quotas(request);
}
inline auto decide(controller::Controller& controller, const messages::AlterPartitionRequest& request, EventContext&) {
  return controller.alter_partition(request);
}
inline auto decide(controller::Controller& controller, const messages::AlterPartitionReassignmentsRequest& request,
                   EventContext&) {
  return controller.alter_reassignments(request);
}
inline auto decide(controller::Controller& controller, const messages::AlterUserScramCredentialsRequest& request,
                   EventContext&) {
  return controller.alter_scram_credentials(request);
}
inline auto decide(controller::Controller& controller, const messages::AssignReplicasToDirsRequest& request,
                   EventContext&) {
  return controller.assign_replicas_to_dirs(request);
}
inline auto decide(controller::Controller& controller, const messages::ControllerRegistrationRequest& request,
                   EventContext&) {
  return controller::register_controller(controller, request);
}
inline auto decide(controller::Controller& controller, const messages::CreatePartitionsRequest& request,
                   EventContext& context) {
  return controller.create_partitions(request, context.random);
}
inline auto decide(controller::Controller& controller, const messages::ElectLeadersRequest& request, EventContext&) {
  return controller.elect_leaders(request);
}
inline auto decide(controller::Controller& controller, const messages::ListPartitionReassignmentsRequest& request,
                   EventContext&) {
  return controller.list_reassignments(request);
}
inline auto decide(controller::Controller& controller, const messages::UnregisterBrokerRequest& request,
                   EventContext&) {
  return controller.unregister_broker(request);
}
inline auto decide(controller::Controller& controller, const messages::UnregisterControllerRequest& request,
                   EventContext&) {
  return controller::unregister_controller(controller, request);
}
inline auto decide(controller::Controller& controller, const messages::UpdateFeaturesRequest& request,
                   EventContext& context) {
  auto decision = controller.update_features(request, context.retired_controllers);
  if (!decision.kraft_version.has_value() || context.can_raise_kraft_version) return decision;
  return decltype(decision){{},
                            controller::refused<messages::UpdateFeaturesResponse>(
                                request, {api::ErrorCode::invalid_update_version,
                                          "kraft.version cannot be upgraded until every voter has contacted the active "
                                          "controller: start all voters"})};
}
inline auto decide(controller::Controller& controller, const messages::CreateDelegationTokenRequest& request,
                   EventContext& context) {
  return controller.tokens().create(request, {controller.image(), context.principal, context.wall_now}, context.random);
}
inline auto decide(controller::Controller& controller, const messages::RenewDelegationTokenRequest& request,
                   EventContext& context) {
  return controller.tokens().renew(request, {controller.image(), context.principal, context.wall_now});
}
inline auto decide(controller::Controller& controller, const messages::ExpireDelegationTokenRequest& request,
                   EventContext& context) {
  return controller.tokens().expire(request, {controller.image(), context.principal, context.wall_now});
}
inline auto decide(controller::Controller& controller, const messages::AlterConfigsRequest& request, EventContext&) {
  return controller.alter_configs(request);
}
inline auto decide(controller::Controller& controller, const messages::IncrementalAlterConfigsRequest& request,
                   EventContext&) {
  return controller.alter_configs(request);
}
inline controller::Decision<messages::DescribeQuorumResponse> decide(controller::Controller&,
                                                                     const messages::DescribeQuorumRequest& request,
                                                                     EventContext& context) {
  return {{}, describe_quorum(request, context.leader)};
}

// A partition takes about three microseconds to place, encode and apply.
inline constexpr std::int64_t few_partitions = 256;

// Whether even a small request can affect many partitions.
template <class Request>
bool is_expensive(const Request&, const controller::Controller&) {
  return false;
}
inline bool is_expensive(const messages::CreateTopicsRequest& request, const controller::Controller& controller) {
  std::int64_t partitions = 0;
  for (const auto& topic : request.topics) {
    const bool by_default = topic.num_partitions == -1;
    partitions += std::max(by_default ? controller.settings().default_partitions : topic.num_partitions, 0);
  }
  return partitions > few_partitions;
}
inline bool is_expensive(const messages::CreatePartitionsRequest& request, const controller::Controller&) {
  std::int64_t partitions = 0;
  for (const auto& topic : request.topics) partitions += std::max(topic.count, 0);
  return partitions > few_partitions;
}
inline bool is_expensive(const messages::AlterUserScramCredentialsRequest& request,
                         const controller::Controller& controller) {
  return !request.deletions.empty() && !controller.image().delegation_tokens().empty();
}
inline bool is_expensive(const messages::RenewDelegationTokenRequest&, const controller::Controller& controller) {
  return controller.tokens().lookup_is_long(controller.image());
}
inline bool is_expensive(const messages::ExpireDelegationTokenRequest&, const controller::Controller& controller) {
  return controller.tokens().lookup_is_long(controller.image());
}
inline bool is_expensive(const messages::ElectLeadersRequest& request, const controller::Controller&) {
  return !request.topic_partitions.has_value();
}
inline bool is_expensive(const messages::ListPartitionReassignmentsRequest& request, const controller::Controller&) {
  return !request.topics.has_value();
}
inline bool is_expensive(const messages::DeleteAclsRequest&, const controller::Controller&) { return true; }
inline bool is_expensive(const messages::UnregisterBrokerRequest&, const controller::Controller&) { return true; }
inline bool is_expensive(const messages::BrokerRegistrationRequest&, const controller::Controller&) { return true; }
inline bool is_expensive(const messages::BrokerHeartbeatRequest& request, const controller::Controller& controller) {
  const metadata::BrokerImage* broker = controller.image().find_broker(request.broker_id);
  return broker == nullptr || broker->fenced || request.want_shut_down || !request.offline_log_dirs.empty();
}

// DescribeQuorum reads the Raft state machine, which only core 0 may access.
template <class Request>
bool can_run_on_worker(const Request&) {
  return true;
}
inline bool can_run_on_worker(const messages::DescribeQuorumRequest& request) {
  return !asks_for_metadata_log(request);
}

}  // namespace request_dispatch

}  // namespace highwater::engine
