#include <doctest/doctest.h>

#include "common/protocol/activity/report_json.h"
#include "common/protocol/activity/trim.h"

namespace highwater::activity {

TEST_CASE("an activity report survives its wire format") {
  const auto ms = Duration::from_ms;
  const ClientKey key{"User:ann", "::1", "a\"\n\x1b", true};
  Report report{.window = ms(1234), .has_hidden_names = true};
  Client& client = report.clients[key];
  client = {.software = "kcat 1.7", .is_node = true, .counters = {1, 2, 3, 4, 5, 6, 7, 8, 9}};
  client.requests["Produce"] = 10;
  client.errors["INVALID_RECORD"] = 11;
  client.topics["orders"] = client.partitions[{"orders", 2}] = report.partitions[{"orders", 3}] = {12, 13, 14, 15};
  client.groups["readers"] = {16, 17};
  client.rebalances["readers"] = {18, 19, 20};
  report.slow_requests.push_back(
      {1, {99}, key, "Produce", {"orders", 2}, ms(15), ms(1), ms(2), ms(3), 7, ms(4), ms(5)});
  CHECK(report_from_json(*Json::parse(to_json(report).dump())) == report);
}

TEST_CASE("members of an activity report that are unknown or have a wrong type are ignored") {
  const Report report = report_from_json(
      *Json::parse(R"({"window_ms":-5,"new":1,"partitions":7,"clients":[{"requests":-1,"topics":[1]}]})"));
  Report expected;
  expected.clients[{}];
  CHECK(report == expected);
}

TEST_CASE("trimming keeps the sums, and a quiet client that stands out in one counter") {
  Report report;
  const ClientKey invalid{"User:z", "z", "invalid"}, leaving{"User:z", "z", "leaving"};
  report.clients[invalid].counters.rejected_writes = 1;
  report.clients[leaving].groups["readers"].leaves = 1;
  for (int i = 0; i < 1000; ++i) {
    const std::string number = std::to_string(i);
    Client& client = report.clients[{"User:a", i % 2 == 0 ? "shared" : number, number}];
    client.counters.requests = 100;
    client.topics[number].bytes_in = report.partitions[{"orders", i}].bytes_in = static_cast<std::uint64_t>(i);
  }
  trim(report, 8);
  CHECK(report.clients.size() == 8 + 2 + 1);
  CHECK(report.clients.contains(invalid));
  CHECK(report.clients.contains(leaving));
  const Client& shared = report.clients[{"User:a", "shared", "", true}];
  CHECK(shared.counters.requests == 50'000);
  CHECK(shared.topics.size() == topics_max);
  CHECK(shared.topics.contains("998"));
  Counters sum;
  for (const auto& [key, client] : report.clients) sum += client.counters;
  CHECK(sum.requests == 100'000);
  CHECK(report.partitions.begin()->first.index == 992);
}

}  // namespace highwater::activity
