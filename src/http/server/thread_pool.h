// Threads for blocking handlers, started on demand. Thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "http/server/reservation.h"

namespace highwater::http {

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

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace highwater::http
