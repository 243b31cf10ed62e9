#include "broker/engine/quorum/membership/controller_request.h"

namespace highwater::engine {

ControllerRequest::ControllerRequest(ControllerCaller caller) : caller_(std::move(caller)) {}

ControllerRequest::~ControllerRequest() = default;

void ControllerRequest::submit(const LocalController& local, OperationDone done) {
  local.events.submit(make_request_event(shared_from_this(), caller_.principal, caller_.deadline, caller_.request_bytes,
                                         std::move(done)));
}

}  // namespace highwater::engine
