// Threads for blocking handlers, started on demand. Thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "common/http/server/reservation.h"

namespace highwater::http {

// Each result adds a thread to a pool for as long as it is held, for a job that waits where no WaitScope can mark it.
// It may outlive the pool, and never blocks.
using SpareThreads = std::function<std::shared_ptr<void>()>;

class ThreadPool {
 public:
  using Job = std::move_only_function<void()>;

  // One user gets `user_percent` of the threads and of the queue.
  ThreadPool(std::size_t threads_max, std::size_t queued_max, std::size_t user_percent = 100);
  ~ThreadPool();

  // Fails with 429 if the user's share is full, and with 503 if the pool is, or after join(). Jobs without a user have
  // no share.
  Result<void, Rejection> submit(Job job, const std::string& user = {});
  // Waits for all submitted jobs.
  void join();
  // Up to WaitScope::per_pool_max of them.
  SpareThreads spare_threads() const;

 private:
  friend class WaitScope;
  struct State;
  std::shared_ptr<State> state_;
};

// Marks a part of a job that waits for a server which other jobs may not need. Meanwhile the job does not count against
// the threads of its pool. It has no effect outside a job, or beyond `per_pool_max`. Scopes do not nest.
class WaitScope {
 public:
  static constexpr std::size_t per_pool_max = 256;

  WaitScope();
  ~WaitScope();
  WaitScope(const WaitScope&) = delete;
  WaitScope& operator=(const WaitScope&) = delete;

 private:
  ThreadPool::State* pool_;
};

}  // namespace highwater::http
