#include "toolkit/service_client/connect_clusters.h"

#include <doctest/doctest.h>

#include "toolkit/service_client/connector_status.h"

namespace highwater::services {
namespace {

struct ScriptedWorker {
  std::string host;
  std::string group = {};  // empty for Apache's
  std::map<std::string, std::string> states = {};
  std::string leader = host;  // runs all connectors
  std::string kafka = "here";

  Json body_for(std::string_view target) const {
    if (target == "/")
      return Json::object({{"commit", group.empty() ? "abc" : "highwater-1"}, {"kafka_cluster_id", kafka}});
    Json body = Json::array();
    if (target.starts_with("/connector-plugins")) {
      body.push(Json::object({{"class", "a.JsonConverter"}, {"type", "converter"}}));
      body.push(Json::object({{"class", "a.JdbcSinkConnector"}, {"type", "sink"}}));
      if (group.empty()) body.push(Json::object({{"class", "a.Mask$Value"}, {"type", "transformation"}}));
      if (group.empty()) body.push(Json::object({{"class", "a.MongoSinkConnector"}, {"type", "sink"}}));
      return body;
    }
    for (const auto& [name, state] : states) {
      const Json job = Json::object({{"state", state}, {"worker_id", leader}});
      target.contains('?') ? body.add(name, Json::object({{"status", Json::object({{"connector", job}})}}))
                           : body.push(name);
    }
    return body;
  }

  Result<http::Response, http::ClientError> operator()(const http::ClientRequest& request) const {
    if (host == "down") return std::unexpected(http::ClientError{.text = "refused"});
    http::Response response = http::Response::json(200, body_for(request.url));
    response.headers.push_back({"Highwater-Connect-Group", group});
    return response;
  }
};

ConnectClusters discovered(std::initializer_list<ScriptedWorker> scripts) {
  std::vector<ConnectWorker> workers;
  for (const ScriptedWorker& script : scripts) workers.push_back({"http://" + script.host, script});
  return ConnectClusters::discover(workers);
}

std::string chosen_name(const Result<const ConnectCluster*>& found) {
  return !found ? "error" : *found == nullptr ? "none" : (*found)->name;
}

TEST_CASE("URLs form Connect clusters by their group, or by the worker of a connector") {
  const auto found = discovered({{"a", "one"},
                                 {"down"},
                                 {"b", "one"},
                                 {"c", "two"},
                                 {"d", "", {{"x", "RUNNING"}}},
                                 {"e", "", {{"x", "RUNNING"}}, "d"},
                                 {"f", "", {{"x", "RUNNING"}}},
                                 {.host = "g", .group = "one", .kafka = "there"}});
  std::string groups;
  for (const ConnectCluster& cluster : found.all)
    groups += cluster.name + "=" + std::to_string(cluster.workers.size()) + " ";
  CHECK(groups == "one=2 two=1 d=2 f=1 ");
  CHECK(found.foreign_urls == std::vector<std::string>{"http://g"});
  CHECK(found.unanswered.contains("http://down"));
}

TEST_CASE("a new connector goes to the first cluster with all its plugins") {
  const auto found = discovered({{"a", "one"}, {"b"}});
  const auto placed = [&](Json config, std::string_view cluster = {}) {
    if (!config.contains("connector.class")) config.add("connector.class", "JdbcSink");
    return chosen_name(found.place("new", config, cluster));
  };
  CHECK(placed(Json::object({{"value.converter", "Json"}})) == "highwater");
  CHECK(placed(Json::object({{"connector.class", "a.MongoSinkConnector"}})) == "apache");
  CHECK(placed(Json::object({{"transforms", "m"}, {"transforms.m.type", "a.Mask$Value"}})) == "apache");
  CHECK(placed(Json::object({{"transforms.m.type", "a.Mask$Value"}})) == "highwater");
  CHECK(placed(Json::object({{"connection.url", "jdbc:oracle:thin:@db"}})) == "apache");
  CHECK(placed(Json::object({{"connector.class", "MongoSink"}, {"key.converter", "Typo"}})) == "apache");
  CHECK(placed({}, "http://b/") == "apache");
  CHECK(placed({}, "other") == "error");
}

TEST_CASE("a migrated connector is found where it runs, and is never placed twice") {
  const auto found = discovered({{"a", "", {{"moved", "STOPPED"}, {"idle", "STOPPED"}}},
                                 {"b", "one", {{"moved", "RUNNING"}, {"idle", "STOPPED"}, {"own", "STOPPED"}}},
                                 {"c", "two", {{"own", "RUNNING"}}}});
  CHECK(chosen_name(found.find("moved")) == "one");
  CHECK(chosen_name(found.find("idle")) == "error");
  CHECK(chosen_name(found.find("idle", "apache")) == "apache");
  CHECK(chosen_name(found.find("own")) == "one");
  CHECK(chosen_name(found.find("absent")) == "none");
  CHECK(chosen_name(found.place("moved", {}, "apache")) == "error");
  CHECK(chosen_name(found.place("moved", {}, "two")) == "error");
  const Json listed = found.list_connectors("?expand=status").value();
  CHECK(listed["moved"]["cluster"].text() == "one");
  CHECK(listed["moved"]["namesakes"].at(0)["cluster"].text() == "apache");
}

TEST_CASE("the summary of a Java trace has its root cause") {
  CHECK(trace_summary("Outer\n\tat a\nCaused by: Middle\nCaused by: Root\n\tat b") == "Outer. Caused by: Root");
  CHECK(trace_summary("").empty());
}

}  // namespace
}  // namespace highwater::services
