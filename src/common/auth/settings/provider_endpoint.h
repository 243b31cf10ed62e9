// An endpoint of an OAuth provider: an http, https or file URL. URLs come only from static configuration, never from a
// request or a token.
#pragma once

#include <atomic>
#include <string>
#include <string_view>

#include "common/auth/settings/sasl_settings.h"
#include "common/io/linux/identity/http_client.h"

namespace highwater::auth {

struct ProviderEndpoint {
  std::string key;   // failures name it instead of the URL, which may hold a password
  std::string file;  // of a file URL
  io::HttpRequest request;

  // The login module's ssl.* options give the stores for HTTPS.
  static Result<ProviderEndpoint> read(const SaslSettings& settings, std::string_view key);

  // Blocks. A file's content has the status 200.
  Result<io::HttpResponse> fetch(const std::atomic<bool>& cancelled) const;
};

}  // namespace highwater::auth
