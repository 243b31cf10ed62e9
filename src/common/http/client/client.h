// A blocking client for http and https URLs. Thread-safe; it reuses connections. libcurl is loaded on first use, so
// any program may link this module. It follows no redirect by itself and ignores the proxy environment variables.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"
#include "common/http/message.h"

namespace highwater::http {

struct ClientTls {
  std::string trusted_pem;  // empty: the system's authorities
  std::string certificate_pem;
  std::string key_pem;
  bool checks_host_name = true;
};

// Reads PREFIXssl.truststore.*, PREFIXssl.keystore.*, PREFIXssl.key.password and
// PREFIXssl.endpoint.identification.algorithm. Stores may be PEM, PKCS#12 or JKS.
Result<ClientTls> load_client_tls(const Properties& properties, std::string_view prefix);

struct ClientError {
  enum class Kind : std::uint8_t {
    invalid,         // a bad URL or header; nothing was sent
    no_credentials,  // ClientOptions::authorize was refused; nothing was sent
    unreachable,     // nothing was sent
    tls,
    disconnected,  // from here on, the server may have acted
    timed_out,
    too_large,
    cancelled,
  };
  // What to check, where the kind does not tell it.
  enum class Cause : std::uint8_t { other, certificate, token_provider };
  Kind kind = Kind::invalid;
  std::string text;  // names the server, without credentials, path or query
  Cause cause = Cause::other;

  bool is_retriable() const {
    return kind == Kind::unreachable || kind == Kind::disconnected || kind == Kind::timed_out;
  }
};

struct ClientOptions {
  ClientTls tls;
  std::string authorization;  // the header's value, unless a request has its own; see basic_authorization()
  std::string proxy;          // a URL
  Duration connect_timeout = Duration::from_seconds(10);
  Duration timeout = Duration::from_seconds(60);  // of a whole request; zero: none
  std::size_t response_bytes = 64 << 20;
  // Instead of `authorization`, for tokens that are renewed: returns the value for one request. It may block.
  std::function<Result<std::string, ClientError>(const std::atomic<bool>& cancelled)> authorize;
  Headers headers;  // added to every request

  bool has_credentials() const { return !authorization.empty() || authorize; }
};

struct ClientRequest {
  std::string method = "GET";
  std::string url;  // sent as written: use escape() of http/url.h for its parts
  Headers headers;
  std::string_view body;
  std::optional<Duration> timeout;
  // Called with the status and the headers, before on_data.
  std::function<void(const Response&)> on_headers;
  // Receives the body of a 2xx response as it arrives, instead of Response::body. Return false to cancel.
  std::function<bool(std::string_view)> on_data;
  // Polled at least every 100 ms.
  std::function<bool()> is_cancelled;
};

class Client {
 public:
  explicit Client(ClientOptions options = {});
  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;
  ~Client();

  // Every status is a Response. The Location header of a redirect is made absolute.
  Result<Response, ClientError> send(const ClientRequest& request) const;
  // Ends the running requests and all later ones.
  void cancel();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace highwater::http
