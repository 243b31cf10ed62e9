#include <doctest/doctest.h>

#include "client/cluster/coordinator.h"
#include "client/cluster/test_broker.h"
#include "common/protocol/messages/find_coordinator_request.h"
#include "common/protocol/messages/find_coordinator_response.h"

namespace highwater::client {
namespace {

using messages::MetadataRequest;

bool refreshes(ScriptedCluster& test) { return test.wait(test.cluster().refresh({"t"})).has_value(); }

TEST_CASE("ApiVersions is repeated in the version that an old broker offers") {
  for (std::int16_t highest = 0; highest <= 4; ++highest) {
    ScriptedCluster test({});
    test.api_versions_highest = highest;
    CHECK(refreshes(test));
    CHECK(test.connections == 1);
  }
}

TEST_CASE("a frozen bootstrap server delays the first request by less than a second") {
  ScriptedCluster test({});
  // It accepts connections, as the kernel of a frozen node does, and never answers.
  const auto frozen = test.cluster().reactor().network().listen({"", 9092}, {16});
  REQUIRE(frozen.has_value());
  Cluster cluster(test.cluster().reactor(), {.bootstrap = {{"client", 9092}, {"bootstrap", 9092}, {"broker", 9092}}});
  const Instant begun = test.now();
  CHECK(test.wait(cluster.refresh({"t"})).has_value());
  CHECK((test.now() - begun).ms() < 1000);
  CHECK(test.connections == 1);
}

TEST_CASE("a coordinator is found without the batched form of the request") {
  ScriptedCluster test({});
  test.on<messages::FindCoordinatorRequest>(
      [](const auto& request) {
        const auto code = request.key == "g" ? api::ErrorCode::none : api::ErrorCode::group_authorization_failed;
        return messages::FindCoordinatorResponse{
            .error_code = api::wire_code(code), .node_id = 7, .host = "broker", .port = 9092};
      },
      3);
  CHECK(test.wait(find_coordinator(test.cluster(), CoordinatedKey::group, "g")).value().id == 7);
  CHECK(test.wait(find_coordinator(test.cluster(), CoordinatedKey::group, "other"))
            .error()
            .is(api::ErrorCode::group_authorization_failed));
}

TEST_CASE("REBOOTSTRAP_REQUIRED leads back to the bootstrap list unless that is switched off") {
  for (const std::string strategy : {"rebootstrap", "NONE"}) {
    ScriptedCluster test({{"metadata.recovery.strategy", strategy}});
    REQUIRE(refreshes(test));
    test.cluster().disconnect();
    REQUIRE(test.wait(test.cluster().channel(1)).has_value());
    test.on<MetadataRequest>([&](const auto& request) {
      auto response = test.metadata(request);
      if (test.last_host == "broker") response.error_code = api::wire_code(api::ErrorCode::rebootstrap_required);
      return response;
    });
    CHECK_FALSE(refreshes(test));
    CHECK(refreshes(test) == (strategy == "rebootstrap"));
  }
}

TEST_CASE("metadata without brokers is ignored until the rebootstrap trigger") {
  ScriptedCluster test({{"metadata.recovery.rebootstrap.trigger.ms", "5000"}});
  REQUIRE(refreshes(test));
  test.on<MetadataRequest>([](const auto&) { return messages::MetadataResponse{}; });
  CHECK_FALSE(refreshes(test));
  CHECK(test.cluster().brokers().size() == 1);
  test.run_for(Duration::from_seconds(6));
  CHECK_FALSE(refreshes(test));
  CHECK(test.cluster().brokers().empty());
  CHECK(test.last_host == "bootstrap");
}

TEST_CASE("metadata becomes stale with age and with a lost connection") {
  ScriptedCluster test({{"metadata.max.age.ms", "5000"}});
  CHECK(test.cluster().metadata_is_stale("t"));
  REQUIRE(refreshes(test));
  CHECK_FALSE(test.cluster().metadata_is_stale("t"));
  test.run_for(Duration::from_seconds(6));
  CHECK(test.cluster().metadata_is_stale("t"));
  REQUIRE(refreshes(test));
  test.drop_response = true;
  CHECK_FALSE(test.wait(test.cluster().channel(1)).has_value());
  CHECK(test.cluster().metadata_is_stale("t"));
}

TEST_CASE("a connection is closed after connections.max.idle.ms without use") {
  ScriptedCluster test({{"connections.max.idle.ms", "5000"}});
  for (const int seconds : {4, 4, 4, 6}) {
    REQUIRE(refreshes(test));
    CHECK(test.connections == 1);
    test.run_for(Duration::from_seconds(seconds));
  }
  CHECK(refreshes(test));
  CHECK(test.connections == 2);
}

TEST_CASE("a failed address is left alone for reconnect.backoff.ms") {
  ScriptedCluster test({{"reconnect.backoff.ms", "10000"}});
  test.drop_response = true;
  CHECK_FALSE(refreshes(test));
  test.run_for(Duration::from_seconds(7));
  CHECK_FALSE(refreshes(test));
  CHECK(test.connections == 1);
  test.run_for(Duration::from_seconds(6));
  CHECK(refreshes(test));
}

TEST_CASE("the request timeout starts after a throttle") {
  ScriptedCluster test({{"request.timeout.ms", "1000"}});
  test.on<MetadataRequest>([&](const auto& request) {
    auto response = test.metadata(request);
    response.throttle_time_ms = 5'000;
    test.mute = Duration::from_seconds(5);
    return response;
  });
  for (int i = 0; i < 3; ++i) CHECK(refreshes(test));
  CHECK(test.connections == 1);
}

}  // namespace
}  // namespace highwater::client
