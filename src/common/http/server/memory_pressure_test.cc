#include "common/http/server/memory_pressure.h"

#include <doctest/doctest.h>

#include "common/foundation/base/reader_share.h"
#include "common/http/server/test_support.h"

namespace highwater::http {
namespace {

// A process of 12.8 MB, whose large requests have room for 100 KB at a time.
struct StatedMemory {
  explicit StatedMemory(std::int64_t percent) {
    use(percent);
    service_memory = &gauge;
  }
  StatedMemory(const StatedMemory&) = delete;
  StatedMemory& operator=(const StatedMemory&) = delete;
  ~StatedMemory() { service_memory = nullptr; }

  void use(std::int64_t percent) { gauge.record_total(gauge.limit() / 100 * percent); }

  MemoryGauge gauge{12'800'000};
};

// One more connection to the fixture's server.
struct FurtherClient final : StreamListener {
  explicit FurtherClient(SessionFixture& server)
      : source{server.source.peer, &server.scope, this}, session(make_session(server.dispatcher, source, buffers)) {}

  void on_stream_change() override { is_woken = true; }

  // Returns the new output.
  std::string send(std::string_view input = {}) {
    buffers.input.append(input);
    session->process();
    is_woken = false;
    return std::string(std::exchange(buffers.output, {}).view());
  }

  bool is_woken = false;
  RequestSource source;
  SessionBuffers buffers;
  std::unique_ptr<Session> session;
};

constexpr std::size_t large_body_bytes = 70'000;

std::string echo_head(std::size_t bytes) {
  return "POST /echo HTTP/1.1\r\nHost: localhost\r\nContent-Length: " + std::to_string(bytes) + "\r\n\r\n";
}

}  // namespace

TEST_CASE("large bodies take turns while memory is short, and small ones pass them") {
  StatedMemory memory(75);
  SessionFixture server{Limits()};
  FurtherClient first(server), second(server), third(server), small(server);
  const std::string body(large_body_bytes, 'x');
  for (FurtherClient* client : {&first, &second, &third}) CHECK(client->send(echo_head(body.size())).empty());
  CHECK(second.send(body).empty());
  CHECK(second.buffers.input.size() == body.size());
  CHECK(small.send(echo_head(2) + "ab").ends_with("ab"));

  SUBCASE("the next begins when a response has been sent") {
    CHECK(first.send(body).starts_with("HTTP/1.1 200"));
    first.send();
  }
  SUBCASE("the next begins when a client has gone") { first.session.reset(); }
  SUBCASE("a wait is no timeout, and ends with the pressure") {
    server.dispatcher.set_time(server.dispatcher.now() + Duration::from_seconds(100));
    CHECK(second.send().empty());
    memory.use(10);
    CHECK(third.send().empty());
  }
  CHECK(second.is_woken);
  CHECK(second.send().starts_with("HTTP/1.1 200"));
}

TEST_CASE("a request takes turns if the recent responses of its route were large") {
  const StatedMemory memory(75);
  SessionFixture server{Limits()};
  server.router.add("GET", "/list", [](const Request&) { return Response(); });
  LargeRequests large;
  const auto open = [&] {
    auto stream = std::make_shared<Stream>(Request(), server, std::make_shared<MemoryBudget>(Limits()));
    stream->progress().route = &server.router.routes().back();
    return stream;
  };
  large.on_response(*open(), {.queued = large_body_bytes});
  const StreamPtr first = open(), second = open();
  CHECK(large.take_turn(first, 0));
  CHECK_FALSE(large.take_turn(second, 0));
  first->close();
  CHECK(large.take_turn(second, 0));
}

TEST_CASE("a large reservation must fit into the process, and a small one always does") {
  StatedMemory memory(90);
  const Request request{.usage = std::make_shared<RequestUsage>(std::make_shared<MemoryBudget>(Limits()))};
  Reservation reservation = request.reservation();
  CHECK(reservation.resize(600'000));
  CHECK(reservation.resize(700'000).error().status == 503);
  reservation.force(0);
  memory.use(99);
  CHECK(reservation.resize(200'000));
}

TEST_CASE("new state is refused if it would take the process to 80 % of its limit") {
  const StatedMemory memory(79);
  CHECK(admit_new_state(100'000));
  CHECK(admit_new_state(200'000).error().status == 503);
}

}  // namespace highwater::http
