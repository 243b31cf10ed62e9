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
  bool is_served(const std::string& frame, std::uint16_t port = client_port) {
    clients.emplace_back().port = port;
    stage.connect(clients.back(), frame);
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

void send_without_reading(Stage& stage, Client& client, std::string frames) {
  stage.clients->spawn(send_only(stage.client_process->reactor(0), client, std::move(frames)));
  stage.client_process->reactor(0).kick();
  stage.run();
}

ConnectionLimits response_budget(std::size_t bytes) {
  ConnectionLimits limits = small_budget();
  limits.memory.answer_bytes = bytes;
  return limits;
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
  CHECK(crowd.is_served(padded(fetch(1, "broker-2-fetcher-0"), 100'000), inside_port));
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

TEST_CASE("unread responses hold up no fetch, probe or verification") {
  Stage stage(response_budget(1 << 20));
  Client paused;
  send_without_reading(stage, paused, offset_commit(1, "large"));
  Client follower;
  follower.port = inside_port;
  stage.connect(follower, fetch(1, "broker-2-fetcher-0") + verification(2, "a"));
  CHECK(follower.correlations() == Correlations{1, 2});
  Client consumer;
  stage.connect(consumer, request(18, 0, 1, "a") + fetch(2, "a") + fetch(3, "a") + list_groups(4, "a"));
  CHECK(consumer.correlations() == Correlations{1, 2, 3});
}

TEST_CASE("throttled producers reserve nothing during their pause") {
  Crowd crowd;
  const std::string frames = padded(produce(1, "throttled"), 100'000) + padded(produce(2, "a"), 100'000);
  std::array<Client, 12> producers;
  for (Client& producer : producers) crowd.stage.connect(producer, frames);
  CHECK(crowd.stage.program->server->request_bytes() <= limit / 4 + producers.size() * frame_head_bytes);
  CHECK(crowd.is_served(padded(produce(1, "a"), 100'000)));
  for (const Client& producer : producers) CHECK(producer.correlations() == Correlations{1});
  crowd.stage.run(Duration::from_seconds(21));
  for (const Client& producer : producers) CHECK(producer.correlations() == Correlations{1, 2});
}

TEST_CASE("memory that was reserved before a pause began is not held through it") {
  Stage stage(small_budget());
  Client producer;
  stage.connect(producer, fetch(1, "hold") + produce(2, "throttled") + padded(produce(3, "a"), 200'000));
  CHECK(stage.program->server->request_bytes() > 190'000);
  stage.release("hold");
  CHECK(stage.program->server->request_bytes() == 0);
  stage.send(producer, produce(4, "a"));
  CHECK(producer.correlations() == Correlations{1, 2, 3});
}

TEST_CASE("a peer that keeps reading pipelined responses is not stalled") {
  Stage stage(response_budget(1 << 10));
  const Server& server = *stage.program->server;
  const std::string next = offset_commit(1, "medium");
  Client reader;
  send_without_reading(stage, reader, next);
  std::vector<std::uint8_t> buffer(50'000);
  for (int i = 0; i < 800; ++i) {  // for 40 seconds, in which the server always has more to send
    static_cast<void>(reader.socket->try_read(buffer));
    stage.send(reader, server.response_memory().bytes < 500'000 ? next : "");
  }
  CHECK(server.response_memory().bytes > 0);
  CHECK(server.counters().shed == 0);
}

TEST_CASE("a stalled follower is closed for what followers hold, and never for clients") {
  Stage stage(response_budget(12 << 20));
  std::array<Client, 2> followers;
  send_without_reading(stage, followers[0], fetch(1, "follower") + padded(fetch(2, "follower"), 5000));
  std::array<Client, 3> producers;
  for (Client& producer : producers) stage.connect(producer, padded(produce(1, "hold"), limit));
  Client consumer;
  send_without_reading(stage, consumer, fetch(1, "large"));
  stage.run(Duration::from_seconds(10));
  const Server& server = *stage.program->server;
  CHECK(server.counters().shed == 1);
  CHECK(server.connection(0).peer().is_follower);
  send_without_reading(stage, followers[1], fetch(1, "follower"));
  stage.run(Duration::from_seconds(10));
  CHECK(server.counters().shed == 2);
}

TEST_CASE("only replicas and the quorum use the memory for replication") {
  const ListenerInfo clients{.name = "CLIENTS"};
  const ListenerInfo brokers{.name = "BROKERS", .is_inter_broker = true};
  const ListenerInfo controllers{.name = "CONTROLLER", .kind = ListenerKind::controller};
  const auto is_replication = [](const ListenerInfo& listener, const std::string& frame) {
    Peer peer;
    peer.listener = &listener;
    const auto header = read_request_header(as_bytes(frame).subspan(4));
    REQUIRE(header.has_value());
    return classify(*header, frame.size(), peer) == RequestClass::replication;
  };
  for (const char* id : {"broker-12-fetcher-3", "broker-2-repair"}) {
    CHECK(is_replication(brokers, fetch(1, id)));
    CHECK_FALSE(is_replication(clients, fetch(1, id)));
  }
  for (const char* id : {"broker-service", "broker-1", "broker--fetcher-0", "broker-1-fetcher-", "broker-1-fetcher-0x"})
    CHECK_FALSE(is_replication(brokers, fetch(1, id)));
  CHECK_FALSE(is_replication(brokers, request(18, 0, 1, "a")));
  const std::string begin_quorum_epoch = request(53, 0, 1, "1");
  CHECK(is_replication(controllers, begin_quorum_epoch));
  CHECK_FALSE(is_replication(brokers, begin_quorum_epoch));
}

}  // namespace highwater::server
