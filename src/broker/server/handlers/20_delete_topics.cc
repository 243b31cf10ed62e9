// DeleteTopics: handed to the controller. v6 by name or by id (KIP-516)
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/handlers.h"
#include "broker/server/handlers/pace.h"
#include "broker/server/handlers/topic_mutation.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/quota_versions.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/delete_topics_request.h"
#include "common/protocol/messages/delete_topics_response.h"

namespace highwater::server {

using messages::DeleteTopicsRequest;
using messages::DeleteTopicsResponse;

namespace {

// A topic without a name and an id, or with both, is refused as it stands. A long list is not searched.
Work work_of(const DeleteTopicsRequest& request, const RequestContext& context) {
  if (context.held) return Work::some;
  std::vector<std::string_view> names;
  std::vector<Uuid> ids;
  for (const auto& name : request.topic_names) names.push_back(name.view());
  for (const auto& topic : request.topics) {
    if (topic.name && topic.topic_id.is_zero()) names.push_back(topic.name->view());
    if (!topic.name && !topic.topic_id.is_zero()) ids.push_back(topic.topic_id);
  }
  return any_stands_once(std::move(names)) || any_stands_once(std::move(ids)) ? Work::some : Work::none;
}

// None if the topic goes to the controller. Without DESCRIBE a client learns neither whether a name exists nor the name
// behind an id.
std::optional<DeleteTopicsResponse::DeletableTopicResult> screen_deletion(
    const DeleteTopicsRequest::DeleteTopicState& topic, MutationCharge& charge, const RequestContext& context) {
  using api::ErrorCode;
  if (topic.name.has_value() != topic.topic_id.is_zero()) return std::nullopt;  // neither or both: malformed
  const metadata::TopicImage* image =
      topic.name ? context.image->find_topic(topic.name->view()) : context.image->find_topic(topic.topic_id);
  std::optional<std::string_view> name;
  if (image != nullptr) name = image->name;
  if (topic.name) name = topic.name->view();
  const auto rejected = [&](ErrorCode error) {
    auto result = rejected_topic<DeleteTopicsResponse::DeletableTopicResult>(name.value_or(""), error);
    if (!name) result.name.reset();
    result.topic_id = topic.topic_id;
    return result;
  };

  if (!context.allows(Operation::remove, Resource::cluster, cluster_resource, Audit::quiet)) {
    if (!name) return rejected(ErrorCode::unknown_topic_id);
    const bool may_delete = context.allows(Operation::remove, Resource::topic, *name);
    const bool may_describe =
        context.allows(Operation::describe, Resource::topic, *name, may_delete ? Audit::logged : Audit::quiet);
    if (topic.name && !may_describe) return rejected(ErrorCode::topic_authorization_failed);
    if (!may_describe) name.reset();
    if (!may_delete)
      return rejected(image == nullptr ? ErrorCode::unknown_topic_or_partition : ErrorCode::topic_authorization_failed);
  }
  if (image == nullptr || charge.admit(image->name, static_cast<std::int64_t>(image->partitions.size())))
    return std::nullopt;
  return rejected(ErrorCode::throttling_quota_exceeded);
}

io::Task<DeleteTopicsResponse> screened(const DeleteTopicsRequest& request, RequestContext& context) {
  using Result = DeleteTopicsResponse::DeletableTopicResult;
  using enum MutationCharge::Mode;
  MutationCharge charge(context, api::delete_topics_knows_quota_error(context.version()) ? strict : permissive);
  Pace pace(context);
  const auto admitted = admitted_request<DeleteTopicsRequest>(context);
  admitted->timeout_ms = request.timeout_ms;
  std::vector<Result> rejected;
  const auto admits = [&](const DeleteTopicsRequest::DeleteTopicState& topic) {
    std::optional<Result> result = screen_deletion(topic, charge, context);
    if (result) rejected.push_back(std::move(*result));
    return !result;
  };
  for (const wire::Text& name : request.topic_names) {
    if (pace.ends_turn(1)) co_await pace.next_turn();
    if (admits({name, {}})) admitted->topic_names.push_back(name);
  }
  for (const auto& topic : request.topics) {
    if (pace.ends_turn(1)) co_await pace.next_turn();
    if (admits(topic)) admitted->topics.push_back(topic);
  }

  DeleteTopicsResponse response;
  if (!admitted->topics.empty() || !admitted->topic_names.empty()) {
    auto caller = mutation_caller(context, request.timeout_ms, work_of(*admitted, context));
    auto asked = context.doors.controller->ask<DeleteTopicsResponse>(
        std::shared_ptr<const DeleteTopicsRequest>(admitted), std::move(caller));
    response = co_await std::move(asked);
  }
  // A malformed entry may name a topic that another entry deleted.
  std::set<std::string_view> deleted;
  for (const Result& result : response.responses)
    if (result.error_code == 0 && result.name) deleted.insert(result.name->view());
  for (const Result& result : response.responses) {
    if (pace.ends_turn(1)) co_await pace.next_turn();
    if (result.error_code == 0) continue;
    const metadata::TopicImage* image =
        result.name ? context.image->find_topic(result.name->view()) : context.image->find_topic(result.topic_id);
    if (image != nullptr && !deleted.contains(image->name)) charge.refund(image->name);
  }
  charge.finish();
  for (Result& result : rejected) response.responses.push_back(std::move(result));
  co_return response;
}

}  // namespace

io::Task<DeleteTopicsResponse> delete_topics(const DeleteTopicsRequest& request, RequestContext& context) {
  auto asked = needs_screening(context)
                   ? screened(request, context)
                   : hand_on<DeleteTopicsResponse>(
                         request, context, mutation_caller(context, request.timeout_ms, work_of(request, context)));
  auto response = co_await std::move(asked);
  if (!api::delete_topics_knows_disabled(context.version())) {
    for (auto& result : response.responses) {
      if (result.error_code != api::wire_code(api::ErrorCode::topic_deletion_disabled)) continue;
      result.error_code = api::wire_code(api::ErrorCode::invalid_request);
    }
  }
  co_return response;
}

}  // namespace highwater::server
