// A controller tells where it listens and which features it knows (KIP-919), and an operator removes that
// registration (KIP-1312). Kafka: ClusterControlManager.
#pragma once

#include "broker/machines/controller/controller.h"

namespace highwater::controller {

Decision<messages::ControllerRegistrationResponse> register_controller(
    const Controller& controller, const messages::ControllerRegistrationRequest& request);

// Leaves the voters as they are. A controller that still runs registers again.
Decision<messages::UnregisterControllerResponse> unregister_controller(
    const Controller& controller, const messages::UnregisterControllerRequest& request);

}  // namespace highwater::controller
