#include "streams/state/snapshots.h"

#include <doctest/doctest.h>
#include <highwater/streams/serdes.h>

#include <map>
#include <memory>
#include <random>
#include <tuple>

#include "streams/state/test_storage.h"

namespace highwater::streams {
namespace {

// Keys sort backwards, so that a position is not its key.
StoreDefinition reversed_texts() {
  const auto append = [](const void* key, std::string& out) {
    const std::string& text = *static_cast<const std::string*>(key);
    out.append(text.rbegin(), text.rend());
  };
  return {.name = "texts",
          .format = Serdes<std::string, std::string>().over(),
          .has_slots = true,
          .order = KeyOrder{"reversed", append}};
}

using ReadRow = std::tuple<std::string, Slot, std::int64_t, std::string>;

std::vector<ReadRow> rows_at(Store& store, Cursor cursor) {
  std::vector<ReadRow> rows;
  while (!cursor.is_done)
    for (StoredEntry& it : store.next_page(cursor)) rows.emplace_back(it.key, it.slot, it.timestamp, it.value);
  return rows;
}

void save_all(Store& store) {
  store.take_pending([](std::string_view, Cell&) {});
  store.log_changes([](std::string_view, NullableBytes) {});
  store.drop_expired();
  store.save();
}

// The model of a stop is what the store had at its mark.
class SnapshotHistory {
 public:
  explicit SnapshotHistory(unsigned seed) : random_(seed), keys_(seed % 3 == 0 ? 4 : 120) {
    if (seed % 2 == 0) definition_.retention = 6;
    store_ = std::make_unique<Store>(definition_, &storage_, error_);
  }

  void run() {
    for (int step = 0; step < 1'500; ++step) {
      const auto choice = random_() % 100;
      if (choice < 70) {
        change(*store_);
      } else if (choice < 78) {
        mark(*store_);
      } else if (choice < 84) {
        maintain(*store_);
      } else {
        read(*store_);
      }
    }
    CHECK(!error_);
  }

 private:
  std::string key() { return std::to_string(100 + (random_() % keys_)); }

