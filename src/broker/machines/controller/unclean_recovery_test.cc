#include <algorithm>
#include <array>

#include "broker/machines/controller/test_world.h"
#include "common/machines/metadata/fsync_feature.h"
#include "common/protocol/messages/alter_partition_reassignments_request.h"
#include "common/protocol/messages/alter_partition_reassignments_response.h"
#include "common/protocol/messages/assign_replicas_to_dirs_request.h"
#include "common/protocol/messages/assign_replicas_to_dirs_response.h"
#include "common/protocol/messages/elect_leaders_request.h"
#include "common/protocol/messages/elect_leaders_response.h"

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
  enum class Broker : std::uint8_t { fsync, page_cache, apache };
  explicit Cluster(int min_isr, std::int16_t elr = 1, std::int32_t partitions = 1, Broker kind = Broker::fsync)
      : world(elr, comparing()) {
    for (const NodeId id : {1, 2, 3}) {
      REQUIRE(world.register_broker(registration(id, kind)).error_code == 0);
      world.beat(id, World::Wish::serve);
    }
    messages::CreateTopicsRequest request;
    request.topics.push_back(World::wish("t", -1, -1));
    for (std::int32_t index = 0; index < partitions; ++index)
      request.topics[0].assignments.push_back({index, {1, 2, 3}});
    REQUIRE(world.take(world.controller.create_topics(request, world.random)).topics.at(0).error_code == 0);
    configure("min.insync.replicas", std::to_string(min_isr));
  }

  messages::BrokerRegistrationRequest registration(NodeId id, Broker kind) {
    auto request = world.registration(id, ++incarnation);
    if (kind != Broker::apache)
      request.features.push_back({metadata::fsync_feature, 0, static_cast<std::int16_t>(kind == Broker::fsync)});
    return request;
  }
  bool is_marked_unclean() const { return partition().leader_recovery == metadata::LeaderRecovery::recovering; }
  void fetch_metadata(NodeId id) { world.controller.on_metadata_fetch(id, world.next); }
  void wait_for_absent() {
    world.now = world.now + world.controller.settings().session_timeout;
    settle();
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
  // Their connections close at once, before the first is fenced.
  void kill(const Nodes& ids) {
    for (const NodeId id : ids) world.controller.on_connection_lost(id, world.image->find_broker(id)->epoch, world.now);
    stop(ids);
  }
  enum class Start : std::uint8_t { clean, crashed, lost };
  void start(NodeId id, Start how = Start::crashed, Broker kind = Broker::fsync) {
    fetch_metadata(id);
    auto request = registration(id, kind);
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
    const UncleanRecovery& recovery = world.controller.recovery();
    while (recovery.is_due() || recovery.next_deadline() <= world.now || !reports.empty()) {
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

TEST_CASE("two of three replicas that crashed together serve without the third") {
  Cluster cluster(2);
  SUBCASE("the controller crashed with them") {
    cluster.fail_over();
    cluster.start(1);
    cluster.start(2);
    cluster.stop({3});
  }
  SUBCASE("the controller fenced them") {
    cluster.stop({1, 2, 3});
    cluster.start(1);
    cluster.start(2);
  }
  CHECK(cluster.says(Kind::wait_eligible, {3}));
  cluster.wait_for_absent();
  CHECK(cluster.leader() == 2);
  CHECK(cluster.partition().isr == Nodes{2});
  CHECK(cluster.partition().elr.empty());
  CHECK(!cluster.is_marked_unclean());
  CHECK(cluster.logged.nodes == Nodes{3});
}

TEST_CASE("any two replicas serve after a crash of all, and the longer log leads") {
  for (const bool has_new_controller : {false, true}) {
    Nodes order{1, 2, 3};
    do {
      for (const NodeId shorter : {order[0], order[1]}) {
        Cluster cluster(2);
        cluster.logs[shorter] = {{0, 10}};
        if (has_new_controller) cluster.fail_over();
        if (!has_new_controller) cluster.kill({1, 2, 3});
        cluster.start(order[0]);
        cluster.start(order[1]);
        cluster.stop({order[2]});
        cluster.wait_for_absent();
        REQUIRE(cluster.leader() == order[0] + order[1] - shorter);
        CHECK(!cluster.is_marked_unclean());
      }
    } while (std::ranges::next_permutation(order).found);
  }
}

TEST_CASE("a follower that is cut off from the controller may have committed records with its leader") {
  Cluster cluster(2);
  const Epoch epoch = cluster.partition().leader_epoch;
  cluster.stop({2});
  REQUIRE(cluster.partition().leader_epoch == epoch);
  cluster.logs[3] = {{0, 101}};  // broker 1 had that too
  cluster.stop({1, 3});
  cluster.start(1);
  cluster.start(2);
  cluster.wait_for_absent();
  CHECK(cluster.says(Kind::wait_eligible, {3}));
}

TEST_CASE("a log leads without the third replica only if it continues the other one") {
  for (const Offset shared : {80, 100}) {
    Cluster cluster(2);
    cluster.kill({1, 2, 3});
    cluster.logs[1] = {{0, shared}, {1, 120}};
    cluster.start(1);
    cluster.start(2);
    cluster.wait_for_absent();
    CHECK(cluster.leader() == (shared == 100 ? 1 : no_node));
  }
}

TEST_CASE("the later epoch of a lost replica does not vouch for another log") {
  Cluster cluster(2);
  cluster.stop({3, 2, 1});
  cluster.logs = {{1, {{1, 11}, {4, 12}}}, {2, {{1, 11}}}, {3, {{1, 10}, {2, 11}}}};
  cluster.start(3);
  cluster.start(1, Start::lost);
  cluster.start(2);
  CHECK(cluster.leader() == 2);
}

TEST_CASE("a new controller elects nobody if the latest epoch lacks what two other logs share") {
  Cluster cluster(2);
  cluster.stop({3, 2, 1});
  cluster.logs = {{1, {{1, 11}}}, {2, {{1, 11}, {2, 12}}}, {3, {{1, 10}, {3, 11}}}};
  cluster.start(1);
  cluster.fail_over();
  for (const NodeId id : {2, 3}) cluster.start(id);
  CHECK(cluster.says(Kind::no_sound_log, {1, 2, 3}));
  CHECK(cluster.request_unclean_election() == 0);
  CHECK(cluster.leader() == 2);
}

TEST_CASE("without ELR, a setting made after the crash does not make the last member complete") {
  Cluster cluster(2, 0, 1, Cluster::Broker::page_cache);
  cluster.stop({1, 2, 3});
  cluster.configure("log.durability", "fsync");
  cluster.start(1, Start::lost);
  for (const NodeId id : {2, 3}) cluster.start(id);
  REQUIRE(cluster.leader() == 3);
  CHECK(cluster.is_marked_unclean());
}

TEST_CASE("without ELR, a new controller doubts a last member that has registered after a crash and is still fenced") {
  Cluster cluster(2, 0);
  cluster.stop({1, 2, 3});
  cluster.logs[3] = {{0, 50}};
  REQUIRE(cluster.world.register_broker(cluster.registration(3, Cluster::Broker::fsync)).error_code == 0);
  cluster.fail_over();
  cluster.world.beat(3, World::Wish::serve);
  cluster.settle();
  CHECK(cluster.leader() == no_node);
  for (const NodeId id : {1, 2}) cluster.start(id);
  CHECK((cluster.leader() == 1 || cluster.leader() == 2));
}

TEST_CASE("the third replica is waited for wherever it may have more") {
  using Broker = Cluster::Broker;
  const auto elects = [](Cluster cluster, const auto& meanwhile, Start second = Start::crashed) {
    cluster.stop({1, 2, 3});
    meanwhile(cluster);
    cluster.start(1);
    cluster.start(2, second);
    cluster.wait_for_absent();
    return cluster.leader() != no_node;
  };
  const auto nothing = [](Cluster&) {};
  REQUIRE(elects(Cluster(2), nothing));
  CHECK(!elects(Cluster(1), nothing));
  CHECK(!elects(Cluster(2, 0), nothing));
  CHECK(!elects(Cluster(2, 1, 1, Broker::page_cache), nothing));
  CHECK(!elects(Cluster(2, 1, 1, Broker::apache), nothing));
  CHECK(!elects(Cluster(2), nothing, Start::lost));
  CHECK(!elects(Cluster(2), [](Cluster& cluster) { cluster.fail_over(); }));
  CHECK(!elects(Cluster(2), [](Cluster& cluster) { cluster.fetch_metadata(3); }));
  CHECK(!elects(Cluster(2), [](Cluster& cluster) {
    cluster.start(2, Start::crashed, Broker::page_cache);
    cluster.stop({2});
  }));
  CHECK(!elects(Cluster(2), [](Cluster& cluster) { cluster.failures[1] = Outcome::unsupported; }));
  CHECK(!elects(Cluster(1), [](Cluster& cluster) { cluster.configure("min.insync.replicas", "2"); }));
  CHECK(!elects(Cluster(2), [](Cluster& cluster) {
    cluster.start(2, Start::lost);
    cluster.stop({2});
    cluster.assign(2, directory_of(2));
  }));
}

TEST_CASE("the durability of the topic at the time of the crash counts") {
  for (const std::string durability : {"fsync", "page-cache"}) {
    const bool syncs = durability == "fsync";
    Cluster cluster(2, 1, 1, syncs ? Cluster::Broker::page_cache : Cluster::Broker::fsync);
    cluster.configure("log.durability", durability);
    cluster.stop({1, 2, 3});
    cluster.configure("log.durability", "fsync");
    for (const NodeId id : {1, 2, 3}) cluster.start(id);
    REQUIRE(cluster.leader() == 3);
    CHECK(cluster.is_marked_unclean() == !syncs);
  }
}

// The brokers crash in the order 1, 2, 3. After crash i, the others commit a record if bit i of `commits` is set.
struct History {
  int min_isr = 0;
  std::int16_t elr = 0;
  unsigned commits = 0;
  bool fetches_metadata = false;  // whether the controller sees that they still run
  NodeId harmed = no_node;        // loses records unnoticed
  NodeId absent = no_node;
};

// Returns whether a leader was elected.
bool check_no_loss(const History& history) {
  Cluster cluster(history.min_isr, history.elr);
  Offset committed = 100;
  for (const NodeId crashed : {1, 2}) {
    cluster.stop({crashed});
    if ((history.commits & static_cast<unsigned>(crashed)) == 0 || (history.elr > 0 && 3 - crashed < history.min_isr))
      continue;
    ++committed;
    for (NodeId id = crashed + 1; id <= 3; ++id) {
      cluster.logs[id] = {{0, committed}};
      if (history.fetches_metadata) cluster.fetch_metadata(id);
    }
  }
  cluster.stop({3});
  // No protocol keeps a record that only the harmed replica had.
  if (history.harmed == 3 && cluster.logs[2][0].end < committed) return false;
  cluster.logs[history.harmed] = {{0, 10}};
  for (const NodeId id : {1, 2, 3})
    if (id != history.absent) cluster.start(id);
  cluster.wait_for_absent();
  if (cluster.leader() == no_node) return false;
  REQUIRE(cluster.logs[cluster.leader()][0].end == committed);
  return true;
}

TEST_CASE("no history of crashes lets an election without one replica lose a committed record") {
  int elections_without_last = 0;
  for (const int min_isr : {1, 2, 3})
    for (const int elr : {0, 1})
      for (const unsigned commits : {0U, 1U, 2U, 3U})
        for (const NodeId absent : {1, 2, 3})
          for (const NodeId harmed : {no_node, 1, 2, 3}) {
            INFO(min_isr, " ", elr, " ", commits, " ", absent, " ", harmed);
            const History history{min_isr, static_cast<std::int16_t>(elr), commits, harmed != no_node, harmed, absent};
            if (check_no_loss(history) && absent == 3) ++elections_without_last;
          }
  CHECK(elections_without_last > 0);
}

TEST_CASE("an election is marked as unclean only if records may be lost") {
  for (const auto& [min_isr, elr] : std::array<std::pair<int, std::int16_t>, 3>{{{1, 1}, {2, 1}, {2, 0}}}) {
    for (const auto kind : {Cluster::Broker::fsync, Cluster::Broker::page_cache, Cluster::Broker::apache}) {
      Cluster cluster(min_isr, elr, 1, kind);
      cluster.stop({1, 2, 3});
      for (const NodeId id : {1, 2, 3}) cluster.start(id);
      REQUIRE(cluster.leader() == 3);
      CHECK(cluster.is_marked_unclean() == (kind != Cluster::Broker::fsync));
    }
    Cluster replaced(min_isr, elr);
    replaced.stop({1, 2, 3});
    replaced.logs[3] = {};
    for (const NodeId id : {3, 2, 1}) replaced.start(id, id == 3 ? Start::lost : Start::crashed);
    REQUIRE(replaced.leader() == 2);
    CHECK(replaced.is_marked_unclean() == (min_isr == 1 || elr == 0));
  }
}

TEST_CASE("a sole replica has no leader while it is lost, and no new replica takes its place") {
  for (const int elr : {0, 1}) {
    for (const bool is_reassigned : {false, true}) {
      Cluster cluster(1, static_cast<std::int16_t>(elr));
      const auto reassign = [&cluster](const Nodes& replicas) {
        messages::AlterPartitionReassignmentsRequest request;
        request.topics.emplace_back().name = "t";
        request.topics[0].partitions.push_back({0, replicas});
        cluster.world.take(cluster.world.controller.alter_reassignments(request));
        cluster.settle();
      };
      reassign({1});
      REQUIRE(cluster.partition().replicas == Nodes{1});
      cluster.stop({1});
      cluster.logs = {{1, {}}, {2, {}}};
      cluster.start(1, Start::lost);
      CHECK(cluster.leader() == no_node);
      if (is_reassigned) {
        reassign({1, 2});
        CHECK(cluster.says(Kind::no_sound_log, {1}));
      }
      cluster.stop({1});
      cluster.assign(1, directory_of(1));
      cluster.start(1, Start::clean);
      CHECK(cluster.leader() == 1);
    }
  }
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
