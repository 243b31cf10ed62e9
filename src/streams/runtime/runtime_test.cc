#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <random>
#include <set>
#include <system_error>

#include "common/io/linux/wait.h"
#include "streams/operators/serializer.h"
#include "streams/runtime/assignment.h"
#include "streams/runtime/rocks_storage.h"
#include "streams/runtime/settings.h"
#include "streams/state/store.h"

namespace highwater::streams {
namespace {

using StoreModel = std::map<std::pair<std::string, Slot>, std::string>;

bool has_content(Store& store, const StoreModel& model) {
  std::vector<StoreModel::value_type> all;
  for (Cursor cursor; !cursor.is_done;)
    for (const StoredEntry& entry : store.next_page(cursor))
      all.emplace_back(std::pair(entry.key, entry.slot), entry.value);
  return std::ranges::equal(all, model);
}

void check_key(Store& store, const StoreModel& model, const std::string& key, Slot slot) {
  std::string expected, actual;
  for (auto entry = model.lower_bound({key, {slot.time, 0}}); entry != model.end() && entry->first.first == key;
       ++entry)
    expected += entry->second;
  store.scan_slots(key, slot.time, max_time, [&](Slot, std::int64_t, std::string_view value) { actual += value; });
  REQUIRE(actual == expected);
  const Cell* cell = store.find(key, slot);
  REQUIRE((cell == nullptr ? "" : cell->bytes) == (model.contains({key, slot}) ? model.at({key, slot}) : ""));
}

TEST_CASE("references in the settings are resolved once") {
  setenv("HIGHWATER_TEST_ID", "orders", 1);
  const Config config{{"config.providers", "env"}, {"application.id", "${env:HIGHWATER_TEST_ID}"}};
  const Settings settings = Settings::read(config).value();
  CHECK(settings.application_id == "orders");
  CHECK(!settings.consumer.contains("config.providers"));
}

TEST_CASE("a backlog lengthens only the default commit interval, and stays far below the transaction timeout") {
  const auto interval = [](Config config) {
    config.insert({{"application.id", "a"}, {"processing.guarantee", "exactly_once_v2"}});
    return Settings::read(config).value().backlog_commit_interval_ms;
  };
  CHECK(interval({}) == 1'000);
  CHECK(interval({{"commit.interval.ms", "50"}}) == 50);
  CHECK(interval({{"commit.interval.ms", "5000"}}) == 5'000);
  CHECK(interval({{"transaction.timeout.ms", "2000"}}) == 200);
  CHECK(interval({{"transaction.timeout.ms", "200"}}) == 100);
}

TEST_CASE("a store equals a map through commits, evictions and crashes") {
  std::string folder = std::filesystem::temp_directory_path() / "highwater_store_XXXXXX";
  REQUIRE(::mkdtemp(folder.data()) != nullptr);
  const StoreDefinition definition{.name = "store", .format = raw_format(), .has_slots = true};
  std::vector<std::pair<std::string, std::optional<std::string>>> changelog;
  const auto log = [&](std::string_view key, NullableBytes value) { changelog.emplace_back(key, value); };
  std::mt19937 random(1);
  const auto below = [&](int limit) { return std::uniform_int_distribution(0, limit - 1)(random); };
  StoreModel committed;
  for (int life = 0; life < 8; ++life) {
    const auto storage = DiskStorage::open(folder, life < 6 ? "first" : "second", create_block_cache(1 << 20)).value();
    std::optional<Error> error;
    Store store(definition, storage.get(), error);
    CHECK((store.offset() == 0) == (life == 0 || life == 6));
    for (auto record = changelog.begin() + store.offset(); record != changelog.end(); ++record)
      store.restore(record->first, record->second);
    StoreModel model = committed;
    for (int step = 1; step < 1'500; ++step) {
      std::string key;
      for (int length = below(4); length > 0; --length) key += "\0\1a\xff"[below(4)];
      const Slot slot{below(6), below(2)};
      if (const int action = below(4); action == 0) {
        check_key(store, model, key, slot);
      } else if (action == 1) {
        model.erase({key, slot});
        store.put(key, slot, std::nullopt, 0);
      } else {
        store.put(key, slot, model[{key, slot}] = std::to_string(step), 0);
      }
      if (step % 100 != 0) continue;
      REQUIRE(has_content(store, model));
      store.log_changes(log);
      store.log_progress(log);
      store.set_offset(std::ssize(changelog));
      store.drop_expired();
      committed = model;
      if (step % 400 != 0) continue;
      store.save();
      REQUIRE(storage->flush().has_value());
      store.evict();
    }
    CHECK(!error);
  }
  std::filesystem::remove_all(folder);
}

TEST_CASE("a closed database opens again, and is invalid if its directory is gone") {
  std::string folder = std::filesystem::temp_directory_path() / "highwater_store_XXXXXX";
  REQUIRE(::mkdtemp(folder.data()) != nullptr);
  const StoreDefinition definition{.name = "store", .format = raw_format()};
  const auto storage = DiskStorage::open(folder, "identity", create_block_cache(1 << 20)).value();
  std::optional<Error> error;
  Store written(definition, storage.get(), error);
  written.put("key", {}, "value", 0);
  written.log_changes([](std::string_view, NullableBytes) {});
  written.log_progress([](std::string_view, NullableBytes) {}, "positions");
  written.set_offset(2);
  written.save();
  REQUIRE(storage->flush().has_value());
  storage->close_if_unused();
  CHECK(!storage->is_open());
  Store read(definition, storage.get(), error);
  CHECK(read.inputs() == "positions");
  storage->close_if_unused();
  CHECK(storage->is_open());
  storage->close_if_unused();
  std::filesystem::remove_all(folder);
  CHECK(read.find("key", {}) == nullptr);
  CHECK((error && storage->is_invalid()));
}

TEST_CASE("the space of deleted rows is freed after the compaction interval, however little is written") {
  std::string folder = std::filesystem::temp_directory_path() / "highwater_store_XXXXXX";
  REQUIRE(::mkdtemp(folder.data()) != nullptr);
  auto storage = DiskStorage::open(folder, "identity", create_block_cache(1 << 20), 1'000).value();
  const auto save = [&](std::string_view key, NullableBytes value) {
    storage->stage(key, value);
    REQUIRE(storage->write().has_value());
    REQUIRE(storage->flush().has_value());
  };
  const auto has_large_file = [&] {
    for (const auto& file : std::filesystem::directory_iterator(folder))
      if (std::error_code gone; file.file_size(gone) > 500'000 && !gone) return true;
    return false;
  };
  std::string large(1'000'000, 0);
  std::ranges::generate(large, [random = std::mt19937(1)]() mutable { return static_cast<char>(random()); });
  save("large", large);
  REQUIRE(has_large_file());
  save("large", std::nullopt);
  const Instant deadline = io::deadline_after(std::chrono::minutes(1));
  while (has_large_file() && !io::has_passed(deadline)) {
    save("small", "value");
    io::wait_until(io::deadline_after(std::chrono::milliseconds(100)));
  }
  CHECK(!has_large_file());
  storage.reset();
  std::filesystem::remove_all(folder);
}

TEST_CASE("assignments are complete, balanced and stable, with standbys on other processes") {
  std::mt19937 random(1);
  for (int round = 0; round < 100; ++round) {
    std::vector<TaskId> stateful, stateless;
    for (int partition = 0; partition < round % 23; ++partition)
      (random() % 2 == 0 ? stateful : stateless).push_back({0, partition});
    std::vector<ThreadInfo> threads;
    for (int added = 0; added < 6; ++added) {
      threads.push_back({std::to_string(added / 2), added % 2});
      threads = assign_tasks(threads, stateful, stateless, 1);
      REQUIRE(assign_tasks(threads, stateful, stateless, 1) == threads);
      REQUIRE(decode_threads(encode_threads(threads)) == threads);
      std::set<std::pair<TaskId, std::string>> copies;
      std::set<TaskId> active;
      std::set<std::size_t> loads;
      for (const ThreadInfo& thread : threads) {
        const std::size_t before = active.size();
        for (const auto& [task, affinity] : thread.tasks)
          REQUIRE((copies.emplace(task, thread.process).second &&
                   (affinity == Affinity::standby || active.insert(task).second)));
        loads.insert(active.size() - before);
      }
      REQUIRE(active.size() == stateful.size() + stateless.size());
      REQUIRE(copies.size() == active.size() + (added < 2 ? 0 : stateful.size()));
      REQUIRE(*loads.rbegin() - *loads.begin() <= 1);
    }
  }
}

TEST_CASE("a truncated subscription is refused") {
  const std::string bytes = encode_threads({{"process", 0, "host", {{{1, 2}, Affinity::active}}}});
  for (std::size_t size = 9; size < bytes.size(); ++size) CHECK(!decode_threads(bytes.substr(0, size)));
}

TEST_CASE("a wrong setting is refused with its cause") {
  const std::string cases[][3] = {{"num.stream.thread", "2", "Did you mean num.stream.threads"},
                                  {"num.stream.threads", "0", "from 1 to 1024"},
                                  {"processing.guarantee", "once", "exactly_once_v2"},
                                  {"enable.auto.commit", "true", "remove the setting"},
                                  {"highwater.writers.in", "a,,b", "must list application ids"},
                                  {"application.id", "..", "Set application.id"}};
  for (const auto& [key, value, cause] : cases)
    CHECK(Settings::read({{key, value}, {"application.id", "a"}}).error().text.contains(cause));
}

}  // namespace
}  // namespace highwater::streams
