// CreateTopics: the controller decides the permitted topics; the answer comes when the records are committed.
// v4 defaults for partitions and replication (KIP-464) · v5 configs in the answer (KIP-525) · v7 topic ids
#include <algorithm>
#include <utility>
#include <vector>

#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/handlers.h"
#include "broker/server/handlers/pace.h"
#include "broker/server/handlers/topic_mutation.h"
#include "common/machines/configs/broker_settings.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/api/quota_versions.h"
#include "common/protocol/messages/create_topics_request.h"
#include "common/protocol/messages/create_topics_response.h"

namespace highwater::server {

using messages::CreateTopicsRequest;
using messages::CreateTopicsResponse;

namespace {

// Zero for a topic that the controller is sure to reject.
std::int64_t new_partitions(const CreateTopicsRequest::CreatableTopic& topic, const RequestContext& context) {
  if (context.image->find_topic(topic.name.view()) != nullptr) return 0;
  if (!topic.assignments.empty()) return static_cast<std::int64_t>(topic.assignments.size());
  if (topic.num_partitions > controller::partitions_per_request_max) return 0;
  return topic.num_partitions == -1 ? context.doors.settings->topics.num_partitions : topic.num_partitions;
}

void hide_configs(CreateTopicsResponse::CreatableTopicResult& result) {
  result.topic_config_error_code = api::wire_code(api::ErrorCode::topic_authorization_failed);
  result.num_partitions = -1;
  result.replication_factor = -1;
  result.configs.emplace();
}

io::Task<CreateTopicsResponse> screened(const CreateTopicsRequest& request, RequestContext& context) {
  using Result = CreateTopicsResponse::CreatableTopicResult;
  using enum MutationCharge::Mode;
  MutationCharge charge(context, api::create_topics_knows_quota_error(context.version()) ? strict : permissive);
  Pace pace(context);
  const auto admitted = admitted_request<CreateTopicsRequest>(context);
  admitted->timeout_ms = request.timeout_ms;
  admitted->validate_only = request.validate_only;
  std::vector<Result> rejected;
  std::int64_t added = 0;
  const bool may_create_all = context.allows(Operation::create, Resource::cluster, cluster_resource, Audit::quiet);
  for (const auto& topic : request.topics) {
    if (pace.ends_turn(1)) co_await pace.next_turn();
    const std::string_view name = topic.name.view();
    const std::int64_t partitions = new_partitions(topic, context);
    if (!may_create_all && !context.allows(Operation::create, Resource::topic, name)) {
      rejected.push_back(rejected_topic<Result>(name, api::ErrorCode::topic_authorization_failed));
      rejected.back().error_message = "Authorization failed.";
    } else if (partitions > 0 && !has_memory_for(added + partitions, context) && !api::is_internal_topic(name)) {
      rejected.push_back(rejected_for_memory<Result>(name, context));
    } else if (!charge.admit(name, partitions)) {
      rejected.push_back(rejected_topic<Result>(name, api::ErrorCode::throttling_quota_exceeded));
    } else {
      admitted->topics.push_back(topic);
      added += std::max<std::int64_t>(partitions, 0);
    }
  }

  CreateTopicsResponse response;
  if (!admitted->topics.empty()) {
    auto caller = mutation_caller(context, request.timeout_ms, work_on_topics(*admitted, context));
    auto asked = context.doors.controller->ask<CreateTopicsResponse>(
        std::shared_ptr<const CreateTopicsRequest>(admitted), std::move(caller));
    response = co_await std::move(asked);
  }
  for (Result& result : response.topics) {
    if (pace.ends_turn(1)) co_await pace.next_turn();
    if (result.error_code != 0) {
      charge.refund(result.name.view());
    } else if (!context.allows(Operation::describe_configs, Resource::topic, result.name.view(), Audit::quiet)) {
      hide_configs(result);
    }
  }
  charge.finish();
  for (Result& result : rejected) response.topics.push_back(std::move(result));
  co_return response;
}

}  // namespace

io::Task<CreateTopicsResponse> create_topics(const CreateTopicsRequest& request, RequestContext& context) {
  if (needs_screening(context) || !has_memory_for(controller::partitions_per_request_max, context))
    return screened(request, context);
  return hand_on<CreateTopicsResponse>(request, context,
                                       mutation_caller(context, request.timeout_ms, work_on_topics(request, context)));
}

}  // namespace highwater::server
