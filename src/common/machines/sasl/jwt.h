// JSON Web Tokens (RFC 7519) and the JSON of an OAuth provider. cjose verifies signatures, and OpenSSL those of EdDSA
// (RFC 8037). Only asymmetric algorithms are accepted, and keys come only from the key set: jku, jwk and x5u in a
// token's header are never followed.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/machines/sasl/jaas.h"
#include "common/machines/sasl/mechanism.h"

namespace highwater::sasl {

enum class Signature : std::uint8_t { valid, invalid, unknown_key, forbidden_algorithm };

// The public keys of a provider (RFC 7517). Immutable.
class KeySet {
 public:
  // Skips keys that are not for signatures, of other types than RSA, EC, Ed25519 and Ed448, or RSA keys below 2048
  // bits. Fails if none is left.
  static Result<KeySet> parse(std::string_view json);

  Signature verify(std::string_view token) const;

 private:
  struct Key;
  std::vector<std::shared_ptr<const Key>> keys_;
};

struct ClaimRules {
  std::string issuer;                  // empty: any
  std::vector<std::string> audiences;  // the token must name one; empty: any
  std::vector<std::string> scopes;     // the token must have all
  std::string subject_claim = "sub";
  std::string scope_claim = "scope";
  std::int64_t clock_skew_ms = 0;
  // For messages.
  std::string_view issuer_key = "sasl.oauthbearer.expected.issuer";
  std::string_view audience_key = "sasl.oauthbearer.expected.audience";
  std::string groups_claim = {};  // a name, or a path with dots; empty: groups are not read
};

// Does not look at the signature.
Result<Identity> check_claims(std::string_view token, const ClaimRules& rules, WallTime now);

// Tokens with `alg: none`, for development (KIP-255). The options unsecuredLogin* give the claims.
bool is_unsigned_token(std::string_view token);
Result<std::string> create_unsigned_token(const LoginModule& entry, WallTime now);

struct AccessToken {
  std::string value;
  std::optional<WallTime> expires;
};

// The body of a token endpoint's successful response (RFC 6749, 5.1).
Result<AccessToken> parse_token_response(std::string_view json, WallTime now);
// The error code in the body of its refusal (5.2); empty if there is none.
std::string parse_token_error(std::string_view json);

}  // namespace highwater::sasl
