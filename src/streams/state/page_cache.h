// Keeps the pages that scans have read, so that the next scan of unchanged entries reads neither the storage nor the
// scattered rows of the write cache.
#pragma once

#include <absl/container/btree_map.h>

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "common/foundation/base/mutex.h"
#include "streams/state/entry_page.h"

namespace highwater::streams {

using PagePtr = std::shared_ptr<const EntryPage>;

// The pages of all stores of a service. A new page replaces only pages that were not read for a while: otherwise a
// store that does not fit would evict each of its pages before the next scan. Thread-safe.
class PageCache {
 public:
  using Id = std::uint64_t;

  explicit PageCache(std::size_t bytes) : capacity_(bytes) {}

  // Evicts pages if it must. Returns whether a page of this size can be added.
  bool make_room(std::size_t bytes, std::int64_t now_ms);
  Id add(PagePtr page, std::int64_t now_ms);
  // Null if it was evicted.
  PagePtr find(Id id, std::int64_t now_ms);
  void remove(Id id);
  void clear();
  std::size_t bytes() const;

 private:
  struct Entry {
    Id id = 0;
    PagePtr page;
    std::int64_t read_at = 0;
  };

  void erase(std::list<Entry>::iterator entry) HW_REQUIRES(mutex_);

  const std::size_t capacity_;
  mutable Mutex mutex_;
  std::list<Entry> entries_ HW_GUARDED_BY(mutex_);  // read_at does not descend
  std::unordered_map<Id, std::list<Entry>::iterator> by_id_ HW_GUARDED_BY(mutex_);
  std::size_t bytes_ HW_GUARDED_BY(mutex_) = 0;
  Id last_id_ HW_GUARDED_BY(mutex_) = 0;
};

// What a reader brings to use the cache.
struct PageUse {
  std::shared_ptr<PageCache> cache;
  std::int64_t now_ms = 0;
};

// The pages of one store. Each has all present entries after one position and up to another. They do not overlap.
class StorePages {
 public:
  struct Range {
    std::optional<std::string> last;  // nothing for the store's end
    PageCache::Id id = 0;
  };
  using Ranges = absl::btree_map<std::string, Range, std::less<>>;  // by the position before the range

  explicit StorePages(std::shared_ptr<PageCache> shared) : cache(std::move(shared)) {}
  ~StorePages();
  StorePages(const StorePages&) = delete;
  StorePages& operator=(const StorePages&) = delete;

  // The range that has the positions just after this one, or the end.
  Ranges::iterator find_after(std::string_view position);
  // Before an entry changes.
  void forget(std::string_view position);
  void erase(Ranges::iterator range);

  const std::shared_ptr<PageCache> cache;
  Ranges ranges;
};

}  // namespace highwater::streams
