#include "common/machines/balance/planner.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <set>

#include "common/foundation/base/random.h"

namespace highwater::balance {
namespace {

constexpr std::int64_t mib = 1 << 20;

// One broker for each letter, which is its rack; ids from 1.
void add_brokers(Cluster& cluster, std::string_view racks) {
  for (const char rack : racks)
    cluster.brokers.push_back({.id = static_cast<NodeId>(cluster.brokers.size() + 1), .rack = std::string(1, rack)});
}

void add_partition(Cluster& cluster, const Replicas& replicas, std::int64_t bytes, double traffic = 0) {
  const auto index = static_cast<std::int32_t>(cluster.partitions.size());
  cluster.partitions.push_back({{"t", index}, replicas, replicas, replicas[0], Mobility::free, bytes, traffic});
}

// On consecutive brokers, with sizes from 10 to 10 + `spread` MiB.
void add_partitions(Cluster& cluster, std::size_t count, std::size_t factor, Random& random, std::int64_t spread = 30) {
  for (std::size_t i = 0; i < count; ++i) {
    Replicas replicas;
    for (std::size_t j = 0; j < factor; ++j) replicas.push_back(cluster.brokers[(i + j) % cluster.brokers.size()].id);
    add_partition(cluster, replicas, random.between(10 * mib, (10 + spread) * mib));
  }
}

// Makes topics of consecutive partitions, with these sizes in turn.
void divide_into_topics(Cluster& cluster, const std::vector<std::int32_t>& sizes) {
  std::size_t topic = 0;
  std::int32_t index = 0;
  for (Partition& partition : cluster.partitions) {
    partition.name = {"t" + std::to_string(topic), index};
    if (++index < sizes[topic % sizes.size()]) continue;
    ++topic;
    index = 0;
  }
}

Partition& partition_of(Cluster& cluster, const Move& move) {
  return *std::ranges::find(cluster.partitions, move.partition, &Partition::name);
}

Plan carry_out(Cluster& cluster) {
  Plan plan = make_plan(cluster).value();
  std::map<PartitionName, Replicas> targets;
  for (const Move& move : plan.moves) targets[move.partition] = move.to;
  for (Partition& partition : cluster.partitions) {
    const auto target = targets.find(partition.name);
    if (target == targets.end()) continue;
    partition.replicas = partition.isr = target->second;
    partition.leader = partition.replicas[0];
    std::erase_if(partition.offline,
                  [&](const OfflineReplica& each) { return !names(partition.replicas, each.broker); });
  }
  return plan;
}

Disk disk_of(std::int64_t total_mib, std::int64_t usable_mib) {
  return {"/data", false, total_mib * mib, usable_mib * mib};
}

bool has_note(const Plan& plan, std::string_view text) {
  return std::ranges::any_of(plan.notes, [&](const std::string& note) { return note.contains(text); });
}

// Over all topics, the largest difference between two brokers in their first `places` replicas.
std::int32_t topic_gap(const Cluster& cluster, std::size_t places) {
  std::map<std::string, std::vector<std::int32_t>> counts;
  for (const Partition& partition : cluster.partitions) {
    auto& by_broker = counts.try_emplace(partition.name.topic, cluster.brokers.size()).first->second;
    for (std::size_t i = 0; i < std::min(places, partition.replicas.size()); ++i)
      ++by_broker[static_cast<std::size_t>(partition.replicas[i] - 1)];
  }
  std::int32_t gap = 0;
  for (const auto& [topic, by_broker] : counts)
    gap = std::max(gap, std::ranges::max(by_broker) - std::ranges::min(by_broker));
  return gap;
}

// The largest relative distance from the mean, over the brokers that stay.
double unevenness(const Plan& plan, auto Load::* field) {
  std::vector<double> values;
  for (const BrokerPlan& each : plan.brokers)
    if (!each.broker.is_leaving) values.push_back(static_cast<double>(each.after.*field));
  double mean = 0, worst = 0;
  for (const double value : values) mean += value / static_cast<double>(values.size());
  for (const double value : values) worst = std::max(worst, std::abs(value / mean - 1));
  return worst;
}

// Copied bytes per byte that the brokers lack to be even.
double overhead(const Plan& plan) {
  double total = 0, staying = 0, necessary = 0;
  for (const BrokerPlan& each : plan.brokers) {
    total += static_cast<double>(each.before.bytes);
    staying += each.broker.is_leaving ? 0 : 1;
  }
  for (const BrokerPlan& each : plan.brokers)
    if (!each.broker.is_leaving) necessary += std::max(total / staying - static_cast<double>(each.before.bytes), 0.0);
  return static_cast<double>(plan.bytes_to_copy()) / necessary;
}

std::size_t racks_of(const Cluster& cluster, const Replicas& replicas) {
  std::set<std::string> racks;
  for (const NodeId id : replicas) racks.insert(cluster.brokers[static_cast<std::size_t>(id - 1)].rack);
  return racks.size();
}

void check_even_and_final(Cluster& cluster) {
  const Plan plan = carry_out(cluster);
  CHECK(plan.obstacle == "");
  CHECK(unevenness(plan, &Load::bytes) <= 0.1);
  CHECK(unevenness(plan, &Load::leaders) <= 0.1);
  CHECK(overhead(plan) <= 1.2);
  for (const Move& move : plan.moves) CHECK(racks_of(cluster, move.to) >= racks_of(cluster, move.from));
  CHECK(make_plan(cluster)->is_empty());
}

Cluster small_cluster(std::string_view racks, std::size_t factor) {
  Random random(1);
  Cluster cluster;
  add_brokers(cluster, racks);
  add_partitions(cluster, 24, factor, random, 0);
  return cluster;
}

Cluster random_cluster(Random& random) {
  Cluster cluster;
  const std::uint64_t racks = 1 + random.below(4);
  for (std::int64_t i = random.between(3, 9); i > 0; --i)
    add_brokers(cluster, std::string(1, static_cast<char>('a' + random.below(racks))));
  const std::uint64_t used = 3 + random.below(cluster.brokers.size() - 2);
  for (std::int64_t i = random.between(1, 80); i > 0; --i) {
    Replicas replicas;
    for (const std::uint64_t factor = 1 + random.below(3); replicas.size() < factor;) {
      const auto id = static_cast<NodeId>(1 + random.below(used));
      if (std::ranges::find(replicas, id) == replicas.end()) replicas.push_back(id);
    }
    const std::int64_t bytes = random.below(4) == 0 ? 0 : random.between(1, std::int64_t{1} << random.between(10, 30));
    add_partition(cluster, replicas, bytes, static_cast<double>(random.below(4) == 0 ? random.between(0, 8 * mib) : 0));
    if (random.below(20) == 0) cluster.partitions.back().mobility = Mobility::held;
  }
  cluster.brokers[random.below(cluster.brokers.size())].is_cordoned = random.below(4) == 0;
  cluster.brokers[random.below(cluster.brokers.size())].is_leaving = random.below(3) == 0;
  if (random.below(4) != 0) divide_into_topics(cluster, {static_cast<std::int32_t>(random.between(1, 20)), 1, 6});
  if (random.below(8) == 0) cluster.brokers[random.below(cluster.brokers.size())].rack.clear();
  return cluster;
}

TEST_CASE("a broker that is down or out of sync gets no leaders") {
  Cluster cluster;
  add_brokers(cluster, "aa");
  for (const Replicas& replicas : {Replicas{3, 1}, Replicas{3}, Replicas{2, 1}}) {
    add_partition(cluster, replicas, mib, 100);
    cluster.partitions.back().isr = {replicas.back()};
    cluster.partitions.back().leader = replicas.size() == 1 ? no_node : 1;
  }
  const Plan plan = make_plan(cluster).value();
  CHECK(plan.is_empty());
  REQUIRE(plan.brokers.size() == 3);
  for (const BrokerPlan& each : plan.brokers) {
    CHECK(each.after.leaders == (each.broker.id == 1 ? 2 : 0));
    CHECK(each.after.leader_traffic == each.before.leader_traffic);
  }
}

TEST_CASE("three brokers become five and then four, evenly and with few copies") {
  for (std::uint64_t seed = 0; seed < 40; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const bool has_racks = seed % 2 == 0;
    Cluster cluster;
    add_brokers(cluster, has_racks ? "abc" : "aaa");
    add_partitions(cluster, 60, has_racks ? 2 : 3, random, seed % 4 < 2 ? 0 : 90);
    if (has_racks) add_partitions(cluster, 12, 3, random);
    for (Partition& partition : cluster.partitions) partition.traffic = static_cast<double>(partition.bytes) / 1000;
    add_brokers(cluster, has_racks ? "ad" : "aa");
    check_even_and_final(cluster);
    cluster.brokers[has_racks ? 0 : seed % 5].is_leaving = true;
    check_even_and_final(cluster);
  }
}

TEST_CASE("a plan for any cluster keeps the rules, and the next one is empty") {
  for (std::uint64_t seed = 0; seed < 1000; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    Cluster cluster = random_cluster(random);
    const Plan plan = carry_out(cluster);
    const auto broker = [&](NodeId id) { return cluster.brokers[static_cast<std::size_t>(id - 1)]; };
    for (const Move& move : plan.moves) {
      CHECK(std::set(move.to.begin(), move.to.end()).size() == move.from.size());
      if (!has_note(plan, "has no rack")) CHECK(racks_of(cluster, move.to) >= racks_of(cluster, move.from));
      CHECK(std::ranges::none_of(move.to, [&](NodeId id) { return broker(id).is_cordoned || broker(id).is_leaving; }));
      if (partition_of(cluster, move).mobility == Mobility::held)
        CHECK(std::ranges::any_of(move.from, [&](NodeId id) { return broker(id).is_leaving; }));
    }
    for (const BrokerPlan& each : plan.brokers)
      if (each.broker.is_leaving) CHECK((each.after.replicas == 0) == plan.obstacle.empty());
    CHECK(make_plan(cluster)->moves.size() == 0);
  }
}

TEST_CASE("a cluster whose partitions grow a little unevenly stays as it is") {
  Random random(3);
  Cluster cluster = small_cluster("aaa", 3);
  add_partitions(cluster, 60, 3, random);
  add_brokers(cluster, "aa");
  carry_out(cluster);
  for (Partition& partition : cluster.partitions) partition.bytes += partition.bytes * random.between(10, 20) / 100;
  CHECK(make_plan(cluster)->is_empty());
}

TEST_CASE("replicas that share a rack are spread, and brokers of one rack are evened out among themselves") {
  Cluster cluster = small_cluster("aab", 3);
  add_brokers(cluster, "c");
  const Plan plan = carry_out(cluster);
  for (const Partition& partition : cluster.partitions) CHECK(racks_of(cluster, partition.replicas) == 3);
  CHECK(plan.brokers[0].after.replicas == 12);
  CHECK(plan.brokers[1].after.replicas == 12);
  CHECK(plan.bytes_to_copy() == 24 * 10 * mib);
}

TEST_CASE("empty partitions are spread by their number") {
  Cluster cluster = small_cluster("aaa", 2);
  for (Partition& partition : cluster.partitions) partition.bytes = 0;
  add_brokers(cluster, "a");
  const Plan plan = carry_out(cluster);
  for (const BrokerPlan& each : plan.brokers) {
    CHECK(each.after.replicas == 12);
    CHECK(each.after.leaders == 6);
  }
}

TEST_CASE("a drain that cannot be done says why") {
  const auto obstacle = [](Cluster cluster) {
    cluster.brokers[0].is_leaving = true;
    return make_plan(cluster)->obstacle;
  };
  CHECK(obstacle(small_cluster("aaa", 3)).contains("replication factor 3"));
  Cluster racked = small_cluster("abc", 3);
  add_brokers(racked, "b");
  CHECK(obstacle(racked).contains("in 3 racks and would be in only 2"));
  Cluster full = small_cluster("aaa", 2);
  for (Broker& broker : full.brokers) broker.disks = {disk_of(1000, 150)};
  CHECK(obstacle(full).contains("too full"));
  Cluster offline = small_cluster("aaa", 1);
  offline.partitions[0].leader = no_node;
  CHECK(obstacle(offline) == "t-0 has no leader to copy from");
}

TEST_CASE("a dead broker is replaced even if its rack goes with it; while it is awaited, nothing moves") {
  Cluster cluster = small_cluster("abc", 3);
  add_brokers(cluster, "b");
  cluster.brokers[0].is_up = false;
  CHECK(make_plan(cluster)->moves.empty());
  CHECK(make_plan(cluster)->notes.size() == 1);
  cluster.brokers[0].is_leaving = true;
  CHECK(make_plan(cluster)->brokers[0].after.replicas == 0);
}

TEST_CASE("a full disk sheds replicas and receives none") {
  Cluster cluster = small_cluster("aaa", 2);
  cluster.brokers[0].disks = {disk_of(170, 10)};
  const Plan plan = carry_out(cluster);
  CHECK(plan.brokers[0].after.bytes <= 170 * mib * 85 / 100);
  CHECK(plan.bytes_to_copy() <= 30 * mib);
}

TEST_CASE("a broker with one full disk gets no replicas until that directory is cordoned") {
  Cluster cluster = small_cluster("aaa", 2);
  add_brokers(cluster, "a");
  cluster.brokers[3].disks = {disk_of(1000, 1000), disk_of(1000, 80)};
  const Plan refused = make_plan(cluster).value();
  CHECK(refused.moves.empty());
  CHECK(has_note(refused, "Broker 4 has no space: the disk of /data is 92% full. To use its other disks"));
  cluster.brokers[3].disks[1].is_cordoned = true;
  CHECK(make_plan(cluster)->brokers[3].after.replicas == 12);
}

TEST_CASE("only the replicas on the full disk of a broker are shed, and they do not return") {
  Cluster cluster = small_cluster("aaa", 2);
  cluster.brokers[0].disks = {disk_of(1000, 900), disk_of(100, 2)};
  cluster.brokers[0].disks[1].is_cordoned = true;
  for (const std::size_t index : {0u, 3u}) cluster.partitions[index].disks = {{1, 1}};
  carry_out(cluster);
  for (const std::size_t index : {0u, 3u}) CHECK_FALSE(names(cluster.partitions[index].replicas, 1));
}

TEST_CASE("a batch fits on the fullest disk of its destination") {
  Cluster cluster = small_cluster("aaa", 2);
  add_brokers(cluster, "a");
  cluster.brokers[3].disks = {disk_of(100, 100), disk_of(100, 100)};
  std::vector<Move> moves = make_plan(cluster)->moves;
  std::erase_if(moves, [](const Move& move) { return move.added().empty(); });
  CHECK(moves.size() == 12);
  CHECK(take_batch(moves, 50 * mib, {{4, certain_room(cluster.brokers[3].disks, 90)}}).size() == 9);
  CHECK(take_batch(moves, 50 * mib, {{4, 9 * mib}}).empty());
}

TEST_CASE("offline replicas stay until they are given up, and then go to other brokers") {
  Cluster cluster = small_cluster("aaaa", 2);
  for (const std::size_t index : {0u, 4u, 8u}) {
    Partition& partition = cluster.partitions[index];
    partition.isr = {partition.leader = 2};
    partition.offline = {{1}};
  }
  add_brokers(cluster, "aa");
  for (const Move& move : carry_out(cluster).moves) CHECK(partition_of(cluster, move).offline.empty());
  for (const std::size_t index : {0u, 4u, 8u}) cluster.partitions[index].offline.at(0).is_given_up = true;
  carry_out(cluster);
  for (const std::size_t index : {0u, 4u, 8u}) CHECK_FALSE(names(cluster.partitions[index].replicas, 1));
  CHECK(make_plan(cluster)->is_empty());
}

TEST_CASE("an offline replica that may be the only holder of records is neither replaced nor drained") {
  Cluster cluster = small_cluster("aaaa", 2);
  Partition& partition = cluster.partitions[0];
  partition.isr = {partition.leader = 2};
  partition.offline = {{1, true}};
  SUBCASE("no leader") { partition.leader = no_node; }
  SUBCASE("the leader itself") { partition.isr = {partition.leader = 1}; }
  SUBCASE("larger than the leader's") { partition.offline[0].bytes = partition.bytes + 1; }
  CHECK(has_note(carry_out(cluster), "Not all offline replicas can be replaced"));
  cluster.brokers[0].is_leaving = true;
  CHECK(carry_out(cluster).obstacle.contains("t-0"));
  CHECK(names(partition.replicas, 1));
}

TEST_CASE("racks are neither introduced nor given up while a broker has none") {
  Cluster cluster = small_cluster("aaaaaa", 2);
  for (Broker& broker : cluster.brokers)
    if (broker.id != 1) broker.rack.clear();
  CHECK(make_plan(cluster)->is_empty());
  CHECK(has_note(*make_plan(cluster), "Broker 2 has no rack"));
  cluster.brokers[0].is_leaving = true;
  CHECK(make_plan(cluster)->obstacle == "");

  Cluster racked = small_cluster("abab", 2);
  add_brokers(racked, "abc");
  racked.brokers[6].rack.clear();
  CHECK(carry_out(racked).brokers[6].after.replicas >= 6);
  for (const Partition& partition : racked.partitions) CHECK(racks_of(racked, partition.replicas) == 2);
}

TEST_CASE("when three brokers become six, each topic is spread with few copies") {
  for (std::uint64_t seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const std::size_t factor = 1 + seed % 3;
    Cluster cluster;
    add_brokers(cluster, seed % 2 == 0 ? "abc" : "aaa");
    add_partitions(cluster, 6 * (8 + seed / 12), factor, random, seed % 4 < 2 ? 0 : 1);
    divide_into_topics(cluster, {6});
    add_brokers(cluster, seed % 2 == 0 ? "abc" : "aaa");
    check_even_and_final(cluster);
    CHECK(topic_gap(cluster, factor) == 0);
    CHECK(topic_gap(cluster, 1) == 0);
  }
}

TEST_CASE("topics that are crowded on even brokers exchange replicas") {
  Cluster cluster;
  add_brokers(cluster, "aaaa");
  for (const NodeId first : {1, 3})
    for (NodeId i = 0; i < 8; ++i) add_partition(cluster, {first + i % 2, first + 1 - i % 2}, 10 * mib);
  divide_into_topics(cluster, {8});
  CHECK(carry_out(cluster).bytes_to_copy() == 16 * 10 * mib);
  CHECK(topic_gap(cluster, 2) == 0);
  CHECK(topic_gap(cluster, 1) == 0);
  CHECK(make_plan(cluster)->is_empty());
}

TEST_CASE("busy partitions get different leaders, without a copy") {
  Cluster cluster = small_cluster("aaa", 3);
  for (Partition& partition : cluster.partitions) partition.traffic = partition.leader == 1 ? 3.0 * mib : 0;
  const Plan plan = carry_out(cluster);
  CHECK(plan.bytes_to_copy() == 0);
  CHECK(unevenness(plan, &Load::leaders) < 0.01);
  CHECK(unevenness(plan, &Load::leader_traffic) < 0.3);
}

TEST_CASE("batches hold every move once and limit what one broker receives") {
  Random random(1);
  Cluster cluster;
  add_brokers(cluster, "aaa");
  add_partitions(cluster, 200, 3, random);
  add_brokers(cluster, "a");
  std::vector<Move> moves = make_plan(cluster)->moves;
  std::size_t left = moves.size();
  while (!moves.empty()) {
    const std::vector<Move> batch = take_batch(moves, 50 * mib, {});
    REQUIRE_FALSE(batch.empty());
    CHECK(std::ranges::count_if(batch, [](const Move& move) { return !move.added().empty(); }) <= 32);
    left -= batch.size();
  }
  CHECK(left == 0);
}

// Like the controller, which uses all brokers for a topic before it uses one again. For three replicas.
void place_many_topics(Cluster& cluster) {
  divide_into_topics(cluster, {1, 6, 12, 50, 3, 24, 600});
  const std::size_t used = cluster.brokers.size();
  for (std::size_t place = 0; place < 3 * cluster.partitions.size(); ++place)
    cluster.partitions[place / 3].replicas[(place + place / used) % 3] = cluster.brokers[place % used].id;
  for (Partition& partition : cluster.partitions) {
    partition.isr = partition.replicas;
    partition.leader = partition.replicas[0];
  }
}

// A tenth of the brokers is new, and one leaves. Returns the steps per partition.
double plan_at_scale(std::size_t brokers, std::size_t partitions, bool has_many_topics = false) {
  Random random(1);
  Cluster cluster;
  while (cluster.brokers.size() < brokers * 9 / 10) add_brokers(cluster, "abcdef");
  add_partitions(cluster, partitions, 3, random, 1000);
  if (has_many_topics) place_many_topics(cluster);
  while (cluster.brokers.size() < brokers) add_brokers(cluster, "abcdef");
  cluster.brokers.resize(brokers);
  cluster.brokers[0].is_leaving = true;
  const Plan plan = carry_out(cluster);
  CHECK(make_plan(cluster)->moves.size() == 0);
  CHECK(unevenness(plan, &Load::bytes) <= 0.1);
  CHECK(unevenness(plan, &Load::replicas) <= 0.1);
  CHECK(unevenness(plan, &Load::leaders) <= 0.1);
  CHECK(overhead(plan) <= 1.2);
  MESSAGE(brokers, " brokers, ", partitions, " partitions: ", plan.moves.size(), " moves, ", plan.steps, " steps");
  return static_cast<double>(plan.steps) / static_cast<double>(partitions);
}

TEST_CASE("200 brokers and 200,000 partitions cost no more per partition than a tenth of them") {
  CHECK(plan_at_scale(200, 200'000) <= 1.5 * plan_at_scale(20, 20'000));
}

TEST_CASE("spreading 2,000 topics over 200 brokers takes few steps and few copies") {
  CHECK(plan_at_scale(200, 200'000, true) <= 75);
}

}  // namespace
}  // namespace highwater::balance
