#include "broker/machines/group/test_streams.h"

namespace highwater::group::test {
namespace {

// a has run all twelve tasks when b joins, which is to get partitions 3, 4 and 5 of both subtopologies.
struct ScaleOut {
  explicit ScaleOut(std::int32_t warmups, std::int32_t standbys = 0, std::int16_t version = 1) {
    settings.streams.warmup.replicas = warmups;
    settings.streams.standby_replicas = standbys;
    node->machine.configure(settings);
    create_counting_topics(*node, 6);
    b.version = version;
    run();
  }
  void run() { settle(*node, {&a, &b}); }
  void report_lag(std::int32_t partition, std::int64_t lag) {
    b.offsets[{TaskRole::active, "1", partition}] = 1'000'000 - lag;
    b.end_offsets[{TaskRole::active, "1", partition}] = 1'000'000;
    run();
  }
  std::optional<TaskRole> role_at_b(std::int32_t partition) const {
    return role_in(b.tasks, {TaskRole::active, "1", partition});
  }

  GroupSettings settings = without_delays();
  std::unique_ptr<Coordinator> node = std::make_unique<Coordinator>();
  StreamsClient a = reporting_client("a"), b = reporting_client("b");
};

}  // namespace

TEST_CASE("a stateful task moves when its warm-up task has caught up, and the next one takes its turn") {
  ScaleOut group(2);
  CHECK(group.a.count(TaskRole::active) == 9);
  CHECK(group.b.count(TaskRole::warmup) == 2);
  CHECK(streams_state(*group.node) == "Stable");
  const auto endpoints = *group.b.beat(*group.node).response.partitions_by_user_endpoint;
  CHECK(endpoints.at(1).standby_partitions.at(0).partitions == std::vector{3, 4});
  group.node->written();
  group.report_lag(4, 10'001);
  CHECK(group.node->written().empty());

  group.report_lag(4, 10'000);
  CHECK(group.role_at_b(3) == TaskRole::warmup);
  CHECK(group.role_at_b(4) == TaskRole::active);
  CHECK(group.role_at_b(5) == TaskRole::warmup);
  group.report_lag(3, 0);
  group.report_lag(5, 0);
  CHECK(group.a.tasks.size() == 6);
  CHECK(group.b.tasks.size() == 6);
  CHECK(group.b.count(TaskRole::active) == 6);
}

TEST_CASE("a warm-up task keeps running until its owner has released the active task") {
  ScaleOut group(1);
  group.b.offsets[{TaskRole::active, "1", 3}] = group.b.end_offsets[{TaskRole::active, "1", 3}] = 5;
  for (StreamsClient* client : {&group.b, &group.a, &group.b}) client->beat(*group.node);
  CHECK(group.role_at_b(3) == TaskRole::warmup);
  CHECK(group.b.count(TaskRole::warmup) == 1);
  for (StreamsClient* client : {&group.a, &group.b}) client->beat(*group.node);
  CHECK(group.role_at_b(3) == TaskRole::active);
}

TEST_CASE("tasks move at once without warm-up replicas, or to a client that reports no offsets") {
  CHECK(ScaleOut(0).b.count(TaskRole::active) == 6);
  CHECK(ScaleOut(2, 0, 0).b.count(TaskRole::active) == 6);
}

TEST_CASE("a warm-up task ends when the setting does, or when the owner of its task leaves") {
  ScaleOut group(2);
  group.settings.streams.warmup.replicas = 0;
  SUBCASE("setting") {
    group.node->machine.configure(group.settings);
    group.run();
    CHECK(group.b.count(TaskRole::active) == 6);
  }
  SUBCASE("setting of the next coordinator") {
    group.node = group.node->reloaded();
    group.run();
    CHECK(group.b.count(TaskRole::active) == 6);
  }
  SUBCASE("owner") {
    group.a.epoch = -1;
    group.a.beat(*group.node);
    group.b.beat(*group.node);
    CHECK(group.b.count(TaskRole::active) == 12);
  }
  CHECK(group.b.count(TaskRole::warmup) == 0);
}

TEST_CASE("the next coordinator continues with the same warm-up tasks") {
  ScaleOut group(2);
  group.node = group.node->reloaded();
  group.node->machine.configure(group.settings);
  for (int i = 0; i < 3; ++i) group.a.beat(*group.node);
  group.run();
  CHECK(group.node->written().empty());
  group.report_lag(3, 0);
  CHECK(group.role_at_b(3) == TaskRole::active);
}

TEST_CASE("a warm-up task with an unknown lag delays its move for two offset intervals, a large lag for longer") {
  ScaleOut group(2);
  group.b.offsets[{TaskRole::active, "1", 3}] = 0;
  group.b.end_offsets[{TaskRole::active, "1", 3}] = INT64_MAX;
  group.report_lag(4, 50'000);
  for (int i = 0; i < 4; ++i) {
    CHECK(group.role_at_b(3) == TaskRole::warmup);
    group.node->pass_ms(30'000);
    group.run();
  }
  CHECK(group.role_at_b(3) == TaskRole::active);
  CHECK(group.role_at_b(4) == TaskRole::warmup);
}

TEST_CASE("a task that waits for its move keeps its standby") {
  ScaleOut group(6, 1);
  for (const std::int32_t partition : {3, 4, 5}) group.report_lag(partition, 0);
  REQUIRE(group.b.count(TaskRole::active) == 6);
  group.settings.streams.warmup.replicas = 1;
  group.node->machine.configure(group.settings);
  StreamsClient c = reporting_client("c");
  settle(*group.node, {&c, &group.a, &group.b});
  CHECK(c.count(TaskRole::warmup) == 1);
  CHECK(group.a.count(TaskRole::standby) + group.b.count(TaskRole::standby) + c.count(TaskRole::standby) == 6);
  CHECK(group.a.count(TaskRole::active) + group.b.count(TaskRole::active) + c.count(TaskRole::active) == 12);
}

}  // namespace highwater::group::test
