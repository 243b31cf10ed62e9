// Tries several equivalent servers or addresses so that a silent one costs only a short delay (RFC 8305).
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <utility>

#include "common/foundation/base/check.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::io {

template <class Outcome>
struct StaggeredAttempts {
  std::size_t count = 0;  // at least 1
  Duration delay;
  std::function<Task<Outcome>(std::size_t index)> start;
  bool (*is_final)(const Outcome&) = nullptr;
};

namespace detail {

template <class Outcome>
struct AttemptRace {
  bool (*is_final)(const Outcome&);
  std::optional<Outcome> outcome;
  Promise<Done> changed;

  bool is_over() const { return outcome.has_value() && is_final(*outcome); }
  Task<void> enter(Task<Outcome> attempt) {
    Outcome result = co_await std::move(attempt);
    if (!is_over()) outcome = std::move(result);
    if (changed.pending()) changed.complete({});
  }
  Task<void> wake_after(Future<Done> delay) {
    co_await std::move(delay);
    if (changed.pending()) changed.complete({});
  }
};

}  // namespace detail

// The next attempt starts when one fails or after the delay, while earlier ones continue. Returns the first final
// outcome and cancels the other attempts; without one, the outcome that came last.
template <class Outcome>
Task<Outcome> run_staggered(Reactor& reactor, StaggeredAttempts<Outcome> plan) {
  HW_CHECK(plan.count > 0);
  detail::AttemptRace<Outcome> race{plan.is_final};
  TaskGroup attempts(reactor.ready());
  for (std::size_t next = 0; !race.is_over() && (next < plan.count || attempts.size() > 0);) {
    auto [promise, changed] = reactor.make_future<Done>();
    race.changed = std::move(promise);
    if (next < plan.count) attempts.spawn(race.enter(plan.start(next++)));
    TaskGroup timer(reactor.ready());
    if (next < plan.count) timer.spawn(race.wake_after(reactor.sleep_until(reactor.now() + plan.delay)));
    co_await std::move(changed);
  }
  co_return std::move(*race.outcome);
}

}  // namespace highwater::io
