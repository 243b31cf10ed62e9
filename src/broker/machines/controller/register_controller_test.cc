#include "broker/machines/controller/register_controller.h"

#include "broker/machines/controller/test_world.h"
#include "common/protocol/messages/controller_registration_request.h"
#include "common/protocol/messages/controller_registration_response.h"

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

}  // namespace highwater::controller
