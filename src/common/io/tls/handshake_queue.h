// Runs the handshake steps of one core on its worker thread, a few at a time. A storm of new connections waits here,
// so the worker's other jobs (batch validation, compaction) do not queue behind all of it. A handshake that has begun
// goes before the new ones, since its first step has paid for the signature.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>

#include "common/io/reactor.h"

namespace highwater::io::tls {

class Session;

class HandshakeQueue {
 public:
  explicit HandshakeQueue(Reactor& reactor) : reactor_(reactor), runners_(reactor.ready()) {}

  // The session must not be touched until the future is ready. Each connection queues at most one step.
  enum class Turn : std::uint8_t { first, later };
  Future<Done> advance(std::shared_ptr<Session> session, Turn turn);
  std::size_t waiting_first_steps() const { return first_steps_.size(); }

 private:
  struct Step {
    std::shared_ptr<Session> session;
    Promise<Done> done;
  };
  Task<void> run();

  Reactor& reactor_;
  std::deque<Step> first_steps_;
  std::deque<Step> later_steps_;
  TaskGroup runners_;
};

}  // namespace highwater::io::tls
