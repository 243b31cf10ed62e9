// A controller tells where it listens and which features it knows (KIP-919). Kafka:
// ClusterControlManager.registerController.
#pragma once

#include "broker/machines/controller/controller.h"

namespace highwater::controller {

Decision<messages::ControllerRegistrationResponse> register_controller(
    const Controller& controller, const messages::ControllerRegistrationRequest& request);

}  // namespace highwater::controller
