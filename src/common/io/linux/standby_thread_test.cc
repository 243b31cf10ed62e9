#include "common/io/linux/standby_thread.h"

#include <doctest/doctest.h>

#include <latch>

#include "common/io/linux/poller.h"

namespace highwater::io {
namespace {

TEST_CASE("the loop turns during each call that blocks, and then returns to its own thread") {
  Poller poller;
  Inbox inbox;
  REQUIRE(inbox.attach(poller));
  StandbyThread standby(inbox, [&] {
    poller.wait(inbox.prepare_sleep() ? Duration{-1} : Duration{0});
    inbox.run();
  });
  int state_of_loop = 0;  // unguarded, so that TSan checks both handovers
  for (int round = 1; round <= 3; ++round) {
    std::latch turned(1);
    CallJob<Done> blocks(
        [&turned] {
          turned.wait();
          return Done{};
        },
        {});
    ++state_of_loop;
    inbox.post([&] {
      CHECK_FALSE(standby.run_outside_loop(blocks));
      turned.count_down();
      ++state_of_loop;
    });
    CHECK(standby.run_outside_loop(blocks));
    CHECK(state_of_loop == 2 * round);
  }
}

}  // namespace
}  // namespace highwater::io
