// Tasks on real threads. A lost wake-up or a deadlock shows as a test that does not end.
#include <doctest/doctest.h>
#include <highwater/runtime.h>

#include <atomic>
#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <thread>
#include <vector>

#include "client/library/loop.h"
#include "client/library/runtime_body.h"

namespace highwater::kafka {
namespace {

class Counter {
 public:
  void add() {
    const std::lock_guard lock(mutex_);
    ++count_;
    changed_.notify_all();
  }
  void wait_for(int count) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return count_ >= count; });
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  int count_ = 0;
};

template <class Work>
Task run_once(const Runtime& runtime, Work work) {
  Task task = runtime.create_task([work] {
    work();
    return Task::until_woken;
  });
  task.wake();
  return task;
}

template <class Condition>
void wait_until(Condition condition) {
  while (!condition()) std::this_thread::yield();
}

bool has_runtime_threads() {
  for (const auto& thread : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    std::ifstream(thread.path() / "comm") >> name;
    if (name.starts_with("hw-")) return true;
  }
  return false;
}

TEST_CASE("wrong options of a runtime are refused") {
  CHECK(Runtime::open({.event_loops = 65}).error().kind == Error::Kind::config);
  CHECK(Runtime::open({.max_threads = 0}).error().kind == Error::Kind::config);
  CHECK(Runtime::open({.active_threads = 3, .max_threads = 2}).error().kind == Error::Kind::config);
}

TEST_CASE("only a service's runtime gives its clients a default client id") {
  const Runtime runtime = *Runtime::open({.event_loops = 1});
  const auto client_id = [&] {
    client::ClusterOptions options;
    options.channel.client_id.clear();
    return (*Loop::attach(options, &runtime))->cluster().options().channel.client_id;
  };
  CHECK(client_id().empty());
  RuntimeBody::of(runtime)->names_clients = true;
  CHECK_FALSE(client_id().empty());
}

TEST_CASE("every wake is followed by a step, and steps of one task never overlap") {
  constexpr int wakes = 5000;
  const Runtime runtime = Runtime::open({.active_threads = 4}).value();
  std::atomic<int> offered = 0;
  std::atomic<int> seen = 0;
  int steps = 0;  // not atomic, for ThreadSanitizer
  std::atomic<bool> is_running = false;
  std::atomic<bool> overlapped = false;
  Task task = runtime.create_task([&] {
    if (is_running.exchange(true)) overlapped = true;
    ++steps;
    seen = offered.load();
    is_running = false;
    return Task::until_woken;
  });
  const auto offer = [&offered, wake = task.waker()] {
    for (int i = 0; i < wakes; ++i) {
      ++offered;
      wake();
    }
  };
  {
    const std::jthread other(offer);
    offer();
  }
  wait_until([&] { return seen == 2 * wakes; });
  task.stop();
  CHECK_FALSE(overlapped);
  CHECK(steps <= 2 * wakes);
}

TEST_CASE("a step runs again after the time that it returns") {
  const Runtime runtime = Runtime::open().value();
  Counter steps;
  const auto start = std::chrono::steady_clock::now();
  const Task task = runtime.create_task([&] {
    steps.add();
    return Milliseconds(5);
  });
  task.wake();
  steps.wait_for(5);
  CHECK(std::chrono::steady_clock::now() - start >= Milliseconds(20));
}

TEST_CASE("blocked steps do not stop the others, with a scope or without") {
  for (const bool has_scope : {true, false}) {
    const int count = has_scope ? 100 : 4;
    const Runtime runtime = Runtime::open({.active_threads = 2}).value();
    Counter blocked, released;
    std::vector<Task> tasks;
    tasks.reserve(101);
    for (int i = 0; i < count; ++i) {
      tasks.push_back(run_once(runtime, [&] {
        std::optional<BlockingScope> outer, inner;
        if (has_scope) {
          outer.emplace();
          inner.emplace();
          inner.reset();
        }
        blocked.add();
        released.wait_for(1);
      }));
    }
    blocked.wait_for(count);
    if (has_scope) CHECK(runtime.counters().blocked_threads == 100);
    tasks.push_back(run_once(runtime, [&] { released.add(); }));
    released.wait_for(1);
  }
}

TEST_CASE("stop() in another task's step waits for the running step and destroys it") {
  const Runtime runtime = Runtime::open({.active_threads = 1}).value();
  Counter began, released, stopped;
  bool has_ended = false;
  auto captured = std::make_shared<int>();
  const std::weak_ptr<int> watched = captured;
  Task slow = run_once(runtime, [&, captured = std::move(captured)] {
    const BlockingScope blocking;
    began.add();
    released.wait_for(1);
    has_ended = true;
  });
  began.wait_for(1);
  slow.wake();
  bool was_over = false;
  const Task stopper = run_once(runtime, [&] {
    slow.stop();
    was_over = has_ended && watched.expired();
    stopped.add();
  });
  const Task releaser = run_once(runtime, [&] { released.add(); });
  stopped.wait_for(1);
  CHECK(was_over);
  CHECK(runtime.counters().tasks == 2);
}

TEST_CASE("a step may destroy its task and the last handle, and a waker may outlive both") {
  auto task = std::make_unique<Task>();
  Counter destroyed;
  {
    const Runtime runtime = Runtime::open().value();
    *task = runtime.create_task([&, runtime] {
      task.reset();
      destroyed.add();
      return Task::at_once;
    });
  }
  const std::function<void()> wake = task->waker();
  wake();
  destroyed.wait_for(1);
  wait_until([] { return !has_runtime_threads(); });
  wake();
  CHECK(task == nullptr);
}

TEST_CASE("tasks are created, woken and stopped from several threads") {
  const Runtime runtime = Runtime::open({.active_threads = 3}).value();
  const auto churn = [&runtime] {
    for (int i = 0; i < 500; ++i) {
      int steps = 0;
      const Task task = runtime.create_task([&steps] {
        const BlockingScope blocking;
        return Milliseconds(++steps % 2);
      });
      task.wake();
      if (i % 2 == 0) std::this_thread::yield();
    }
  };
  {
    const std::jthread first(churn), second(churn);
  }
  CHECK(runtime.counters().tasks == 0);
  CHECK(runtime.counters().queued_tasks == 0);
}

}  // namespace
}  // namespace highwater::kafka
