// The documents of an OpenID provider (OpenID Connect Core 1.0 and Discovery 1.0), without I/O. A failure never quotes
// a token.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/foundation/base/time.h"
#include "common/foundation/json/json.h"
#include "common/http/message.h"

namespace highwater::console::oidc {

inline constexpr std::size_t token_bytes_max = 16 << 10;

// An https URL, or an http URL on loopback, without credentials and fragment.
bool is_protected_url(std::string_view url);
// application/x-www-form-urlencoded. Empty values are left out.
std::string form_of(std::span<const http::Field> fields);
std::string url_with_query(std::string_view url, std::span<const http::Field> fields);

struct Metadata {
  std::string authorization_endpoint;
  std::string token_endpoint;
  std::string jwks_uri;
  // Empty if the provider has none.
  std::string userinfo_endpoint;
  std::string revocation_endpoint;
  std::string end_session_endpoint;
  bool takes_secret_in_form = false;      // instead of HTTP Basic
  bool names_issuer_in_response = false;  // RFC 9207

  // Fails unless the document is that of `issuer` and all its endpoints are protected.
  static Result<Metadata> parse(std::string_view json, std::string_view issuer);
};

struct Tokens {
  std::string access;
  std::string id;                    // may be empty after a refresh
  std::string refresh;               // may be empty
  std::optional<Duration> lifetime;  // of the access token

  static Result<Tokens> parse(std::string_view json);
};

struct IdTokenRules {
  std::string issuer;
  std::string client_id;
  // At the login, the nonce is set. At a refresh, the subject is.
  std::string nonce;
  std::string subject;
};

// Returns the claims. The caller checks the signature.
Result<Json> check_id_token(std::string_view token, const IdTokenRules& rules, WallTime now);
// Adds those claims of a UserInfo response that `claims` lacks. Fails if it is about another subject.
Result<void> merge_user_info(Json& claims, std::string_view json, std::string_view subject);

// `name` is a claim, or a path such as realm_access.roles. Null if there is none.
const Json& find_claim(const Json& claims, std::string_view name);
// Whether the provider has replaced the claim by a reference (OpenID Connect Core 5.6.2), or by Entra ID's hasgroups.
bool is_left_out(const Json& claims, std::string_view name);
// Whether the claim, or one of its elements, is in `values`.
bool claim_has_any(const Json& claim, std::span<const std::string> values);
// An email address counts only if the provider does not call it unverified, since users may enter any.
bool is_unverified_email(const Json& claims, std::string_view name);

}  // namespace highwater::console::oidc
