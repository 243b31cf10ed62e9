// Health, brokers, and the configuration of brokers and topics.
#include <fmt/format.h>
#include <highwater/maintenance.h>

#include "client/internal/console.h"
#include "common/foundation/base/secret_text.h"
#include "common/foundation/base/whole_number.h"
#include "common/protocol/api/service_topics.h"
#include "console/api.h"
#include "console/confirmation.h"
#include "console/connector_secrets.h"
#include "console/topic_use.h"
#include "toolkit/activity/summary.h"
#include "toolkit/queries/setting_risks.h"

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

Outcome<NodeId> broker_id(const std::string& text) {
  const auto id = whole_number<NodeId>(text);
  if (!id || *id < 0) return refuse(400, "A broker id must be a whole number.");
  return *id;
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

Outcome<std::string> owner_name(const Call& call, kafka::Owner owner) {
  const std::string& name = call.request.parameter("name");
  if (owner == kafka::Owner::broker) HW_TRY(broker_id(name));
  return name;
}

std::string_view source_name(kafka::SettingSource source) {
  using enum kafka::SettingSource;
  if (source == topic) return "topic";
  if (source == this_broker) return "broker";
  if (source == all_brokers) return "cluster";
  return source == file ? "file" : "default";
}

Reply get_config(kafka::Owner owner, Call& call) {
  HW_ASSIGN(const std::string name, owner_name(call, owner));
  HW_ASSIGN(const auto settings, checked(call.admin("Describing the configuration").describe_settings(owner, name)));
  Json list = Json::array();
  for (const auto& [key, setting] : settings)
    list.push(Json::object({{"name", key},
                            {"value", setting.value ? Json(hide_secrets(key, *setting.value)) : Json()},
                            {"source", source_name(setting.source)},
                            {"sensitive", setting.is_sensitive},
                            {"read_only", setting.is_read_only}}));
  return list;
}

// What the changes would do to stored records, as a sentence; empty if nothing.
Outcome<std::string> loss_by_settings(const Call& call, kafka::Owner owner, const std::string& name,
                                      const kafka::SettingChanges& changes) {
  if (std::ranges::none_of(changes, [](const auto& change) { return tools::can_be_risky(change.first); })) return "";
  HW_ASSIGN(auto settings, checked(call.admin("Describing the configuration").describe_settings(owner, name)));
  Properties effective;
  for (const auto& [key, setting] : settings) effective[key] = setting.value.value_or("");
  const auto own = owner == kafka::Owner::topic ? kafka::SettingSource::topic : kafka::SettingSource::this_broker;
  std::vector<std::string> losses;
  for (const auto& [key, value] : changes) {
    if (!tools::can_be_risky(key)) continue;
    if (!value && settings.contains(key) && settings[key].source == own)
      losses.push_back(fmt::format("Without {}, the default applies, which may keep fewer records.", key));
    if (const std::string risk = value ? tools::risk_of(key, *value, effective) : ""; !risk.empty())
      losses.push_back(fmt::format("With {}={}, {}.", key, *value, risk));
  }
  return fmt::format("{}", fmt::join(losses, " "));
}

Reply change_config(const std::vector<Upstream>& upstreams, kafka::Owner owner, Call& call) {
  HW_ASSIGN(const std::string name, owner_name(call, owner));
  kafka::SettingChanges changes;
  const Json& body = call.input.body();
  for (const auto& member : call.input.members(body, "config")) changes[member.key] = call.input.optional_text(member);
  if (changes.empty()) call.input.reject("\"config\" needs at least one key.");
  connect::Secrets secrets;  // a broker's refusal quotes the value
  for (const auto& [key, value] : changes) {
    if (!value) continue;
    if (value->contains(hidden_text)) call.input.reject(whole_value_request(key));
    secrets.add_from(key, *value);
  }
  if (call.input.failed()) return call.input.error();
  if (owner == kafka::Owner::topic && api::holds_platform_state(name))
    for (const char* key : {"cleanup.policy", "retention.ms", "retention.bytes"})
      if (changes.contains(key))
        return refuse(409, fmt::format("Topic '{}' is internal, and changing {} may delete its records. {}", name, key,
                                       api::loss_if_deleted(name).value_or("")));
  if (!is_confirmed(call.request)) {
    HW_ASSIGN(const std::string loss, loss_by_settings(call, owner, name, changes));
    if (!loss.empty())
      HW_TRY(owner == kafka::Owner::topic
                 ? require_unused_or_confirmed(upstreams, call, name, api::AclOperation::alter_configs, loss)
                 : require_confirmation(call.request, loss));
  }
  auto result = call.admin("Changing the configuration").change_settings(owner, name, changes);
  if (!result) result.error().text = secrets.redact(result.error().text);
  return changed(result);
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
  api.add("GET", "/brokers/{name}/config", std::bind_front(get_config, kafka::Owner::broker));
  api.add("PATCH", "/brokers/{name}/config", std::bind_front(change_config, std::cref(upstreams), kafka::Owner::broker),
          {.parameters = "confirm:bool", .members = "config"});
  api.add("GET", "/topics/{name}/config", std::bind_front(get_config, kafka::Owner::topic));
  api.add("PATCH", "/topics/{name}/config", std::bind_front(change_config, std::cref(upstreams), kafka::Owner::topic),
          {.parameters = "confirm:bool", .members = "config"});
}

}  // namespace highwater::console
