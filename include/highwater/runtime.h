// Threads that many clients share: a few event loops, one resolver, and a bounded pool for tasks.
//
//   auto runtime = kafka::Runtime::open();
//   auto consumer = kafka::Consumer::open(config, *runtime);
//   kafka::Task task = runtime->create_task([&] {
//     auto records = consumer->poll(kafka::Milliseconds(0));
//     if (!records || records->empty()) return kafka::Task::until_woken;
//     for (const kafka::Received& record : *records) store(record);
//     return kafka::Task::at_once;
//   });
//   consumer->on_ready(task.waker());
//
// Clients with the same cluster and credentials share what they know of brokers and leaders, and take turns on their
// connections, so that none waits behind another. Callbacks that run "on the client's thread" run on a shared event
// loop, and must not call a function that waits, of any client of the runtime.
#pragma once

#include <highwater/client.h>

#include <cstddef>
#include <functional>
#include <memory>

namespace highwater::kafka {

class RuntimeBody;
class TaskBody;

// Work that holds a thread of the pool only while it has something to do. Thread-safe.
class Task {
 public:
  // Does a bounded amount of work, and returns the time after which it runs again without a wake(). Calls never
  // overlap, but may come from different threads. It must not throw.
  using Step = std::function<Milliseconds()>;
  static constexpr Milliseconds at_once{0};  // after the other tasks that are waiting for a thread
  static constexpr Milliseconds until_woken = Milliseconds::max();

  // An empty task, on which all calls do nothing.
  Task();
  Task(Task&&) noexcept;
  Task& operator=(Task&&) noexcept;
  // As stop().
  ~Task();

  // Makes the step run soon. During a step, it makes another one follow. Never waits.
  void wake() const;
  // Calls wake(). It may outlive the task.
  std::function<void()> waker() const;
  // No step starts after this. Waits for a running step, unless it is called from that step; so two steps must not
  // stop each other. Destroys the step.
  void stop();

 private:
  friend class Runtime;
  explicit Task(std::shared_ptr<TaskBody> body);
  std::shared_ptr<TaskBody> body_;
};

// Marks a part of a step that may wait for long, such as a call into a blocking library. Meanwhile the pool may start
// another thread, so that other tasks go on. The clients mark their own waits. It has no effect outside a step.
class BlockingScope {
 public:
  BlockingScope();
  ~BlockingScope();
  BlockingScope(const BlockingScope&) = delete;
  BlockingScope& operator=(const BlockingScope&) = delete;
};

struct RuntimeOptions {
  std::size_t event_loops = 0;     // 0: one per core, at most 8
  std::size_t active_threads = 0;  // steps that run at once outside a BlockingScope; 0: one per core, at least 2
  std::size_t max_threads = 1024;  // of the pool, with the blocked ones. Threads start on demand and end when idle
};

struct RuntimeCounters {
  std::size_t clients = 0;
  std::size_t tasks = 0;
  std::size_t queued_tasks = 0;     // waiting for a thread
  std::size_t threads = 0;          // of the pool
  std::size_t blocked_threads = 0;  // in a BlockingScope, or found to wait without one
};

// A shared handle: the threads end with the last copy, client and task. Thread-safe.
class Runtime {
 public:
  static Result<Runtime> open(const RuntimeOptions& options = {});

  // The step first runs after Task::wake().
  Task create_task(Task::Step step) const;
  RuntimeCounters counters() const;

 private:
  friend class RuntimeBody;
  explicit Runtime(std::shared_ptr<RuntimeBody> body);
  std::shared_ptr<RuntimeBody> body_;
};

}  // namespace highwater::kafka
