// Static members (KIP-345) of consumer groups: a process that comes back with its instance id gets its partitions back.
#include <doctest/doctest.h>

#include "broker/machines/group/test_consumers.h"

namespace highwater::group {
namespace {

using test::Beat;
using test::Coordinator;
using test::joining;
using Types = std::vector<int>;

Beat joining_as(std::string instance, std::string member) {
  Beat say = joining(std::move(member));
  say.instance = std::move(instance);
  return say;
}

}  // namespace

TEST_CASE("a static member that left for a while hands its partitions to its next process") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining_as("i", "m1"));
  group.written();
  const auto away = group.beat({.member = "m1", .epoch = static_left_epoch, .instance = "i"});
  CHECK(away.member_epoch == static_left_epoch);
  CHECK(group.written_types() == Types{8});
  CHECK(group.describe().members.size() == 1);

  group.pass_ms(5000);
  const auto back = group.beat(joining_as("i", "m2"));
  CHECK(back.member_epoch == 2);
  CHECK(Coordinator::assigned(back) == group.partitions("one", {0, 1}));
  // The old id ends, the new one takes over, and nobody else notices: no new epoch.
  CHECK(group.written_types() == Types{-8, -7, -5, 5, 7, 8, 8});
  CHECK(group.describe().members.at(0).member_id == "m2");
}

TEST_CASE("an instance id belongs to one process at a time") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining_as("i", "m1"));
  const auto refused = group.beat(joining_as("i", "m2"));
  CHECK(ErrorCode{refused.error_code} == ErrorCode::unreleased_instance_id);
  CHECK(*refused.error_message ==
        "Static member m2 with instance id i cannot join the group because the instance id is owned by m1 member.");
  const auto fenced = group.beat({.member = "m2", .epoch = 2, .instance = "i"});
  CHECK(ErrorCode{fenced.error_code} == ErrorCode::fenced_instance_id);
  CHECK(*fenced.error_message == "Static member m2 with instance id i was fenced by member m1.");
  CHECK(group.error({.member = "m2", .epoch = left_epoch, .instance = "i"}) == ErrorCode::fenced_instance_id);
  const auto unknown = group.beat({.member = "m1", .epoch = static_left_epoch, .instance = "j"});
  CHECK(ErrorCode{unknown.error_code} == ErrorCode::unknown_member_id);
  CHECK(*unknown.error_message == "Instance id j is unknown.");
}

TEST_CASE("a static member that does not come back is forgotten when its session ends") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining_as("i", "m1"));
  group.beat({.member = "m1", .epoch = static_left_epoch, .instance = "i"});
  group.pass_ms(45'000);
  CHECK(group.state() == "Empty");
  CHECK(group.error(joining_as("i", "m2")) == ErrorCode::none);
}

TEST_CASE("a static member may also leave for good") {
  Coordinator group;
  group.set_topic("one", 2);
  group.beat(joining_as("i", "m1"));
  CHECK(group.beat({.member = "m1", .epoch = left_epoch, .instance = "i"}).member_epoch == left_epoch);
  CHECK(group.state() == "Empty");
}

TEST_CASE("a static member that comes back into a full group takes its own place") {
  GroupSettings settings;
  settings.consumer_size_max = 1;
  Coordinator group(settings);
  group.set_topic("one", 2);
  group.beat(joining_as("i", "m1"));
  group.beat({.member = "m1", .epoch = static_left_epoch, .instance = "i"});
  CHECK(group.error(joining("m3")) == ErrorCode::group_max_size_reached);
  CHECK(group.error(joining_as("i", "m2")) == ErrorCode::none);
}

TEST_CASE("static members that come back with another assignor get a new assignment once they are the majority") {
  Coordinator group;
  group.set_topic("one", 3);
  const auto join_with = [&](const std::string& instance, const std::string& assignor) {
    Beat say = joining_as(instance, instance + assignor);
    say.assignor = assignor;
    REQUIRE(group.error(say) == ErrorCode::none);
    group.pass_ms(1000);
  };
  const auto restart = [&](const std::string& instance) {
    group.beat({.member = instance + "uniform", .epoch = static_left_epoch, .instance = instance});
    join_with(instance, "range");
  };
  for (const char* instance : {"a", "b", "c"}) join_with(instance, "uniform");
  const std::int32_t epoch = group.describe().group_epoch;
  restart("a");
  CHECK(group.describe().group_epoch == epoch);
  restart("b");
  CHECK(group.describe().group_epoch == epoch + 1);
  CHECK(group.describe().assignment_epoch == epoch + 1);
  CHECK(group.journal.has("with 'range' assignor"));
  restart("c");
  CHECK(group.describe().group_epoch == epoch + 1);
}

TEST_CASE("a static member that names the default assignor begins no epoch") {
  Coordinator group;
  group.set_topic("one", 1);
  const std::int32_t epoch = group.beat(joining_as("i", "m1")).member_epoch;
  group.beat({.member = "m1", .epoch = static_left_epoch, .instance = "i"});
  Beat say = joining_as("i", "m2");
  say.assignor = "uniform";
  CHECK(group.beat(say).member_epoch == epoch);
  CHECK(group.describe().group_epoch == epoch);
}

TEST_CASE("a member that joins again with another instance id releases the old one") {
  Coordinator group;
  group.set_topic("one", 1);
  group.beat(joining_as("old", "m1"));
  CHECK(group.error(joining_as("new", "m1")) == ErrorCode::none);
  CHECK(group.error(joining_as("old", "m2")) == ErrorCode::none);
  CHECK(group.describe().members.size() == 2);
}

}  // namespace highwater::group
