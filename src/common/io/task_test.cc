#include "common/io/task.h"

#include <doctest/doctest.h>

#include <memory>

#include "common/foundation/base/result.h"
#include "common/foundation/base/try.h"

namespace highwater::io {
namespace {

Task<int> twice(Future<int> input) {
  const int value = co_await std::move(input);
  co_return value * 2;
}

Task<void> store(Future<int> input, int& output) {
  const int value = co_await twice(std::move(input));
  output = value;
}

using Number = Result<std::unique_ptr<int>>;

Task<Result<int>> second_of(Future<Number> first, Future<Number> second) {
  HW_CO_TRY(co_await std::move(first));
  HW_CO_ASSIGN(const auto number, co_await std::move(second));
  co_return *number;
}

Task<void> store_result(Task<Result<int>> task, Result<int>& output) { output = co_await std::move(task); }

void run(ReadyQueue& queue) {
  while (!queue.empty()) queue.pop().resume();
}

}  // namespace

TEST_CASE("a completed promise resumes the waiter through the queue") {
  ReadyQueue queue;
  int output = 0;
  TaskGroup group(queue);
  auto [promise, future] = make_future<int>(queue);
  group.spawn(store(std::move(future), output));
  CHECK(group.size() == 1);
  promise.complete(21);
  CHECK(output == 0);
  run(queue);
  CHECK(output == 42);
  CHECK(group.size() == 0);
}

TEST_CASE("HW_CO_TRY and HW_CO_ASSIGN end a coroutine at the first error") {
  const auto outcome = [](Number first, Number second) {
    ReadyQueue queue;
    Result<int> output = failure("unfinished");
    TaskGroup group(queue);
    auto [first_promise, first_future] = make_future<Number>(queue);
    auto [second_promise, second_future] = make_future<Number>(queue);
    group.spawn(store_result(second_of(std::move(first_future), std::move(second_future)), output));
    first_promise.complete(std::move(first));
    run(queue);
    second_promise.complete(std::move(second));
    run(queue);
    return output ? std::to_string(*output) : output.error().text;
  };
  CHECK(outcome(std::make_unique<int>(1), std::make_unique<int>(2)) == "2");
  CHECK(outcome(failure("first"), failure("second")) == "first");
  CHECK(outcome(std::make_unique<int>(1), failure("second")) == "second");
}

TEST_CASE("a group that dies forgets its waiters, before and after completion") {
  for (const bool completed : {false, true}) {
    ReadyQueue queue;
    int output = 0;
    auto [promise, future] = make_future<int>(queue);
    {
      TaskGroup group(queue);
      group.spawn(store(std::move(future), output));
      if (completed) promise.complete(1);
    }
    CHECK(queue.empty());
    if (!completed) promise.complete(1);
    run(queue);
    CHECK(output == 0);
  }
}

TEST_CASE("drained completes when the last task ends") {
  ReadyQueue queue;
  int output = 0;
  TaskGroup group(queue);
  CHECK(group.drained().is_ready());
  auto [promise, future] = make_future<int>(queue);
  group.spawn(store(std::move(future), output));
  Future<Done> drained = group.drained();
  CHECK_FALSE(drained.is_ready());
  promise.complete(1);
  run(queue);
  CHECK(drained.is_ready());
}

}  // namespace highwater::io
