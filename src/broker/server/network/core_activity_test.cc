#include "broker/server/network/test_stage.h"

namespace highwater::server {
namespace {

activity::Report activity_of(Stage& stage, Duration window = activity::window_max) {
  CoreActivity& core = stage.program->accounting;
  REQUIRE(core.flush_some(SIZE_MAX) == 0);
  activity::Report sum;
  for (const auto& part : core.read(window)) sum += *part;
  return sum;
}

using RequestCounts = std::map<std::string, std::uint64_t>;

RequestCounts requests_by_client(const activity::Report& report) {
  RequestCounts counts;
  for (const auto& [key, client] : report.clients) counts[key.client_id] += client.counters.requests;
  return counts;
}

}  // namespace

TEST_CASE("overlapping requests of one connection count for their own client ids") {
  Stage stage;
  Client client;
  stage.connect(client, produce(1, "hold-a") + produce(2, "b") + produce(3, "b") + produce(4, "silent"));
  stage.release("hold-a");
  CHECK(requests_by_client(activity_of(stage)) == RequestCounts{{"hold-a", 1}, {"b", 2}, {"silent", 1}});
}

TEST_CASE("the activity of a closed connection stays until it has left the window") {
  Stage stage;
  Client client;
  stage.connect(client, fetch(1, "hang-up"));
  REQUIRE(client.ended);
  stage.run(Duration::from_seconds(59));
  CHECK(requests_by_client(activity_of(stage)) == RequestCounts{{"hang-up", 1}});
  const activity::Report recent = activity_of(stage, Duration::from_seconds(10));
  CHECK(recent.clients.empty());
  CHECK(recent.window.ms() >= 10'000);
  CHECK(recent.window.ms() <= 15'100);
  stage.run(Duration::from_seconds(12));
  CHECK(activity_of(stage, Duration::from_seconds(1000)).clients.empty());
}

TEST_CASE("a long poll and the request behind it are slow only beyond the requested wait") {
  for (const int seconds : {2, 3}) {
    Stage stage;
    Client client;
    stage.connect(client, fetch(1, "hold-poll") + fetch(2, "behind"));
    stage.run(Duration::from_seconds(seconds));
    stage.release("hold-poll");
    const activity::Report report = activity_of(stage);
    CHECK(report.slow_requests.size() == (seconds == 2 ? 0U : 2U));
    for (const activity::SlowRequest& slow : report.slow_requests) {
      CHECK(slow.total.ms() / 100 == 10);
      CHECK((slow.client.client_id == "behind" ? slow.queue : slow.processing).ms() / 100 == 10);
    }
  }
}

TEST_CASE("a request that arrives slowly and a response that is not read are network time") {
  Stage stage({.write_time_max = Duration::from_seconds(1)});
  Client sender, reader;
  const std::string frame = produce(1, "a");
  stage.clients->spawn(send_only(stage.client_process->reactor(0), reader, fetch(1, "large")));
  stage.connect(sender, frame.substr(0, 6));
  stage.run(Duration::from_seconds(3));
  stage.send(sender, frame.substr(6) + produce(2, "fast"));
  const activity::Report report = activity_of(stage);
  CHECK(report.slow_requests.size() == 2);
  for (const activity::SlowRequest& slow : report.slow_requests) CHECK(slow.network.ms() >= 1000);
}

TEST_CASE("warnings about clients are limited for each client and in total") {
  Stage stage;
  KeptLog log;
  ClientWarnings warnings(Logger(log, "test"));
  Peer peer{.address = "::1"};
  const auto warn = [&](const std::string& id, Instant now) {
    warnings.warn(ClientUsage(stage.program->accounting, peer, id), now, [] { return "text"; });
  };
  for (int i = 0; i < 100; ++i) warn("same", {});
  CHECK(log.lines.size() == 1);
  for (int i = 0; i < 100; ++i) warn(std::to_string(i), {});
  CHECK(log.lines.size() == ClientWarnings::lines_per_period / 2);
  for (int i = 100; i > 0; --i) {
    peer.address = "::" + std::to_string(i);
    warn("same", {});
  }
  CHECK(log.lines.size() == ClientWarnings::lines_per_period);
  warn("a\nb", Instant{} + ClientWarnings::period);
  CHECK(log.lines.back() == "Client 'a\\x0ab' of User:ANONYMOUS at ::1: text (95 similar events were not logged)");
}

}  // namespace highwater::server
