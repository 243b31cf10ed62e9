// How a request of one group reaches the machine that has the group.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "broker/engine/coordination/group_door.h"
#include "broker/server/network/authorizer.h"
#include "broker/server/network/client_host.h"
#include "broker/server/network/request_context.h"

namespace highwater::server {

// Only the requests that can start the matching of a subscribed pattern need this.
inline group::TopicVisibility topic_visibility(const RequestContext& context) {
  const api::ApiKey key = context.header.api->key;
  if (context.doors.authorizer == nullptr ||
      (key != api::ApiKey::consumer_group_heartbeat && key != api::ApiKey::join_group))
    return {};
  return [policy = context.doors.authorizer->policy(), principal = context.peer.principal.text(),
          host = acl_host(context.peer), groups = context.peer.principal.groups,
          groups_grant = context.doors.authorizer->node_without_groups() == no_node](
             const metadata::MetadataImage& image, std::string_view topic) {
    const access::Subject subject{principal, host, groups.get(), groups_grant};
    return access::decide(*policy, image.acl_index(), subject, {Operation::describe, Resource::topic, topic}).allowed;
  };
}

inline group::Caller group_caller(const RequestContext& context) {
  return {std::string(context.client_id()), client_host(context.peer.address), context.version(), std::nullopt,
          topic_visibility(context)};
}

template <class Response, class Request>
io::Future<engine::Coordinated<Response>> ask_group(std::string_view group, const Request& request,
                                                    const RequestContext& context) {
  return context.doors.groups->ask<Response>(group, request, group_caller(context));
}

// The answer, or one that has nothing but the error.
template <class Response>
Response answer_or_error(engine::Coordinated<Response> answer) {
  if (answer) return std::move(*answer);
  Response response;
  response.error_code = api::wire_code(answer.error());
  return response;
}

template <class Response>
Response failed(api::ErrorCode error) {
  return answer_or_error<Response>(std::unexpected(error));
}

// For responses and their parts that have an error message.
template <class Result>
void explain(Result& result, api::ErrorCode error, std::string_view message = {}) {
  result.error_code = api::wire_code(error);
  if (error != api::ErrorCode::none) result.error_message = message.empty() ? api::error_text(error) : message;
}

template <class Result>
Result explained(api::ErrorCode error, std::string_view message = {}) {
  Result result;
  explain(result, error, message);
  return result;
}

}  // namespace highwater::server
