#include "toolkit/service_client/connect_clusters.h"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <utility>

#include "client/health/health.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "toolkit/service_client/endpoint.h"

namespace highwater::services {
namespace {

// Longer than our worker waits for brokers that are down.
constexpr Duration worker_timeout = Duration::from_seconds(10);

Result<http::Response> fetch(const ConnectWorker& worker, std::string target) {
  auto response = worker.send({.url = std::move(target), .timeout = worker_timeout});
  if (!response) return failure(response.error().text);
  if (response->ok()) return std::move(*response);
  std::string cause = response->status == 401 ? "it did not accept the login" : error_message(*response);
  if (cause.ends_with('.')) cause.pop_back();
  return std::unexpected(Failure{.text = fmt::format("{}: {}", worker.url, cause), .code = response->status});
}

Result<ConnectCluster> describe_worker(const ConnectWorker& worker) {
  HW_ASSIGN(const http::Response response, fetch(worker, "/"));
  const Json root = Json::parse(response.body).value_or(Json());
  if (!root.contains("kafka_cluster_id")) return failure(worker.url + " is not a Connect worker");
  ConnectCluster cluster{.workers = {worker},
                         .is_apache = !root["commit"].text().starts_with("highwater-"),
                         .group = http::unescape(response.header("Highwater-Connect-Group").value_or("")).value_or(""),
                         .kafka_cluster_id = root["kafka_cluster_id"].text()};
  if (cluster.is_apache) {
    // Its expanded list lacks the connectors that have no status yet.
    HW_ASSIGN(const Json names, worker.get("/connectors"));
    for (const Json& name : names.items()) cluster.statuses.emplace(name.text(), Json());
  }
  HW_ASSIGN(const Json listed, worker.get("/connectors?expand=status"));
  for (const auto& [name, entry] : listed.members()) cluster.statuses[name] = entry["status"];
  return cluster;
}

// A worker is in one group, so two that report a connector on the same worker are in the same group.
bool is_same_cluster(const ConnectCluster& one, const ConnectCluster& other) {
  if (one.is_apache != other.is_apache) return false;
  if (!one.group.empty() && !other.group.empty()) return one.group == other.group;
  return std::ranges::any_of(one.statuses, [&](const auto& entry) {
    const auto found = other.statuses.find(entry.first);
    return found != other.statuses.end() &&
           found->second["connector"]["worker_id"] == entry.second["connector"]["worker_id"];
  });
}

std::string_view kind_name(const ConnectCluster& cluster) { return cluster.is_apache ? "apache" : "highwater"; }

void assign_names(std::vector<ConnectCluster>& clusters) {
  const auto is_unique = [&](std::string_view name) {
    return std::ranges::count_if(clusters, [&](const ConnectCluster& each) { return each.is_named(name); }) == 1;
  };
  for (ConnectCluster& cluster : clusters) {
    cluster.name = kind_name(cluster);
    if (!is_unique(cluster.name)) cluster.name = cluster.group;
    if (!is_unique(cluster.name)) cluster.name = worker_address(cluster.worker().url);
  }
}

// `suffix` is what an alias may lack, as in FileStreamSink.
bool lacks_plugin(const Json& plugins, const Json& setting, std::string_view suffix) {
  const std::string name(trimmed(setting.text()));
  if (name.empty() || name.contains("${")) return false;
  return std::ranges::none_of(plugins.items(), [&](const Json& plugin) {
    const std::string& full = plugin["class"].text();
    return full == name || full.ends_with("." + name) || full.ends_with(fmt::format(".{}{}", name, suffix));
  });
}

bool needs_java_driver(const Json& config) {
  const std::string_view url = trimmed(config["connection.url"].text());
  return url.starts_with("jdbc:") && !url.starts_with("jdbc:postgresql:") && !url.starts_with("jdbc:mysql:") &&
         !url.starts_with("jdbc:mariadb:");
}

// Validation does not decide the place: Apache's worker accepts the misspelled keys and the paths that ours refuses.
struct MissingPlugins {
  bool connector = false;
  int others = 0;

