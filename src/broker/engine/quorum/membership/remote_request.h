// Sends a request to a controller in another process, directly or in an Envelope. Kafka: ForwardingManagerImpl,
// EnvelopeUtils.
#pragma once

#include <memory>

#include "broker/engine/quorum/membership/controller_request.h"
#include "common/link/channel.h"

namespace highwater::engine {

enum class Delivery : std::uint8_t {
  done,   // the response is set
  retry,  // the target is not the active controller, or did not respond
};

// The request must outlive the task.
io::Task<Delivery> send_remote(ControllerRequest& request, std::shared_ptr<link::Channel> channel);

}  // namespace highwater::engine
