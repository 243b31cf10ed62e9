#include "common/io/linux/poller.h"

#include <doctest/doctest.h>
#include <liburing.h>
#include <sys/epoll.h>

#include "common/io/linux/test_support.h"

namespace highwater::io {
namespace {

struct CountingTarget final : EventTarget {
  void on_events(std::uint32_t) override { ++calls; }
  int calls = 0;
};

TEST_CASE("the wait that an io_uring completion interrupts reports it") {
  io_uring ring{};
  if (io_uring_queue_init(2, &ring, 0) != 0) {
    MESSAGE("NOT RUN: io_uring is not allowed here");
    return;
  }
  Poller poller;
  CountingTarget target;
  REQUIRE(poller.add(ring.ring_fd, EPOLLIN, target));
  poller.on_interrupt(target);
  __kernel_timespec delay{.tv_sec = 0, .tv_nsec = 20'000'000};
  io_uring_prep_timeout(io_uring_get_sqe(&ring), &delay, 0, 0);
  REQUIRE(io_uring_submit(&ring) == 1);
  poller.wait(patience);
  CHECK(target.calls == 1);
  io_uring_queue_exit(&ring);
}

}  // namespace
}  // namespace highwater::io
