#include "connect/connectors/table_copy/copy_machine.h"

#include <doctest/doctest.h>

#include "connect/connectors/table_copy/test_copy.h"

namespace highwater::connect::table_copy::test_copy {
namespace {

const kafka::Partition first_children{children, 0};

struct OneTask {
  // `age_ms` is the time since the source has made the change.
  void send(char operation, std::int64_t id, std::int64_t age_ms, const char* body = "b") {
    world.send({children, operation, id, operation == 'd' ? std::nullopt : std::optional(Row{.body = body}),
                world.now_ms - age_ms});
  }
  void send_orphan(std::int64_t age_ms) { send('u', 1, age_ms, cdc::default_placeholder); }
  // Changes of another row, which the source makes at that time.
  void send_others(int count, std::optional<std::int64_t> changed_ms = std::nullopt) {
    for (int index = 0; index < count; ++index) {
      send('c', 2, changed_ms ? world.now_ms - *changed_ms : 0);
      task.run_for(20'000);
    }
  }

  World world;
  Task task{world, world.partitions()};
};

TEST_CASE_FIXTURE(OneTask, "a missing row waits for as long as the source sends older changes") {
  const std::int64_t changed_ms = world.now_ms - 1000;
  send_orphan(1000);
  send_others(100, changed_ms);
  CHECK(world.failure == "");
  CHECK(world.committed[first_children] == 0);
  CHECK(task.waits_for.contains("missing row"));
  SUBCASE("until its delete comes") {
    send('d', 1, world.now_ms - changed_ms);
    task.run_for(1000);
    CHECK(world.committed[first_children] == 102);
    CHECK(task.waits_for == "");
  }
  SUBCASE("and not once it has caught up") {
    send_others(1);
    CHECK(world.failure == "a missing row");
  }
}

TEST_CASE_FIXTURE(OneTask, "a missing row waits for one timeout if the source is up to date") {
  send_orphan(0);
  task.run_for(29'000);
  CHECK(world.failure == "");
  task.run_for(2000);
  CHECK(world.failure == "a missing row");
}

TEST_CASE_FIXTURE(OneTask, "a missing row waits for 20 timeouts if the source falls silent while it is behind") {
  SUBCASE("its former position") {
    send('d', 1, 0);
    send_orphan(1000);
  }
  SUBCASE("the clock") { send_orphan(60'000); }
  task.run_for(590'000);
  CHECK(world.failure == "");
  task.run_for(20'000);
  CHECK(world.failure == "a missing row");
}

TEST_CASE_FIXTURE(OneTask, "without the source's times, a missing row waits for 20 timeouts while any records come") {
  const auto send_flat = [&](std::int64_t id, const char* body) {
    Record record = record_of({children, 'u', id, Row{.body = body}}, 0);
    record.value = cdc::member_named(record.value, "after");
    world.topics.timestamp_ms = world.now_ms;
    world.topics.append(children, std::move(record));
    task.run_for(20'000);
  };
  send_flat(1, cdc::default_placeholder);
  for (int count = 0; count < 28; ++count) send_flat(2, "b");
  CHECK(world.failure == "");
  for (int count = 0; count < 2; ++count) send_flat(2, "b");
  CHECK(world.failure == "a missing row");
}

TEST_CASE_FIXTURE(OneTask, "a pause of the task does not count as waiting") {
  send_orphan(0);
  task.run_for(1000);
  world.now_ms += 3'600'000;
  task.run_for(20'000);
  CHECK(world.failure == "");
}

TEST_CASE_FIXTURE(OneTask, "a slow write of older changes does not count as waiting") {
  const std::int64_t changed_ms = world.now_ms - 1000;
  send_orphan(1000);
  task.run_for(1000);
  world.write_ms = 40'000;
  send_others(3, changed_ms);
  CHECK(world.failure == "");
}

TEST_CASE_FIXTURE(OneTask, "a table that cannot be committed waits as a missing row does") {
  const std::int64_t changed_ms = world.now_ms - 1000;
  for (int count = 0; count < 100; ++count) {
    REQUIRE(task.machine().wait_for_row(children, "it lacks a value"));
    send_others(1, changed_ms);
  }
  CHECK(task.waits_for.contains("missing row"));
  send_others(1);
  CHECK(task.machine().wait_for_row(children, "it lacks a value").error().text == "it lacks a value");
  CHECK(task.machine().wait_for_row(children, std::nullopt));
  CHECK(task.machine().wait_for_row(children, "another one"));
}

TEST_CASE_FIXTURE(OneTask, "an update without a new row is a bad record, and skipping it leaves a gap") {
  world.tolerates_errors = true;
  send('c', 1, 0);
  world.send({children, 'u', 1, std::nullopt, world.now_ms});
  world.failure_ppm = 1'000'000;
  task.run_for(2000);
  world.failure_ppm = 0;
  task.run_for(1000);
  CHECK(world.copy.tables[children].contains(1));
  CHECK(world.rejections == 1);
  CHECK(world.gaps.at(0).reason.contains("skipped bad records"));
}

TEST_CASE_FIXTURE(OneTask, "rows that reference each other are written together, before any timeout") {
  world.defers_constraints = true;
  for (std::int64_t id = 1; id <= 30; ++id)
    world.send({parents, 'c', id, Row{.body = "b", .parent = 1 + (id % 30)}, world.now_ms});
  task.run_for(3000);
  CHECK(world.copy.tables[parents].size() == 30);
}

// The delete needs the child's update, that needs the insert, and the insert needs the delete.
TEST_CASE_FIXTURE(OneTask, "a changed key of a parent with a second unique index fits no order of writes") {
  const Row parent{.body = "b", .code = 1}, child{.body = "b", .parent = 2};
  world.copy.tables = {{parents, {{1, parent}}}, {children, {{1, {.body = "b", .parent = 1}}}}};
  const Database source{{{parents, {{2, parent}}}, {children, {{1, child}}}}};
  CHECK(!world.copy.can_become(source, {}));
  world.send({parents, 'd', 1, std::nullopt, world.now_ms});
  world.send({parents, 'c', 2, parent, world.now_ms});
  world.send({children, 'u', 1, child, world.now_ms});
  task.run_for(70'000);
  for (const char* words : {"a foreign key", "a unique index", "Drop that index"}) CHECK(world.failure.contains(words));

  world.failure.clear();
  world.constraints.unique_index = false;
  Task(world, world.partitions()).run_for(2000);
  CHECK((world.copy.tables == source.tables));
}

TEST_CASE_FIXTURE(OneTask, "children that come before their parents do not cost a transaction each") {
  for (std::int64_t id = 1; id <= 400; ++id)
    world.send({children, 'c', id, Row{.body = "b", .parent = 1}, world.now_ms});
  task.put(1000);
  CHECK(world.writes < 30);
  CHECK(task.waits_for.contains("a foreign key"));
  world.send({parents, 'c', 1, Row{.body = "b"}, world.now_ms});
  task.run_for(2000);
  CHECK(world.copy.tables[children].size() == 400);
}

TEST_CASE("the format decides what is an envelope") {
  using enum RecordFormat::Envelopes;
  Record named = record_of({children, 'd', 1}, 0), renamed = named;
  renamed.value.schema = named.value.schema.with_name("other");
  const auto removes = [](const Record& record, RecordFormat::Envelopes envelopes) {
    return read_event(record, {.envelopes = envelopes}).value().operation == cdc::Operation::remove;
  };
  CHECK(!removes(named, are_rows));
  CHECK(removes(named, by_name));
  CHECK(!removes(renamed, by_name));
  CHECK(removes(renamed, by_name_or_members));
}

}  // namespace
}  // namespace highwater::connect::table_copy::test_copy
