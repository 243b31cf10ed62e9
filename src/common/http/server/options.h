// The configuration of an HTTP server.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/log.h"
#include "common/http/server/router.h"
#include "common/io/socket.h"

namespace highwater::io::tls {
class ContextSource;
}

namespace highwater::http {

struct Limits {
  std::size_t header_bytes = 64 << 10;          // request line and headers: 431
  std::size_t body_bytes = 16 << 20;            // 413
  std::size_t memory_bytes = 512 << 20;         // requests and unsent responses of all connections: 503
  std::size_t stream_backlog_bytes = 16 << 20;  // see Exchange::write()
  std::size_t connections = 10'000;             // then the longest idle one is closed; if none is idle: 503
  std::size_t pool_threads = 64;                // started on demand
  std::size_t pool_queue = 4096;                // 503
  std::size_t stream_threads = 1024;            // 503
  std::size_t user_percent = 50;                // one user's share of the memory, the pool, its queue and streams: 429
  // For the TLS handshake, for the headers, and for each 64 KiB of a buffered body: 408.
  Duration read_timeout = Duration::from_seconds(10);
  Duration write_timeout = Duration::from_seconds(60);  // while the client accepts no byte
  Duration idle_timeout = Duration::from_seconds(120);  // between requests
};

// Keeps web pages from using the server through a visitor's browser.
struct OriginPolicy {
  // Accepted in Host besides localhost, IP addresses and the machine's name; "*" accepts all. If the list is empty, a
  // listener that is not on loopback accepts all names, except from browsers without TLS.
  std::vector<std::string> hosts;
  // Other origins that may send requests and read the responses (CORS); "*" allows all.
  std::vector<std::string> origins;
  std::string methods = "GET,POST,HEAD";
  std::string headers = "X-Requested-With,Content-Type,Accept,Origin,Authorization";
};

class Authenticator {
 public:
  virtual ~Authenticator() = default;
  // Called on the event loop. Returns null if authenticate() has to decide.
  virtual std::shared_ptr<const Identity> cached(const Request& request) = 0;
  // May block. The error is sent to the client.
  virtual Result<std::shared_ptr<const Identity>, Response> authenticate(const Request& request) = 0;
  // Whose share of the limits the request uses; empty for nobody's. Called on any thread, once Request::identity is
  // set or the route needs none. It must not block.
  virtual std::string user_name(const Request& /*request*/) { return {}; }
};

// Builds the responses for errors that the server detects itself.
using ErrorFormat = Response (*)(int status, std::string_view message);
// {"error_code":404,"message":"..."}
Response json_error(int status, std::string_view message);

// Tells our own clients the cause of an error where the status does not, and another product's API defines the body.
inline constexpr char error_cause_header[] = "Highwater-Error-Cause";

struct ListenerOptions {
  io::Address address;
  std::shared_ptr<io::tls::ContextSource> tls;  // null: plain HTTP
};

struct ServerOptions {
  std::vector<ListenerOptions> listeners;
  Limits limits;
  OriginPolicy origin_policy;
  ErrorFormat error_format = json_error;
  Headers response_headers;                // added to every response
  Authenticator* authenticator = nullptr;  // null: no login
  LogSink* log = &silent_log_sink();
  // Called on the event loop when a response begins. The route is null if none matched.
  std::function<void(const Route* route, int status, Duration elapsed)> on_response;
  // Called once for a request that matched a route, when its response is decided, even if the client has gone. Any
  // thread; it must not use the exchange.
  std::function<void(const Request& request, const Route& route, const Response& response)> on_outcome;
};

}  // namespace highwater::http
