// Delivers requests to the active controller, in this process or another, and retries while there is none.
// Used on core 0. Kafka: NodeToControllerRequestThread.
#pragma once

#include <cstdint>
#include <memory>

#include "engine/controller/event_queue.h"
#include "engine/controller/voter_changes.h"
#include "engine/raft/controller_link.h"

namespace highwater::engine {

// A request for the active controller. respond() is called last, exactly once.
class ControllerRequest {
 public:
  enum class Outcome : std::uint8_t {
    done,   // the response is set
    retry,  // the target is not the active controller, or did not respond
  };
  virtual ~ControllerRequest() = default;
  virtual Instant deadline() const = 0;
  // Whether it is a client's request, which is sent in an Envelope.
  virtual bool is_forwarded() const = 0;
  virtual io::Task<Outcome> send_remote(std::shared_ptr<link::Channel> channel) = 0;
  virtual io::Task<Outcome> send_local() = 0;
  virtual void reject(const controller::Refusal& why) = 0;
  virtual void respond() = 0;
};

// The entry points of the controller in this process.
struct LocalController {
  const RaftLeader& leader;
  ControllerEventQueue& events;
  VoterChanges& voters;
};

class ControllerRouter {
 public:
  ControllerRouter(io::Reactor& reactor, ControllerLink& link, const RaftDriver& driver, LocalController local)
      : reactor_(reactor), link_(link), driver_(driver), local_(local), tasks_(reactor.ready()) {}

  const LocalController& local() const { return local_; }
  // Whether this node leads as the only voter, so that no other controller can become active.
  bool is_standalone() const { return driver_.leads_alone(); }
  // Rejects the request with REQUEST_TIMED_OUT at its deadline, after a minute, or when the link closes.
  void send(std::unique_ptr<ControllerRequest> request);
  // Completes when every request has its response. One waiter.
  io::Future<io::Done> drained() { return tasks_.drained(); }

 private:
  io::Task<void> deliver(std::unique_ptr<ControllerRequest> request);

  io::Reactor& reactor_;
  ControllerLink& link_;
  const RaftDriver& driver_;
  LocalController local_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
