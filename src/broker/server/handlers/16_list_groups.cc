// ListGroups: all groups that this broker coordinates. v3 flexible · v4 states (KIP-518) · v5 types (KIP-848)
#include <string>
#include <utility>
#include <vector>

#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/pace.h"
#include "common/machines/configs/java_order.h"
#include "common/protocol/messages/list_groups_request.h"
#include "common/protocol/messages/list_groups_response.h"

namespace highwater::server {
namespace {

using messages::ListGroupsRequest;
using messages::ListGroupsResponse;
using Listed = std::vector<ListGroupsResponse::ListedGroup>;

std::vector<std::string> strings(const std::vector<wire::Text>& texts) {
  std::vector<std::string> all;
  all.reserve(texts.size());
  for (const wire::Text& text : texts) all.push_back(text.str());
  return all;
}

}  // namespace

io::Task<ListGroupsResponse> list_groups(const ListGroupsRequest& request, RequestContext& context) {
  std::function<Listed(const group::GroupMachine&)> question =
      [states = strings(request.states_filter),
       types = strings(request.types_filter)](const group::GroupMachine& machine) {
        Listed groups = machine.list(states, types);
        configs::sort_in_timeline_order(groups, [](const auto& group) { return group.group_id.view(); });
        return groups;
      };
  std::vector<engine::Coordinated<Listed>> answers = co_await context.doors.groups->query_all(std::move(question));
  const bool sees_all = context.allows(Operation::describe, Resource::cluster, cluster_resource, Audit::quiet);
  ListGroupsResponse response;
  Pace pace(context);
  for (engine::Coordinated<Listed>& answer : answers) {
    if (!answer) co_return failed<ListGroupsResponse>(answer.error());
    for (auto& group : *answer) {
      if (pace.ends_turn(1)) co_await pace.next_turn();
      if (!sees_all && !context.allows(Operation::describe, Resource::group, group.group_id.view(), Audit::quiet))
        continue;
      response.groups.push_back(std::move(group));
    }
  }
  if (pace.turns_ended() > 0) context.answer_length = AnswerLength::long_list;
  co_return response;
}

}  // namespace highwater::server
