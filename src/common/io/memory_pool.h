// Admits work by the bytes that it needs, in the order of arrival. Work starts while less than the limit is in use, so
// the pool holds at most the limit plus one item, and an item that exceeds the limit still runs. Whoever holds a lease
// must not wait for another. Not thread-safe: use it on one reactor. It must outlive its leases.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "common/io/future.h"
#include "common/io/ready.h"

namespace highwater::io {

// Of one part of a memory budget.
struct MemoryUse {
  std::size_t bytes = 0;
  std::size_t limit = 0;
  std::uint64_t waits = 0;  // reservations that found the pool full

  MemoryUse& operator+=(const MemoryUse& other) {
    bytes += other.bytes;
    limit += other.limit;
    waits += other.waits;
    return *this;
  }
};

class MemoryPool {
 public:
  class Lease {
   public:
    Lease() = default;
    Lease(Lease&& other) noexcept
        : pool_(std::exchange(other.pool_, nullptr)), bytes_(std::exchange(other.bytes_, 0)) {}
    Lease& operator=(Lease other) noexcept {
      std::swap(pool_, other.pool_);
      std::swap(bytes_, other.bytes_);
      return *this;
    }
    ~Lease() { resize(0); }

    std::size_t bytes() const { return bytes_; }
    // For when the real size is known. Does not wait, even if it grows.
    void resize(std::size_t bytes) {
      if (pool_ == nullptr) return;
      pool_->use_.bytes += bytes - std::exchange(bytes_, bytes);
      pool_->admit_waiters();
    }

   private:
    friend class MemoryPool;
    Lease(MemoryPool& pool, std::size_t bytes) : pool_(&pool), bytes_(bytes) { pool.use_.bytes += bytes; }

    MemoryPool* pool_ = nullptr;
    std::size_t bytes_ = 0;
  };

  MemoryPool(ReadyQueue& queue, std::size_t limit) : queue_(queue), use_{.limit = limit} {}
  MemoryPool(const MemoryPool&) = delete;
  MemoryPool& operator=(const MemoryPool&) = delete;

  // Nothing if reserve() would wait.
  std::optional<Lease> try_reserve(std::size_t bytes) {
    return is_full() ? std::nullopt : std::optional(Lease(*this, bytes));
  }
  // Dropping the future gives up the place in the queue.
  Future<Lease> reserve(std::size_t bytes) {
    if (!is_full()) return Future<Lease>::ready(Lease(*this, bytes));
    ++use_.waits;
    // Waiters that have left must not pile up while the pool stays full.
    if (use_.waits % sweep_interval == 0)
      std::erase_if(waiters_, [](const Waiter& one) { return !one.lease.wanted(); });
    auto [promise, future] = make_future<Lease>(queue_);
    waiters_.push_back({bytes, std::move(promise)});
    return std::move(future);
  }

  bool has_waiters() const { return !waiters_.empty(); }
  const MemoryUse& use() const { return use_; }

 private:
  static constexpr std::uint64_t sweep_interval = 1024;
  struct Waiter {
    std::size_t bytes;
    Promise<Lease> lease;
  };

  bool is_full() const { return use_.bytes != 0 && use_.bytes >= use_.limit; }
  void admit_waiters() {
    while (!waiters_.empty() && !is_full()) {
      Waiter next = std::move(waiters_.front());
      waiters_.pop_front();
      if (next.lease.wanted()) next.lease.complete(Lease(*this, next.bytes));
    }
  }

  ReadyQueue& queue_;
  MemoryUse use_;
  std::deque<Waiter> waiters_;  // empty unless is_full()
};

}  // namespace highwater::io
