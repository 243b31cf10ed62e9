#include "broker/machines/group/group_machine.h"

#include <doctest/doctest.h>

#include "broker/machines/group/test_machine.h"

namespace highwater::group {
namespace {

using test::Node;

}  // namespace

TEST_CASE("groups are listed by state and type in any letter case") {
  Node node;
  node.start();
  node.commit({.group = "b", .offset = 1});
  node.commit({.group = "a", .offset = 1});
  node.join("busy");
  CHECK(node.groups() == std::vector<std::string>{"a", "b", "busy"});
  CHECK(node.groups({" EMPTY "}) == std::vector<std::string>{"a", "b"});
  CHECK(node.groups({"preparingrebalance"}) == std::vector<std::string>{"busy"});
  CHECK(node.groups({"Empty", "PreparingRebalance"}).size() == 3);
  CHECK(node.groups({"Stable"}).empty());
  CHECK(node.groups({}, {"Classic"}).size() == 3);
  CHECK(node.groups({}, {"consumer"}).empty());
  CHECK(node.groups({}, {"nonsense"}).empty());
}

TEST_CASE("a group that is not there is Dead to old clients and an error to new ones") {
  Node node;
  node.start();
  const auto old = node.machine.describe("g", 5);
  CHECK(old.group_state == "Dead");
  CHECK(old.error_code == 0);
  const auto modern = node.machine.describe("g", 6);
  CHECK(modern.group_state == "Dead");
  CHECK(modern.error_code == api::wire_code(ErrorCode::group_id_not_found));
  CHECK(modern.error_message == wire::Text("Group g not found."));
}

TEST_CASE("a classic group is no consumer group") {
  Node node;
  node.start();
  node.commit({.offset = 1});
  CHECK(node.machine.describe("g", 6).group_state == "Empty");
  const auto described = node.machine.describe_consumer_group("g");
  CHECK(described.error_code == api::wire_code(ErrorCode::group_id_not_found));
  CHECK(described.error_message == wire::Text("Group g is not a consumer group."));
}

TEST_CASE("only groups without members are deleted") {
  Node node;
  node.start();
  CHECK(node.delete_group("g") == ErrorCode::group_id_not_found);
  node.commit({.offset = 1});
  node.join("busy");
  CHECK(node.delete_group("busy") == ErrorCode::non_empty_group);
  CHECK(node.delete_group("g") == ErrorCode::none);
  CHECK(node.groups() == std::vector<std::string>{"busy"});
  CHECK(Node::loaded(node.log())->committed("alpha", 0) == no_offset);
}

TEST_CASE("an empty group stays while somebody who was given a member id may still come") {
  Node node({.offsets_retention_check_interval = Duration::from_ms(100)});
  node.start();
  CHECK_FALSE(node.ask_to_join("g").empty());
  node.pass(Duration::from_seconds(9));
  CHECK(node.groups() == std::vector<std::string>{"g"});
  node.pass(Duration::from_seconds(2));  // the id is no longer good
  CHECK(node.groups().empty());
}

}  // namespace highwater::group
