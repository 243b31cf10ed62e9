#include "connect/migration/command/survey.h"

#include <fmt/core.h>

#include <map>

#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "common/io/linux/wait.h"
#include "connect/api/config.h"

namespace highwater::connect::migration {
namespace {

using services::Endpoint;
using Instances = std::map<std::string, Instance>;

Result<Cluster> read_cluster(const Endpoint& worker) {
  Cluster cluster;
  HW_ASSIGN(cluster.root, call_worker(worker, "GET", "/"));
  HW_ASSIGN(const Json plugins, call_worker(worker, "GET", "/connector-plugins?connectorsOnly=false"));
  // A worker takes the newest of several.
  for (const Json& plugin : plugins.items())
    if (std::string& known = cluster.versions[plugin["class"].text()];
        parse_release(plugin["version"].text()) > parse_release(known))
      known = plugin["version"].text();
  return cluster;
}

// Apache's expanded list omits a connector without a status, and the plan must list each.
Result<Instances> read_instances(const Endpoint& worker) {
  HW_ASSIGN(const Json names, call_worker(worker, "GET", "/connectors"));
  Instances instances;
  for (const Json& name : names.items()) {
    const std::string path = "/connectors/" + http::escape(name.text());
    const auto config = call_worker(worker, "GET", path + "/config");
    const auto status = config ? call_worker(worker, "GET", path + "/status") : config;
    if (!status && status.error().cause != Failure::Cause::not_found) return std::unexpected(status.error());
    if (config) instances[name.text()] = {properties_of(*config), status.value_or(Json())};
  }
  return instances;
}

Identity identify(const Cluster& cluster, const Instances& instances) {
  constexpr std::size_t max_workers = 100;
  Identity identity;
  if (cluster.settings) identity.group = trimmed_value(*cluster.settings, "group.id");
  for (const auto& [name, instance] : instances)
    if (const std::string& worker = instance.status["connector"]["worker_id"].text();
        !worker.empty() && identity.workers.size() < max_workers)
      identity.workers.insert(worker);
  return identity;
}

Result<Properties> read_kept_settings(const Endpoint& new_worker, const Cluster& new_cluster,
                                      const Cluster& old_cluster, const std::string& name, const Instance& on_old) {
  if (old_cluster.keeps_settings) return properties_of(on_old.status["kept_settings"]);
  if (!new_cluster.keeps_settings) return Properties();
  const Json body = Json::object({{"config", json_object(translate(on_old, old_cluster).config)}});
  HW_ASSIGN(const Json former,
            call_worker(new_worker, "POST", "/migrations/" + http::escape(name) + "/defaults", body));
  return properties_of(former);
}

Result<Assessment> assess(const Endpoint& worker, const Evidence& evidence, const Cluster& old_cluster) {
  const Translation translation = translate(*evidence.on_old, old_cluster);
  const Properties& config = translation.config;
  const std::string_view type = trimmed_value(config, "connector.class");
  const std::string plugin = "/connector-plugins/" + http::escape(type);
  Assessment assessment;
  if (const auto keys = call_worker(worker, "GET", plugin + "/config");
      !keys && keys.error().cause == Failure::Cause::not_found) {
    assessment.errors["connector.class"] = fmt::format("Highwater does not have the class {}.", type);
    return assessment;
  }
  HW_ASSIGN(const Json validated, call_worker(worker, "PUT", plugin + "/config/validate", json_object(config)));
  for (const Json& key : validated["configs"].items()) {
    const Json& value = key["value"];
    if (value["errors"].size() > 0) assessment.errors[value["name"].text()] = value["errors"].at(0).text();
    if (key["definition"]["group"].text() == warnings_group)
      assessment.warnings[value["name"].text()] = key["definition"]["documentation"].text();
  }
  if (!assessment.errors.empty()) return assessment;
  Json body = step_body(translation, old_cluster);
  body.add("offsets", evidence.offsets.value_or(Json()));
  HW_ASSIGN(const Json checked,
            call_worker(worker, "POST", "/migrations/" + http::escape(evidence.name) + "/check", body));
  assessment.obstacles = map_items(checked["obstacles"].items(), &Json::text);
  assessment.notes = map_items(checked["notes"].items(), &Json::text);
  return assessment;
}

void examine(const Workers& workers, const Cluster& old_cluster, Direction direction, Evidence& evidence) {
  if (direction == Direction::back) {
    if (!evidence.on_new) return;
    evidence.offsets = fetch_offsets(workers.new_worker, evidence.name);
    // Only this class needs its database after the stop.
    const Properties& config = evidence.on_new->config;
    if (evidence.progress.phase != Phase::moved ||
        !names_class(trimmed_value(config, "connector.class"), "io.debezium.connector.postgresql.PostgresConnector",
                     "Connector"))
      return;
    const auto checked =
        call_worker(workers.new_worker, "POST", "/migrations/" + http::escape(evidence.name) + "/check",
                    Json::object({{"config", json_object(config)}}));
    if (!checked) evidence.assessment.obstacles.push_back(checked.error().text);
  } else if (evidence.is_unstarted()) {
    if (has_offsets_api(old_cluster)) evidence.offsets = fetch_offsets(workers.old_worker, evidence.name);
    const auto assessed = assess(workers.new_worker, evidence, old_cluster);
    evidence.assessment = assessed ? *assessed : Assessment{.obstacles = {assessed.error().text}};
  }
}

}  // namespace

Result<Survey> survey_clusters(const Workers& workers, std::optional<Properties> old_settings,
                               const std::vector<std::string>& names, Direction direction) {
  auto old_cluster = read_cluster(workers.old_worker);
  if (!old_cluster) return failure(replace_all(old_cluster.error().text, "--url", "--from"));
  Survey survey{.old_cluster = std::move(*old_cluster)};
  survey.old_cluster.settings = std::move(old_settings);
  if (survey.old_cluster.is_highwater()) {
    // Without this answer, a connector with the present defaults would get the former ones.
    const auto shown = call_worker(workers.old_worker, "GET", "/migrations");
    if (!shown && shown.error().cause != Failure::Cause::not_found) return std::unexpected(shown.error());
    const Json about = shown.value_or(Json());
    survey.old_cluster.converters = properties_of(about["converters"]);
    survey.old_cluster.keeps_settings = about["keeps_settings"] == true;
  }
  HW_ASSIGN(survey.new_cluster, read_cluster(workers.new_worker));
  const auto stored = call_worker(workers.new_worker, "GET", "/migrations");
  if (!stored && stored.error().code != 0) return std::unexpected(stored.error());
  if (!stored)
    return failure(fmt::format("The worker at {} cannot take over connectors. {}", workers.new_worker.url,
                               survey.new_cluster.is_highwater()
                                   ? "Upgrade it."
                                   : "Pass the URL of the Highwater worker in --url, and that of the Apache Kafka "
                                     "Connect worker in --from. Do not swap them with --back."));
  survey.new_cluster.settings = properties_of((*stored)["settings"]);
  survey.new_cluster.keeps_settings = (*stored)["keeps_settings"] == true;
  HW_ASSIGN(const Instances on_old, read_instances(workers.old_worker));
  HW_ASSIGN(const Instances on_new, read_instances(workers.new_worker));
  survey.old_cluster.identity = identify(survey.old_cluster, on_old);
  std::set<std::string> known;
  for (const auto& entry : on_old) known.insert(entry.first);
  for (const auto& entry : (*stored)["connectors"].members())
    if (direction == Direction::back && on_new.contains(entry.key)) known.insert(entry.key);
  for (const std::string& name : names.empty() ? known : std::set(names.begin(), names.end())) {
    if (!known.contains(name)) return failure(fmt::format("{} has no connector {}.", workers.old_worker.url, name));
    Evidence evidence{.name = name, .progress = Progress::from_json((*stored)["connectors"][name])};
    if (on_old.contains(name)) {
      Instance instance = on_old.at(name);
      HW_ASSIGN(instance.kept_settings,
                read_kept_settings(workers.new_worker, survey.new_cluster, survey.old_cluster, name, instance));
      evidence.on_old = std::move(instance);
    }
    if (on_new.contains(name)) evidence.on_new = on_new.at(name);
    examine(workers, survey.old_cluster, direction, evidence);
    survey.connectors.push_back(std::move(evidence));
  }
  return survey;
}

Result<Json> call_worker(const Endpoint& worker, std::string_view method, const std::string& path, const Json& body) {
  constexpr Duration delay = Duration::from_ms(200);
  for (Retry retry({delay, delay}, io::deadline_after(std::chrono::seconds(30)));;) {
    auto response = worker.call(method, path, body);
    if (response) return response;
    // Foreign text: Apache's worker refuses reads with the status 500 while it expects a rebalance.
    const bool is_rebalancing = response.error().code == 409 || response.error().text.contains("rebalance is expected");

    if (!is_rebalancing || !io::wait_to_retry(retry)) return response;
  }
}

Json step_body(const Translation& translation, const Cluster& old_cluster) {
  return Json::object({{"config", json_object(translation.config)},
                       {"apache", !old_cluster.is_highwater()},
                       {"commits_signals", translation.commits_signals}});
}

Result<Json> fetch_offsets(const Endpoint& worker, const std::string& name) {
  HW_ASSIGN(const Json body, call_worker(worker, "GET", "/connectors/" + http::escape(name) + "/offsets"));
  if (!body["offsets"].is_array()) return failure(worker.url + " did not respond with offsets.");
  return body["offsets"];
}

}  // namespace highwater::connect::migration
