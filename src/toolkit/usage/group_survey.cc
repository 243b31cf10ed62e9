#include "toolkit/usage/group_survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/admin/call.h"
#include "client/admin/groups.h"
#include "client/admin/offsets.h"
#include "client/admin/share_groups.h"
#include "client/admin/streams_groups.h"
#include "common/foundation/base/text.h"
#include "common/protocol/api/topic_use.h"
#include "common/protocol/messages/list_groups_request.h"
#include "common/protocol/messages/list_groups_response.h"

namespace highwater::usage {
namespace {

namespace admin = client::admin;
using messages::ListGroupsResponse;

constexpr std::size_t concurrent_groups = 32;

struct BrokerGroups {
  std::vector<GroupEvidence> groups;
  std::optional<ListGroupsResponse::TopicCounts> hidden_state_topics;  // nothing if the broker reports no topics
};

TopicRole role_in(const ListGroupsResponse::UsedTopic& topic) {
  const api::GroupTopicUse use{topic.use};
  if (use == api::GroupTopicUse::input) return {topic.name.str(), Role::reads};
  if (use == api::GroupTopicUse::dead_letters) return {topic.name.str(), Role::writes, "dead letters"};
  return {topic.name.str(), Role::needs, "state"};
}

admin::Result<std::vector<BrokerGroups>> parse_listing(const ListGroupsResponse& response, NodeId) {
  BrokerGroups listed{.hidden_state_topics = response.hidden_state_topics};
  for (const auto& one : response.groups) {
    listed.groups.push_back({.id = one.group_id.str(),
                             .is_hidden = one.is_hidden,
                             .type = one.group_type.view().empty() ? "classic" : lower_case(one.group_type.view()),
                             .protocol = one.protocol_type.str(),
                             .state = lower_case(one.group_state.view())});
    for (const auto& topic : one.topics) listed.groups.back().topics.insert(role_in(topic));
  }
  return admin::unless_failed(response, std::vector{std::move(listed)});
}

std::string cause_text(const admin::Error& error) {
  return error.from_broker() ? std::string(api::error_name(error.cause.code)) : "a broker did not answer";
}

void note_failure(const admin::Error& error, const GroupEvidence& group, std::string& failure) {
  if (!error.is(api::ErrorCode::group_id_not_found))
    failure = fmt::format("group {} cannot be described: {}", group.id, cause_text(error));
}

void add_assigned(const auto& members, GroupEvidence& group) {
  for (const auto& member : members)
    for (const admin::Partition& partition : member.assignment) group.topics.insert({partition.topic, Role::reads});
}

void add_offsets(const auto& offsets, GroupEvidence& group, std::string& failure) {
  if (!offsets) return note_failure(offsets.error(), group, failure);
  for (const auto& entry : *offsets) group.topics.insert({entry.first.topic, Role::reads});
}

void add_topology(const admin::StreamsGroupDescription& description, GroupEvidence& group) {
  for (const admin::Subtopology& part : description.subtopologies) {
    for (const std::string& topic : part.sources) group.topics.insert({topic, Role::reads});
    for (const auto* const internal : {&part.repartition_sources, &part.changelogs})
      for (const std::string& topic : *internal) group.topics.insert({topic, Role::needs, "state"});
  }
}

io::Task<void> describe_one(admin::Client client, GroupEvidence& group, std::string& failure) {
  if (group.type == "share") {
    const auto described = co_await admin::describe_share_group(client, group.id);
    if (described) add_assigned(described->members, group);
    if (!described) note_failure(described.error(), group, failure);
    const auto offsets = co_await admin::list_share_group_offsets(client, group.id);
    add_offsets(offsets, group, failure);
    co_return;
  }
  if (group.type == "streams") {
    const auto described = co_await admin::describe_streams_group(client, group.id);
    if (described) add_topology(*described, group);
    if (!described) note_failure(described.error(), group, failure);
    co_return;
  }
  const auto offsets = co_await admin::list_group_offsets(client, group.id, client::Stability::any);
  add_offsets(offsets, group, failure);
}

// For brokers that list no topics.
io::Task<void> describe_each(admin::Client client, GroupSurvey& survey) {
  std::vector<GroupEvidence*> readers;
  std::set<std::string> with_members;
  for (GroupEvidence& group : survey.groups) {
    const bool is_consumer = group.type == "classic" || group.type == "consumer";
    if (group.is_hidden || (is_consumer && !group.protocol.empty() && group.protocol != "consumer")) continue;
    readers.push_back(&group);
    if (is_consumer && group.state != "empty") with_members.insert(group.id);
  }
  const auto described = co_await admin::describe_groups(client, with_members);
  io::TaskGroup running(client.cluster->reactor().ready());
  for (GroupEvidence* const group : readers) {
    if (const auto found = described.find(group->id); found != described.end()) {
      if (found->second) add_assigned(found->second->members, *group);
      if (!found->second) note_failure(found->second.error(), *group, survey.failure);
    }
    running.spawn(describe_one(client, *group, survey.failure));
    if (running.size() == concurrent_groups) co_await running.drained();
  }
  co_await running.drained();
}

}  // namespace

io::Task<GroupSurvey> ask_groups(admin::Client client, Depth depth, Visible visible) {
  const messages::ListGroupsRequest request{.include_topics = true};
  auto brokers = co_await admin::call_all_brokers<ListGroupsResponse, BrokerGroups>(client, request, parse_listing);
  GroupSurvey survey;
  if (!brokers) {
    survey.failure = "the groups cannot be listed: " + cause_text(brokers.error());
    co_return survey;
  }
  bool has_topics = true;
  std::map<std::string, std::size_t> indexes;
  for (BrokerGroups& broker : *brokers) {
    for (GroupEvidence& group : broker.groups) {
      if (group.is_hidden || indexes.emplace(group.id, survey.groups.size()).second) {
        survey.groups.push_back(std::move(group));
        continue;
      }
      // Every broker lists a group's settings, without a state, and two list the group while its coordinator moves.
      GroupEvidence& known = survey.groups[indexes.at(group.id)];
      if (known.state.empty()) std::swap(known, group);
      known.topics.merge(group.topics);
    }
    has_topics = has_topics && broker.hidden_state_topics;
    if (!broker.hidden_state_topics) continue;
    for (const auto& [service, count] : {std::pair(Service::connect, broker.hidden_state_topics->connect),
                                         std::pair(Service::sql, broker.hidden_state_topics->sql)})
      survey.hidden_state_topics[service] = std::max(survey.hidden_state_topics[service], count);
  }
  if (has_topics) co_return survey;
  if (depth == Depth::topics) co_await describe_each(client, survey);
  if (visible != Visible::all)
    survey.failure =
        "these brokers do not list groups that you may not describe. Listing all groups needs DESCRIBE on the cluster";
  co_return survey;
}

}  // namespace highwater::usage
