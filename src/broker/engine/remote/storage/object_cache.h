// Parts of remote segments in memory, bounded in bytes together with the loads under way. Concurrent readers of a part
// share one load, which continues if they leave. One reactor only.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/slice.h"
#include "common/foundation/base/time.h"
#include "common/io/object_store.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

struct OpenedManifest;

struct CacheKey {
  TopicPartition partition;
  Uuid segment;
  std::uint64_t part = 0;

  auto operator<=>(const CacheKey&) const = default;
};

struct CachedPart {
  Slice bytes;
  std::shared_ptr<const OpenedManifest> manifest;
  std::uint64_t memory_bytes = 0;
};

class ObjectCache {
 public:
  using Outcome = io::ObjectResult<CachedPart>;
  struct Source {
    std::uint64_t memory_bytes = 0;  // that the load needs
    std::move_only_function<io::Task<Outcome>()> load;
  };

  // A part that nobody has read for `retention` is dropped.
  ObjectCache(io::Reactor& reactor, std::uint64_t budget, Duration retention);

  // Waits for room if loads take half of the budget. A part that exceeds the budget is loaded alone and not kept.
  io::Future<Outcome> get(const CacheKey& key, Source source);
  // Does nothing if loads and unread parts take half of the budget, so that readers do not evict each other's parts.
  void prefetch(const CacheKey& key, Source source);
  // Loads under way still serve those who wait for them.
  void forget(const TopicPartition& partition, const Uuid& segment);

  std::uint64_t cached_bytes() const { return read_.bytes + unread_.bytes; }
  std::uint64_t loading_bytes() const { return loading_bytes_; }
  std::uint64_t hits() const { return hits_; }
  std::uint64_t misses() const { return misses_; }

 private:
  struct Load {
    CacheKey key;
    Source source;
    std::vector<io::Promise<Outcome>> waiters;
  };
  struct Entry {
    CacheKey key;
    CachedPart part;
    Instant used;
    bool was_read = false;
  };
  // Least recently used first.
  struct Entries {
    std::list<Entry> order;
    std::uint64_t bytes = 0;
  };

  io::Task<void> run(std::shared_ptr<Load> load);
  void start_waiting_loads();
  bool unregister(const Load& load);
  void insert(Entry entry);
  void erase(std::list<Entry>::iterator entry);
  void evict();
  io::Task<void> expire();

  io::Reactor& reactor_;
  const std::uint64_t budget_;
  const Duration retention_;
  // A key is in at most one of `entries_` and `loads_`. cached_bytes() + loading_bytes_ <= budget_, unless one load
  // exceeds it.
  std::map<CacheKey, std::list<Entry>::iterator> entries_;
  Entries read_;
  Entries unread_;
  std::map<CacheKey, std::shared_ptr<Load>> loads_;
  std::deque<std::shared_ptr<Load>> waiting_;  // for room
  std::uint64_t loading_bytes_ = 0;
  std::uint64_t hits_ = 0;
  std::uint64_t misses_ = 0;
  bool is_expiring_ = false;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
