// A thread with a bounded queue that serves one core's loop: the file thread, the worker. The thread
// starts with the first job. Where the system allows no further one (ulimit -u, pids of a container), the loop does the
// job itself: slower, but done; the next job asks again. Only the loop submits.
// While many jobs wait that only read, as at the start of a node, further threads share them, so that their waits for
// the disk overlap. No job can tell that from call order.
#pragma once

#include <pthread.h>

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "common/io/future.h"
#include "common/io/linux/inbox.h"

namespace highwater::io {

// Made, finished and destroyed on the loop; only run() happens on the thread.
class Job {
 public:
  enum class Order : std::uint8_t {
    exclusive,  // begins after all earlier jobs, and ends before all later ones
    leading,    // ends before all later ones begin
    shared,     // changes nothing, so it may run beside others of its kind
  };
  virtual ~Job() = default;
  virtual Order order() const { return Order::exclusive; }
  virtual void run() = 0;
  virtual void finish() = 0;
};

class Background {
 public:
  // `name` is what the operating system shows for the thread: at most 15 characters.
  Background(Inbox& inbox, const char* name, std::size_t limit) : inbox_(&inbox), name_(name), limit_(limit) {}
  // Runs what is queued to the end, then joins.
  ~Background() { stop(); }
  Background(const Background&) = delete;
  Background& operator=(const Background&) = delete;

  // The queue is at its limit: the caller answers with an error. Stays true at most until the next job is done.
  bool full();
  // New work asks full() first. After stop() the job runs on the spot, and nobody hears of its end.
  void submit(std::unique_ptr<Job> job);
  void stop();
  std::uint64_t submitted() const { return submitted_; }

  // The result of `work`, computed on the thread; `refusal` when the queue is full.
  template <class T>
  Future<T> call(ReadyQueue& queue, std::move_only_function<T()> work, T refusal,
                 Job::Order order = Job::Order::exclusive);

 private:
  bool start_thread();
  static void* enter(void* self);
  void loop();
  void add_helper();
  static void* enter_helper(void* self);
  void help();
  // These need the mutex.
  bool may_begin() const;
  bool needs_help() const;
  void run_next(std::unique_lock<std::mutex>& lock);

  Inbox* inbox_;
  const char* name_;
  std::size_t limit_;
  std::uint64_t submitted_ = 0;
  pthread_t thread_{};
  bool started_ = false;
  std::vector<pthread_t> helpers_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::unique_ptr<Job>> queue_;
  std::condition_variable help_needed_;
  std::size_t running_ = 0;
  bool is_blocked_ = false;  // by a running job that is not shared
  bool stopping_ = false;
};

template <class T>
class CallJob final : public Job {
 public:
  CallJob(std::move_only_function<T()> work, Promise<T> promise, Order order = Order::exclusive)
      : work_(std::move(work)), promise_(std::move(promise)), order_(order) {}
  Order order() const override { return order_; }
  void run() override { result_.emplace(work_()); }
  void finish() override { promise_.complete(std::move(*result_)); }

 private:
  std::move_only_function<T()> work_;
  Promise<T> promise_;
  Order order_;
  std::optional<T> result_;
};

template <class T>
Future<T> Background::call(ReadyQueue& queue, std::move_only_function<T()> work, T refusal, Job::Order order) {
  if (full()) return Future<T>::ready(std::move(refusal));
  auto [promise, future] = make_future<T>(queue);
  submit(std::make_unique<CallJob<T>>(std::move(work), std::move(promise), order));
  return std::move(future);
}

}  // namespace highwater::io
