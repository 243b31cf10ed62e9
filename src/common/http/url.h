// Percent-encoding and http(s) URLs (RFC 3986).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::http {

// For one path segment or query value. Keeps only letters, digits and -._~, and also encodes "." and "..".
std::string escape(std::string_view text);
// Returns nothing if a % is not followed by two hexadecimal digits.
std::optional<std::string> unescape(std::string_view text);

struct Url {
  std::string scheme;      // http or https
  std::string user_info;   // decoded, as user:password
  std::string host;        // lower case, without brackets; may be empty, as in a listener
  std::uint16_t port = 0;  // the scheme's default if the text has none
  std::string target;      // path and query as written; may be empty

  // The failure does not quote the text, which may hold a password.
  static Result<Url> parse(std::string_view text);

  // host:port, as in a Host header: without a default port.
  std::string authority() const;
  // scheme://host:port, which is safe to log.
  std::string origin() const;
  bool is_loopback() const;
  bool has_numeric_host() const;
};

}  // namespace highwater::http