  void change(Store& store) {
    const Slot slot{(cut_ / 20) + static_cast<std::int64_t>(random_() % 3), 0};
    // Some values are large enough for versions to be thinned.
    const std::string value =
        std::to_string(random_()) + std::string(keys_ < 10 && random_() % 2 == 0 ? 20'000 : 0, 'x');
    const NullableBytes bytes = random_() % 3 == 0 ? NullableBytes() : value;
    const auto how = random_() % 3;
    if (how == 0) return store.put(key(), slot, bytes, ++time_);
    if (how == 1) return store.put_pending(key(), slot, bytes, ++time_);
    Cell& cell = store.modify(key(), slot);
    *static_cast<std::string*>(store.object(cell)) = value;
    cell.exists = bytes.has_value();
    cell.timestamp = ++time_;
  }

  void mark(Store& store) {
    cut_ += static_cast<std::int64_t>(random_() % 4);
    store.mark_cut(cut_);
    model_[cut_] = rows_at(store, {});
    if (random_() % 8 == 0) needed_.leased.insert(cut_);
    if (random_() % 4 == 0) needed_.older.insert(cut_);
    if (random_() % 3 != 0) needed_.shown = cut_;
  }

  void maintain(Store& store) {
    const auto choice = random_() % 40;
    if (choice < 20) {
      if (needed_.leased.size() > random_() % 4) needed_.leased.erase(needed_.leased.begin());
      store.trim_snapshots(needed_, now_ += static_cast<std::int64_t>(random_() % 3'000));
    } else if (choice < 28) {
      store.spill_snapshots();
      REQUIRE(store.snapshot_bytes() == 0);
    } else {
      save_all(store);
      store.evict();
    }
    if (choice == 39) {
      store_ = std::make_unique<Store>(definition_, &storage_, error_);
      model_.clear();
      needed_ = {};
      return;
    }
    for (const std::int64_t stop : needed_.leased) REQUIRE(store.has_snapshot(stop));
    if (needed_.shown != 0) REQUIRE(store.has_snapshot(needed_.shown));
    std::erase_if(model_, [&](const auto& entry) { return !store.has_snapshot(entry.first); });
  }

  void read(Store& store) {
    if (model_.empty()) return;
    const auto& [stop, all] = *std::next(model_.begin(), static_cast<std::ptrdiff_t>(random_() % model_.size()));
    Cursor cursor{.page_entries = 1 + (random_() % 9), .descends = random_() % 2 == 0, .stop = stop};
    std::vector<ReadRow> expected = all;
    if (const auto kind = random_() % 3; kind == 0) {
      cursor.key = key();
      std::erase_if(expected, [&](const ReadRow& row) { return std::get<0>(row) != cursor.key; });
    } else if (kind == 1) {
      cursor.from = "2";
      cursor.to = "7";
      std::erase_if(expected,
                    [](const ReadRow& row) { return std::get<0>(row)[2] < '2' || std::get<0>(row)[2] > '6'; });
    }
    if (cursor.descends) std::ranges::reverse(expected);
    std::vector<ReadRow> in_short_pages;
    const Store::EntryVisitor add = [&](const EntryView& it) {
      in_short_pages.emplace_back(it.key, it.slot, it.timestamp, it.value);
      return in_short_pages.size() % 3 != 0;
    };
    for (Cursor rest = cursor; !rest.is_done;) store.visit_page(rest, add);
    const bool is_equal = rows_at(store, cursor) == expected && in_short_pages == expected;
    REQUIRE(is_equal);
  }

  std::mt19937 random_;
  unsigned keys_;
  StoreDefinition definition_ = reversed_texts();
  MemoryStorage storage_;
  std::optional<Error> error_;
  std::unique_ptr<Store> store_;
  std::map<std::int64_t, std::vector<ReadRow>> model_;
  NeededStops needed_;
  std::int64_t cut_ = 1;
  std::int64_t time_ = 0;
  std::int64_t now_ = 0;
};

TEST_CASE("a store shows at each stop what it had then, through changes, trims, spills and restarts") {
  for (unsigned seed = 0; seed < 12; ++seed) {
    CAPTURE(seed);
    SnapshotHistory(seed).run();
  }
}

TEST_CASE("the snapshots of a hot key stay small under a lease, and an idle store keeps none") {
  const StoreDefinition definition = reversed_texts();
  std::optional<Error> error;
  Store store(definition, nullptr, error);
  store.put("key", {}, "first", 0);
  CHECK(store.snapshot_bytes() == 0);
  // More marks than a cell can tell apart.
  constexpr std::int64_t marks = 70'000;
  store.put("cold", {}, "early", 0);
  for (std::int64_t cut = 1; cut <= marks; ++cut) {
    store.mark_cut(cut);
    store.put("key", {}, std::to_string(cut), cut);
    if (cut % 65'535 == 1) store.put("cold", {}, std::to_string(cut), cut);
    if (cut == 65'536) CHECK(std::get<3>(rows_at(store, {.key = "cold", .stop = cut}).at(0)) == "1");
    if (store.snapshots_due() <= cut) store.trim_snapshots({.shown = cut, .leased = {1}}, cut);
    if (store.snapshot_bytes() > 2 << 20) FAIL(cut);
  }
  CHECK(std::get<3>(rows_at(store, {.key = "key", .stop = 1}).at(0)) == "first");
  store.mark_cut(marks + 1);
  for (int trims = 0; trims < 20 && store.snapshots_due() < max_time; ++trims)
    store.trim_snapshots({.shown = marks + 1, .older = {marks}}, store.snapshots_due());
  CHECK(store.snapshots_due() == max_time);
  CHECK(store.snapshot_bytes() == 0);
  CHECK(store.has_snapshot(marks + 1));
  CHECK(!store.has_snapshot(marks));
  store.restore("ekey" + std::string(slot_bytes, '\0'), std::nullopt);
  CHECK(!store.has_snapshot(marks + 1));
  CHECK(!error);
}

}  // namespace
}  // namespace highwater::streams
