#include "broker/server/network/produce_window.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "broker/server/network/test_stage.h"
#include "common/foundation/base/random.h"

namespace highwater::server {
namespace {

// A producer, its connection and a disk that syncs all started requests at once, in steps of 10 µs.
struct WindowModel {
  // The producer sends when it has fewer than `window` requests in flight, and a pause has passed since the last one.
  std::size_t window = 5;
  std::int64_t pause_min_us = 60;
  std::int64_t pause_max_us = 60;
  std::int64_t turnaround_us = 200;  // from a response to the next request
  std::int64_t sync_us = 1400;
  std::size_t request_bytes = 16'000;

  std::size_t answered = 0;
  std::size_t syncs = 0;
  std::size_t delayed = 0;  // requests that were held
  std::int64_t longest_hold_us = 0;

  void run(std::int64_t ms) {
    answered = syncs = delayed = 0;
    longest_hold_us = 0;
    for (const std::int64_t end = now_us + (ms * 1000); now_us < end;) step();
  }

  void step() {
    now_us += 10;
    const Instant now = Instant{} + Duration::from_us(now_us);
    if (syncing != 0 && now_us >= sync_end_us) {
      if (waiting + in_flight >= window) next_send_us = std::max(next_send_us, now_us + turnaround_us);
      for (; syncing != 0; --syncing, --in_flight, ++answered) machine.note_response(now);
    }
    const bool sends = waiting + in_flight < window && now_us >= next_send_us;
    if (sends) {
      if (waiting++ == 0) waiting_since_us = now_us;
      next_send_us = now_us + random.between(pause_min_us, pause_max_us);
    }
    if (waiting != 0) {
      if (!machine.hold_until(now, {waiting, in_flight, (waiting + in_flight) * request_bytes}).has_value()) {
        longest_hold_us = std::max(longest_hold_us, now_us - waiting_since_us);
        in_flight += std::exchange(waiting, 0);
      } else if (sends) {
        ++delayed;
      }
    }
    if (syncing == 0 && in_flight != 0) {
      syncing = in_flight;
      sync_end_us = now_us + sync_us;
      ++syncs;
    }
  }

  ProduceWindow machine = {};
  Random random{1};
  std::int64_t now_us = 0;
  std::int64_t next_send_us = 0;
  std::int64_t sync_end_us = 0;
  std::int64_t waiting_since_us = 0;
  std::size_t waiting = 0;
  std::size_t in_flight = 0;
  std::size_t syncing = 0;
};

TEST_CASE("a producer that is limited by its window gets one sync for each window") {
  for (std::size_t window = 2; window <= ProduceWindow::requests_max; ++window) {
    CAPTURE(window);
    WindowModel model{.window = window};
    model.run(100);
    model.run(500);
    CHECK(model.answered + window >= model.syncs * window);
    CHECK_MESSAGE(model.answered > window * 500'000 / 2100, "two groups would need 2.8 ms for a window");
  }
}

TEST_CASE("nothing is held for one request in flight, a fast disk, or large or many requests") {
  for (WindowModel model :
       {WindowModel{.window = 1}, WindowModel{.sync_us = 200}, WindowModel{.request_bytes = 1 << 20},
        WindowModel{.window = 64, .pause_min_us = 10, .pause_max_us = 10, .request_bytes = 900}}) {
    model.run(500);
    CHECK(model.answered > 100);
    CHECK(model.delayed == 0);
  }
}

TEST_CASE("a producer that sends at its own pace is hardly ever held") {
  for (const std::int64_t pause_us : {400, 800, 1200, 1600, 3000}) {
    for (const std::int64_t jitter_us : {std::int64_t{0}, pause_us}) {
      CAPTURE(pause_us);
      CAPTURE(jitter_us);
      WindowModel model{.window = 1000,
                        .pause_min_us = pause_us - jitter_us,
                        .pause_max_us = pause_us + jitter_us,
                        .request_bytes = 900};
      model.run(3000);
      model.run(10'000);
      CHECK(model.delayed * 200 < model.answered);
    }
  }
}

TEST_CASE("a producer that slows down to one request at a time waits at most twice, and briefly") {
  WindowModel model;
  model.run(200);
  for (int i = 0; i < 1000 && model.in_flight != model.window; ++i) model.step();
  REQUIRE(model.in_flight == model.window);
  model.window = 1;
  model.run(200);
  CHECK(model.delayed <= 2);
  CHECK(model.longest_hold_us <= ProduceWindow::hold_max.us());
}

TEST_CASE("a request behind one that is stuck is held for a limited time, and not at all if no other can follow") {
  WindowModel model;
  model.run(200);
  const Instant now = Instant{} + Duration::from_us(model.now_us);
  const std::optional<Instant> until = model.machine.hold_until(now, {.waiting = 1, .in_flight = 1});
  REQUIRE(until.has_value());
  CHECK(until.value_or(now) <= now + ProduceWindow::merge_max);
  CHECK_FALSE(model.machine.hold_until(until.value_or(now), {.waiting = 2, .in_flight = 1}).has_value());
  CHECK_FALSE(model.machine.hold_until(now, {.waiting = 1, .may_grow = false}).has_value());
}

// Each request takes until it is released, which is long enough for a slow disk.
void send_windows_of_two(Stage& stage, Client& client) {
  stage.connect(client, "");
  for (int round = 0; round < 8; ++round) {
    stage.send(client, produce(1, "hold-a") + produce(2, "hold-b"));
    stage.doors().release("hold-a");
    stage.release("hold-b");
  }
  stage.doors().events.clear();
  client.received.clear();
}

TEST_CASE("a connection starts a held request with the rest of its window, or soon without it") {
  Stage stage;
  Client client;
  send_windows_of_two(stage, client);
  const std::uint64_t read = stage.program->server->counters().bytes_in;
  stage.TwoMachines::send(client, produce(1, "a"));
  while (stage.program->server->counters().bytes_in == read) stage.run(Duration::from_us(20));
  CHECK(stage.doors().events.empty());
  Correlations expected{1, 2};
  SUBCASE("the rest") { stage.send(client, produce(2, "b")); }
  SUBCASE("another kind of request") { stage.send(client, fetch(2, "b")); }
  SUBCASE("nothing") {
    stage.run(ProduceWindow::hold_max + Duration::from_us(100));
    CHECK(stage.doors().events == Events{"start a", "end a"});
    expected = {1};
  }
  SUBCASE("the end of the connection") {
    client.socket->close();
    expected = {};
  }
  stage.run();
  REQUIRE_FALSE(stage.doors().events.empty());
  CHECK(stage.doors().events.front() == "start a");
  CHECK(client.correlations() == expected);
}

}  // namespace
}  // namespace highwater::server
