// Delivers requests to the active controller, in this process or another, and retries while there is none.
// Used on core 0. Kafka: NodeToControllerRequestThread.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/engine/quorum/membership/controller_request.h"
#include "broker/engine/quorum/raft/controller_link.h"

namespace highwater::engine {

class ControllerRouter {
 public:
  ControllerRouter(io::Reactor& reactor, ControllerLink& link, const RaftDriver& driver, LocalController local)
      : reactor_(reactor), link_(link), driver_(driver), local_(local), tasks_(reactor.ready()) {}

  // Rejects the request with REQUEST_TIMED_OUT at its deadline, after a minute, or when the link closes.
  void send(std::unique_ptr<ControllerRequest> request, ControllerChannel::Reach reach);
  // Completes when every request has its response. One waiter.
  io::Future<io::Done> drained() { return tasks_.drained(); }

 private:
  io::Task<void> deliver(std::shared_ptr<ControllerRequest> request);

  io::Reactor& reactor_;
  ControllerLink& link_;
  const RaftDriver& driver_;
  LocalController local_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
