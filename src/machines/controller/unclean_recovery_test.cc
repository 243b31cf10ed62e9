#include <algorithm>
#include <array>

#include "machines/controller/test_world.h"
#include "protocol/messages/assign_replicas_to_dirs_request.h"
#include "protocol/messages/assign_replicas_to_dirs_response.h"
#include "protocol/messages/elect_leaders_request.h"
#include "protocol/messages/elect_leaders_response.h"

namespace highwater::controller {
namespace {

using namespace world;
using Nodes = std::vector<NodeId>;
using Kind = Choice::Kind;
using Outcome = LogReport::Outcome;
// The epochs of a log, each with its end offset.
using Log = std::vector<EpochEnd>;

ControllerSettings comparing() {
  ControllerSettings settings = World::settings();
  settings.node = 100;
  settings.compares_logs = true;
  return settings;
}

// Brokers 1 to 3, whose partitions of topic t are all led by 1 and have 100 records.
struct Cluster {
  explicit Cluster(int min_isr, std::int16_t elr = 1, std::int32_t partitions = 1) : world(elr, comparing()) {
    for (const NodeId id : {1, 2, 3}) world.join(id);
    messages::CreateTopicsRequest request;
    request.topics.push_back(World::wish("t", -1, -1));
    for (std::int32_t index = 0; index < partitions; ++index)
      request.topics[0].assignments.push_back({index, {1, 2, 3}});
    REQUIRE(world.take(world.controller.create_topics(request, world.random)).topics.at(0).error_code == 0);
    configure("min.insync.replicas", std::to_string(min_isr));
  }

  const metadata::PartitionImage& partition() const { return world.partition("t"); }
  NodeId leader() const { return partition().leader; }

  void configure(std::string_view key, const std::string& value) {
    messages::ConfigRecord record;
    record.resource_type = static_cast<std::int8_t>(metadata::ResourceType::topic);
    record.resource_name = "t";
    record.name = key;
    record.value = value;
    world.apply({{std::move(record), 0}});
    settle();
  }
  void stop(const Nodes& ids) {
    for (const NodeId id : ids) world.apply(*world.controller.fence_silent(id, world.image->find_broker(id)->epoch));
    settle();
  }
  enum class Start : std::uint8_t { clean, crashed, lost };
  void start(NodeId id, Start how = Start::crashed) {
    auto request = world.registration(id, ++incarnation);
    if (how != Start::crashed) request.previous_broker_epoch = world.image->find_broker(id)->epoch;
    REQUIRE(world.register_broker(request).error_code == 0);
    if (how == Start::lost) assign(id, metadata::lost_directory);
    world.beat(id, World::Wish::serve);
    settle();
  }
  void assign(NodeId id, const Uuid& directory) {
    messages::AssignReplicasToDirsRequest request;
    request.broker_id = id;
    request.broker_epoch = world.image->find_broker(id)->epoch;
    request.directories.emplace_back().id = directory;
    auto& topic = request.directories[0].topics.emplace_back();
    topic.topic_id = world.image->find_topic("t")->id;
    topic.partitions.push_back({0});
    REQUIRE(world.take(world.controller.assign_replicas_to_dirs(request)).error_code == 0);
    settle();
  }
  std::int16_t request_unclean_election() {
    messages::ElectLeadersRequest request;
    request.election_type = 1;
    request.topic_partitions.emplace().emplace_back().topic = "t";
    request.topic_partitions->back().partitions = {0};
    const auto response = world.take(world.controller.elect_leaders(request));
    return response.replica_election_results.at(0).partition_result.at(0).error_code;
  }
  void fail_over() {
    world.controller.activate(world.image, world.now);
    settle();
  }

