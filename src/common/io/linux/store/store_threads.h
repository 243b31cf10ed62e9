// The threads that run a blocking object store, and the requests that wait for them. Used on one reactor.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <utility>

#include "common/io/linux/store/store_activity.h"
#include "common/io/object_store.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::io {

class StoreThreads {
 public:
  static constexpr std::size_t requests_max = 10'000;

  // A request fails after `timeout` without progress, with `advice` after the message. `threads` by StoreLane.
  StoreThreads(Reactor& reactor, Duration timeout, const std::string& advice, std::array<std::size_t, 3> threads);
  ~StoreThreads();
  StoreThreads(const StoreThreads&) = delete;
  StoreThreads& operator=(const StoreThreads&) = delete;

  // `work` owns what it uses. `subject` begins the message of a time-out.
  template <class T>
  Future<ObjectResult<T>> call(StoreLane lane, std::string subject, std::move_only_function<ObjectResult<T>()> work) {
    auto [promise, future] = reactor_.make_future<ObjectResult<T>>();
    auto result = std::make_shared<ObjectResult<T>>();
    submit(
        lane, [result, work = std::move(work)]() mutable { *result = work(); },
        [result, subject = std::move(subject), waiter = std::move(promise)](const char* failure) mutable {
          if (failure == nullptr) return waiter.complete(std::move(*result));
          waiter.complete(std::unexpected(ObjectError{.text = subject + failure}));
        });
    return std::move(future);
  }

  // Of the latest call().
  std::uint64_t last_id() const { return last_id_; }
  // Fails that request if it is not complete, and asks its work to end.
  void abandon(std::uint64_t id, const char* reason);

  // Runs and destroys `work` on a thread that the lane has already, however late.
  void clean_up(StoreLane lane, std::move_only_function<void()> work);
  // Cancelled when this is destroyed.
  std::stop_token cancellation() const;
  // Where the work reports its progress.
  std::shared_ptr<StoreActivity> activity() const;

 private:
  struct Shared;
  // Gets null if the work has run.
  using Completion = std::move_only_function<void(const char* failure)>;
  struct Request {
    StoreLane lane;
    Instant deadline;
    Completion complete;
  };

  void submit(StoreLane lane, std::move_only_function<void()> work, Completion complete);
  void finish(std::uint64_t id);
  Task<void> expire();

  Reactor& reactor_;
  const Duration timeout_;
  const std::string timeout_text_;
  std::shared_ptr<Shared> shared_;
  std::map<std::uint64_t, Request> requests_;              // by id
  std::set<std::pair<Instant, std::uint64_t>> deadlines_;  // one for each request
  std::uint64_t last_id_ = 0;
  TaskGroup expiry_;
};

}  // namespace highwater::io
