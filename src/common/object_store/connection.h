// How a store and its token services are reached: TLS, the proxy, time-outs and retries.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "common/foundation/base/mutex.h"
#include "common/http/client/transport.h"
#include "common/http/url.h"

namespace highwater::object_store {

struct ConnectionOptions {
  http::ClientTls tls;
  std::string ca_bundle;  // a file, trusted beside the system's unless `tls` has authorities; empty: REQUESTS_CA_BUNDLE
  std::string proxy;      // an http, https, socks5 or socks5h URL
  bool uses_proxy_variables = false;  // without `proxy`: HTTPS_PROXY, HTTP_PROXY and NO_PROXY
  // A request is repeated after a retriable failure, while `timeout` lasts. Progress restarts both time-outs.
  int attempts = 1;
  int part_attempts = 1;                // where a failure would discard the parts that are already stored
  std::function<bool(Duration)> pause;  // between attempts; true ends them
  Duration timeout = Duration::from_seconds(300);
  std::optional<Duration> attempt_timeout;  // nothing: an equal share, or all of it for a request with a body
  std::function<bool()> is_cancelled;
  // Called on the thread of a request to the store. A search for credentials serves later requests too, so it goes on.
  std::function<void()> on_progress;
  std::function<bool()> is_abandoned;
};

// Empty if the variable is not set.
using Variables = std::function<std::string(const char* name)>;
std::string system_variable(const char* name);

// Empty for a direct connection. The failure does not quote the proxy's URL, which may hold a password.
Result<std::string> proxy_for(const http::Url& url, const ConnectionOptions& options, const Variables& variable);

// Sends each request once, through the proxy for its URL. Thread-safe.
class Connection {
 public:
  Connection(ConnectionOptions options, std::size_t response_bytes);

  // The request's own is_cancelled replaces that of the options.
  Result<http::Response, http::ClientError> send(http::ClientRequest request,
                                                 const http::ProgressOptions& progress = {});
  const ConnectionOptions& options() const { return options_; }

 private:
  const ConnectionOptions options_;
  const std::size_t response_bytes_;
  Mutex mutex_;
  std::map<std::string, http::Transport> clients_ HW_GUARDED_BY(mutex_);  // by proxy; at most three
};

}  // namespace highwater::object_store
