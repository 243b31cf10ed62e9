#include <doctest/doctest.h>

#include "client/cluster/test_broker.h"
#include "common/link/call.h"

namespace highwater::client {
namespace {

using messages::MetadataRequest;

struct SharingClients : ScriptedCluster {
  explicit SharingClients(std::size_t count) : ScriptedCluster({}) {
    const auto shared = share_cluster(cluster().reactor(), cluster().options());
    for (std::size_t i = 0; i < count; ++i) {
      ClusterOptions options = cluster().options();
      options.channel.client_id = std::to_string(i);
      clients.push_back(std::make_unique<Cluster>(cluster().reactor(), options, shared));
    }
  }
  bool refreshes(std::size_t client) { return wait(clients[client]->refresh({"t"})).has_value(); }

  std::vector<std::unique_ptr<Cluster>> clients;
};

io::Task<void> count_refresh(Cluster& cluster, std::size_t& count) {
  const std::vector<std::string> topics(1, "t");
  const ClientResult<void> refreshed = co_await cluster.refresh(topics);
  if (refreshed) ++count;
}

TEST_CASE("clients take turns on one connection, each with its client id and its topics") {
  SharingClients test(3);
  for (const std::size_t client : {0U, 1U, 0U}) {
    CHECK(test.refreshes(client));
    CHECK(test.last_client_id == std::to_string(client));
  }
  CHECK(test.clients[2]->brokers().size() == 1);
  CHECK(test.clients[2]->topics().empty());
  test.clients[0].reset();
  CHECK(test.refreshes(2));
  CHECK(test.connections == 1);
}

TEST_CASE("a connection that is held, or was used without a response, is not lent to another client") {
  SharingClients test(2);
  REQUIRE(test.refreshes(0));
  auto held = test.wait(test.clients[0]->channel(1)).value();
  CHECK(test.clients[0]->open_channel(1) == held);
  CHECK(test.clients[1]->open_channel(1) == nullptr);
  link::Channel* const channel = std::exchange(held, nullptr).get();
  CHECK(test.clients[1]->open_channel(1).get() == channel);
  CHECK(channel->send_only(channel->begin(api::ApiKey::api_versions, 0)).has_value());
  CHECK(test.clients[0]->open_channel(1) == nullptr);
}

TEST_CASE("a throttled client waits on its connection, and the others use another one") {
  SharingClients test(2);
  constexpr Duration throttle = Duration::from_seconds(5);
  test.on<MetadataRequest>([&](const auto& request) {
    auto response = test.metadata(request);
    if (test.last_client_id == "0") {
      response.throttle_time_ms = static_cast<std::int32_t>(throttle.ms());
      test.mute = throttle;
    }
    return response;
  });
  const auto is_answered = [&](std::size_t client) {
    auto channel = test.wait(test.clients[client]->channel(1)).value();
    return test.wait(link::call<messages::MetadataResponse>(std::move(channel), MetadataRequest{}, {})).has_value();
  };
  REQUIRE(test.refreshes(1));
  const Instant start = test.now();
  REQUIRE(is_answered(0));
  CHECK(is_answered(1));
  CHECK(test.now() < start + Duration::from_seconds(1));
  CHECK(is_answered(0));
  CHECK(test.now() >= start + throttle);
}

TEST_CASE("a burst of requests needs few connections, and the spare ones are closed") {
  SharingClients test(500);
  std::size_t refreshed = 0;
  io::TaskGroup tasks(test.cluster().reactor().ready());
  test.cluster().reactor().post([&] {
    for (const auto& client : test.clients) tasks.spawn(count_refresh(*client, refreshed));
  });
  test.run_for(Duration::from_seconds(1));
  CHECK(refreshed == 500);
  CHECK(test.connections < 200);
  test.run_for(ConnectionPool::spare_idle_max * 2);
  CHECK(test.connections - test.closed_connections == 1);
}

TEST_CASE("clients that are destroyed at any moment do not disturb the others") {
  for (std::int64_t us = 0; us < 3000; us += 50) {
    SharingClients test(20);
    std::size_t of_destroyed = 0, of_others = 0;
    io::Reactor& reactor = test.cluster().reactor();
    io::TaskGroup others(reactor.ready());
    auto destroyed = std::make_unique<io::TaskGroup>(reactor.ready());
    reactor.post([&] {
      for (std::size_t i = 0; i < 20; i += 2) {
        destroyed->spawn(count_refresh(*test.clients[i], of_destroyed));
        others.spawn(count_refresh(*test.clients[i + 1], of_others));
      }
    });
    test.run_for(Duration::from_us(us));
    reactor.post([&] {
      destroyed.reset();
      for (std::size_t i = 0; i < 20; i += 2) test.clients[i].reset();
    });
    test.run_for(Duration::from_seconds(1));
    CHECK(of_others == 10);
  }
}

TEST_CASE("a client learns a later leader from another one, but not that of a recreated topic") {
  SharingClients test(2);
  Uuid id = Uuid::from_halves(1, 2);
  Epoch epoch = 0;
  test.on<MetadataRequest>([&](const auto& request) {
    auto response = test.metadata(request);
    response.topics[0].topic_id = id;
    response.topics[0].partitions[0].leader_epoch = ++epoch;
    return response;
  });
  REQUIRE(test.refreshes(0));
  test.leaders = {2};
  REQUIRE(test.refreshes(1));
  CHECK(test.clients[0]->leader("t", 0).value().node == 2);
  id = Uuid::from_halves(3, 4);
  test.leaders = {3};
  REQUIRE(test.refreshes(1));
  CHECK(test.clients[0]->leader("t", 0).value().node == 2);
}

}  // namespace
}  // namespace highwater::client
