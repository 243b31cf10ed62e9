// Blocking HTTP and HTTPS requests to an OAuth provider, by libcurl. Redirects are not followed. A response has at most
// credential_bytes_max bytes.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"

namespace highwater::io {

struct HttpRequest {
  std::string url;
  std::vector<std::string> headers;  // "Name: value"
  std::optional<std::string> form;   // URL-encoded; makes the request a POST
  std::string trusted_pem;           // empty: the system's authorities
  std::string certificate_pem;       // empty: none is presented
  std::string key_pem;
  bool checks_host_name = true;
  Duration connect_timeout = Duration::from_seconds(5);
  Duration timeout = Duration::from_seconds(5);  // of the whole request
};

struct HttpResponse {
  long status = 0;
  std::string body;
};

// Gives up within a second once `cancelled` is set.
Result<HttpResponse> send_http_request(const HttpRequest& request, const std::atomic<bool>& cancelled);

}  // namespace highwater::io
