// Connectors and their target states.
#include <fmt/format.h>

#include <algorithm>

#include "apply/cluster/export.h"
#include "apply/cluster/plan.h"
#include "common/foundation/base/secret_text.h"
#include "common/foundation/base/try.h"
#include "common/foundation/regex/regex.h"
#include "common/http/message.h"
#include "common/http/url.h"
#include "connect/api/config.h"
#include "toolkit/service_client/connector_status.h"
#include "toolkit/usage/admin/survey.h"

namespace highwater::declared {
namespace {

// The worker adds it for a user who is no operator. Removing it would take the connector over.
constexpr std::string_view restricted_key = "highwater.restricted";

struct Current {
  Json config;
  std::string state;
  std::string owner;
  Json problem;
  std::string deletion_note;
  Json kept_settings;  // former defaults, which the worker keeps in force even if a configuration omits them
};

using services::ConnectCluster;
using services::ConnectClusters;

// One Connect cluster.
struct Site {
  const ConnectCluster& cluster;
  Service service;
  std::string name;  // empty if it is the only one
  std::map<std::string, Current> connectors = {};
  bool is_pruned = false;

  std::vector<std::string> with_cluster(std::vector<std::string> details) const {
    if (!name.empty()) details.insert(details.begin(), "cluster: " + name);
    return details;
  }
};

// Its configuration is the state of `highwater mirror`, such as a request for a promotion.
bool is_mirror(const Current& connector) {
  const std::string type(connect::trim(connector.config["connector.class"].text()));
  return type.ends_with("MirrorConnector") || type == "Mirror";
}

// DROP SOURCE must find the slot that CREATE SOURCE has named.
bool is_of_sql_source(const Current& connector) { return connector.config.contains("highwater.sql.source"); }

std::string path_of(const std::string& name) { return "/connectors/" + http::escape(name); }

Result<std::map<std::string, Current>> read_connectors(const Service& connect) {
  HW_ASSIGN(const Json listed, connect.call("GET", "/connectors?expand=info&expand=status"));
  std::map<std::string, Current> connectors;
  for (const auto& [name, entry] : listed.members()) {
    const Json& status = entry["status"]["connector"];
    const std::string state = http::to_lower(status["state"].text());
    // With a trace, the worker has paused it for its owner's rights.
    const bool is_wanted = state == "stopped" || (state == "paused" && !status.contains("trace"));
    connectors[name] = {entry["info"]["config"],
                        is_wanted ? state : "running",
                        entry["status"]["owner"].text(),
                        services::connector_problem(entry["status"]),
                        entry["status"]["deletion_note"].text(),
                        entry["status"]["kept_settings"]};
  }
  return connectors;
}

// One for each cluster.
Result<std::vector<Site>> read_sites(const Targets& targets, const ConnectClusters& clusters) {
  std::vector<Site> sites;
  for (const ConnectCluster& cluster : clusters.all) {
    Site site{cluster,
              {targets.connect_endpoints->of(cluster), targets.connect->option},
              clusters.are_several() ? cluster.name : ""};
    HW_ASSIGN(site.connectors, read_connectors(site.service));
    // Apache's list lacks a new connector until it has a status.
    for (const auto& [name, status] : cluster.statuses) {
      if (site.connectors.contains(name)) continue;
      HW_ASSIGN(const auto config, site.service.find("GET", path_of(name) + "/config"));
      if (config) site.connectors[name] = {*config, "running"};
    }
    site.is_pruned = cluster.worker().url == targets.connect->endpoint.url;
    sites.push_back(std::move(site));
  }
  return sites;
}

// A URL that does not answer may only be a further worker of a known cluster. The brokers' groups tell.
Result<bool> lacks_a_cluster(const Targets& targets, const ConnectClusters& clusters) {
  if (clusters.unanswered.empty()) return false;
  usage::Services answering;
  for (const ConnectCluster& cluster : clusters.all)
    answering.addresses.push_back({.send = cluster.worker().send, .url = cluster.worker().url});
  HW_ASSIGN(const usage::UseMap map, checked(usage::survey(targets.admin, answering)));
  return std::ranges::count(map.gaps(), usage::name_of(usage::Service::connect), &usage::Gap::source) > 0;
}

Result<Json> validate(const Service& connect, const Json& config) {
  return connect.call(
      "PUT", fmt::format("/connector-plugins/{}/config/validate", http::escape(config["connector.class"].text())),
      config);
}

void check_config(Planner& planner, const Site& site, const Connector& connector, const Json& config) {
  const auto place_of = [&](const std::string& key) {
    return connector.config.contains(key) ? connector.config.at(key).place : connector.place;
  };
  if (const std::string ignored = ignored_keys_warning(site.cluster, config); !ignored.empty())
    planner.findings.note(connector.place, ignored);
  const std::string origin = site.name.empty() ? "" : fmt::format(" (on cluster {})", site.name);
  const Result<Json> validated = validate(site.service, config);
  if (!validated) return planner.findings.error(place_of("connector.class"), validated.error().text + origin);
  for (const Json& entry : (*validated)["configs"].items()) {
    const std::string& key = entry["value"]["name"].text();
    for (const Json& error : entry["value"]["errors"].items())
      planner.findings.error(place_of(key), fmt::format("{}: {}{}", key, error.text(), origin));
    if (entry["definition"]["group"].text() == connect::warnings_group)
      planner.findings.note(place_of(key), entry["definition"]["documentation"].text());
  }
}

bool is_provider_reference(std::string_view value) {
  return value.starts_with("${") && value.find('}') == value.size() - 1 && value.contains(':');
}

bool may_be_secret(const std::string& key, const std::string& value) {
  return value.contains(hidden_text) || !secret_parts(key, value).empty();
}

// The keys that the connector knows, and that are no passwords.
std::set<std::string> public_keys(const Service& connect, const Json& config) {
  std::set<std::string> keys{"connector.class"};
  const Json validated = validate(connect, config).value_or(Json());
  for (const Json& entry : validated["configs"].items()) {
    const Json& definition = entry["definition"];
    const std::string& group = definition["group"].text();
    if (definition["type"].is_string() && definition["type"].text() != "PASSWORD" && group != connect::warnings_group &&
        group != "Other")
      keys.insert(definition["name"].text());
  }
  // A key with a warning is not told from an unknown one above.
  const std::string plugin = "/connector-plugins/" + http::escape(config["connector.class"].text());
  const Json declared = connect.call("GET", plugin + "/config").value_or(Json());
  for (const Json& definition : declared.items())
    if (definition["type"].text() != "PASSWORD") keys.insert(definition["name"].text());
  return keys;
}

// The map of use has only the configurations that run now. This errs towards a use.
bool names_topic(const Json& config, const std::string& topic) {
  return std::ranges::any_of(config.members(), [&](const Json::Member& member) {
    const std::string& value = member.value.text();
    if (!member.key.contains("topic") || value.empty()) return false;
    if (member.key.ends_with("prefix")) return topic.starts_with(value);
    if (!member.key.ends_with("regex")) return std::ranges::count(http::split_list(value), topic) > 0;
    const Result<Regex> pattern = Regex::compile(value);
    return pattern && pattern->matches(topic).value_or(true);
  });
}

bool has_records(kafka::Admin& admin, const std::string& topic) {
  kafka::Partitions partitions;
  const auto facts = admin.describe_topic(topic);
  if (!facts) return false;
  for (const kafka::PartitionFacts& partition : facts->partitions) partitions.insert({topic, partition.index});
  const auto starts = admin.list_offsets(partitions, kafka::earliest);
  return std::ranges::any_of(admin.list_offsets(partitions, kafka::latest), [&](const auto& end) {
    return end.second.value_or(0) > starts.at(end.first).value_or(0);
  });
}

// A sink that was only renamed has lost its offsets.
void warn_of_old_records(Planner& planner, const std::string& name, const Json& config,
                         std::vector<std::string>& details) {
  kafka::Admin& admin = planner.targets.admin;
  if (!config.contains("topics") && !config.contains("topics.regex")) return;
  const Json selection = Json::object({{"topics", config["topics"]}, {"topics.regex", config["topics.regex"]}});
  if (config["consumer.override.auto.offset.reset"].text() == "latest") return;
  for (const std::string& topic : admin.list_topics().value_or(std::vector<std::string>())) {
    if (!names_topic(selection, topic) || !has_records(admin, topic)) continue;
    if (admin.group_offsets("connect-" + name).value_or(kafka::Offsets()).empty())
      details.push_back(fmt::format(
          "warning: it reads topic {} from the start, including records that another connector has already delivered",
          topic));
    return;
  }
}

std::string owner_at(Planner& planner, const Site& site, const Connector& connector) {
  std::string owner = planner.owner_for(connector.owner, planner.targets.login());
  if (owner.empty() || !site.cluster.is_apache) return owner;
  planner.findings.note(connector.place, "the connector's 'owner' has no effect on Apache Kafka Connect workers");
  return "";
}

void plan_new_connector(Planner& planner, const Site& site, const std::string& name, const Connector& connector,
                        const Json& config, std::vector<std::string> details) {
  Json body = Json::object({{"name", name}, {"config", config}});
  warn_of_old_records(planner, name, config, details);
  if (connector.state.value_or("running") != "running") {
    body.add("initial_state", *connector.state == "paused" ? "PAUSED" : "STOPPED");
    details.push_back("state: " + *connector.state);
  }
  if (const std::string owner = owner_at(planner, site, connector); !owner.empty()) {
    body.add("owner", owner);
    details.push_back(owner_detail("", owner));
  }
  planner.changes.push_back({Change::Kind::create, "connector " + name, site.with_cluster(std::move(details)),
                             connector.place,
                             [connect = site.service, body] { return connect.change("POST", "/connectors", body); }});
}

// `details` are the changes of the configuration.
void plan_update(Planner& planner, const Site& site, const std::string& name, const Connector& connector,
                 const Current& current, const Json& config, std::vector<std::string> details) {
  const std::string object = "connector " + name;
  const std::size_t earlier_changes = planner.changes.size();
  const auto put = [&](std::vector<std::string> shown, const std::string& action, const Json& body) {
    planner.changes.push_back(
        {Change::Kind::update, object, site.with_cluster(std::move(shown)), connector.place,
         [connect = site.service, path = path_of(name) + action, body] { return connect.change("PUT", path, body); }});
  };
  const std::string state = connector.state.value_or(current.state);
  const std::string state_detail = fmt::format("state: {} -> {}", current.state, state);
  // A connector runs only with the configuration that was declared for running.
  if (state != current.state && state != "running") put({state_detail}, state == "paused" ? "/pause" : "/stop", {});
  const std::string owner = owner_at(planner, site, connector);
  const bool changes_config = !details.empty();
  if (!owner.empty() && owner != current.owner) details.push_back(owner_detail(current.owner, owner));
  if (changes_config) {
    put(details, owner.empty() ? "/config" : "/config?owner=" + http::escape(owner), config);
  } else if (!details.empty()) {
    put(details, "/owner", Json::object({{"owner", owner}}));
  }
  if (state != current.state && state == "running") put({state_detail}, "/resume", {});
  if (planner.changes.size() != earlier_changes || state != "running") return;
  Json problem = current.problem;
  if (!site.name.empty() && problem.contains("remedy"))
    problem.set("remedy", services::with_connect_cluster(problem["remedy"].text(), site.name));
  planner.report(object, problem);
}

void plan_connector(Planner& planner, const Site& site, const std::string& name, const Connector& connector) {
  const Current* const current = site.connectors.contains(name) ? &site.connectors.at(name) : nullptr;
  const std::string object = "connector " + name;
  if (current != nullptr && is_of_sql_source(*current))
    return planner.findings.error(connector.place,
                                  object + " belongs to a source of the SQL server: remove it from the file");
  const std::size_t earlier_errors = planner.findings.errors.size();
  Json config = current != nullptr ? current->config : Json::object({{"name", name}});
  std::vector<std::string> details;
  for (const auto& [key, value] : connector.config) {
    const auto text = config.contains(key) ? planner.resolve(value) : planner.require(value);
    if (key == "name" && text != name)
      planner.findings.error(value.place, "'name' differs from the name of the connector: remove it");
    if (!text || config[key] == Json(*text)) continue;
    config.set(key, *text);
    // An old value is never shown, because only the worker knows which are secrets.
    details.push_back(fmt::format(
        "{}: {}", key, !has_secret_reference(value.text) && may_be_secret(key, *text) ? hidden_text : value.text));
  }
  std::vector<std::string> others;
  for (const auto& [key, value] : config.members())
    if (key != "name" && key != restricted_key && !connector.config.contains(key) &&
        (current == nullptr || !current->kept_settings.contains(key)))
      others.push_back(key);
  // In the same request, because the new keys may conflict with the old ones.
  const bool drops_keys = planner.drops_keys(connector.place, object, others);
  for (const std::string& key : drops_keys ? others : std::vector<std::string>()) {
    config.erase(key);
    details.push_back(key + ": removed");
  }
  if (!details.empty() && planner.findings.errors.size() == earlier_errors)
    check_config(planner, site, connector, config);
  if (!details.empty()) planner.effects.topic_users.emplace_back(object, std::bind_front(names_topic, config));
  if (current == nullptr) return plan_new_connector(planner, site, name, connector, config, std::move(details));
  planner.effects.ends_use[name] = [old = current->config, config](const std::string& topic) {
    return names_topic(old, topic) && !names_topic(config, topic);
  };
  plan_update(planner, site, name, connector, *current, config, std::move(details));
}

Result<const ConnectCluster*> place_connector(Planner& planner, const ConnectClusters& clusters,
                                              const std::string& name, const Connector& connector) {
  Json config = Json::object();
  for (const auto& [key, value] : connector.config)
    config.add(key,
               clusters.are_several() && key == "connection.url" ? planner.resolve(value).value_or("") : value.text);
  auto placed = clusters.place(name, config, connector.cluster);
  if (!placed && placed.error().cause == Failure::Cause::invalid_value)
    placed.error().text += " Choose with 'cluster'.";
  return placed;
}

// A further URL may only be listed for the map of use, and its connectors belong to other files.
void prune_connectors(Planner& planner, const Site& site) {
  std::vector<std::string> kept;
  for (const auto& [name, connector] : site.connectors) {
    if (planner.wanted.connectors.contains(name) || !planner.wanted.scope.covers_name(name) ||
        planner.wanted.unmanaged_connectors.contains(name) || is_mirror(connector) || is_of_sql_source(connector))
      continue;
    if (!site.is_pruned) {
      kept.push_back(name);
      continue;
    }
    planner.effects.removed.emplace(usage::Kind::connector, name);
    planner.remove("connector " + name,
                   [connect = site.service, name] { return connect.change("DELETE", path_of(name)); });
    planner.removals.back().details = site.with_cluster({});
    if (!connector.owner.empty()) planner.removals.back().details.push_back(owner_detail("", connector.owner));
    if (!connector.deletion_note.empty())
      planner.removals.back().details.push_back("warning: " + connector.deletion_note);
  }
  if (kept.empty()) return;
  planner.findings.note(
      "", fmt::format("these connectors are not deleted, because the files declare no connector on Connect cluster {}: "
                      "{}. To delete one, run: {}",
                      site.cluster.name, fmt::join(kept, ", "),
                      services::with_connect_cluster("highwater connector delete NAME", site.cluster.name)));
}

Connector exported_connector(const Site& site, const std::string& name, const Current& current) {
  Connector connector{.cluster = site.name};
  if (current.owner.starts_with("Group:")) connector.owner = current.owner;
  if (current.state != "running") connector.state = current.state;
  const std::set<std::string> known = public_keys(site.service, current.config);
  for (const auto& [key, json] : current.config.members()) {
    if (key == "name" || json.is_null()) continue;
    const std::string& value = json.text();
    const bool is_plain = value.empty() || value == "true" || value == "false" || is_provider_reference(value);
    const bool is_known = known.contains(key) || key.ends_with(".schema.registry.url");
    const bool is_public = (is_plain || (is_known && !may_be_secret(key, value))) && !has_secret_reference(value);
    connector.config[key] = {is_public ? value : secret_reference(name + "/" + key)};
  }
  for (const auto& [key, json] : current.kept_settings.members()) connector.config.try_emplace(key, Value{json.text()});
  return connector;
}

}  // namespace

Result<void> plan_connectors(Planner& planner) {
  const auto& wanted = planner.wanted.connectors;
  if (wanted.empty() && !planner.prunes("connectors")) return {};
  if (!planner.targets.connect) return failure("The file has connectors: name a worker with --connect URL.");
  const bool names_clusters =
      std::ranges::any_of(wanted, [](const auto& entry) { return !entry.second.cluster.empty(); });
  const services::ConnectEndpoints& endpoints = *planner.targets.connect_endpoints;
  HW_ASSIGN(const ConnectClusters clusters, names_clusters ? endpoints.discover() : endpoints.discover_if_several());
  HW_ASSIGN(std::vector<Site> sites, read_sites(planner.targets, clusters));
  HW_ASSIGN(const bool is_incomplete, lacks_a_cluster(planner.targets, clusters));
  for (const std::string& warning : clusters.warnings()) planner.findings.note("", warning);
  for (const auto& [name, connector] : wanted) {
    if (name.empty() || connect::trim(name) != name)
      planner.findings.error(connector.place, "a connector's name cannot be empty, or begin or end with a space");
    auto placed = place_connector(planner, clusters, name, connector);
    if (placed && is_incomplete && connector.cluster.empty() && !(*placed)->runs(name) && connector.state != "stopped")
      placed =
          failure("this connector may already run on the Connect cluster that did not answer. If not, add 'cluster: " +
                  (*placed)->name + "'");
    if (!placed) {
      planner.findings.error(connector.place, placed.error().text);
      continue;
    }
    Site& site = *std::ranges::find(sites, *placed, [](const Site& each) { return &each.cluster; });
    site.is_pruned = true;
    plan_connector(planner, site, name, connector);
  }
  for (const Site& site : sites)
    if (planner.prunes("connectors")) prune_connectors(planner, site);
  return {};
}

Result<void> export_connectors(Exporter& exporter) {
  const auto clusters = exporter.targets.connect_endpoints->discover_if_several();
  const auto sites = clusters ? read_sites(exporter.targets, *clusters) : std::unexpected(clusters.error());
  if (exporter.is_denied(sites, "connectors")) return {};
  if (!sites) return std::unexpected(sites.error());
  for (const std::string& warning : clusters->warnings()) exporter.findings.note("", warning);
  exporter.state.sections.insert("connectors");
  std::vector<std::string> mirrors, of_sources, denied, of_users, namesakes;
  for (const Site& site : *sites) {
    for (const auto& [name, current] : site.connectors) {
      if (!exporter.state.scope.covers_name(name)) continue;
      const ConnectCluster* const holder = clusters->find(name).value_or(nullptr);
      if (is_of_sql_source(current)) {
        of_sources.push_back(name);
      } else if (is_mirror(current) || !current.config.is_object()) {
        (is_mirror(current) ? mirrors : denied).push_back(name);
      } else if (exporter.state.connectors.contains(name) || (holder != nullptr && holder != &site.cluster)) {
        namesakes.push_back(name + " on " + site.name);
      } else {
        exporter.state.connectors[name] = exported_connector(site, name, current);
        if (current.owner.starts_with("User:")) of_users.push_back(name);
      }
    }
  }
  exporter.leave_out("these connectors", "another Connect cluster has a connector with the same name", namesakes);
  exporter.leave_out("these connectors", "CREATE SOURCE creates them; run it before you apply the file", of_sources);
  exporter.leave_out("these mirrors", "they are managed with the command `highwater mirror`", mirrors);
  exporter.leave_out("these connectors", "you may not read their configuration", denied);
  exporter.leave_out("the owners of these connectors", user_owners_reason, of_users);
  return {};
}

}  // namespace highwater::declared
