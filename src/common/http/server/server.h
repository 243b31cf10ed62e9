// An HTTP/1.1 and HTTP/2 server with an event loop on a thread of its own.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/http/server/options.h"
#include "common/http/server/thread_pool.h"

namespace highwater::http {

class Server {
 public:
  // Binds the listeners. Clients wait until start().
  static Result<std::unique_ptr<Server>> listen(ServerOptions options);
  // Stops without a grace period and waits for running handlers.
  virtual ~Server() = default;

  virtual Router& router() = 0;
  // One per listener, with the actual port.
  virtual const std::vector<io::Address>& addresses() const = 0;
  virtual void start() = 0;
  // Refuses new requests, gives those without a response `grace` to get one, and closes all exchanges. Handlers may
  // still be running when it returns.
  virtual void stop(Duration grace) = 0;
  // After stop(): waits until no handler runs.
  virtual void join() = 0;

  // Continues a Run::loop handler on the pool. Responds with 503 if the pool's queue is full.
  virtual void offload(const ExchangePtr& exchange, AsyncHandler handler) = 0;
  // Of the pool that runs the handlers.
  virtual SpareThreads spare_threads() const = 0;

  virtual const Limits& limits() const = 0;
  virtual std::size_t open_connections() const = 0;
  virtual std::size_t buffered_bytes() const = 0;
};

// The host name, in lower case.
std::string machine_name();

}  // namespace highwater::http
