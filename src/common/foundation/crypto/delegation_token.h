// The secret of a delegation token (KIP-48). It is stored nowhere: every node derives it from
// delegation.token.secret.key. Its base64 form is the token's SCRAM password.
#pragma once

#include <string>
#include <string_view>

#include "common/foundation/crypto/secrets.h"

namespace highwater::crypto {

inline std::string delegation_token_hmac(std::string_view secret_key, std::string_view token_id) {
  return hmac_of(Hash::sha_512, secret_key, token_id);
}

}  // namespace highwater::crypto
