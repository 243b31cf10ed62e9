#include "common/io/linux/identity/blocking_worker.h"

#include <doctest/doctest.h>

#include <vector>

#include "common/io/linux/linux_reactor.h"

namespace highwater::io {
namespace {

Task<void> collect(Task<int> task, std::vector<int>& results) {
  const int result = co_await std::move(task);
  results.push_back(result);
}

TEST_CASE("jobs of a blocking worker may lose their waiters and their reactor") {
  std::atomic<bool> running = false;
  std::atomic<bool> released = false;
  int runs = 0;
  const auto job = [&] {
    running = true;
    running.notify_one();
    released.wait(false);
    return ++runs;
  };
  std::vector<int> results;
  BlockingWorker worker("test");
  {
    const auto doomed = make_linux_reactor({}).value();
    TaskGroup abandoned(doomed->ready());
    for (int i = 0; i < 5; ++i) abandoned.spawn(collect(worker.call<int>(*doomed, job), results));
    running.wait(false);
  }
  released = true;
  released.notify_one();

  const auto reactor = make_linux_reactor({}).value();
  TaskGroup tasks(reactor->ready());
  for (int i = 0; i < 2; ++i) tasks.spawn(collect(worker.call<int>(*reactor, job), results));
  REQUIRE(reactor->run_until([&] { return tasks.size() == 0; }, Duration::from_seconds(120)));
  CHECK(results == std::vector{2, 3});  // of the abandoned jobs only the running one finished
}

}  // namespace
}  // namespace highwater::io
