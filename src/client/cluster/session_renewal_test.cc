#include "client/cluster/test_broker.h"
#include "common/link/call.h"
#include "common/protocol/messages/heartbeat_request.h"
#include "common/protocol/messages/heartbeat_response.h"
#include "common/protocol/messages/sasl_authenticate_request.h"
#include "common/protocol/messages/sasl_authenticate_response.h"
#include "common/protocol/messages/sasl_handshake_request.h"
#include "common/protocol/messages/sasl_handshake_response.h"

namespace highwater::client {
namespace {

// A broker whose sessions last 100 s. It notes "(" for a handshake, ")" for a login, and the number of each heartbeat.
struct RenewalScene {
  ScriptedCluster world{{{"security.protocol", "SASL_PLAINTEXT"},
                         {"sasl.mechanism", "PLAIN"},
                         {"sasl.jaas.config",
                          "org.apache.kafka.common.security.plain.PlainLoginModule required username=a password=b;"}}};
  std::string seen;
  api::ErrorCode handshake_result = api::ErrorCode::none;
  api::ErrorCode login_result = api::ErrorCode::none;
  std::shared_ptr<link::Channel> channel;

  RenewalScene() {
    world.on<messages::SaslHandshakeRequest>([this](const auto&) {
      seen += '(';
      return messages::SaslHandshakeResponse{.error_code = api::wire_code(handshake_result)};
    });
    world.on<messages::SaslAuthenticateRequest>([this](const auto&) {
      seen += ')';
      return messages::SaslAuthenticateResponse{.error_code = api::wire_code(login_result),
                                                .session_lifetime_ms = 100'000};
    });
    world.on<messages::HeartbeatRequest>([this](const auto& request) {
      seen += std::to_string(request.generation_id);
      return messages::HeartbeatResponse();
    });
    link::ChannelOptions options = world.cluster().options().channel;
    options.in_flight_max = 3;
    channel = std::make_shared<link::Channel>(world.cluster().reactor(), io::Address{"broker", 9092}, options);
    REQUIRE(world.wait(channel->open()).has_value());
  }

  // Fills the channel, with a throttle after the first request. Returns the number of responses.
  io::Task<int> burst(Duration throttle = {}) {
    std::vector<io::Future<link::LinkResult<link::Answer>>> responses;
    for (int number = 1; number <= 3; ++number) {
      auto request = channel->begin(api::ApiKey::heartbeat, 0);
      encode(request.writer, messages::HeartbeatRequest{.generation_id = number}, 0);
      responses.push_back(channel->exchange(std::move(request)));
      channel->throttle(throttle);
    }
    int count = 0;
    for (auto& pending : responses) {
      const auto response = co_await std::move(pending);
      if (response) ++count;
    }
    co_return count;
  }
};

TEST_CASE("requests wait in order for the renewal of a SASL session") {
  RenewalScene scene;
  for (const int pause : {80, 11, 1, 200}) {
    scene.world.run_for(Duration::from_seconds(pause));
    CHECK(scene.world.wait(scene.burst()) == 3);
  }
  CHECK(scene.seen == "()123()123123()123");
}

TEST_CASE("a session that ends during a throttle is renewed behind the requests in flight") {
  RenewalScene scene;
  CHECK(scene.world.wait(scene.burst(Duration::from_seconds(120))) == 3);
  CHECK(scene.seen == "()1()23");
}

TEST_CASE("a refused renewal closes the channel and sends no held request") {
  RenewalScene scene;
  scene.login_result = api::ErrorCode::sasl_authentication_failed;
  scene.world.run_for(Duration::from_seconds(95));
  CHECK(scene.world.wait(scene.burst()) == 0);
  CHECK(scene.seen == "()()");
  CHECK(!scene.channel->usable());
  CHECK(scene.channel->in_flight() == 0);
}

TEST_CASE("a failed login tells its step") {
  using enum link::AuthenticationStep;
  const auto failed_step = [](api::ErrorCode handshake_result) {
    RenewalScene scene;
    scene.handshake_result = handshake_result;
    scene.login_result = api::ErrorCode::sasl_authentication_failed;
    const auto channel = scene.world.wait(scene.world.cluster().any_channel());
    REQUIRE(!channel.has_value());
    CHECK(channel.error().is(api::ErrorCode::sasl_authentication_failed));
    return channel.error().failed_step;
  };
  CHECK(failed_step(api::ErrorCode::illegal_sasl_state) == listener);
  CHECK(failed_step(api::ErrorCode::unsupported_sasl_mechanism) == mechanism);
  CHECK(failed_step(api::ErrorCode::none) == credentials);
}

}  // namespace
}  // namespace highwater::client
