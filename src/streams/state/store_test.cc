#include "streams/state/store.h"

#include <doctest/doctest.h>
#include <highwater/streams/serdes.h>

#include <array>
#include <map>
#include <random>
#include <ranges>

#include "streams/state/test_storage.h"

namespace highwater::streams {
namespace {

using Entries = std::map<std::pair<std::string, Slot>, std::string>;

const StoreDefinition texts{.name = "texts", .format = Serdes<std::string, std::string>().over(), .has_slots = true};

std::vector<StoredEntry> read_all(Store& store, Cursor cursor) {
  std::vector<StoredEntry> entries;
  for (; !cursor.is_done; cursor.grow_pages())
    for (StoredEntry& entry : store.next_page(cursor)) entries.push_back(std::move(entry));
  return entries;
}

Entries entries_of(Store& store, std::size_t page_entries) {
  Entries entries;
  for (const StoredEntry& entry : read_all(store, {.page_entries = page_entries}))
    entries[{entry.key, entry.slot}] = entry.value;
  return entries;
}

// Sorts by that many last bytes of a key, of which some keys have the same. With 0, it has no order.
StoreDefinition by_last_bytes(std::size_t count) {
  StoreDefinition definition = texts;
  const auto append = [count](const void* key, std::string& out) {
    const std::string& text = *static_cast<const std::string*>(key);
    out += text.substr(text.size() - count);
  };
  if (count > 0) definition.order = {std::to_string(count), append};
  return definition;
}

TEST_CASE("a store and its changelog equal a map, whatever is cached") {
  for (const unsigned keys : {5U, 300U, 20'000U}) {
    CAPTURE(keys);
    std::mt19937 random(keys);
    std::optional<Error> error;
    MemoryStorage storage;
    Store store(texts, &storage, error);
    Store restored(texts, nullptr, error);
    Entries model;
    const auto commit = [&] {
      store.log_changes([&](std::string_view key, NullableBytes value) { restored.restore(key, value); });
    };
    for (unsigned step = 0; step < 30'000; ++step) {
      const std::string key = std::string(random() % 2 * 30, '\0') + std::to_string(random() % keys);
      const Slot slot{static_cast<std::int64_t>(random() % (keys < 10 ? 40 : 2)), 0};
      const Cell* cell = store.find(key, slot);
      const auto known = model.find({key, slot});
      if (cell == nullptr ? known != model.end() : known == model.end() || cell->bytes != known->second) FAIL(step);
      if (random() % 3 == 0) {
        store.put(key, slot, std::nullopt, 0);
        model.erase({key, slot});
      } else {
        store.put(key, slot, model[{key, slot}] = std::to_string(step), 0);
      }
      if (random() % keys > 0) continue;
      commit();
      store.drop_expired();
      store.save();
      store.evict();
    }
    commit();
    CHECK(entries_of(store, 1) == model);
    CHECK(entries_of(restored, 128) == model);
    CHECK(!error);
  }
}

TEST_CASE("a store reads ranges of its order in both directions, also after conversions that were cut short") {
  std::mt19937 random(1);
  std::optional<Error> error;
  MemoryStorage storage;
  Entries model;
  for (std::int64_t life = 0; life < 60; ++life) {
    CAPTURE(life);
    const std::size_t count = random() % 3;
    const StoreDefinition definition = by_last_bytes(count);
    Store store(definition, &storage, error);
    for (auto steps = random() % 2 == 0 ? random() % 8 : 10'000; steps > 0 && store.is_converting(); --steps)
      store.convert(2'000);
    if (store.is_converting()) continue;
    for (unsigned step = 0; step < 150; ++step) {
      const std::string key = std::string(random() % 2 * 252, '\0') + std::to_string(10 + (random() % 150));
      const Slot slot{static_cast<std::int64_t>(random() % 3), 0};
      REQUIRE((store.find(key, slot) != nullptr) == model.contains({key, slot}));
      const std::string value = std::to_string(random());
      const bool deletes = random() % 3 == 0;
      store.put(key, slot, deletes ? NullableBytes() : value, 0);
      model[{key, slot}] = value;
      if (deletes) model.erase({key, slot});
      const auto has_key = [&](const auto& entry) { return entry.first.first == key; };
      REQUIRE(std::ssize(read_all(store, {.page_entries = 1, .key = key})) == std::ranges::count_if(model, has_key));
    }
    REQUIRE(entries_of(store, 1) == model);
    const auto order_of = [count](const std::string& key) { return count > 0 ? key.substr(key.size() - count) : key; };
    Cursor range{.from = "3", .to = "7", .page_entries = 1 + (random() % 5)};
    const std::vector<StoredEntry> up = read_all(store, range);
    CHECK(std::ssize(up) == std::ranges::count_if(model, [&](const auto& entry) {
            return order_of(entry.first.first) >= "3" && order_of(entry.first.first) < "7";
          }));
    CHECK(std::ranges::is_sorted(up, {}, [&](const StoredEntry& entry) { return order_of(entry.key); }));
    range.descends = true;
    const std::vector<StoredEntry> down = read_all(store, range);
    CHECK(std::ranges::equal(up, down | std::views::reverse, {}, &StoredEntry::value, &StoredEntry::value));
    CHECK(read_all(store, {.descends = true}).size() == model.size());
    store.log_changes([](std::string_view, NullableBytes) {});
    store.save();
  }
  CHECK(!error);
}

TEST_CASE("a key filter has all its keys and few others, and stays within its limit") {
  KeyFilter filter;
  for (int key = 0; key < 50'000; ++key) {
    if (key % 1'000 == 0) filter.reserve(1'000, 200'000);
    filter.add(std::to_string(key));
  }
  std::array<int, 2> found{};
  for (int key = 0; key < 100'000; ++key)
    found[key < 50'000 ? 0 : 1] += filter.may_contain(std::to_string(key)) ? 1 : 0;
  CHECK(found[0] == 50'000);
  CHECK(found[1] < 2'500);
  filter.reserve(1'000'000, 200'000);
  CHECK(filter.bytes() <= 200'000);
}

}  // namespace
}  // namespace highwater::streams
