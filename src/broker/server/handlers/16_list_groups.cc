// ListGroups: all groups that this broker coordinates. v3 flexible · v4 states (KIP-518) · v5 types (KIP-848)
// Highwater's own fields add the topics of each group (docs/dev/formats/topic-use.md).
#include <string>
#include <utility>
#include <vector>

#include "broker/machines/group/used_topics.h"
#include "broker/machines/share/dead_letter_route.h"
#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/pace.h"
#include "common/machines/configs/java_order.h"
#include "common/protocol/api/topic_use.h"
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

// Without a state: the group need not exist yet, and another broker may coordinate it.
io::Task<Listed> list_dead_letter_settings(const metadata::MetadataImage& image, Pace& pace) {
  Listed groups;
  for (auto at = image.all_configs().begin(); at != std::default_sentinel; ++at) {
    if (pace.ends_turn(1)) co_await pace.next_turn();
    const auto& [resource, values] = *at;
    if (resource.type != metadata::ResourceType::group) continue;
    const std::string_view topic = share::dead_letter_topic_of(image, resource.name);
    if (topic.empty()) continue;
    groups.push_back({.group_id = resource.name, .protocol_type = "share", .group_type = "share"});
    groups.back().topics.push_back({topic, std::to_underlying(api::GroupTopicUse::dead_letters)});
  }
  co_return groups;
}

void keep_describable_topics(ListGroupsResponse::ListedGroup& group, const RequestContext& context) {
  std::erase_if(group.topics, [&](const auto& topic) {
    return !context.allows(Operation::describe, Resource::topic, topic.name.view(), Audit::quiet);
  });
}

// Returns whether the client still learns something that it needs: that its topic is used, or that a service exists.
bool hide(ListGroupsResponse::ListedGroup& group) {
  const std::string_view protocol = group.protocol_type.view();
  const bool is_service = protocol == api::connect_group_protocol || protocol == api::sql_group_protocol;
  if (!is_service) group.protocol_type = std::string();
  group.group_id = std::string(api::service_prefix_of_group(group.group_id.view()));
  group.is_hidden = true;
  return is_service || !group.topics.empty();
}

}  // namespace

io::Task<ListGroupsResponse> list_groups(const ListGroupsRequest& request, RequestContext& context) {
  std::function<Listed(const group::GroupMachine&)> question =
      [states = strings(request.states_filter), types = strings(request.types_filter),
       with_topics = request.include_topics](const group::GroupMachine& machine) {
        Listed groups = machine.list(states, types);
        if (with_topics) group::add_used_topics(machine, groups);
        configs::sort_in_timeline_order(groups, [](const auto& group) { return group.group_id.view(); });
        return groups;
      };
  question = context.within_listing_budget(std::move(question));
  std::vector<engine::Coordinated<Listed>> answers = co_await context.doors.groups->query_all(std::move(question));
  const bool sees_all = context.allows(Operation::describe, Resource::cluster, cluster_resource, Audit::quiet);
  ListGroupsResponse response;
  Pace pace(context);
  if (request.include_topics) {
    Listed configured = co_await list_dead_letter_settings(*context.image, pace);
    answers.emplace_back(std::move(configured));
  }
  for (engine::Coordinated<Listed>& answer : answers) {
    if (!answer) co_return failed<ListGroupsResponse>(answer.error());
    for (auto& group : *answer) {
      if (pace.ends_turn(1 + group.topics.size())) co_await pace.next_turn();
      if (request.include_topics) keep_describable_topics(group, context);
      const bool is_visible =
          sees_all || context.allows(Operation::describe, Resource::group, group.group_id.view(), Audit::quiet);
      if (is_visible || (request.include_topics && hide(group))) response.groups.push_back(std::move(group));
    }
  }
  if (request.include_topics) {
    auto& hidden = response.hidden_state_topics.emplace();
    for (auto at = context.image->topic_names().begin(); at != std::default_sentinel; ++at) {
      if (pace.ends_turn(1)) co_await pace.next_turn();
      const auto& [name, id] = *at;
      const bool is_connect = api::is_connect_config_topic(name);
      if ((is_connect || api::is_sql_command_topic(name)) &&
          !context.allows(Operation::describe, Resource::topic, name, Audit::quiet))
        ++(is_connect ? hidden.connect : hidden.sql);
    }
  }
  if (pace.turns_ended() > 0) context.answer_length = AnswerLength::long_list;
  co_return response;
}

}  // namespace highwater::server
