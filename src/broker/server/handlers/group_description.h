// What ConsumerGroupDescribe, ShareGroupDescribe and StreamsGroupDescribe have in common.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/server/handlers/group_call.h"

namespace highwater::server {

template <class Response>
struct GroupDescription {
  using Described = typename Response::DescribedGroup;

  bool is_enabled = false;
  Described (group::GroupMachine::*describe)(std::string_view) const = nullptr;
  // A group is hidden from a client that may not describe all the topics that it shows.
  bool (*may_see_topics)(const Described&, const RequestContext&) = nullptr;
  std::string_view hidden_message = "The group has described topic(s) that the client is not authorized to describe.";
};

template <class Response, class Request>
io::Task<Response> describe_each_group(const Request& request, RequestContext& context,
                                       GroupDescription<Response> how) {
  using api::ErrorCode;
  using Described = typename Response::DescribedGroup;
  const auto refused = [](const wire::Text& group, ErrorCode error) {
    auto described = failed<Described>(error);
    described.group_id = group;
    return described;
  };
  Response response;
  std::vector<const wire::Text*> names;
  std::vector<io::Future<engine::Coordinated<Described>>> asked;
  for (const wire::Text& group : request.group_ids) {
    ErrorCode error = ErrorCode::none;
    if (!how.is_enabled) {
      error = ErrorCode::unsupported_version;
    } else if (!context.allows(Operation::describe, Resource::group, group.view())) {
      error = ErrorCode::group_authorization_failed;
    } else if (group.empty()) {
      error = ErrorCode::invalid_group_id;
    }
    if (error != ErrorCode::none) {
      response.groups.push_back(refused(group, error));
      continue;
    }
    names.push_back(&group);
    auto question = [id = group.str(), describe = how.describe](const group::GroupMachine& machine) {
      return (machine.*describe)(id);
    };
    asked.push_back(
        context.doors.groups->query<Described>(group.view(), context.within_listing_budget(std::move(question))));
  }
  for (std::size_t i = 0; i < asked.size(); ++i) {
    engine::Coordinated<Described> answer = co_await std::move(asked[i]);
    Described group = answer ? std::move(*answer) : refused(*names[i], answer.error());
    if (!how.may_see_topics(group, context)) {
      group = refused(*names[i], ErrorCode::topic_authorization_failed);
      group.error_message = how.hidden_message;
    }
    if (request.include_authorized_operations && group.error_code == 0)
      group.authorized_operations = context.authorized_operations(Resource::group, names[i]->view());
    response.groups.push_back(std::move(group));
  }
  co_return response;
}

}  // namespace highwater::server
