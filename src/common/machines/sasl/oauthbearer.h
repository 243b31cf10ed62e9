// The messages of SASL/OAUTHBEARER (RFC 7628), with Kafka's extensions (KIP-342).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "common/machines/sasl/mechanism.h"

namespace highwater::sasl {

inline constexpr std::size_t bearer_message_bytes_max = 128 << 10;

// A server reports a bad token as a challenge, and fails the login once the client has acknowledged that.
inline constexpr std::string_view bearer_error = R"({"status":"invalid_token"})";
inline constexpr std::string_view bearer_error_acknowledgement = "\x01";

struct BearerMessage {
  std::string token;
  std::string authorization_id;  // may be empty
};

bool is_bearer_token(std::string_view token);
bool is_bearer_extension(std::string_view name, std::string_view value);

std::string bearer_message(std::string_view token, const Properties& extensions);
// Extensions are checked for their form and dropped.
Result<BearerMessage, Rejection> parse_bearer_message(std::string_view message);

}  // namespace highwater::sasl
