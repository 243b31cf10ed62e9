// CreatePartitions: handed to the controller. v2 flexible
#include <algorithm>
#include <utility>
#include <vector>

#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/handlers.h"
#include "broker/server/handlers/pace.h"
#include "broker/server/handlers/topic_mutation.h"
#include "common/protocol/api/quota_versions.h"
#include "common/protocol/messages/create_partitions_request.h"
#include "common/protocol/messages/create_partitions_response.h"

namespace highwater::server {

using messages::CreatePartitionsRequest;
using messages::CreatePartitionsResponse;

namespace {

// Not positive for a topic that the controller is sure to reject.
std::int64_t new_partitions(const CreatePartitionsRequest::CreatePartitionsTopic& topic,
                            const RequestContext& context) {
  const metadata::TopicImage* image = context.image->find_topic(topic.name.view());
  const std::int64_t added = image == nullptr ? 0 : topic.count - static_cast<std::int64_t>(image->partitions.size());
  return added > controller::partitions_per_request_max ? 0 : added;
}

io::Task<CreatePartitionsResponse> screened(const CreatePartitionsRequest& request, RequestContext& context) {
  using Result = CreatePartitionsResponse::CreatePartitionsTopicResult;
  using enum MutationCharge::Mode;
  MutationCharge charge(context, api::create_partitions_knows_quota_error(context.version()) ? strict : permissive);
  Pace pace(context);
  const auto admitted = admitted_request<CreatePartitionsRequest>(context);
  admitted->timeout_ms = request.timeout_ms;
  admitted->validate_only = request.validate_only;
  std::vector<Result> rejected;
  std::int64_t added = 0;
  for (const auto& topic : request.topics) {
    if (pace.ends_turn(1)) co_await pace.next_turn();
    const std::string_view name = topic.name.view();
    const std::int64_t partitions = new_partitions(topic, context);
    if (!context.allows(Operation::alter, Resource::topic, name)) {
      rejected.push_back(rejected_topic<Result>(name, api::ErrorCode::topic_authorization_failed));
    } else if (partitions > 0 && !has_memory_for(added + partitions, context)) {
      rejected.push_back(rejected_for_memory<Result>(name, context));
    } else if (!charge.admit(name, partitions)) {
      rejected.push_back(rejected_topic<Result>(name, api::ErrorCode::throttling_quota_exceeded));
    } else {
      admitted->topics.push_back(topic);
      added += std::max<std::int64_t>(partitions, 0);
    }
  }

  CreatePartitionsResponse response;
  if (!admitted->topics.empty()) {
    auto caller = mutation_caller(context, request.timeout_ms, work_on_topics(*admitted, context));
    auto asked = context.doors.controller->ask<CreatePartitionsResponse>(
        std::shared_ptr<const CreatePartitionsRequest>(admitted), std::move(caller));
    response = co_await std::move(asked);
  }
  for (Result& result : response.results) {
    if (pace.ends_turn(1)) co_await pace.next_turn();
    if (result.error_code != 0) charge.refund(result.name.view());
  }
  charge.finish();
  for (Result& result : rejected) response.results.push_back(std::move(result));
  co_return response;
}

}  // namespace

io::Task<CreatePartitionsResponse> create_partitions(const CreatePartitionsRequest& request, RequestContext& context) {
  if (needs_screening(context) || !has_memory_for(controller::partitions_per_request_max, context))
    return screened(request, context);
  return hand_on<CreatePartitionsResponse>(
      request, context, mutation_caller(context, request.timeout_ms, work_on_topics(request, context)));
}

}  // namespace highwater::server
