// Requests under a full memory budget.
#include <deque>

#include "broker/server/network/test_stage.h"

namespace highwater::server {
namespace {

constexpr std::size_t limit = 1 << 20;

ConnectionLimits small_budget() {
  ConnectionLimits limits;
  limits.memory.bytes = limit;
  return limits;
}

std::string padded(std::string frame, std::size_t bytes) {
  frame.resize(bytes, 'p');
  return frame.replace(0, 4, number(static_cast<std::int32_t>(bytes - 4)));
}

struct Crowd {
  // Their requests last until they are released.
  void add(int count, std::string (*make)(std::int32_t, std::string_view), std::size_t bytes) {
    for (int i = 0; i < count; ++i) {
      const std::string frame = padded(make(1, "hold-" + std::to_string(clients.size())), bytes);
      stage.clients->spawn(receive(stage.client_process->reactor(0), clients.emplace_back(), frame));
      stage.client_process->reactor(0).kick();
      stage.run(Duration::from_ms(1));
    }
    stage.run(Duration::from_seconds(2));
  }
  bool is_served(const std::string& frame) {
    stage.connect(clients.emplace_back(), frame);
    return clients.back().correlations() == Correlations{1};
  }
  void release_all() {
    while (!stage.doors().held.empty()) {
      for (auto& [name, promise] : std::exchange(stage.doors().held, {})) promise.complete({});
      stage.kick(0);
    }
  }

  Stage stage{small_budget()};
  std::deque<Client> clients;
};

std::string verification(std::int32_t correlation, std::string_view client) {
  return request(24, 0, correlation, client);
}

}  // namespace

TEST_CASE("whatever requests wait for is read on a new connection, however much memory they hold") {
  Crowd crowd;
  crowd.add(150, produce, 100'000);
  CHECK(crowd.is_served(padded(produce(1, "a"), 20'000)));
  crowd.add(60, fetch, 8000);
  CHECK(crowd.is_served(padded(offset_commit(1, "a"), 20'000)));
  crowd.add(60, produce, 8000);
  CHECK(crowd.is_served(padded(verification(1, "a"), 20'000)));
  crowd.add(60, verification, 8000);
  CHECK(crowd.is_served(padded(fetch(1, "broker-2-fetcher-0"), 100'000)));
  CHECK(crowd.is_served(request(18, 0, 1, "highwater-probe")));
  CHECK(crowd.is_served(produce(1, "tiny")));

  const Server& server = *crowd.stage.program->server;
  CHECK(server.request_bytes() > limit);
  CHECK(server.request_bytes() < limit / 16 * 21 + 100'000 + crowd.clients.size() * frame_head_bytes);
  crowd.release_all();
  for (const Client& client : crowd.clients) CHECK(client.correlations() == Correlations{1});
  CHECK(server.counters().shed == 0);
  CHECK(server.request_bytes() == 0);
}

TEST_CASE("a client that leaves while it waits for memory gives up its place") {
  Crowd crowd;
  crowd.add(30, produce, 100'000);
  for (Client& client : crowd.clients) client.socket->close();
  crowd.stage.run();
  crowd.release_all();
  CHECK(crowd.is_served(padded(produce(1, "a"), 100'000)));
  crowd.release_all();
  CHECK(crowd.stage.program->server->request_bytes() == 0);
}

TEST_CASE("slow producers that need several times the memory take turns, and none is closed") {
  Stage stage(small_budget());
  const std::string frame = padded(produce(1, "slow"), 400'000);
  std::array<Client, 8> producers;
  std::array<std::size_t, 8> sent{};
  for (Client& producer : producers) stage.connect(producer, "");
  // 20 kB each second, with a pause of five seconds.
  for (int second = 0; second < 150; ++second) {
    for (std::size_t i = 0; i < producers.size() && (second < 8 || second >= 13); ++i) {
      const ByteView piece = as_bytes(std::string_view(frame).substr(sent[i], 20'000));
      if (!piece.empty()) sent[i] += producers[i].socket->try_write({&piece, 1}).value_or(0);
    }
    stage.run(Duration::from_seconds(1));
    CHECK(stage.program->server->request_bytes() < limit + frame.size() + producers.size() * frame_head_bytes);
  }
  CHECK(stage.program->server->request_memory().waits > 0);
  for (const Client& producer : producers) CHECK(producer.correlations() == Correlations{1});
  CHECK(stage.program->server->counters().shed == 0);
}

TEST_CASE("a request that stops or drips is closed only when another one waits for its memory") {
  for (const std::string_view drip : {"", "x"}) {
    Stage stage(small_budget());
    Client stalled;
    stage.connect(stalled, padded(produce(1, "a"), limit).substr(0, 200'000));
    const auto go_on_for = [&](int seconds) {
      for (int i = 0; i < seconds; ++i) {
        if (!stalled.ended) stage.send(stalled, drip);
        stage.run(Duration::from_seconds(1));
      }
    };
    go_on_for(60);
    CHECK_FALSE(stalled.ended);
    Client next;
    stage.connect(next, padded(produce(1, "b"), 500'000));
    go_on_for(3);
    CHECK(stalled.ended);
    CHECK(next.correlations() == Correlations{1});
  }
}

TEST_CASE("unread responses hold up neither a follower's first fetch nor a verification") {
  ConnectionLimits limits;
  limits.memory.answer_bytes = 1 << 20;
  Stage stage(limits);
  Client paused;
  stage.clients->spawn(send_only(stage.client_process->reactor(0), paused, offset_commit(1, "large")));
  stage.client_process->reactor(0).kick();
  stage.run();
  Client follower;
  stage.connect(follower, fetch(1, "broker-2-fetcher-0") + verification(2, "a"));
  CHECK(follower.correlations() == Correlations{1, 2});
  Client consumer;
  stage.connect(consumer, fetch(1, "a"));
  CHECK(consumer.received.empty());
}

}  // namespace highwater::server