  LogReport answer(const LogQuery& query) const {
    if (const auto failing = failures.find(query.broker); failing != failures.end())
      return {query, failing->second, {no_epoch, committed_end}};
    EpochEnd found{no_epoch, 0};
    for (const EpochEnd& epoch : logs.at(query.broker))
      if (epoch.epoch <= query.epoch) found = epoch;
    return {query, Outcome::found, found};
  }
  // Repeated queries wait for the next call, as they wait for their backoff.
  void settle() {
    std::vector<LogReport> reports;
    for (const LogQuery& query : std::exchange(delayed, {})) reports.push_back(answer(query));
    while (world.controller.recovery().is_due() || !reports.empty()) {
      const RecoveryStep step = world.controller.recover_partitions(std::exchange(reports, {}), world.now);
      world.apply(step.records);
      queries += step.queries.size();
      for (const LogQuery& query : step.queries) {
        if (query.failures > 0) {
          delayed.push_back(query);
        } else {
          reports.push_back(answer(query));
        }
      }
      if (!step.changes.empty()) logged = step.changes.back().second;
    }
  }
  bool says(Kind kind, const Nodes& nodes) const {
    return leader() == no_node && logged.kind == kind && logged.nodes == nodes;
  }

  World world;
  std::map<NodeId, Log> logs = {{1, {{0, 100}}}, {2, {{0, 100}}}, {3, {{0, 100}}}};
  std::map<NodeId, Outcome> failures;
  Offset committed_end = 100;  // of a damaged log
  std::vector<LogQuery> delayed;
  Choice logged;
  std::size_t queries = 0;
  std::uint64_t incarnation = 1;
};
using Start = Cluster::Start;

// Calls `check` for each order in which the brokers stop and start, each harmed one, and each kind of cluster.
template <class Check>
void in_every_order(Check check) {
  for (const auto& [min_isr, elr] : std::array<std::pair<int, std::int16_t>, 3>{{{1, 1}, {2, 1}, {2, 0}}}) {
    for (const Nodes& stops : {Nodes{1, 2, 3}, Nodes{3, 2, 1}}) {
      Nodes starts{1, 2, 3};
      do {
        for (const NodeId harmed : {1, 2, 3}) {
          Cluster cluster(min_isr, elr);
          cluster.stop(stops);
          cluster.logs[harmed] = {{0, 10}};
          check(cluster, starts, harmed);
          REQUIRE(cluster.leader() != no_node);
          REQUIRE(cluster.leader() != harmed);
        }
      } while (std::ranges::next_permutation(starts).found);
    }
  }
}

TEST_CASE("after a crash of all replicas, a shortened log never leads") {
  in_every_order([](Cluster& cluster, const Nodes& starts, NodeId) {
    for (const NodeId id : starts) cluster.start(id);
  });
}

TEST_CASE("a replica that reports its log as lost never leads, even as the last in sync") {
  in_every_order([](Cluster& cluster, const Nodes& starts, NodeId harmed) {
    for (const NodeId id : starts) cluster.start(id, id == harmed ? Start::lost : Start::clean);
  });
}

TEST_CASE("a lost replica is neither eligible nor the last known leader") {
  Cluster cluster(2);
  cluster.stop({3, 2});
  cluster.assign(1, metadata::lost_directory);
  CHECK(cluster.partition().isr.empty());
  CHECK(cluster.partition().elr == Nodes{2});
  CHECK(cluster.partition().last_known_elr.empty());
  cluster.assign(1, directory_of(1));
  CHECK(cluster.says(Kind::wait_eligible, {2}));
  cluster.start(2, Start::clean);
  CHECK(cluster.leader() == 2);
  CHECK(cluster.partition().leader_recovery == metadata::LeaderRecovery::recovered);
}

TEST_CASE("the last two members of the ISR suffice, if the controller knows them") {
  Cluster cluster(1);
  cluster.stop({3, 2, 1});
  cluster.start(1);
  CHECK(cluster.says(Kind::wait, {2}));
  SUBCASE("the same controller") {
    cluster.start(2);
    CHECK(cluster.leader() == 1);
  }
  SUBCASE("a new controller") {
    cluster.logs[3] = {{0, 101}};
    cluster.fail_over();
    cluster.start(2);
    CHECK(cluster.says(Kind::wait, {3}));
    cluster.start(3);
    CHECK(cluster.leader() == 3);
  }
  CHECK(cluster.partition().isr == Nodes{cluster.leader()});
  CHECK(cluster.partition().last_known_elr.empty());
}

TEST_CASE("an unclean election ends the wait, and takes the longest log that is there") {
  Cluster cluster(2);
  cluster.stop({1, 2, 3});
  CHECK(cluster.request_unclean_election() == code(ErrorCode::eligible_leaders_not_available));
  cluster.logs[1] = {{0, 99}};
  cluster.start(1);
  cluster.start(2);
  CHECK(cluster.says(Kind::wait_eligible, {3}));
  SUBCASE("requested") { CHECK(cluster.request_unclean_election() == 0); }
  SUBCASE("enabled") { cluster.configure("unclean.leader.election.enable", "true"); }
  CHECK(cluster.leader() == 2);
}

TEST_CASE("a later epoch wins only if its log holds what the last leader may have committed") {
  Cluster cluster(1);
  cluster.stop({3, 2, 1});
  NodeId expected = 1;
  SUBCASE("uncommitted records of a former leader") { cluster.logs[2] = {{0, 99}, {1, 120}}; }
  SUBCASE("the last leader has lost an epoch") {
    cluster.logs[2] = {{0, 100}, {1, 120}};
    expected = 2;
  }
  cluster.start(1);
  cluster.start(2);
  CHECK(cluster.leader() == expected);
}

TEST_CASE("an old copy with records that were never committed loses against two later logs") {
  Cluster cluster(2);
  cluster.stop({3, 2, 1});
  cluster.logs = {{1, {{0, 100}}}, {2, {{0, 80}, {1, 90}}}, {3, {{0, 80}, {1, 85}}}};
  for (const NodeId id : {3, 2, 1}) cluster.start(id);
  CHECK(cluster.leader() == 2);
}

TEST_CASE("brokers that cannot tell are elected by Kafka's rule") {
  Cluster cluster(1);
  cluster.stop({3, 2, 1});
  SUBCASE("Apache Kafka, at once") {
    cluster.failures[1] = Outcome::unsupported;
    cluster.start(1);
  }
  SUBCASE("an unreachable broker, after the timeout") {
    cluster.failures[1] = Outcome::unreachable;
    cluster.start(1);
    cluster.start(2);
    CHECK(cluster.leader() == no_node);
    cluster.world.now = cluster.world.now + UncleanRecovery::response_timeout;
    cluster.settle();
  }
  SUBCASE("the last leader, if only the other cannot tell") {
    cluster.failures[2] = Outcome::unsupported;
    cluster.start(2);
    cluster.start(1);
  }
  CHECK(cluster.leader() == 1);
}

TEST_CASE("a log that is not open yet is waited for, a refused one is not") {
  Cluster cluster(2);
  cluster.stop({3, 2, 1});
  cluster.failures[1] = Outcome::not_ready;
  for (const NodeId id : {1, 2, 3}) cluster.start(id);
  cluster.world.now = cluster.world.now + UncleanRecovery::response_timeout;
  cluster.settle();
  CHECK(cluster.says(Kind::wait, {1}));
  cluster.failures[1] = Outcome::damaged;
  cluster.settle();
  CHECK(cluster.leader() == 2);
}

TEST_CASE("a log that lacks committed records of a refused one leads only by an unclean election") {
  Cluster cluster(1);
  cluster.stop({3, 2, 1});
  cluster.failures[1] = Outcome::damaged;
  cluster.committed_end = 101;
  cluster.start(1, Start::lost);
  cluster.start(2, Start::clean);
  CHECK(cluster.says(Kind::no_sound_log, {1}));
  CHECK(cluster.request_unclean_election() == 0);
  CHECK(cluster.leader() == 2);
}

TEST_CASE("without a sound copy nobody leads until the loss is accepted") {
  Cluster cluster(1);
  cluster.stop({3, 2, 1});
  Nodes lost{1};
  SUBCASE("all are lost") { lost = {1, 2, 3}; }
  SUBCASE("the lost log is still the longest") { cluster.logs[1] = {{0, 150}}; }
  for (const NodeId id : {1, 2, 3}) cluster.start(id, std::ranges::count(lost, id) > 0 ? Start::lost : Start::clean);
  CHECK(cluster.says(Kind::no_sound_log, lost));
  cluster.assign(1, directory_of(1));
  CHECK(cluster.leader() == 1);
}

TEST_CASE("a lost replica that may hold the only copy is waited for while its broker is fenced") {
  for (const int elr : {0, 1}) {
    for (const bool starts_last : {false, true}) {
      Cluster cluster(1, static_cast<std::int16_t>(elr));
      cluster.stop({3, 2, 1});
      cluster.logs[1] = {{0, 150}};
      for (const NodeId id : starts_last ? Nodes{2, 3, 1} : Nodes{1, 2, 3})
        cluster.start(id, id == 1 ? Start::lost : Start::clean);
      CHECK(cluster.says(Kind::no_sound_log, {1}));
      cluster.stop({1});
      CHECK(cluster.says(Kind::wait, {1}));
      cluster.fail_over();
      CHECK(cluster.says(Kind::wait, {1}));
      cluster.assign(1, directory_of(1));
      cluster.start(1, Start::clean);
      CHECK(cluster.leader() == 1);
    }
  }
}

TEST_CASE("a lost replica is not waited for if another one must have its committed records") {
  Cluster cluster(2);
  cluster.stop({3, 2, 1});
  cluster.start(1, Start::lost);
  cluster.stop({1});
  cluster.start(2);
  CHECK(cluster.leader() == 2);
}

TEST_CASE("the committed end of a refused log counts until its broker responds again") {
  Cluster cluster(2);
  cluster.stop({3, 2, 1});
  cluster.failures[1] = Outcome::damaged;
  cluster.committed_end = 101;
  cluster.start(1, Start::lost);
  cluster.start(2);
  cluster.stop({1});
  CHECK(cluster.says(Kind::no_sound_log, {1}));
  cluster.failures.clear();
  cluster.logs[1] = {{0, 101}};
  cluster.assign(1, directory_of(1));
  cluster.start(1, Start::clean);
  CHECK(cluster.leader() == 1);
}

TEST_CASE("a former follower does not lead if it cannot be compared with a lost replica that has records") {
  Cluster cluster(1);
  cluster.stop({3, 2, 1});
  cluster.logs[1] = {{0, 150}};
  Nodes named{1, 2};
  SUBCASE("the follower cannot tell") { cluster.failures[2] = Outcome::unsupported; }
  SUBCASE("nor can it with a refused log") { cluster.failures = {{1, Outcome::damaged}, {2, Outcome::unsupported}}; }
  SUBCASE("neither can tell") { cluster.failures = {{1, Outcome::unsupported}, {2, Outcome::unsupported}}; }
  SUBCASE("the lost replica cannot tell") {
    cluster.failures[1] = Outcome::unsupported;
    named = {1};
  }
  cluster.start(1, Start::lost);
  cluster.start(2, Start::clean);
  CHECK(cluster.says(Kind::no_sound_log, named));
  CHECK(cluster.request_unclean_election() == 0);
  CHECK(cluster.leader() == 2);
}

TEST_CASE("a follower that cannot tell leads if the lost replica has nothing that it lacks") {
  for (const int min_isr : {1, 2}) {
    Cluster cluster(min_isr);
    cluster.stop({3, 2, 1});
    if (min_isr == 1) cluster.logs[1] = {};
    cluster.failures[2] = Outcome::unsupported;
    cluster.start(2);
    cluster.start(1, Start::lost);
    CHECK(cluster.leader() == 2);
  }
}

TEST_CASE("the response of a broker that has restarted since does not count") {
  Cluster cluster(1);
  cluster.stop({3, 2, 1});
  cluster.start(1);
  cluster.stop({1});
  cluster.logs[1] = {};
  cluster.start(2);
  cluster.start(1);
  CHECK(cluster.leader() == 2);
}

TEST_CASE("a restart of the cluster asks each replica once") {
  constexpr std::int32_t partitions = 300;
  Cluster cluster(2, 1, partitions);
  cluster.stop({1, 2, 3});
  for (const NodeId id : {1, 2, 3}) cluster.start(id);
  CHECK(cluster.queries == 3 * partitions);
  for (std::int32_t index = 0; index < partitions; ++index) REQUIRE(cluster.world.partition("t", index).leader == 3);
  CHECK(!cluster.world.controller.recovery().expects_reports());
}

}  // namespace
}  // namespace highwater::controller
