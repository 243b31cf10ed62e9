#include "common/io/linux/background.h"

#include <doctest/doctest.h>

#include <latch>
#include <memory>
#include <semaphore>

#include "common/io/linux/test_threads.h"

namespace highwater::io {
namespace {

struct HeldJob final : Job {
  HeldJob(SeenThreads& threads, std::counting_semaphore<>& begun, std::latch& released)
      : seen(threads), started(begun), release(released) {}
  Order order() const override { return Order::shared; }
  void run() override {
    seen.add_this_thread();
    started.release();
    release.wait();
  }
  void finish() override {}

  SeenThreads& seen;
  std::counting_semaphore<>& started;
  std::latch& release;
};

TEST_CASE("the helpers of a burst of reads end, and the next burst gets new ones") {
  SeenThreads seen;
  std::counting_semaphore<> first_started(0), second_started(0);
  std::latch first(1), second(1);
  Inbox inbox;
  Background background(inbox, "hw-files", 1000);
  const auto burst = [&](std::counting_semaphore<>& started, std::latch& release) {
    for (int i = 0; i < 200; ++i) background.submit(std::make_unique<HeldJob>(seen, started, release));
    for (int i = 0; i < 3; ++i) started.acquire();
    CHECK(seen.alive() >= 3);
    release.count_down();
  };
  burst(first_started, first);
  CHECK(seen.shrinks_to(1, [] {}));
  burst(second_started, second);
}

}  // namespace
}  // namespace highwater::io
