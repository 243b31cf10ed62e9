#include <doctest/doctest.h>

#include "common/foundation/base/random.h"
#include "connect/runtime/storage/config_state.h"
#include "connect/runtime/storage/offset_file.h"
#include "connect/runtime/storage/offset_store.h"
#include "connect/runtime/storage/status_store.h"

namespace highwater::connect {
namespace {

void apply_all(ConfigState& state, const std::vector<LogRecord>& records) {
  for (const LogRecord& record : records) REQUIRE(state.apply(record.key, record.value, state.offset() + 1));
}

std::vector<LogRecord> task_records(const Properties& config, int count) {
  std::vector<LogRecord> records;
  append_task_records(records, "a-1", config, count, 0);
  return records;
}

TEST_CASE("a connector of an earlier release keeps its former defaults from the moment that it is read") {
  ConfigState state([](const Properties&) { return Properties{{"mode", "old"}, {"k", "unused"}}; });
  std::vector<LogRecord> records{{"connector-a", R"({"properties":{"k":"v"}})"}, connector_record("b", {{"k", "v"}})};
  append_task_records(records, "a", {{"k", "v"}}, 1, 0);
  apply_all(state, records);
  const ConnectorPtr old = state.find("a");
  CHECK(old->config == Properties{{"k", "v"}, {"mode", "old"}});
  CHECK((old->has_former_record && !old->has_current_tasks));
  CHECK(state.find("b")->config == Properties{{"k", "v"}});

  apply_all(state, {connector_record("a", old->config, {}, {old->kept.all, {"mode"}})});
  const ConnectorPtr written = state.find("a");
  CHECK(!written->has_former_record);
  CHECK(kept_settings(written->config, written->kept) == Properties{{"mode", "old"}});
  CHECK(written->shown_config() == Properties{{"k", "v"}});
}

TEST_CASE("tasks count after their commit, in any order with the connector") {
  ConfigState state;
  std::vector<LogRecord> records = task_records({{"k", "v"}, {"task.class", "T"}}, 2);
  apply_all(state, records);
  CHECK(state.connectors().empty());
  apply_all(state, {connector_record("a-1", {{"k", "v"}})});
  CHECK(state.find("a-1")->has_current_tasks);
  records = task_records({{"k", "w"}}, 3);
  apply_all(state, {connector_record("a-1", {{"k", "w"}}), records[0]});
  CHECK(state.find("a-1")->tasks.size() == 2);
  CHECK_FALSE(state.find("a-1")->has_current_tasks);
  apply_all(state, {records.back()});
  CHECK(state.find("a-1")->tasks.empty());
}

TEST_CASE("a deleted connector keeps only the count of its fenced tasks") {
  ConfigState state;
  apply_all(state, {connector_record("a-1", {}), target_record("a-1", TargetState::stopped)});
  apply_all(state, task_records({}, 2));
  apply_all(state, {task_count_record("a-1", 2)});
  CHECK(state.find("a-1")->target == TargetState::stopped);
  apply_all(state, removal_records("a-1", *state.find("a-1")));
  CHECK(state.find("a-1") == nullptr);
  apply_all(state, {connector_record("a-1", {})});
  CHECK(state.find("a-1")->target == TargetState::started);
  CHECK(state.find("a-1")->tasks.empty());
  CHECK(state.find("a-1")->fenced_task_count == 2);
}

TEST_CASE("malformed config records are refused and change nothing") {
  ConfigState state;
  for (const char* key : {"connector-a", "task-a", "task-a-0", "commit-a", "target-state-a", "tasks-fencing-a", "x"})
    for (const char* value : {"", "[", "7", R"({"tasks":-1,"state":"ODD","properties":3,"task-count":1e9})"})
      CHECK_FALSE(state.apply(key, value, 0));
  CHECK(state.apply("commit-a", R"({"tasks":9000000000})", 1));
  CHECK(state.connectors().empty());
}

TEST_CASE("an offset is found and replaced whatever the order of its partition's members") {
  OffsetStore store(make_memory_log(), "offsets");
  REQUIRE(store.start());
  store.log().send({R"(["c",{"b":2,"a":1}])", R"({"at":1})"});
  const std::vector<SourceOffset> next{{Json::object({{"a", 1}, {"b", 2}}), Json::object({{"at", 2}})}};
  CHECK(store.records("c", next)[0].key == R"(["c",{"b":2,"a":1}])");
  REQUIRE(store.write("c", next));
  CHECK(store.read("c")->size() == 1);
  CHECK(store.read("c")->at(partition_id(next[0].partition)).offset == next[0].offset);
}

TEST_CASE("the gaps of a status read back without secrets, and those beyond the maximum are counted") {
  StatusStore store(make_memory_log());
  REQUIRE(store.start());
  Secrets secrets;
  secrets.add("swordfish");
  std::vector<TableGap> gaps(500, {"s.t", std::string(GapList::max_text_bytes - 1, 'x') + "é"});
  gaps.front().reason = "swordfish was refused";
  const JobStatus status{.state = JobState::running, .gaps = GapList(gaps, secrets)};
  store.put({"c", 0}, status);
  CHECK(store.find({"c", 0}) == status);
  CHECK(status.gaps.listed().front().reason == "[hidden] was refused");
  CHECK(status.gaps.listed().size() < 100);
  CHECK(status.gaps.count() == 500);
  CHECK(GapList({}, secrets) == GapList());
}

TEST_CASE("signals wait for their connector in the order of their sending, up to a maximum") {
  StatusStore store(make_memory_log());
  std::vector<std::string> woken;
  REQUIRE(store.start({}, [&](const std::string& connector) { woken.push_back(connector); }));
  const Json body = Json::object({{"type", "log"}});
  for (const char* id : {"z", "a"}) REQUIRE(store.send_signal("c:connector-d", id, body));
  CHECK(woken == std::vector<std::string>(2, "c:connector-d"));
  CHECK_FALSE(store.next_signal("c", {}));
  std::vector<std::string> taken;
  while (const auto signal = store.next_signal("c:connector-d", taken)) taken.push_back(signal->id);
  CHECK(taken == std::vector<std::string>{"z", "a"});
  REQUIRE(store.withdraw_signal("c:connector-d", "z"));
  CHECK_FALSE(store.has_signal("c:connector-d", "z"));
  CHECK(store.has_signal("c:connector-d", "a"));

  for (std::size_t i = 0; i < StatusStore::max_signals; ++i) REQUIRE(store.send_signal("c", std::to_string(i), body));
  CHECK_FALSE(store.send_signal("c", "more", body));
  REQUIRE(store.withdraw_signals("c"));
  CHECK_FALSE(store.send_signal("c", "large", Json::object({{"a", std::string(StatusStore::max_signal_bytes, 'x')}})));
  CHECK_FALSE(store.next_signal("c", {}));
}

TEST_CASE("an offset file reads back, and a damaged one is refused or parsed safely") {
  const OffsetEntries entries{{"key", "value"}, {std::string("\0\xff", 2), ""}};
  const std::string file = format_offset_file(entries);
  CHECK(parse_offset_file(file).value() == entries);
  CHECK(parse_offset_file(format_offset_file({}))->empty());
  for (std::size_t size = 1; size < file.size(); ++size) CHECK_FALSE(parse_offset_file(file.substr(0, size)));
  Random random(29);
  for (int round = 0; round < 2000; ++round) {
    std::string damaged = file;
    damaged[random.below(file.size())] = static_cast<char>(random.next());
    CHECK(parse_offset_file(damaged).value_or(entries).size() <= entries.size());
  }
}

}  // namespace
}  // namespace highwater::connect
