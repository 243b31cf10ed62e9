// Shares the CaptureEnds of one run of a task between its runner, its producer and the worker's CaptureReporter, and
// lists the ends of its topics in the background. Thread-safe.
#pragma once

#include <highwater/runtime.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>

#include "common/foundation/base/mutex.h"
#include "connect/runtime/tasks/capture_ends.h"

namespace highwater::connect {

class EndsTracker {
 public:
  struct Wakers {
    std::function<void()> task;    // it should poll
    std::function<void()> reader;  // a boundary with news is stated
  };
  // `client` has the settings of the task's producer.
  EndsTracker(kafka::Config client, const kafka::Runtime& runtime, Wakers wakers);

  void update(const auto& change) {
    MutexLock lock(mutex_);
    const std::int64_t news = ends_.version().news;
    const bool needed_listing = ends_.needs_listing();
    change(ends_);
    const bool has_news = ends_.version().news != news;
    const bool needs_listing = ends_.needs_listing() && !needed_listing;
    lock.unlock();
    if (has_news) wakers_.reader();
    if (needs_listing) task_.wake();
  }
  CaptureEnds::Ticket on_sending(std::string_view topic);
  std::int64_t open_span() const;
  // The task has ended. Its last statement stays.
  void close() { is_closed_ = true; }

  CaptureEnds::Version version() const;
  // A status topic exists. From now on, it also looks for records of other writers, and for topics that were created
  // again.
  void on_reader();
  bool is_read() const { return is_read_; }
  std::optional<CaptureEnds::Stated> stated() const;
  SharedDefinitions definitions() const;
  // Asks the task to find out the present position of its database. Returns the number of the request.
  std::int64_t request();
  std::int64_t requests() const { return requests_; }

 private:
  kafka::Milliseconds step();
  bool list(const std::set<std::string>& topics);

  const kafka::Config client_;
  const kafka::Runtime runtime_;
  const Wakers wakers_;
  std::atomic<bool> is_closed_ = false;
  std::atomic<bool> is_read_ = false;
  std::atomic<std::int64_t> requests_ = 0;
  mutable Mutex mutex_;
  CaptureEnds ends_ HW_GUARDED_BY(mutex_);
  // Only for the task. Times are monotonic_ms().
  std::optional<kafka::Admin> admin_;
  std::int64_t rest_ends_ms_ = 0;
  std::int64_t check_due_ms_ = 0;
  kafka::Task task_;
};

}  // namespace highwater::connect
