#include "client/health/views.h"

#include <doctest/doctest.h>
#include <fmt/format.h>

namespace highwater::client::health {
namespace {

// Three combined nodes, asked through broker 2. Broker 1 leads the only partition, and node 3 the quorum.
struct ThreeViews {
  ThreeViews() {
    seen.cluster.id = "ours";
    seen.quorum->leader = 3;
    for (const NodeId id : {1, 2, 3}) {
      seen.cluster.nodes.push_back({.id = id, .host = fmt::format("node-{}", id), .port = 9092});
      seen.directories[id]->push_back({.total_bytes = 100, .usable_bytes = 50, .fault = api::DirectoryFault::none});
      seen.quorum->voters.push_back({id, directory(id), 0, now, now});
    }
    for (const NodeId id : {1, 2, 3}) seen.reports[id] = admin::NodeReport{seen.cluster, id, "9.9.9", directory(id)};
    seen.entry = *seen.reports[2];
    seen.topics["t"]->partitions.push_back({.leader = 1, .replicas = {1}, .isr = {1}});
  }

  static Uuid directory(NodeId id) { return Uuid::from_halves(7, static_cast<std::uint64_t>(id)); }

  void fail(NodeId broker, link::LinkError error) {
    seen.reports[broker] = std::unexpected(admin::Error{.cause = ClientError::of(error)});
    seen.directories[broker] = no_response();
    seen.silent_leaders.insert(broker);
  }
  void look_again() {
    CHECK(needs_second_look(seen));
    seen.second_look = {now - 1000, {seen.cluster, 2}};
  }

  std::string verdict() const {
    const Health health = evaluate(seen);
    std::string text(status_name(health.status));
    for (const Problem& problem : health.problems) {
      text += fmt::format(" {}[{}]", problem.code, fmt::join(problem.examples, "; "));
      for (const auto& [cause, affected] : problem.causes) text += fmt::format(":{}", text_of(cause).code);
    }
    return text;
  }

