// Runs the handshake steps of one core on its worker thread, a few at a time and in order of arrival. A storm of new
// connections waits here, so the worker's other jobs (batch validation, compaction) do not queue behind all of it.
#pragma once

#include <deque>
#include <memory>

#include "common/io/reactor.h"

namespace highwater::io::tls {

class Session;

class HandshakeQueue {
 public:
  explicit HandshakeQueue(Reactor& reactor) : reactor_(reactor), runners_(reactor.ready()) {}

  // The session must not be touched until the future is ready. Each connection queues at most one step.
  Future<Done> advance(std::shared_ptr<Session> session);

 private:
  struct Step {
    std::shared_ptr<Session> session;
    Promise<Done> done;
  };
  Task<void> run();

  Reactor& reactor_;
  std::deque<Step> steps_;
  TaskGroup runners_;
};

}  // namespace highwater::io::tls
