#include "common/machines/balance/throttle.h"

#include <doctest/doctest.h>

#include "common/machines/balance/disk_report.h"
#include "common/protocol/messages/describe_log_dirs_response.h"

namespace highwater::balance {
namespace {

const std::vector<Move> two_moves = {{{"a", 1}, {1, 2}, {3, 2}}, {{"b", 0}, {1}, {2}}};

TEST_CASE("a throttle names sources and destinations, and its release leaves nothing") {
  ThrottleConfigs configs;
  configs.apply(throttle_edits(configs, two_moves, 1000, Owner::automatic));
  CHECK(configs.topics["a"][std::string(leader_replicas_key)] == "1:1,1:2");
  CHECK(configs.topics["a"][std::string(follower_replicas_key)] == "1:3");
  CHECK(configs.cluster[std::string(follower_rate_key)] == "1000");
  CHECK(marked_partitions(configs.cluster, Owner::automatic).size() == 2);
  CHECK(marked_partitions(configs.cluster, Owner::manual).empty());
  configs.apply(release_edits(configs));
  CHECK(configs.cluster.empty());
  CHECK(configs.topics["a"].empty());
  CHECK(configs.topics["b"].empty());
}

TEST_CASE("rates and lists that an operator has set outlast a throttle") {
  ThrottleConfigs before;
  before.cluster[std::string(leader_rate_key)] = "7";
  before.topics["a"][std::string(leader_replicas_key)] = "0:1,11:1,1:2,1:7";
  before.topics["a"][std::string(follower_replicas_key)] = "1:3";
  before.topics["b"][std::string(follower_replicas_key)] = "*";
  ThrottleConfigs configs = before;
  configs.apply(throttle_edits(configs, two_moves, 1000, Owner::manual));
  CHECK(configs.cluster[std::string(leader_rate_key)] == "7");
  configs.apply(release_edits(configs));
  CHECK((configs.cluster == before.cluster));
  CHECK((configs.topics == before.topics));
}

TEST_CASE("a throttle of an earlier release, which has not recorded its entries, is removed by partition") {
  ThrottleConfigs configs;
  configs.cluster["highwater.throttled.replicas:a:1"] = "manual";
  configs.topics["a"][std::string(leader_replicas_key)] = "1:1,1:2,11:1";
  configs.apply(release_edits(configs));
  CHECK(configs.cluster.empty());
  CHECK(configs.topics["a"][std::string(leader_replicas_key)] == "11:1");
}

TEST_CASE("traffic is the growth of the leader's log, and each log is found on its disk") {
  const auto report = [](std::int64_t size, std::int64_t seconds) {
    messages::DescribeLogDirsResponse response;
    response.results.resize(2);
    for (auto& directory : response.results) directory.total_bytes = directory.usable_bytes = 5000;
    response.results[0].is_cordoned = true;
    response.results[0].usable_bytes = 0;
    response.results[1].topics.push_back({wire::Text(std::string("a")), {{0, size, 0, false}}});
    return DiskReports{{1, read_disk_report(response, Instant{} + Duration::from_seconds(seconds))}};
  };
  Cluster cluster{{{.id = 1, .rack = ""}, {.id = 2, .rack = ""}}, {{{"a", 0}, {1, 2}, {1, 2}, 1}}};
  apply_reports(cluster, report(300, 3), report(100, 1));
  CHECK(cluster.partitions[0].bytes == 300);
  CHECK(cluster.partitions[0].traffic == 100);
  CHECK(cluster.partitions[0].disk_on(1) == 1);
  CHECK(certain_room(cluster.brokers[0].disks, 90) == 4500);
  CHECK_FALSE(cluster.brokers[0].is_cordoned);
  CHECK_FALSE(cluster.brokers[1].is_up);
}

}  // namespace
}  // namespace highwater::balance