  auto operator<=>(const MissingPlugins&) const = default;
};

Result<MissingPlugins> missing_plugins(const ConnectCluster& cluster, const Json& config) {
  HW_ASSIGN(const Json plugins, cluster.worker().get("/connector-plugins?connectorsOnly=false"));
  MissingPlugins missing{lacks_plugin(plugins, config["connector.class"], "Connector")};
  if (!cluster.is_apache && needs_java_driver(config)) ++missing.others;
  // Before Apache Kafka 3.2, a worker lists only connectors.
  if (std::ranges::none_of(plugins.items(), [](const Json& plugin) { return plugin["type"].text() == "converter"; }))
    return missing;
  for (const char* key : {"key.converter", "value.converter", "header.converter"})
    if (lacks_plugin(plugins, config[key], "Converter")) ++missing.others;
  for (const auto& [list, suffix] : {std::pair("transforms", "Transformation"), std::pair("predicates", "Predicate")})
    for (const std::string& alias : list_items(config[list].text()))
      if (lacks_plugin(plugins, config[fmt::format("{}.{}.type", list, alias)], suffix)) ++missing.others;
  return missing;
}

Result<const ConnectCluster*> choose_by_plugins(std::span<const ConnectCluster* const> candidates, const Json& config) {
  const ConnectCluster* best = candidates.front();
  if (candidates.size() == 1) return best;
  std::optional<MissingPlugins> fewest;
  for (const ConnectCluster* candidate : candidates) {
    HW_ASSIGN(const MissingPlugins missing, missing_plugins(*candidate, config));
    if (missing == MissingPlugins()) return candidate;
    if (fewest && missing >= *fewest) continue;
    fewest = missing;
    best = candidate;
  }
  return best;
}

}  // namespace

Result<Json> ConnectWorker::get(std::string target) const {
  HW_ASSIGN(const http::Response response, fetch(*this, std::move(target)));
  auto json = Json::parse(response.body);
  if (!json) return failure(url + " did not respond with JSON");
  return json;
}

std::string_view worker_address(std::string_view url) {
  if (url.contains("://")) url.remove_prefix(url.find("://") + 3);
  return url.substr(0, url.find_last_not_of('/') + 1);
}

bool ConnectCluster::is_named(std::string_view given) const {
  const auto has_address = [&](const ConnectWorker& each) { return worker_address(each.url) == worker_address(given); };
  return !given.empty() && (given == kind_name(*this) || given == group || std::ranges::any_of(workers, has_address));
}

bool ConnectCluster::runs(const std::string& connector) const {
  return statuses.contains(connector) && statuses.at(connector)["connector"]["state"].text() != "STOPPED";
}

ConnectClusters ConnectClusters::discover(std::span<const ConnectWorker> workers,
                                          std::optional<std::string> kafka_cluster_id) {
  std::vector<std::future<Result<ConnectCluster>>> answers;
  for (const ConnectWorker& worker : workers)
    answers.push_back(
        std::async(answers.empty() ? std::launch::deferred : std::launch::async, describe_worker, std::cref(worker)));
  ConnectClusters found;
  for (std::size_t index = 0; const ConnectWorker& worker : workers) {
    Result<ConnectCluster> answer = answers[index++].get();
    if (answer && !kafka_cluster_id) kafka_cluster_id = answer->kafka_cluster_id;
    const auto is_same = [&](const ConnectCluster& known) { return is_same_cluster(known, *answer); };
    if (!answer) {
      found.unanswered[worker.url] = answer.error();
    } else if (answer->kafka_cluster_id.empty() != kafka_cluster_id->empty()) {
      found.unanswered[worker.url] = {"cannot tell whether " + worker.url + " serves the same Kafka cluster"};
    } else if (answer->kafka_cluster_id != *kafka_cluster_id) {
      found.foreign_urls.push_back(worker.url);
    } else if (const auto same = std::ranges::find_if(found.all, is_same); same != found.all.end()) {
      same->workers.push_back(worker);
    } else {
      found.all.push_back(std::move(*answer));
    }
  }
  assign_names(found.all);
  return found;
}

std::vector<std::string> ConnectClusters::warnings() const {
  std::vector<std::string> texts;
  for (const auto& [url, error] : unanswered) texts.push_back("Connectors may be missing: " + error.text);
  return texts;
}

Result<std::vector<const ConnectCluster*>> ConnectClusters::named(std::string_view cluster) const {
  std::vector<const ConnectCluster*> chosen;
  std::vector<std::string_view> names;
  for (const ConnectCluster& each : all) {
    if (cluster.empty() || each.is_named(cluster)) chosen.push_back(&each);
    names.push_back(each.name);
  }
  if (!chosen.empty()) return chosen;
  return failure(fmt::format("No Connect cluster{} is named '{}'; the clusters at the given URLs are: {}.",
                             unanswered.empty() ? "" : " that has answered", cluster, fmt::join(names, ", ")));
}

Result<const ConnectCluster*> ConnectClusters::find(const std::string& connector, std::string_view cluster) const {
  HW_ASSIGN(auto holders, named(cluster));
  std::erase_if(holders, [&](const ConnectCluster* each) { return !each->statuses.contains(connector); });
  if (holders.empty()) return nullptr;
  // On clusters of one kind, they are different connectors. Otherwise a stopped one is what a migration has left.
  const ConnectCluster* const first = holders.front();
  const auto other = std::ranges::find(holders, !first->is_apache, &ConnectCluster::is_apache);
  if (other == holders.end()) return first;
  if (first->runs(connector) != (*other)->runs(connector)) return first->runs(connector) ? first : *other;
  for (const ConnectCluster* each : holders)
    if (!each->runs(connector) && each->statuses.at(connector)["migration"] == "moved") return each;
  return failure(Failure::Cause::invalid_value,
                 fmt::format("Connector {} exists on the clusters {} and {}.", connector, first->name, (*other)->name));
}

Result<const ConnectCluster*> ConnectClusters::place(const std::string& connector, const Json& config,
                                                     std::string_view cluster) const {
  HW_ASSIGN(const ConnectCluster* const holder, find(connector, cluster));
  if (holder != nullptr && holder->runs(connector)) return holder;
  for (const ConnectCluster& other : all)
    if (other.runs(connector) && (holder == nullptr || holder->is_apache != other.is_apache))
      return failure(
          fmt::format("Connector {} runs on cluster {}, and must not run twice. Select that cluster, or stop the "
                      "connector there and move its offsets to the new cluster.",
                      connector, other.name));
  if (holder != nullptr) return holder;
  HW_ASSIGN(const auto candidates, named(cluster));
  return choose_by_plugins(candidates, config);
}

Result<void> ConnectClusters::check_may_start(const ConnectCluster& cluster, const std::string& name) const {
  if (!cluster.statuses.contains(name) || cluster.runs(name)) return {};
  for (const ConnectCluster& each : all) {
    const std::string phase = each.statuses.contains(name) ? each.statuses.at(name)["migration"].text() : "";
    if (phase.empty() || phase == (&each == &cluster ? "moved" : "preparing")) continue;
    if (phase != "moved")
      return failure(fmt::format(
          "The migration of {} is unfinished. Repeat `connector migrate` to finish it, or undo it with --back.", name));
    return failure(
        fmt::format("Connector {} has moved to cluster {}, and must not run twice. To return it with its "
                    "offsets, use `connector migrate` with --back.",
                    name, each.name));
  }
  return {};
}

Result<Json> ConnectClusters::list_connectors(std::string_view query, std::string_view cluster) const {
  HW_ASSIGN(const auto chosen, named(cluster));
  std::map<std::string, std::vector<Json>> entries;
  Json merged;
  for (const ConnectCluster* each : chosen) {
    HW_ASSIGN(Json listed, each->worker().get(fmt::format("/connectors{}", query)));
    if (!are_several()) return listed;
    merged = listed.is_array() ? Json::array() : Json::object();
    for (const Json& name : listed.items()) entries.try_emplace(name.text());
    for (auto& [name, entry] : listed.members()) {
      entry.set("cluster", each->name);
      std::vector<Json>& alike = entries[name];
      alike.insert(find(name, cluster).value_or(nullptr) == each ? alike.begin() : alike.end(), std::move(entry));
    }
  }
  for (auto& [name, alike] : entries) {
    Json& entry = alike.empty() ? merged.push(name) : merged.add(name, std::move(alike.front()));
    if (alike.size() < 2) continue;
    Json& namesakes = entry.set("namesakes", Json::array());
    for (Json& other : std::span(alike).subspan(1)) namesakes.push(std::move(other));
  }
  return merged;
}

Result<Json> ConnectClusters::list_plugins(std::string_view query, std::string_view cluster) const {
  HW_ASSIGN(const auto chosen, named(cluster));
  std::map<std::pair<std::string, std::string>, Json> plugins;
  for (const ConnectCluster* each : chosen) {
    HW_ASSIGN(Json listed, each->worker().get(fmt::format("/connector-plugins{}", query)));
    if (!are_several()) return listed;
    for (Json& plugin : listed.items()) {
      plugin.set("clusters", Json::array());
      Json& known = plugins.try_emplace({plugin["type"].text(), plugin["class"].text()}, plugin).first->second;
      // A worker lists each version of a plugin.
      if (std::ranges::count(known["clusters"].items(), Json(each->name)) == 0)
        known.find("clusters")->push(each->name);
    }
  }
  Json merged = Json::array();
  for (auto& [key, plugin] : plugins) merged.push(std::move(plugin));
  return merged;
}

std::string ignored_keys_warning(const ConnectCluster& cluster, const Json& config) {
  std::vector<std::string_view> keys;
  for (const auto& [key, value] : config.members())
    if (cluster.is_apache && key.starts_with("highwater.")) keys.push_back(key);
  return keys.empty() ? "" : fmt::format("Apache Kafka Connect ignores {}", fmt::join(keys, ", "));
}

std::string with_connect_cluster(std::string text, std::string_view cluster) {
  const std::size_t start = std::min(text.find("highwater connector "), text.find("highwater mirror "));
  if (start == std::string::npos) return text;
  const std::size_t verb = text.find(' ', text.find(' ', start) + 1) + 1;
  text.insert(std::min(text.find_first_not_of("abcdefghijklmnopqrstuvwxyz-", verb), text.size()),
              " --cluster " + client::health::shell_word(cluster));
  return text;
}

}  // namespace highwater::services