  static constexpr std::int64_t now = 50'000;
  Observation seen;
};

}  // namespace

TEST_CASE_FIXTURE(ThreeViews, "a healthy cluster needs no second look") {
  CHECK(verdict() == "healthy");
  CHECK_FALSE(needs_second_look(seen));
}

TEST_CASE_FIXTURE(ThreeViews, "an address is blamed only if its broker is known to run") {
  const std::string silent = "critical offline_partitions[t-0]:broker_unreachable brokers_unreachable[1]";
  fail(1, link::LinkError::unreachable);
  REQUIRE(verdict() == silent);
  SUBCASE("it still fetches the metadata") {
    look_again();
    CHECK(verdict() ==
          "critical offline_partitions[t-0]:advertised_address "
          "advertised_address[1 at node-1:9092 (nothing answers there)]");
  }
  SUBCASE("it has just died") {
    look_again();
    seen.quorum->voters[0].last_fetch_timestamp = now - 1200;
    CHECK(verdict() == silent);
  }
  SUBCASE("it has just been restarted") {
    look_again();
    seen.second_look->entry.cluster.nodes[0].is_fenced = true;
    CHECK(verdict() == silent);
  }
  SUBCASE("it hangs") {
    fail(1, link::LinkError::timed_out);
    CHECK_FALSE(needs_second_look(seen));
  }
}

TEST_CASE_FIXTURE(ThreeViews, "a listener for clients elsewhere does not make the cluster critical") {
  seen.entry.other_listeners = {"INTERNAL://node-2:19092"};
  for (const NodeId id : {1, 2, 3}) fail(id, link::LinkError::timed_out);
  SUBCASE("no address works") {
    look_again();
    const Health health = evaluate(seen);
    CHECK(health.status == Status::degraded);
    CHECK(health.skipped.contains("leaders"));
    CHECK(health.problems.at(0).count == 3);
    CHECK(health.problems.at(0).commands.at(0) == "highwater status --bootstrap-server node-2:19092");
  }
  SUBCASE("a loopback address leads to another node") {
    seen.cluster.nodes[0].host = "localhost";
    seen.reports[1] = seen.entry;
    CHECK(verdict().starts_with("degraded advertised_address[1 at localhost:9092 (broker 2 answers there)]"));
    CHECK(release_of(seen, 1).empty());
    seen.reports[1]->cluster.id = "theirs";
    CHECK(verdict().contains("(a broker of cluster theirs answers there)"));
    seen.reports[1] = admin::NodeReport{seen.cluster};
    seen.disowned = {1};
    CHECK(verdict().contains("(another broker answers there)"));
  }
}

TEST_CASE_FIXTURE(ThreeViews, "a fenced broker that does not know it is cut off, not down") {
  const std::string down = "critical offline_partitions[t-0]:broker_down brokers_down[1]";
  seen.cluster.nodes[0].is_fenced = true;
  seen.directories.erase(1);
  seen.topics["t"]->partitions[0].leader = no_node;
  look_again();
  CHECK(verdict() == "critical offline_partitions[t-0]:broker_cut_off brokers_cut_off[1]");
  SUBCASE("it is stopping") { seen.reports[1]->cluster = seen.cluster; }
  SUBCASE("it has just been unfenced") { seen.second_look->entry.cluster.nodes[0].is_fenced = false; }
  SUBCASE("it does not respond") { seen.reports.erase(1); }
  CHECK(verdict() == down);
}

TEST_CASE_FIXTURE(ThreeViews, "a broker that a duplicate keeps out degrades the cluster") {
  seen.quorum->observers.push_back({1, directory(9), 0, now, now});
  look_again();
  SUBCASE("the voter is registered") {
    CHECK(verdict() == "healthy");
    CHECK(evaluate(seen).advice.at(0).code == "duplicate_node_id");
  }
  SUBCASE("the duplicate is registered") {
    seen.reports[1]->directory = directory(9);
    CHECK(verdict() == "degraded broker_kept_out[1 (taken by node-1:9092)]");
    seen.quorum->voters[0].last_fetch_timestamp = now - 1200;  // its disk has just been replaced
    CHECK(verdict() == "healthy");
  }
  SUBCASE("neither votes") {
    seen.quorum->observers.push_back(seen.quorum->voters[0]);
    seen.quorum->voters.erase(seen.quorum->voters.begin());
    CHECK(verdict() == "degraded broker_kept_out[1 (registered at node-1:9092)]");
  }
}

TEST_CASE_FIXTURE(ThreeViews, "servers of another quorum or cluster are reported") {
  admin::NodeReport& other = seen.listed["other:9092"] = *seen.reports[3];
  REQUIRE(verdict() == "healthy");
  SUBCASE("by their brokers") {
    other.cluster.nodes = {{.id = 4}};
    CHECK(verdict() == "critical cluster_split[the broker at other:9092]");
    other.cluster.id = "theirs";
    CHECK(verdict() == "degraded other_cluster[other:9092 (cluster theirs)]");
  }
  SUBCASE("by the active controller") {
    seen.entry.other_quorums = seen.reports[2]->other_quorums = {"other:9093"};
    CHECK(verdict() == "critical cluster_split[the controller at other:9093]");
  }
}

TEST_CASE_FIXTURE(ThreeViews, "a broker that does not tell its release gets the closest that is known") {
  CHECK(release_of(seen, 1) == "9.9.9");
  seen.reports[1] = admin::NodeReport{seen.cluster};
  CHECK(release_of(seen, 1).empty());
  seen.directories[1]->front().fault = api::DirectoryFault::unknown;
  CHECK(release_of(seen, 1) == "kafka");
  seen.metadata_versions[1] = 21;
  CHECK(release_of(seen, 1) == "kafka-3.9");
  seen.directories[1]->clear();
  CHECK(release_of(seen, 1).empty());
}

}  // namespace highwater::client::health
