#include "console/health_routes.h"

#include <algorithm>
#include <map>
#include <string>

#include "client/internal/console.h"
#include "toolkit/usage/service_health.h"

namespace highwater::console {
namespace {

namespace health = client::health;

Json causes_json(const health::Problem& problem) {
  Json causes = Json::array();
  for (const auto& [cause, affected] : problem.causes) {
    const health::CauseText text = health::text_of(cause);
    causes.push(Json::object({{"code", text.code},
                              {"summary", text.summary},
                              {"remedy", text.remedy},
                              {"count", affected.size()},
                              {"examples", json_array(health::examples_of(affected))}}));
  }
  return causes;
}

// The indexes of each topic.
Json partitions_json(const health::Problem& problem) {
  std::map<std::string_view, std::vector<std::int32_t>> by_topic;
  for (const auto& [topic, index] : problem.partitions) by_topic[topic].push_back(index);
  Json topics = Json::object();
  for (const auto& [topic, indexes] : by_topic) topics.add(std::string(topic), json_array(indexes));
  return topics;
}

// In the format of `highwater status --output json`, but a cause has a count and examples instead of all partitions.
Json findings_json(const health::Health& found, bool lists_partitions) {
  Json problems = Json::array();
  for (const health::Problem& problem : found.problems) {
    Json& entry = problems.push(Json::object({{"severity", health::severity_name(problem)},
                                              {"code", problem.code},
                                              {"summary", problem.summary},
                                              {"count", problem.count},
                                              {"examples", json_array(problem.examples)},
                                              {"remedy", text_or_null(problem.remedy)},
                                              {"commands", json_array(problem.commands)},
                                              {"work", text_or_null(problem.work)},
                                              {"on_map", !problem.partitions.empty()},
                                              {"causes", causes_json(problem)}}));
    if (lists_partitions) entry.add("partitions", partitions_json(problem));
  }
  return Json::object({{"status", health::status_name(found.status)},
                       {"problems", problems},
                       {"skipped", json_array(found.skipped)},
                       {"notes", json_array(found.notes)}});
}

Reply get_health(Call& call) {
  HW_ASSIGN(const health::Health cluster, check_cluster(call));
  const Json of_status = health::to_json({.cluster_id = cluster.cluster_id,
                                          .controller = cluster.controller,
                                          .topics = cluster.topics,
                                          .partitions = cluster.partitions,
                                          .brokers = cluster.brokers});
  Json reply = findings_json(cluster, call.request.query_flag("partitions"));
  for (const char* key : {"cluster_id", "controller", "topics", "partitions", "brokers"})
    reply.add(key, of_status[key]);
  return reply;
}

// Apart from the cluster's, so that a service that hangs does not delay the report about a broker.
Reply get_service_health(const std::vector<Upstream>& upstreams, Call& call) {
  const kafka::Admin admin = call.admin();
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  HW_ASSIGN(const auto cluster,
            checked(body.run("Describing the cluster", client::admin::view_cluster(body.handle()))));
  health::Health found;
  found.notes =
      usage::check_services({.id = cluster.id}, services_of(upstreams, call.caller, &Upstream::instances), found);
  return findings_json(found, false);
}

}  // namespace

Outcome<health::Health> check_cluster(const Call& call) {
  const kafka::Admin admin = call.admin();
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  HW_ASSIGN(health::Health cluster, checked(body.run("Checking the cluster", health::check_health(body.handle()))));
  // A broker that waits for a controller answers nothing else on that connection, which the next calls would use.
  if (std::ranges::count(cluster.problems, "no_controller", &health::Problem::code) > 0) {
    HW_ASSIGN(*call.client, checked(kafka::Admin::open(call.config, call.runtime)));
  }
  return cluster;
}

void add_health_routes(Api& api, const std::vector<Upstream>& upstreams) {
  api.add("GET", "/health", get_health, {.parameters = "partitions:bool"});
  api.add("GET", "/service-health", std::bind_front(get_service_health, std::cref(upstreams)));
}

}  // namespace highwater::console
