// One core's channel to the active controller, whether that runs in this process or in another. Requests and responses
// are protocol messages in both cases (rule S4). A response arrives after its records are committed.
// Kafka: NodeToControllerChannelManager.
//
// To add a request type: write its decide() in engine/quorum/controller/request_dispatch.h, and is_expensive() if a
// small request can be slow; instantiate ask() in controller_channel.cc; and add a refuse() to
// machines/controller/refusals.h if the response has no top-level error code.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "broker/engine/routing/cores.h"
#include "common/foundation/base/time.h"
#include "common/io/future.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::access {
class Groups;
}

namespace highwater::engine {

class ControllerRouter;

struct ControllerCaller {
  std::string principal;  // "Type:name" of a client; empty for this broker's own requests
  std::string client_id;
  Instant deadline = Instant::never();  // a request that has not started by then gets REQUEST_TIMED_OUT
  std::size_t request_bytes = 0;        // approximate; a large request is decided on a worker
  std::string client_address;           // numeric
  bool token_authenticated = false;     // the client logged in with a delegation token
  std::shared_ptr<const access::Groups> groups = nullptr;  // of the client; null: none
  std::int16_t version_max = INT16_MAX;                    // of the forwarded request
};

class ControllerChannel {
 public:
  enum class Reach : std::uint8_t {
    anywhere,
    here,  // never forwards: responds with NOT_CONTROLLER unless this node is active
  };
  // `own` is the core that uses the channel; `router` lives on core 0 and must outlive it.
  ControllerChannel(Cores& cores, CoreIndex own, ControllerRouter& router, Reach reach = Reach::anywhere)
      : cores_(cores), own_(own), router_(router), reach_(reach) {}

  // `request` must keep alive all data that it borrows.
  template <class Response, class Request>
  io::Future<Response> ask(std::shared_ptr<const Request> request, ControllerCaller caller);
  // Sends a deep copy, so `request` may borrow from a frame that is freed before the response arrives.
  template <class Response, class Request>
  io::Future<Response> ask(const Request& request, ControllerCaller caller) {
    auto kept = std::make_shared<Request>(request);
    own(*kept);
    return ask<Response>(std::shared_ptr<const Request>(std::move(kept)), std::move(caller));
  }

 private:
  Cores& cores_;
  CoreIndex own_;
  ControllerRouter& router_;
  Reach reach_;
};

}  // namespace highwater::engine
