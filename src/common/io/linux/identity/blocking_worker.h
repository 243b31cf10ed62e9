// A thread for calls that block, such as requests to a KDC, so that they hold up neither a reactor nor its worker. Any
// core may use it. Jobs run one at a time, in order; the thread starts with the first one.
#pragma once

#include <pthread.h>

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "common/io/reactor.h"

namespace highwater::io {

class BlockingWorker {
 public:
  using Work = std::move_only_function<void()>;

  // `name` is what the operating system shows: at most 15 characters.
  explicit BlockingWorker(const char* name) : name_(name) {}
  // Drops queued jobs and waits for the running one. Nobody may still await a job.
  ~BlockingWorker();
  BlockingWorker(const BlockingWorker&) = delete;
  BlockingWorker& operator=(const BlockingWorker&) = delete;

  // Returns the result of `work`. Destroying the task removes a queued job, so the queue is as long as there are
  // waiters. A running job goes on: it must own what it uses, or use only what outlives the worker.
  template <class T>
  Task<T> call(Reactor& reactor, std::move_only_function<T()> work) {
    auto result = std::make_shared<std::optional<T>>();
    Work job = [result, work = std::move(work)]() mutable { result->emplace(work()); };
    co_await run(reactor, std::move(job));
    co_return std::move(**result);
  }
  // The same without a result.
  Task<void> run(Reactor& reactor, Work work);
  // A job that nobody awaits. The caller bounds their number.
  void submit(Work work) { enqueue(std::move(work)); }
  // Completes after all jobs that were queued before.
  Task<void> flush(Reactor& reactor) {
    return run(reactor, [] {});
  }

  // Set by the destructor, for long jobs to poll.
  const std::atomic<bool>& stopping() const { return stopping_; }

 private:
  struct Waiter;

  std::uint64_t enqueue(Work work);
  bool start_thread();
  void loop();

  const char* name_;
  std::recursive_mutex mutex_;  // recursive for jobs that run inside enqueue()
  std::condition_variable_any changed_;
  std::map<std::uint64_t, Work> queue_;
  std::uint64_t last_job_ = 0;
  std::optional<pthread_t> thread_;
  std::atomic<bool> stopping_ = false;
};

}  // namespace highwater::io
