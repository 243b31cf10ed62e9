#include "client/library/scheduler.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "common/foundation/base/random.h"

namespace highwater::kafka {
namespace {

using TaskId = Scheduler::TaskId;
using ThreadId = Scheduler::ThreadId;

constexpr Duration ms(std::int64_t count) { return Duration::from_ms(count); }
constexpr Duration hour = Duration::from_seconds(3600);

struct Step {
  enum class Kind : std::uint8_t { computes, blocks, blocks_without_scope };
  Kind kind = Kind::computes;
  Duration takes = {};
  std::optional<Duration> again = {};
};

// Drives a scheduler in virtual time. It acts only when a step ends and at the scheduler's deadlines.
class Simulation {
 public:
  explicit Simulation(Scheduler::Limits limits) : scheduler(limits), limits_(limits) {}

  TaskId add(Step step) {
    const TaskId id = scheduler.add();
    steps[id] = step;
    wake(id);
    return id;
  }
  void add(int count, Step step) {
    for (int i = 0; i < count; ++i) add(step);
  }
  void wake(TaskId id) {
    if (steps.contains(id)) owed[id] = now;
    scheduler.wake(id, now);
    dispatch();
  }
  void remove(TaskId id) {
    scheduler.remove(id);
    steps.erase(id);
    owed.erase(id);
  }

  void run_for(Duration time) {
    const Instant end = now + time;
    for (;;) {
      const Instant step_end = ends_.empty() ? Instant::never() : ends_.begin()->first;
      const Instant next = std::min(step_end, scheduler.next_deadline());
      now = std::clamp(next, now, end);
      if (next > end) return;
      if (next == step_end) {
        finish(ends_.extract(ends_.begin()).mapped());
        continue;
      }
      ++timer_wakes;
      scheduler.find_stalled(now, [this](ThreadId id) { return cpu_time(id); });
      dispatch();
      while (scheduler.next_retired(now)) {
      }
      // A search for stalled steps may have become due, but nothing else.
      scheduler.find_stalled(now, [this](ThreadId id) { return cpu_time(id); });
      dispatch();
      REQUIRE(scheduler.next_deadline() > now);
    }
  }

  Scheduler scheduler;
  Instant now = Instant{} + hour;
  std::map<TaskId, Step> steps;
  std::map<TaskId, Instant> owed;  // a step must start at or after this time
  std::map<TaskId, int> started;
  std::size_t most_threads = 0;
  std::size_t threads_allowed = SIZE_MAX;
  int timer_wakes = 0;

 private:
  struct Running {
    TaskId task;
    Step step;
    Instant since;
  };

  Duration cpu_time(ThreadId id) const {
    const Running& running = running_.at(id);
    return running.step.kind == Step::Kind::computes ? now - running.since : Duration{};
  }
  void dispatch() {
    while (const auto next = scheduler.next_assignment(now)) {
      if (next->is_new_thread && scheduler.threads() > threads_allowed) {
        scheduler.start_failed(next->thread, now);
      } else {
        start(next->task, next->thread);
      }
    }
  }
  void start(TaskId task, ThreadId thread) {
    most_threads = std::max(most_threads, scheduler.threads());
    const Step step = steps.at(task);
    const bool is_due = owed.at(task) <= now && busy_.insert(task).second;
    const bool has_thread = running_.emplace(thread, Running{task, step, now}).second;
    if (!is_due || !has_thread || most_threads > limits_.max_threads) FAIL("task ", task, " must not start");
    owed.erase(task);
    ++started[task];
    ends_.emplace(now + step.takes, thread);
    if (step.kind == Step::Kind::blocks) scheduler.set_phase(thread, Scheduler::Phase::blocked);
  }
  void finish(ThreadId thread) {
    const Running ended = running_.extract(thread).mapped();
    busy_.erase(ended.task);
    if (ended.step.kind == Step::Kind::blocks) scheduler.set_phase(thread, Scheduler::Phase::running);
    const Instant again = ended.step.again ? now + *ended.step.again : Instant::never();
    if (ended.step.again && steps.contains(ended.task)) owed.try_emplace(ended.task, again);
    scheduler.finish(thread, again, now);
    dispatch();
  }

