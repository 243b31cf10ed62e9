// A request for the active controller, with its response. A subclass per message type supplies the virtual functions.
// Used on core 0.
#pragma once

#include <memory>
#include <utility>

#include "broker/engine/quorum/controller/event_queue.h"
#include "broker/engine/quorum/controller/request_event.h"
#include "broker/engine/quorum/controller/voter_changes.h"
#include "broker/engine/quorum/membership/controller_channel.h"
#include "common/foundation/wire/message_ref.h"

namespace highwater::engine {

// The entry points of the controller in this process.
struct LocalController {
  const RaftLeader& leader;
  ControllerEventQueue& events;
  VoterChanges& voters;
};

class ControllerRequest : public ControllerOperation, public std::enable_shared_from_this<ControllerRequest> {
 public:
  explicit ControllerRequest(ControllerCaller caller);
  ~ControllerRequest() override;

  const ControllerCaller& caller() const { return caller_; }
  // Whether it is a client's request, which is sent in an Envelope.
  bool is_forwarded() const { return !caller_.principal.empty(); }

  // Passes it to the controller in this process.
  virtual void submit(const LocalController& local, OperationDone done);
  virtual wire::RequestRef request() const = 0;
  // Resets the response, so that one can be decoded into it.
  virtual wire::ResponseRef empty_response() = 0;
  // Copies borrowed data: the response outlives its frame and may be read on another core.
  virtual void own_response() = 0;
  // Called last, exactly once.
  virtual void respond() = 0;

 private:
  ControllerCaller caller_;
};

}  // namespace highwater::engine
