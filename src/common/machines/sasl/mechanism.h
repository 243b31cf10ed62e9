// The SASL mechanisms, and what the server side of each one returns. Messages are binary strings.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"

namespace highwater::sasl {

enum class Mechanism : std::uint8_t { plain, scram_sha_256, scram_sha_512, oauthbearer, gssapi };

std::string_view mechanism_name(Mechanism mechanism);
// The failure lists the names.
Result<Mechanism> parse_mechanism(std::string_view name);

inline constexpr std::size_t user_name_bytes_max = 4096;

struct Identity {
  std::string user;
  std::optional<WallTime> expires;  // of the credential
  bool by_delegation_token = false;
  // From a token's claim, if one is configured. A failure says why the token does not tell them.
  std::optional<Result<std::vector<std::string>>> groups = std::nullopt;
  std::string token_id = {};  // of the delegation token
};

// Neither text contains a secret.
struct Rejection {
  std::string reason;                  // for the log
  std::string message;                 // for the client; if empty, it learns only that its credentials are invalid
  bool needs_acknowledgement = false;  // the message goes out as a challenge first (RFC 7628, 3.2.2)
  bool is_transient = false;           // the credentials could not be checked, so the client should try again
};

inline std::unexpected<Rejection> reject(std::string reason, std::string message = {}) {
  return std::unexpected(Rejection{std::move(reason), std::move(message)});
}

// Nobody may act under another name than the authenticated one.
std::unexpected<Rejection> reject_authorization_id();

struct ServerReply {
  std::string message;
  std::optional<Identity> identity;  // set when the exchange is complete
};

using ServerStep = Result<ServerReply, Rejection>;

}  // namespace highwater::sasl
