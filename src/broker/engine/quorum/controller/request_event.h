// The controller event for a protocol request.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "broker/engine/quorum/controller/controller_event.h"

namespace highwater::engine {

// A request and its response: the part of an event that depends on the message type.
class ControllerOperation {
 public:
  virtual ~ControllerOperation() = default;
  virtual bool can_run_on_worker() const = 0;
  // Whether it takes long even if the request is small.
  virtual bool is_expensive(const controller::Controller& controller) const = 0;
  virtual bool needs_retired_controllers() const { return false; }
  // These set the response.
  virtual Proposal decide(controller::Controller& controller, EventContext& context) = 0;
  virtual void reject(const controller::Refusal& why) = 0;
};

// Passed on once the response is final. `not_active`: it failed because this node is not the active controller.
enum class LocalOutcome : std::uint8_t { answered, not_active };
using OperationDone = std::move_only_function<void(LocalOutcome)>;

std::unique_ptr<ControllerEvent> make_request_event(std::shared_ptr<ControllerOperation> operation,
                                                    std::string principal, Instant deadline, std::size_t request_bytes,
                                                    OperationDone done);

}  // namespace highwater::engine
