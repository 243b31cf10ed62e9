#include "toolkit/usage/apache_report.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/foundation/base/text.h"
#include "common/foundation/base/try.h"
#include "common/foundation/regex/regex.h"
#include "common/http/url.h"
#include "toolkit/service_client/connector_status.h"

namespace highwater::usage {
namespace {

using TopicNames = std::set<std::string>;

TopicRole role_by_key(std::string_view key, std::string topic, bool is_sink) {
  if (key == "errors.deadletterqueue.topic.name") return {std::move(topic), Role::writes, "dead letters"};
  if (key == "offsets.storage.topic") return {std::move(topic), Role::needs, "offsets"};
  if (key.contains("history")) return {std::move(topic), Role::needs, "schema history"};
  if (key.starts_with("signal.")) return {std::move(topic), Role::reads, "signals"};
  if (!is_sink) return {std::move(topic), Role::writes};
  return {std::move(topic), key == "topics" ? Role::reads : Role::needs};
}

void add_configured_topics(const Json& config, bool is_sink, const TopicNames& topics, Dependent& connector) {
  for (const auto& [key, json] : config.members()) {
    const std::string value(trimmed(json.text()));
    if (value.empty()) continue;
    if (key.ends_with("topic") || key.ends_with("topics") || key.ends_with("topic.name")) {
      for (std::string& topic : list_items(value)) connector.topics.insert(role_by_key(key, std::move(topic), is_sink));
    } else if (!is_sink && (key.ends_with("topic.prefix") || key == "database.server.name")) {
      for (auto topic = topics.lower_bound(value); topic != topics.end() && topic->starts_with(value); ++topic)
        connector.topics.insert({*topic, Role::writes});
    } else if (is_sink && key == "topics.regex" && !value.contains("${")) {
      const Result<Regex> pattern = Regex::compile(value);
      for (const std::string& topic : topics)
        if (!pattern || pattern->matches(topic).value_or(true)) connector.topics.insert({topic, Role::reads});
    }
  }
}

Result<void> add_tracked_topics(const services::ConnectWorker& worker, Role role, const TopicNames& topics,
                                Dependent& connector) {
  const Result<Json> tracked = worker.get("/connectors/" + http::escape(connector.name) + "/topics");
  if (tracked) {
    for (const Json& topic : (*tracked)[connector.name]["topics"].items())
      connector.topics.insert({topic.text(), role});
    return {};
  }
  // Before Apache Kafka 2.5, the route does not exist.
  if (tracked.error().code != 403 && tracked.error().code != 404) return std::unexpected(tracked.error());
  for (const std::string& topic : topics)
    if (!connector.topics.contains({topic, role}))
      connector.topics.insert({topic, role, "unconfirmed, because Connect's topic tracking is off"});
  return {};
}

Result<Dependent> describe_connector(const services::ConnectCluster& cluster, const std::string& name, const Json& info,
                                     const TopicNames& topics) {
  const Json& config = info["config"];
  const Json status = cluster.statuses.contains(name) ? cluster.statuses.at(name) : Json();
  Dependent connector{.name = name,
                      .state = lower_case(status["connector"]["state"].text()),
                      .trouble = parse_trouble(services::connector_problem(status))};
  const std::string inputs = config["topics"].text() + config["topics.regex"].text();
  // The type is unknown if the worker has lost the plugin.
  const bool is_sink = info["type"].text() != "source" && !inputs.empty();
  add_configured_topics(config, is_sink, topics, connector);
  if (is_sink && !inputs.contains("${")) {
    const std::string& group = config["consumer.override.group.id"].text();
    connector.group = group.empty() ? "connect-" + name : group;
  } else {
    HW_TRY(add_tracked_topics(cluster.worker(), is_sink ? Role::reads : Role::writes, topics, connector));
  }
  return connector;
}

// The API does not name the worker's three topics. They usually have "connect" in their names, or differ in one word.
Dependent guess_worker_topics(const TopicNames& topics) {
  std::map<std::string, std::map<std::string_view, TopicNames>> by_stem;
  for (const std::string& topic : topics) {
    const std::string lower = lower_case(topic);
    for (const std::string_view word : {"config", "offset", "status"})
      if (lower.contains(word)) by_stem[lower.substr(0, lower.rfind(word))][word].insert(topic);
  }
  Dependent worker{.kind = Kind::service, .name = "Apache's Connect"};
  for (const auto& [stem, by_word] : by_stem)
    for (const auto& [word, names] : by_word)
      for (const std::string& topic : names)
        if (by_word.size() == 3 || lower_case(topic).contains("connect"))
          worker.topics.insert({topic, Role::needs, "possibly an internal topic of Connect, judging by the name"});
  return worker;
}

}  // namespace

Result<Report> apache_report(const services::ConnectCluster& cluster, const std::set<std::string>& topics) {
  HW_ASSIGN(const Json listed, cluster.worker().get("/connectors?expand=info"));
  if (!listed.is_object()) return failure(cluster.worker().url + " is older than Apache Kafka 2.3");
  Report report{.cluster_id = cluster.kafka_cluster_id, .dependents = {guess_worker_topics(topics)}, .is_apache = true};
  for (const auto& [name, entry] : listed.members()) {
    HW_ASSIGN(Dependent connector, describe_connector(cluster, name, entry["info"], topics));
    report.dependents.push_back(std::move(connector));
  }
  restrict_to(topics, report.dependents);
  return report;
}

}  // namespace highwater::usage
