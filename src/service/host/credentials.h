// Turns the credentials of an HTTP request into the SASL settings of a Kafka client.
#pragma once

#include <highwater/client.h>

#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/time.h"

namespace highwater::services {

struct Credentials {
  bool is_token = false;
  std::string user;    // of a token: its subject, unverified
  std::string secret;  // the password or the token

  // Basic (RFC 7617) or Bearer (RFC 6750). Returns nothing for empty parts and for control characters.
  static std::optional<Credentials> parse(std::string_view authorization);

  // Until a token's unverified expiry; zero if it names none.
  Duration token_time_left(WallTime now) const;
  // Replaces all sasl.* keys.
  kafka::Config apply(kafka::Config config, std::string_view mechanism) const;
};

}  // namespace highwater::services
