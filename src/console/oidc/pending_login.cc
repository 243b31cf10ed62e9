#include "console/oidc/pending_login.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/machines/sasl/text.h"

namespace highwater::console::oidc {
namespace {

constexpr std::size_t return_path_bytes_max = 2000;  // a cookie holds 4096

// Browsers read a backslash as a slash, and drop tabs and line breaks.
bool is_page_path(std::string_view path) {
  return path.starts_with('/') && !path.starts_with("//") && !path.starts_with("/api/") &&
         path.size() <= return_path_bytes_max &&
         std::ranges::all_of(path, [](char c) { return c > ' ' && c < 0x7F && c != '\\'; });
}

// `content` is RANDOM.EXPIRY.PATH.
PendingLogin derive(std::string_view key, std::string_view content, std::string return_path) {
  const auto mac = [&](std::string_view purpose) {
    return crypto::encode_base64url(
        crypto::hmac_of(crypto::Hash::sha_256, key, fmt::format("{} {}", purpose, content)));
  };
  return {fmt::format("{}.{}", content, mac("cookie")), mac("state"), mac("nonce"), mac("verifier"),
          std::move(return_path)};
}

}  // namespace

PendingLogin PendingLogin::begin(std::string_view key, std::string_view random, std::string_view return_path,
                                 Instant now) {
  const std::string path(is_page_path(return_path) ? return_path : "/");
  return derive(key,
                fmt::format("{}.{}.{}", crypto::encode_base64url(random), (now + lifetime).nanoseconds,
                            crypto::encode_base64url(path)),
                path);
}

std::optional<PendingLogin> PendingLogin::resume(std::string_view key, std::string_view cookie, std::string_view state,
                                                 Instant now) {
  const auto parts = sasl::split(cookie, '.', 5);
  if (parts.size() != 4) return std::nullopt;
  PendingLogin login =
      derive(key, cookie.substr(0, cookie.rfind('.')), crypto::decode_base64url(parts[2]).value_or("/"));
  if (!crypto::equal_secrets(login.cookie, cookie) || !crypto::equal_secrets(login.state, state) ||
      now >= Instant{whole_number<std::int64_t>(parts[1]).value_or(0)})
    return std::nullopt;
  return login;
}

std::string PendingLogin::challenge() const {
  return crypto::encode_base64url(crypto::hash_of(crypto::Hash::sha_256, verifier));
}

}  // namespace highwater::console::oidc
