// The memory that the workers of one or more applications share. While their caches exceed the limit together, each
// worker that uses more than an equal share shrinks its own. Thread-safe.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <functional>
#include <mutex>
#include <set>
#include <utility>

#include "common/foundation/base/reader_share.h"
#include "streams/runtime/rocks_storage.h"

namespace highwater::streams {

class MemoryPool {
 public:
  MemoryPool(std::size_t cache_bytes, std::size_t storage_bytes)
      : limit_(std::max<std::size_t>(cache_bytes, 1 << 20)), block_cache_(create_block_cache(storage_bytes)) {}

  const BlockCache& block_cache() const { return block_cache_; }

  // One worker's use. `wake` is called when the growth of others requires it to shrink.
  class Share {
   public:
    Share(MemoryPool& pool, std::function<void()> wake) : pool_(pool), wake_(std::move(wake)) {
      const std::lock_guard lock(pool_.mutex_);
      pool_.shares_.insert(this);
      ++pool_.users_;
    }
    ~Share() {
      update(0);
      const std::lock_guard lock(pool_.mutex_);
      pool_.shares_.erase(this);
      --pool_.users_;
    }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    void update(std::size_t bytes) {
      const std::size_t before = bytes_.exchange(bytes);
      if ((pool_.used_ += bytes - before) > pool_.limit() && bytes > before) pool_.on_growth(bytes - before);
    }
    std::size_t bytes() const { return bytes_; }
    bool must_shrink() const { return pool_.used_ > pool_.limit() && bytes_ > pool_.limit() / pool_.users_; }

   private:
    friend class MemoryPool;

    MemoryPool& pool_;
    std::function<void()> wake_;
    std::atomic<std::size_t> bytes_ = 0;
  };

 private:
  std::size_t limit() const { return service_gauge().has_reached(MemoryPressure::throttle) ? limit_ / 4 : limit_; }

  // Beyond the limit. It visits all shares, so it waits until enough has accumulated.
  void on_growth(std::size_t bytes) {
    if ((growth_ += bytes) < limit_ / 32) return;
    growth_ = 0;
    const std::lock_guard lock(mutex_);
    for (const Share* share : shares_)
      if (share->must_shrink()) share->wake_();
  }

  std::size_t limit_;
  BlockCache block_cache_;
  std::atomic<std::size_t> used_ = 0;
  std::atomic<std::size_t> users_ = 0;  // the size of shares_
  std::atomic<std::size_t> growth_ = 0;
  std::mutex mutex_;
  std::set<const Share*> shares_;
};

}  // namespace highwater::streams
