#include "toolkit/usage/work_problems.h"

#include <doctest/doctest.h>

namespace highwater::usage {
namespace {

namespace health = client::health;

std::vector<Dependent> connectors_that_are(const char* condition, int count) {
  std::vector<Dependent> all;
  for (int index = 0; index < count; ++index)
    all.push_back({.name = "c" + std::to_string(index), .trouble = Trouble{condition, "a\nb", "Restart it"}});
  return all;
}

TEST_CASE("failed work degrades a cluster, and a long list is cut short") {
  health::Health cluster;
  CHECK(add_work_problems(connectors_that_are("failed", 25), {}, cluster).empty());
  CHECK(cluster.status == health::Status::degraded);
  REQUIRE(cluster.problems.size() == 11);
  CHECK(cluster.problems[0].code == "connector_failed");
  CHECK(cluster.problems[0].summary.starts_with("connector c0 has failed: a"));
  CHECK_FALSE(cluster.problems[0].summary.contains('\n'));
  CHECK(cluster.problems[0].remedy == "Restart it");
  CHECK(cluster.problems[0].work == "c0");
  CHECK(cluster.problems.back().count == 15);
}

TEST_CASE("retrying work, gaps and a service without a URL are notes") {
  health::Health cluster;
  CHECK(add_work_problems(connectors_that_are("incomplete", 1), {}, cluster).at(0).ends_with("Restart it"));
  CHECK(add_work_problems(connectors_that_are("retrying", 1), {}, cluster).size() == 1);
  CHECK(add_work_problems({}, UseMap({.cluster = {.topics = {"connect-configs"}}}).gaps(), cluster).size() == 1);
  CHECK(cluster.status == health::Status::healthy);
  CHECK(cluster.skipped.contains("connect"));
}

TEST_CASE("unchecked owners are notes and a skipped check, and a long list does not hide a service") {
  const Trouble warning{"unchecked", "No ACL", "Hand it over"};
  std::vector<Dependent> all(12, {.name = "c", .warning = warning});
  all.push_back({.kind = Kind::service, .name = "SQL", .warning = warning});
  health::Health cluster;
  const std::vector<std::string> notes = add_work_problems(all, {}, cluster);
  REQUIRE(notes.size() == 12);
  CHECK(notes[0] ==
        "The permissions of the owner of connector c are not checked, so it keeps running if its owner loses a "
        "permission. No ACL. Hand it over");
  CHECK(notes[10].starts_with("SQL cannot check owners"));
  CHECK(notes[11] == "The same applies to 2 more.");
  CHECK(cluster.status == health::Status::healthy);
  CHECK(cluster.skipped.contains("owners"));
}

}  // namespace
}  // namespace highwater::usage
