// Health, brokers and clients.
#include <fmt/format.h>
#include <highwater/maintenance.h>

#include "client/internal/console.h"
#include "console/api.h"
#include "console/config_routes.h"
#include "toolkit/activity/summary.h"

namespace highwater::console {
namespace {

std::string_view status_name(kafka::ClusterHealth::Status status) {
  using enum kafka::ClusterHealth::Status;
  if (status == healthy) return "healthy";
  return status == degraded ? "degraded" : "critical";
}

Json causes_json(const kafka::ClusterHealth::Problem& problem) {
  Json causes = Json::array();
  for (const auto& cause : problem.causes)
    causes.push(Json::object({{"code", cause.code},
                              {"summary", cause.summary},
                              {"remedy", cause.remedy},
                              {"count", cause.count},
                              {"examples", json_array(cause.examples)}}));
  return causes;
}

// In the format of `highwater status --output json`, but a cause has a count and examples instead of all partitions.
Reply get_health(Call& call) {
  kafka::Admin admin = call.admin();
  HW_ASSIGN(const auto health, checked(kafka::check_health(admin)));
  Json brokers = Json::array(), problems = Json::array();
  for (const auto& node : health.brokers)
    brokers.push(Json::object({{"id", node.broker.id},
                               {"host", node.broker.host},
                               {"port", node.broker.port},
                               {"rack", text_or_null(node.broker.rack)},
                               {"state", node.state},
                               {"leaders", node.leaders},
                               {"replicas", node.replicas},
                               {"disk_used_percent", json_or_null(node.disk_used_percent)}}));
  for (const auto& problem : health.problems)
    problems.push(Json::object({{"severity", status_name(problem.severity)},
                                {"code", problem.code},
                                {"summary", problem.summary},
                                {"count", problem.count},
                                {"examples", json_array(problem.examples)},
                                {"remedy", problem.remedy.empty() ? Json() : Json(problem.remedy)},
                                {"causes", causes_json(problem)}}));
  return Json::object({{"status", status_name(health.status)},
                       {"cluster_id", health.cluster_id},
                       {"controller", health.controller == no_node ? Json() : Json(health.controller)},
                       {"topics", health.topics},
                       {"partitions", health.partitions},
                       {"brokers", brokers},
                       {"problems", problems},
                       {"skipped", json_array(health.skipped)}});
}

Reply get_quorum(Call& call) {
  HW_ASSIGN(const auto quorum, checked(call.admin_without_retries().describe_quorum()));
  Json voters = Json::array();
  for (const auto& voter : quorum.voters) voters.push(Json::object({{"id", voter.id}, {"log_end", voter.log_end}}));
  return Json::object({{"leader", quorum.leader},
                       {"epoch", quorum.epoch},
                       {"high_watermark", quorum.high_watermark},
                       {"voters", voters}});
}

Reply get_directories(Call& call) {
  HW_ASSIGN(const NodeId id, broker_id(call.request.parameter("name")));
  HW_ASSIGN(const auto directories,
            checked(call.admin_without_retries("Describing log directories").describe_log_directories(id)));
  Json list = Json::array();
  for (const auto& directory : directories) {
    std::int64_t bytes = 0;
    for (const auto& log : directory.logs) bytes += log.bytes;
    list.push(Json::object({{"path", directory.path},
                            {"online", !directory.error},
                            {"logs", directory.error ? Json() : Json(directory.logs.size())},
                            {"bytes", directory.error ? Json() : Json(bytes)},
                            {"total_bytes", directory.total_bytes},
                            {"usable_bytes", directory.usable_bytes}}));
  }
  return list;
}

Reply get_clients(Call& call) {
  const kafka::Admin admin = call.admin();
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  auto summary = body.wait(activity::ask_summary(body.handle()));
  if (const std::string_view reason = summary ? "" : activity::refusal_text(summary.error()); !reason.empty())
    return refuse(summary.error().is_unsupported() ? 501 : 403, std::string(reason));
  return checked(body.convert("Listing the clients", std::move(summary)));
}

}  // namespace

void add_cluster_routes(Api& api, const std::vector<Upstream>& upstreams) {
  api.add("GET", "/health", get_health);
  api.add("GET", "/clients", get_clients);
  api.add("GET", "/quorum", get_quorum);
  api.add("GET", "/brokers/{name}/directories", get_directories);
  add_config_routes(api, upstreams);
}

}  // namespace highwater::console
