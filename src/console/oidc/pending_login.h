// A login between the redirect to the provider and the browser's return. All of it is in a signed cookie, so logins
// that are never finished take no memory and cannot displace others. State, nonce and PKCE verifier derive from the
// cookie and the console's key, which binds them to the browser.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/time.h"

namespace highwater::console::oidc {

struct PendingLogin {
  static constexpr Duration lifetime = Duration::from_seconds(600);

  std::string cookie;
  std::string state;
  std::string nonce;
  std::string verifier;
  std::string return_path;  // a page of the console

  // `random` is unpredictable. A `return_path` that is not a page of the console becomes "/".
  static PendingLogin begin(std::string_view key, std::string_view random, std::string_view return_path, Instant now);
  // Nothing unless `cookie` was made with `key` within the lifetime, and `state` belongs to it.
  static std::optional<PendingLogin> resume(std::string_view key, std::string_view cookie, std::string_view state,
                                            Instant now);

  // RFC 7636, with the method S256.
  std::string challenge() const;
};

}  // namespace highwater::console::oidc
