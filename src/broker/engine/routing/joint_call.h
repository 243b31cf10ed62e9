// One request to several cores with one answer: the core that finishes last sends the results of all. So the caller is
// woken once, however many cores take part.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/engine/routing/cores.h"
#include "common/io/task.h"

namespace highwater::engine {

template <class R>
struct CoreWork {
  CoreIndex core = 0;
  io::TaskGroup* tasks = nullptr;  // of that core; waits for the reply there
  std::move_only_function<void(Reply<R>)> work;
};

namespace detail {

// Each core writes only its own result, and the first one `reply`. Both precede its decrement of `unfinished`.
template <class R>
struct JointCall {
  JointCall(std::size_t count, std::size_t remote) : results(count), unfinished(remote) {}

  std::vector<R> results;
  std::atomic<std::size_t> unfinished;
  std::optional<Reply<std::vector<R>>> reply;
};

template <class R>
io::Task<void> add_result(std::shared_ptr<JointCall<R>> call, std::size_t place, io::Future<R> result) {
  auto value = co_await std::move(result);
  call->results[place] = std::move(value);
  if (call->unfinished.fetch_sub(1, std::memory_order_acq_rel) == 1) call->reply->complete(std::move(call->results));
}

// On the core of `part`.
template <class R>
void take_part(Cores& cores, std::shared_ptr<JointCall<R>> call, std::size_t place, CoreWork<R> part) {
  part.tasks->spawn(add_result(std::move(call), place, cores.call<R>(part.core, part.core, std::move(part.work))));
}

}  // namespace detail

// Result i belongs to part i. No core may have two parts. All are begun before the first suspension, so they keep their
// order with the caller's other calls.
template <class R>
io::Task<std::vector<R>> call_jointly(Cores& cores, CoreIndex from, std::vector<CoreWork<R>> parts) {
  using Results = std::vector<R>;
  std::optional<std::size_t> own;
  for (std::size_t i = 0; i < parts.size(); ++i)
    if (parts[i].core == from) own = i;
  const auto call = std::make_shared<detail::JointCall<R>>(parts.size(), parts.size() - (own.has_value() ? 1 : 0));
  std::optional<io::Future<Results>> remote;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (i == own) continue;
    const CoreIndex core = parts[i].core;
    auto begin = [&cores, call, i, part = std::move(parts[i])]() mutable {
      detail::take_part(cores, call, i, std::move(part));
    };
    if (remote.has_value()) {
      cores.post(core, std::move(begin));
      continue;
    }
    remote = cores.call<Results>(from, core, [call, begin = std::move(begin)](Reply<Results> reply) mutable {
      call->reply.emplace(std::move(reply));
      begin();
    });
  }
  R own_result{};
  if (own.has_value()) {
    auto here = cores.call<R>(from, from, std::move(parts[*own].work));
    own_result = co_await std::move(here);
  }
  Results results(parts.size());
  if (remote.has_value()) results = co_await std::move(*remote);
  if (own.has_value()) results[*own] = std::move(own_result);
  co_return results;
}

}  // namespace highwater::engine
