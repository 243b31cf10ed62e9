#include "streams/state/indexes.h"

#include <doctest/doctest.h>
#include <highwater/streams/serdes.h>

#include <algorithm>
#include <map>
#include <memory>
#include <random>
#include <utility>

#include "streams/state/page_cache.h"
#include "streams/state/snapshots.h"
#include "streams/state/test_storage.h"

namespace highwater::streams {
namespace {

using TextEntries = std::vector<std::pair<std::string, std::string>>;

// By the first digit of the value. It leaves out those with a 9.
IndexOrder by_first_digit() {
  const auto place = [](const EntryView& entry, std::string& out) {
    out += entry.value[0];
    return entry.value[0] != '9';
  };
  return {"digit", [place](const Format& /*format*/) { return place; }};
}

// A store changes at random, and is read at its stops through an index and through the page cache.
class IndexHistory {
 public:
  explicit IndexHistory(unsigned seed) : random_(seed), keys_(seed % 2 == 0 ? 30 : 3'000) {
    for (unsigned i = 0; i < keys_; ++i) change();
  }

  void run() {
    for (int step = 0; step < 1'000; ++step) {
      const auto choice = random_() % 100;
      if (choice < 65) {
        change();
      } else if (choice < 73) {
        mark();
      } else if (choice < 85) {
        store_->fill_indexes();
      } else if (choice < 92) {
        maintain();
      } else if (!stops_.empty()) {
        read();
      }
    }
    CHECK(!error_);
  }

  int indexed_reads = 0;
  int cached_pages = 0;

 private:
  static StoreDefinition indexed_texts() {
    const auto append = [](const void* key, std::string& out) { out += *static_cast<const std::string*>(key); };
    StoreDefinition definition{
        .name = "texts", .format = Serdes<std::string, std::string>().over(), .order = KeyOrder{"plain", append}};
    definition.indexes = std::make_shared<IndexList>();
    definition.indexes->set({by_first_digit()});
    return definition;
  }

  void change() {
    const std::string key = std::to_string(10'000 + (random_() % keys_));
    const std::string value = std::to_string(random_() % 1'000);
    const NullableBytes bytes = random_() % 4 == 0 ? NullableBytes() : value;
    present_[key] = value;
    if (!bytes) present_.erase(key);
    const auto how = random_() % 3;
    if (how == 0) return store_->put(key, {}, bytes, 1);
    if (how == 1) return store_->put_pending(key, {}, bytes, 1);
    Cell& cell = store_->modify(key, {});
    *static_cast<std::string*>(store_->object(cell)) = value;
    cell.exists = bytes.has_value();
  }

  void mark() {
    store_->mark_cut(++cut_);
    stops_[cut_] = {present_.begin(), present_.end()};
    if (stops_.size() > 3) stops_.erase(stops_.begin());
    NeededStops needed{cut_};
    for (const auto& [stop, entries] : stops_) needed.leased.insert(stop);
    store_->trim_snapshots(needed, now_ += 1'000);
  }

  void maintain() {
    const auto choice = random_() % 20;
    if (choice == 0) return definition_.indexes->set({});
    if (choice < 4) return definition_.indexes->set({by_first_digit()});
    if (choice < 7) return store_->spill_snapshots();
    store_->take_pending([](std::string_view, Cell&) {});
    store_->log_changes([](std::string_view, NullableBytes) {});
    store_->set_offset(store_->offset() + 1'000'000);
    store_->save();
    if (choice < 19) return store_->evict();
    store_ = std::make_unique<Store>(definition_, &storage_, error_);
    stops_.clear();
  }

  TextEntries entries_at(Cursor cursor) {
    TextEntries found;
    for (EntryPage copied; !cursor.is_done;) {
      const PagePtr kept = store_->read_page(cursor, {pages_, now_}, copied);
      const EntryPage& page = kept ? *kept : copied;
      cached_pages += kept ? 1 : 0;
      for (std::size_t i = 0; i < page.size(); ++i) found.emplace_back(page[i].key, page[i].value);
    }
    return found;
  }

  void read() {
    auto [stop, expected] = *std::next(stops_.begin(), static_cast<std::ptrdiff_t>(random_() % stops_.size()));
    REQUIRE((entries_at({.stop = stop}) == expected));
    REQUIRE((entries_at({}) == TextEntries(present_.begin(), present_.end())));
    if (!store_->has_index("digit", stop)) return;
    ++indexed_reads;
    const Cursor cursor{.from = "3", .descends = random_() % 2 == 0, .stop = stop, .index = "digit"};
    const auto digit = [](const auto& entry) { return entry.second[0]; };
    std::erase_if(expected, [&](const auto& entry) { return digit(entry) < '3' || digit(entry) == '9'; });
    std::ranges::sort(expected, {}, [&](const auto& entry) { return std::pair(digit(entry), entry.first); });
    if (cursor.descends) std::ranges::reverse(expected);
    REQUIRE((entries_at(cursor) == expected));
  }

  std::mt19937 random_;
  unsigned keys_;
  StoreDefinition definition_ = indexed_texts();
  MemoryStorage storage_;
  std::optional<Error> error_;
  std::shared_ptr<PageCache> pages_ = std::make_shared<PageCache>(48 << 10);
  std::unique_ptr<Store> store_ = std::make_unique<Store>(definition_, &storage_, error_);
  std::map<std::string, std::string> present_;
  std::map<std::int64_t, TextEntries> stops_;
  std::int64_t cut_ = 0;
  std::int64_t now_ = 0;
};

TEST_CASE("an index and the page cache have the entries that the store had at each stop") {
  int indexed_reads = 0, cached_pages = 0;
  for (unsigned seed = 0; seed < 10; ++seed) {
    CAPTURE(seed);
    IndexHistory history(seed);
    history.run();
    indexed_reads += history.indexed_reads;
    cached_pages += history.cached_pages;
  }
  CHECK(indexed_reads > 100);
  CHECK(cached_pages > 100);
}

}  // namespace
}  // namespace highwater::streams
