#include "toolkit/activity/findings.h"

#include <doctest/doctest.h>

#include "common/foundation/base/random.h"

namespace highwater::activity {
namespace {

struct Workload {
  Report report{.window = Duration::from_seconds(30)};

  // Twenty clients that have just started on one host, and one slow request.
  explicit Workload(std::uint64_t seed = 1) {
    Random random(seed);
    for (int index = 0; index < 20; ++index) {
      const std::string id = "app-" + std::to_string(index);
      const std::uint64_t batches = 1 + random.below(200);
      for (int partition = 0; partition < 6; ++partition) write(id, partition, batches + random.below(batches));
      client(id).counters.new_producer_ids = 1;
      client(id).groups["billing"].joins = 1;
    }
    report.slow_requests.push_back({.node = 1, .disk = Duration::from_seconds(1)});
  }

  Client& client(const std::string& id) { return report.clients[{"User:ann", "192.0.2.1", id}]; }
  void send(const std::string& id, const std::string& api, std::uint64_t count) {
    client(id).requests[api] += count;
    client(id).counters.requests += count;
  }
  void write(const std::string& id, int partition, std::uint64_t batches, std::uint64_t bytes = 500) {
    const Traffic traffic{.records_in = batches, .bytes_in = batches * bytes};
    send(id, "Produce", batches);
    client(id).counters += Counters{.bytes_in = traffic.bytes_in, .records_in = batches};
    client(id).topics["orders"] += traffic;
    client(id).partitions[{"orders", partition}] += traffic;
    report.partitions[{"orders", partition}] += traffic;
  }
  std::vector<Finding> findings() const { return find_outliers(report, {{"orders", 6}}); }
  void expect(const std::string& kind, const std::string& culprit) const {
    const std::vector<Finding> found = findings();
    REQUIRE(found.size() == 1);
    CHECK(found[0].kind == kind);
    CHECK_MESSAGE(found[0].text.contains(culprit), found[0].text);
  }
};

TEST_CASE("nothing stands out in an ordinary workload") {
  for (std::uint64_t seed = 0; seed < 100; ++seed) CHECK(Workload(seed).findings().empty());
  CHECK(find_outliers({}, {}).empty());
}

TEST_CASE_FIXTURE(Workload, "a busy producer is a flood only among others") {
  for (int partition = 0; partition < 6; ++partition) write("loud\x1b", partition, 20'000);
  expect("flood", R"('loud\x1b' (User:ann at 192.0.2.1) sends 4000 requests)");
  std::erase_if(report.clients, [](const auto& entry) { return entry.first.client_id.starts_with("app"); });
  CHECK(findings().empty());
  send("poller", "Metadata", 9000);
  expect("flood", "mostly Metadata");
  client("poller").is_node = true;
  CHECK(findings().empty());
}

TEST_CASE_FIXTURE(Workload, "a consumer floods only if its fetches are empty") {
  send("reader", "Fetch", 100'000);
  expect("flood", "mostly Fetch");
  client("reader").topics["orders"].bytes_out = 10'000'000;
  CHECK(findings().empty());
}

TEST_CASE_FIXTURE(Workload, "the first requests after a broker's start are no flood") {
  report = {.window = Duration::from_ms(20)};
  send("tool", "Metadata", 15);
  CHECK(findings().empty());
}

TEST_CASE_FIXTURE(Workload, "a few large requests can be a flood") {
  for (int partition = 0; partition < 6; ++partition) write("bulk", partition, 100, 1'000'000);
  expect("flood", "20.0 MB a second");
}

TEST_CASE_FIXTURE(Workload, "producers per request are found under numbered ids") {
  for (int index = 0; index < 40; ++index) {
    write("producer-" + std::to_string(index), 0, 1);
    client("producer-" + std::to_string(index)).counters.new_producer_ids = 1;
  }
  expect("producer per request", "'producer-0'");
}

TEST_CASE_FIXTURE(Workload, "producers per request are found without idempotence") {
  write("script", 0, 40);
  client("script").counters.new_connections = 80;
  expect("producer per request", "'script'");
}

TEST_CASE_FIXTURE(Workload, "a member that restarts once does not stand out") {
  client("app-3").groups["billing"] = {2, 1};
  CHECK(findings().empty());
  client("app-3").groups["billing"] = {4, 3};
  expect("leaving member", "'app-3'");
}

TEST_CASE_FIXTURE(Workload, "a group whose record is too large is named with that cause") {
  client("app-3").rebalances["billing"] = {.interrupted = 9, .oversized = 3};
  expect("unstable group", "'billing' cannot become stable: its members, subscriptions and assignments exceed");
}

TEST_CASE_FIXTURE(Workload, "interrupted rebalances stand out only if they repeat and none completes") {
  for (auto& [key, each] : report.clients) each.rebalances["billing"].interrupted = 1;
  client("app-3").groups["billing"].joins = client("app-3").rebalances["billing"].interrupted = 10;
  CHECK(findings().empty());
  client("app-4").rebalances["billing"].interrupted = 3;
  expect("unstable group", "'billing' does not become stable");
  client("app-5").rebalances["billing"].completed = 1;
  CHECK(findings().empty());
}

TEST_CASE_FIXTURE(Workload, "a slow disk is not also reported as a slow follower") {
  constexpr Duration second = Duration::from_seconds(1);
  auto& slow = report.slow_requests;
  slow.insert(slow.end(), 3, {.node = 1, .queue = second * 4, .replication = second, .follower = 3});
  expect("slow follower", "1000 ms for broker 3");
  slow.insert(slow.end(), 3, {.node = 3, .disk = second});
  expect("slow disk", "broker 3");
}

TEST_CASE_FIXTURE(Workload, "a broker that its CPU quota throttles is named instead of its disk") {
  constexpr Duration second = Duration::from_seconds(1);
  auto& slow = report.slow_requests;
  slow.insert(slow.end(), 3, {.node = 3, .disk = second});
  slow.insert(slow.end(), 3, {.node = 3, .network = second});
  slow.insert(slow.end(), 3, {.node = 1, .replication = second, .follower = 3});
  report.throttled_brokers.push_back({3, 90});
  expect("cpu limit", "broker 3 is throttled by its CPU quota for up to 90 %");
}

TEST_CASE_FIXTURE(Workload, "a hot partition is named with its writer, unless the others were only cut from the list") {
  std::erase_if(report.partitions, [](const auto& entry) { return entry.first.index != 4; });
  CHECK(findings().empty());
  write("skewed", 4, 1000, 20'000);
  expect("hot partition", "orders-4");
  expect("hot partition", "'skewed'");
}

}  // namespace
}  // namespace highwater::activity
