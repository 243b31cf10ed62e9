#include "broker/machines/controller/register_controller.h"

#include "broker/machines/controller/test_world.h"
#include "common/machines/metadata/snapshot.h"
#include "common/protocol/messages/controller_registration_request.h"
#include "common/protocol/messages/controller_registration_response.h"
#include "common/protocol/messages/unregister_controller_request.h"
#include "common/protocol/messages/unregister_controller_response.h"
#include "common/protocol/messages/update_features_request.h"
#include "common/protocol/messages/update_features_response.h"

namespace highwater::controller {
namespace {

using namespace world;

messages::ControllerRegistrationRequest of(NodeId id) {
  messages::ControllerRegistrationRequest request;
  request.controller_id = id;
  request.incarnation_id = Uuid::from_halves(3, 3);
  request.listeners.push_back({"CONTROLLER", "elsewhere", 9093, 0});
  request.features.push_back({"metadata.version", 7, 30});
  return request;
}

ErrorCode unregister(World& world, NodeId id) {
  messages::UnregisterControllerRequest request;
  request.controller_id = id;
  return api::error_from_wire(world.take(unregister_controller(world.controller, request)).error_code);
}

// The message of the refusal; empty if the level is set.
std::string set_level(World& world, std::string_view feature, std::int16_t level, std::int8_t upgrade_type = 1) {
  messages::UpdateFeaturesRequest request;
  auto& update = request.feature_updates.emplace_back();
  update.feature = feature;
  update.max_version_level = level;
  update.upgrade_type = upgrade_type;
  const auto response = world.take(world.controller.update_features(request));
  return response.error_code == 0 ? "" : response.error_message->str();
}

}  // namespace

TEST_CASE("a controller that registers is known by its listeners and features") {
  World world;
  CHECK(world.take(register_controller(world.controller, of(77))).error_code == 0);
  const metadata::ControllerImage* known = world.image->controllers().find(77);
  REQUIRE(known != nullptr);
  CHECK(known->incarnation == Uuid::from_halves(3, 3));
  CHECK(known->listeners.at(0).host == "elsewhere");
  CHECK(known->features.at("metadata.version") == metadata::FeatureRange{7, 30});
}

TEST_CASE("nobody registers under the id of the active controller") {
  World world;
  const auto answer = world.take(register_controller(world.controller, of(World::settings().node)));
  CHECK(answer.error_code == api::wire_code(api::ErrorCode::invalid_registration));
  CHECK(world.last.empty());
}

TEST_CASE("an unregistered controller leaves the image and its snapshots, and may register again") {
  World world;
  world.take(register_controller(world.controller, of(77)));
  CHECK(unregister(world, 77) == ErrorCode::none);
  CHECK(names(world.last) == Names{"UnregisterControllerRecord"});
  CHECK(metadata::decode_record(metadata::encode_record(world.last.at(0))).value() == world.last.at(0));
  CHECK(world.image->controllers().empty());
  for (const std::string_view name : names(metadata::ImageReader(world.image).next(1000)))
    CHECK(!name.contains("Controller"));
  CHECK(unregister(world, 77) == ErrorCode::controller_id_not_registered);
  world.take(register_controller(world.controller, of(77)));
  CHECK(world.image->controllers().contains(77));
}

TEST_CASE("neither the active controller nor one below metadata.version 33 is unregistered") {
  World world;
  world.take(register_controller(world.controller, of(77)));
  CHECK(unregister(world, World::settings().node) == ErrorCode::invalid_request);
  world.set_metadata_version(32);
  CHECK(unregister(world, 77) == ErrorCode::unsupported_version);
  CHECK(world.last.empty());
}

TEST_CASE("a former controller holds a feature back until it is unregistered") {
  World world;
  world.take(register_controller(world.controller, of(77)));
  CHECK(set_level(world, "share.version", 2).contains("Controller 77 does not support"));
  REQUIRE(unregister(world, 77) == ErrorCode::none);
  CHECK(set_level(world, "share.version", 2) == "");
}

TEST_CASE("a static voter without a registration holds every feature back") {
  ControllerSettings settings = World::settings();
  settings.static_voters = {1, 77};
  World world(1, settings);
  CHECK(set_level(world, "share.version", 2).contains("controller 77 has not registered"));
  world.raise_kraft_version(1);
  CHECK(set_level(world, "share.version", 2) == "");
}

TEST_CASE("the levels of address ranges and of unregistration cannot be left") {
  World world;
  for (const std::int16_t level : {std::int16_t{33}, std::int16_t{32}}) {
    world.set_metadata_version(level);
    for (const std::int8_t downgrade : {std::int8_t{2}, std::int8_t{3}})
      CHECK(set_level(world, "metadata.version", static_cast<std::int16_t>(level - 1), downgrade)
                .contains("Unsupported metadata.version downgrade"));
  }
  world.set_metadata_version(31);
  CHECK(set_level(world, "metadata.version", 30, 2) == "");
}

}  // namespace highwater::controller