  Scheduler::Limits limits_;
  std::map<ThreadId, Running> running_;
  std::set<TaskId> busy_;
  std::multimap<Instant, ThreadId> ends_;
};

constexpr Scheduler::Limits two_cores{.active_threads = 2, .max_threads = 1024};

TEST_CASE("idle tasks hold no thread and have no deadline") {
  Simulation test(two_cores);
  test.add(2000, {.takes = ms(1)});
  test.run_for(Duration::from_seconds(10));
  CHECK(test.owed.empty());
  CHECK(test.most_threads == 2);
  CHECK(test.scheduler.threads() == 0);
  CHECK(test.scheduler.next_deadline() == Instant::never());
}

TEST_CASE("short waits of many tasks overlap on a bounded number of threads") {
  for (const std::int64_t wait_ms : {1, 10, 90}) {
    Simulation test(two_cores);
    test.add(2000, {.kind = Step::Kind::blocks, .takes = ms(wait_ms)});
    test.run_for(ms(20 + 2000 * wait_ms / 32));
    CHECK(test.owed.empty());
    CHECK(test.most_threads == 2 + Scheduler::short_waits_max);
  }
}

TEST_CASE("a wait that ends within the delay starts no further thread") {
  Simulation test(two_cores);
  test.add(6, {.kind = Step::Kind::blocks, .takes = ms(1)});
  test.run_for(ms(100));
  CHECK(test.owed.empty());
  CHECK(test.most_threads == 2);
}

TEST_CASE("a thousand hung tasks delay another one by half a second, and their threads end afterwards") {
  Simulation test(two_cores);
  test.add(1000, {.kind = Step::Kind::blocks, .takes = Duration::from_seconds(60)});
  const TaskId healthy = test.add({.takes = ms(1), .again = ms(100)});
  test.run_for(ms(500));
  CHECK(test.started[healthy] >= 1);
  test.run_for(Duration::from_seconds(10));
  CHECK(test.started[healthy] >= 99);
  CHECK(test.scheduler.blocked_threads() == 1000);
  test.run_for(Duration::from_seconds(60));
  CHECK(test.scheduler.threads() == 1);
}

TEST_CASE("steps that block without a scope or never end are replaced") {
  for (const Step::Kind kind : {Step::Kind::blocks_without_scope, Step::Kind::computes}) {
    Simulation test(two_cores);
    test.add(4, {.kind = kind, .takes = hour});
    const TaskId healthy = test.add({});
    test.run_for(kind == Step::Kind::computes ? ms(2200) : ms(250));
    CHECK(test.started[healthy] == 1);
  }
}

TEST_CASE("steps that compute for long get no further threads") {
  Simulation test(two_cores);
  test.add(100, {.takes = ms(500)});
  test.run_for(Duration::from_seconds(30));
  CHECK(test.owed.empty());
  CHECK(test.most_threads == 2);
}

TEST_CASE("a task that is always busy takes turns with the others") {
  Simulation test({.active_threads = 1, .max_threads = 1});
  const TaskId first = test.add({.takes = ms(1), .again = ms(0)});
  const TaskId second = test.add({.takes = ms(1), .again = ms(0)});
  test.run_for(ms(99));
  CHECK(test.started[first] == 50);
  CHECK(test.started[second] == 50);
}

TEST_CASE("tasks keep their turn while the system has no thread left") {
  Simulation test(two_cores);
  test.threads_allowed = 0;
  test.add(10, {});
  test.run_for(Duration::from_seconds(1));
  CHECK(test.started.empty());
  CHECK(test.timer_wakes <= 11);
  test.threads_allowed = 1;
  test.run_for(ms(100));
  CHECK(test.owed.empty());
}

TEST_CASE("under random use no wake-up is lost, and no step starts early, twice or after its removal") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const std::size_t active = 1 + random.below(3);
    Simulation test({.active_threads = active, .max_threads = active + random.below(60)});
    const auto random_step = [&] {
      Step step{static_cast<Step::Kind>(random.below(3)), ms(random.between(1, random.below(8) == 0 ? 1500 : 8))};
      if (random.below(3) == 0) step.again = ms(random.between(0, 300));
      return step;
    };
    std::vector<TaskId> ids = {test.add(random_step())};
    for (int i = 0; i < 200; ++i) {
      const TaskId id = ids[random.below(ids.size())];
      const std::uint64_t choice = random.below(20);
      if (choice < 5) ids.push_back(test.add(random_step()));
      if (choice == 5) test.remove(id);
      if (choice == 6) test.threads_allowed = random.below(50);
      if (choice >= 7 && choice < 15) test.wake(id);
      if (choice >= 15) test.run_for(ms(random.between(0, 100)));
    }
    test.threads_allowed = SIZE_MAX;
    for (auto& [id, step] : test.steps) step.again.reset();
    test.run_for(hour);
    CHECK(test.owed.empty());
    CHECK(test.scheduler.tasks() == test.steps.size());
    CHECK(test.scheduler.threads() == 0);
    CHECK(test.scheduler.next_deadline() == Instant::never());
  }
}

}  // namespace
}  // namespace highwater::kafka
