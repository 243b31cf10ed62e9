// API v3: consumer groups, their members and their lag.
#include <fmt/core.h>

#include <algorithm>
#include <cctype>

#include "client/internal/admin.h"
#include "client/internal/lag.h"
#include "common/http/url.h"
#include "rest/v3_resources.h"

namespace highwater::rest {
namespace {

std::string group_path(std::string_view group) { return "/consumer-groups/" + http::escape(group); }

std::string consumer_path(std::string_view group, std::string_view member) {
  return group_path(group) + "/consumers/" + http::escape(member);
}

// PreparingRebalance becomes PREPARING_REBALANCE.
std::string state_name(std::string_view state) {
  std::string name;
  for (const char letter : state) {
    if (!name.empty() && std::isupper(static_cast<unsigned char>(letter)) != 0) name += '_';
    name += static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
  }
  return name;
}

Json instance_id(const kafka::MemberFacts& member) {
  return member.instance_id.empty() ? Json() : Json(member.instance_id);
}

// Known only in groups of the type consumer.
bool uses_classic_protocol(const kafka::MemberFacts& member) { return member.uses_consumer_protocol == false; }

Outcome<kafka::GroupFacts> find_group(const AdminRequest& request, const std::string& id) {
  return checked(request.admin(fmt::format("Group '{}'", id)).describe_group(id));
}

Json group_resource(const AdminRequest& request, const kafka::GroupFacts& group) {
  const std::string path = group_path(group.id);
  const bool is_classic = group.type == "Classic";
  return v3_resource(request, "KafkaConsumerGroup", path,
                     {{"consumer_group_id", group.id},
                      {"is_simple", is_classic && group.protocol.empty()},
                      {"partition_assignor", group.assignor},
                      {"state", state_name(group.state)},
                      {"type", is_classic ? "CLASSIC" : "CONSUMER"},
                      {"is_mixed_consumer_group", std::ranges::any_of(group.members, uses_classic_protocol)},
                      {"coordinator", v3_link(request, fmt::format("/brokers/{}", group.coordinator))},
                      {"consumers", v3_link(request, path + "/consumers")},
                      {"lag_summary", v3_link(request, path + "/lag-summary")}});
}

Outcome<Json> list_groups(const AdminRequest& request) {
  HW_ASSIGN(const auto listed, checked(request.admin().list_groups()));
  std::set<std::string> ids;
  for (const kafka::GroupName& each : listed)
    if (each.protocol.empty() || each.protocol == "consumer") ids.insert(each.id);
  Json groups = Json::array();
  for (auto& [id, described] : request.admin().describe_groups(ids)) {
    const auto group = checked(std::move(described));
    if (group) groups.push(group_resource(request, *group));
    // Otherwise it was deleted meanwhile, or the user may list but not describe it.
    if (!group && group.error().status() >= 500) return refuse(group.error());
  }
  return v3_list(request, "KafkaConsumerGroup", "/consumer-groups", std::move(groups));
}

Outcome<Json> get_group(const AdminRequest& request) {
  HW_ASSIGN(const auto group, find_group(request, request.http.parameter("group")));
  return group_resource(request, group);
}

Outcome<Json> list_consumers(const AdminRequest& request) {
  const std::string& id = request.http.parameter("group");
  const auto group = find_group(request, id);
  if (!group) return refuse(group.error());
  Json consumers = Json::array();
  for (const kafka::MemberFacts& member : group->members)
    consumers.push(v3_resource(request, "KafkaConsumer", consumer_path(id, member.id),
                               {{"consumer_group_id", id},
                                {"consumer_id", member.id},
                                {"instance_id", instance_id(member)},
                                {"client_id", member.client_id},
                                {"assignments", v3_link(request, consumer_path(id, member.id) + "/assignments")}}));
  return v3_list(request, "KafkaConsumer", group_path(id) + "/consumers", std::move(consumers));
}

Outcome<Json> get_consumer(const AdminRequest& request) {
  return v3_select(list_consumers(request), request, "consumer_id", "consumer");
}

std::string lag_path(const std::string& group, const kafka::Partition& partition) {
  return fmt::format("{}/lags/{}/partitions/{}", group_path(group), http::escape(partition.topic), partition.index);
}

Outcome<Json> list_assignments(const AdminRequest& request) {
  const std::string& id = request.http.parameter("group");
  const auto group = find_group(request, id);
  if (!group) return refuse(group.error());
  for (const kafka::MemberFacts& member : group->members) {
    if (member.id != request.http.parameter("consumer")) continue;
    const std::string path = consumer_path(id, member.id) + "/assignments";
    Json assignments = Json::array();
    for (const kafka::Partition& each : member.partitions)
      assignments.push(v3_resource(request, "KafkaConsumerAssignment",
                                   fmt::format("{}/{}/partitions/{}", path, http::escape(each.topic), each.index),
                                   {{"consumer_group_id", id},
                                    {"consumer_id", member.id},
                                    {"topic_name", each.topic},
                                    {"partition_id", each.index},
                                    {"partition", v3_link(request, partition_path(each.topic, each.index))},
                                    {"lag", v3_link(request, lag_path(id, each))}}));
    return v3_list(request, "KafkaConsumerAssignment", path, std::move(assignments));
  }
  return refuse(Code::not_found, fmt::format("There is no consumer '{}'.", request.http.parameter("consumer")));
}

// The item of the path's {topic} and {partition}.
Outcome<Json> select_partition(Outcome<Json> list, const AdminRequest& request) {
  if (!list) return list;
  for (const Json& item : (*list)["data"].items())
    if (item["topic_name"].text() == request.http.parameter("topic") &&
        item["partition_id"].text() == request.http.parameter("partition"))
      return item;
  return refuse(Code::not_found, "The group has no such partition.");
}

Outcome<Json> get_assignment(const AdminRequest& request) {
  return select_partition(list_assignments(request), request);
}

// A partition without a commit has the offset -1.
Outcome<Json> list_lags(const AdminRequest& request) {
  namespace lag = client::lag;
  const std::string& id = request.http.parameter("group");
  HW_ASSIGN(const auto group, find_group(request, id));
  const kafka::Admin admin = request.admin("Reading offsets");
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  const client::admin::ListedGroup listed{id, group.type, group.protocol, group.state};
  HW_ASSIGN(const auto behind,
            checked(body.run("", lag::read_lag(body.handle(), listed, {lag::LagOptions::Depth::counts}))));
  Json lags = Json::array();
  for (const auto& [name, partition] : behind.partitions) {
    // The user may not describe the topic, or the group's consumers do not read the partition.
    if (!partition.exists || partition.basis == lag::Basis::unused) continue;
    if (!partition.unread)
      return refuse(Code::kafka_retriable, fmt::format("The leader of {} is not available.", name.text()));
    const lag::Owner owner = partition.owners.empty() ? lag::Owner() : partition.owners.back();
    lags.push(v3_resource(request, "KafkaConsumerLag", lag_path(id, {name.topic, name.index}),
                          {{"consumer_group_id", id},
                           {"topic_name", name.topic},
                           {"partition_id", name.index},
                           {"consumer_id", owner.member_id},
                           {"instance_id", owner.instance_id ? Json(*owner.instance_id) : Json()},
                           {"client_id", owner.client_id},
                           {"current_offset", partition.offset.value_or(no_offset)},
                           {"log_end_offset", partition.end.value_or(no_offset)},
                           {"lag", *partition.unread}}));
  }
  return v3_list(request, "KafkaConsumerLag", group_path(id) + "/lags", std::move(lags));
}

Outcome<Json> get_lag(const AdminRequest& request) { return select_partition(list_lags(request), request); }

Outcome<Json> get_lag_summary(const AdminRequest& request) {
  auto lags = list_lags(request);
  if (!lags) return lags;
  const Json* worst = nullptr;
  std::int64_t total = 0;
  for (const Json& each : (*lags)["data"].items()) {
    total += each["lag"].as_int().value_or(0);
    if (worst == nullptr || each["lag"].as_int() > (*worst)["lag"].as_int()) worst = &each;
  }
  if (worst == nullptr) return refuse(Code::not_found, "The group has no offset and no assignment.");
  const Json& lag = *worst;
  const std::string& id = request.http.parameter("group");
  const auto index = static_cast<std::int32_t>(lag["partition_id"].as_int().value_or(0));
  return v3_resource(request, "KafkaConsumerGroupLagSummary", group_path(id) + "/lag-summary",
                     {{"consumer_group_id", id},
                      {"max_lag_consumer_id", lag["consumer_id"]},
                      {"max_lag_instance_id", lag["instance_id"]},
                      {"max_lag_client_id", lag["client_id"]},
                      {"max_lag_topic_name", lag["topic_name"]},
                      {"max_lag_partition_id", index},
                      {"max_lag", lag["lag"]},
                      {"total_lag", total},
                      {"max_lag_consumer", v3_link(request, consumer_path(id, lag["consumer_id"].text()))},
                      {"max_lag_partition", v3_link(request, partition_path(lag["topic_name"].text(), index))}});
}

}  // namespace

void add_v3_group_routes(const Routes& routes) {
  const std::string group = "/consumer-groups/{group}";
  const std::string assignments = group + "/consumers/{consumer}/assignments";
  add_v3_route(routes, "GET", "/consumer-groups", list_groups);
  add_v3_route(routes, "GET", group, get_group);
  add_v3_route(routes, "GET", group + "/consumers", list_consumers);
  add_v3_route(routes, "GET", group + "/consumers/{consumer}", get_consumer);
  add_v3_route(routes, "GET", assignments, list_assignments);
  add_v3_route(routes, "GET", assignments + "/{topic}/partitions/{partition}", get_assignment);
  add_v3_route(routes, "GET", group + "/lags", list_lags);
  add_v3_route(routes, "GET", group + "/lags/{topic}/partitions/{partition}", get_lag);
  add_v3_route(routes, "GET", group + "/lag-summary", get_lag_summary);
}

}  // namespace highwater::rest
