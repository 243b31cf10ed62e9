#include <doctest/doctest.h>

#include <set>

#include "cli/kafka/reassign_partitions/replica_plan.h"

namespace highwater::tools {
namespace {

TEST_CASE("a plan is read from its file and printed as one") {
  const auto file =
      parse_plan(R"({"partitions": [{"topic": "a", "partition": 1, "replicas": [1, 2], "log_dirs": ["any", "/d"]}]})",
                 "plan.json");
  REQUIRE(file.has_value());
  CHECK(file->plan() == ReplicaPlan{{{"a", 1}, {1, 2}}});
  CHECK(file->directories == Directories{{{2, {"a", 1}}, "/d"}});
  CHECK(plan_json(file->plan(), file->directories) ==
        R"({"version":1,"partitions":[{"topic":"a","partition":1,"replicas":[1,2],"log_dirs":["any","/d"]}]})");
}

TEST_CASE("a file that is no plan is refused") {
  for (const char* text : {"", "[]", "{", R"({"version": 2})", R"({"partitions": {}})", R"({"partitions": [1]})",
                           R"({"partitions": [{"topic": "a", "partition": 0}]})",
                           R"({"partitions": [{"topic": "a", "partition": 0, "replicas": [1], "log_dirs": []}]})"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_plan(text, "plan.json").has_value());
  }
}

TEST_CASE("a plan without partitions, without replicas or with one replica twice is refused") {
  for (const char* text : {"{}", R"({"partitions": [{"topic": "a", "partition": 0, "replicas": []}]})",
                           R"({"partitions": [{"topic": "a", "partition": 0, "replicas": [1, 1]}]})"}) {
    CAPTURE(text);
    const auto file = parse_plan(text, "plan.json");
    REQUIRE(file.has_value());
    CHECK_FALSE(check_plan(*file).has_value());
  }
}

TEST_CASE("replicas are spread over racks, and each broker leads as often as the others") {
  const Racks racks = {{1, "a"}, {2, "a"}, {3, "b"}, {4, "b"}};
  Random random(7);
  const auto spread = spread_replicas(racks, 8, 2, random);
  REQUIRE(spread.has_value());
  std::map<NodeId, int> leads;
  for (const Replicas& replicas : *spread) {
    REQUIRE(replicas.size() == 2);
    CHECK(racks.at(replicas[0]) != racks.at(replicas[1]));
    ++leads[replicas[0]];
  }
  for (const auto& [broker, rack] : racks) CHECK(leads[broker] == 2);
  CHECK_FALSE(spread_replicas(racks, 1, 5, random).has_value());
  CHECK_FALSE(spread_replicas({}, 1, 1, random).has_value());
}

}  // namespace
}  // namespace highwater::tools
