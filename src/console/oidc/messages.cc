#include "console/oidc/messages.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/http/url.h"
#include "common/machines/sasl/jwt.h"
#include "common/machines/sasl/text.h"

namespace highwater::console::oidc {
namespace {

constexpr std::int64_t clock_skew_ms = 60'000;
constexpr double lifetime_seconds_max = 365 * 86'400;

Result<Json> parse_object(std::string_view text, std::string_view what) {
  auto document = Json::parse(text, {.max_depth = 32, .max_values = 10'000});
  if (!document || !document->is_object())
    return failure(fmt::format("{} is not a JSON object of at most 10,000 values", what));
  return document;
}

std::string string_of(const Json& value) { return std::string(value.as_string().value_or("")); }

bool has_item(const Json& list, std::string_view wanted) {
  return std::ranges::any_of(list.items(), [wanted](const Json& item) { return item.as_string() == wanted; });
}

bool is_visible_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c < 0x7F; });
}

}  // namespace

bool is_protected_url(std::string_view url) {
  const auto parsed = http::Url::parse(url);
  return parsed && !parsed->host.empty() && parsed->user_info.empty() && is_visible_ascii(url) && !url.contains('#') &&
         (parsed->scheme == "https" || parsed->is_loopback());
}

std::string form_of(std::span<const http::Field> fields) {
  std::string form;
  for (const auto& [name, value] : fields)
    if (!value.empty())
      form += fmt::format("{}{}={}", form.empty() ? "" : "&", http::escape(name), http::escape(value));
  return form;
}

std::string url_with_query(std::string_view url, std::span<const http::Field> fields) {
  return fmt::format("{}{}{}", url, url.contains('?') ? '&' : '?', form_of(fields));
}

Result<Metadata> Metadata::parse(std::string_view json, std::string_view issuer) {
  HW_ASSIGN(const Json document, parse_object(json, "the discovery document"));
  if (document["issuer"].as_string() != issuer)
    return failure(fmt::format("the provider's issuer is {}, not that of highwater.console.oidc.issuer",
                               sasl::excerpt(document["issuer"].text())));
  Metadata metadata;
  const struct {
    std::string_view name;
    std::string& url;
    bool is_required;
  } endpoints[] = {{"authorization_endpoint", metadata.authorization_endpoint, true},
                   {"token_endpoint", metadata.token_endpoint, true},
                   {"jwks_uri", metadata.jwks_uri, true},
                   {"userinfo_endpoint", metadata.userinfo_endpoint, false},
                   {"revocation_endpoint", metadata.revocation_endpoint, false},
                   {"end_session_endpoint", metadata.end_session_endpoint, false}};
  for (const auto& [name, url, is_required] : endpoints) {
    url = string_of(document[name]);
    if (url.empty() && !is_required) continue;
    if (!is_protected_url(url) || (issuer.starts_with("https:") && !url.starts_with("https:")))
      return failure(fmt::format("the provider's {} is not an https URL", name));
  }
  const Json& methods = document["token_endpoint_auth_methods_supported"];
  metadata.takes_secret_in_form = has_item(methods, "client_secret_post") && !has_item(methods, "client_secret_basic");
  metadata.names_issuer_in_response =
      document["authorization_response_iss_parameter_supported"].as_bool().value_or(false);
  return metadata;
}

Result<Tokens> Tokens::parse(std::string_view json) {
  HW_ASSIGN(const Json document, parse_object(json, "the token response"));
  Tokens tokens{string_of(document["access_token"]), string_of(document["id_token"]),
                string_of(document["refresh_token"])};
  if (tokens.access.empty() || !is_visible_ascii(tokens.access) ||
      !http::equals_ignoring_case(document["token_type"].text(), "Bearer"))
    return failure("the token response has no bearer token");
  if (std::max({tokens.access.size(), tokens.id.size(), tokens.refresh.size()}) > token_bytes_max)
    return failure(fmt::format("a token is longer than {} bytes", token_bytes_max));
  // Some providers send the number as a string.
  if (const auto seconds = whole_number<double>(document["expires_in"].text()); seconds && *seconds >= 1)
    tokens.lifetime = Duration::from_seconds(static_cast<std::int64_t>(std::min(*seconds, lifetime_seconds_max)));
  return tokens;
}

Result<Json> check_id_token(std::string_view token, const IdTokenRules& rules, WallTime now) {
  const auto parts = sasl::split(token, '.', 4);
  HW_ASSIGN(Json claims,
            parse_object(crypto::decode_base64url(parts.size() == 3 ? parts[1] : "").value_or(""), "the ID token"));
  HW_TRY(sasl::check_claims(token,
                            {.issuer = rules.issuer,
                             .audiences = {rules.client_id},
                             .clock_skew_ms = clock_skew_ms,
                             .issuer_key = "highwater.console.oidc.issuer",
                             .audience_key = "highwater.console.oidc.client.id"},
                            now));
  if ((claims.contains("azp") || claims["aud"].size() > 1) && claims["azp"].as_string() != rules.client_id)
    return failure("the ID token was issued to another client (azp)");
  if (!claims["iat"].is_number()) return failure("the ID token has no iat claim");
  if (!rules.subject.empty()) {
    if (claims["sub"].as_string() != rules.subject) return failure("the new ID token belongs to another user");
  } else if (rules.nonce.empty() || !crypto::equal_secrets(string_of(claims["nonce"]), rules.nonce)) {
    return failure("the ID token's nonce is not that of this login");
  }
  return claims;
}

Result<void> merge_user_info(Json& claims, std::string_view json, std::string_view subject) {
  HW_ASSIGN(const Json info, parse_object(json, "the UserInfo response"));
  if (info["sub"].as_string() != subject) return failure("the UserInfo response belongs to another user");
  for (const auto& [name, value] : info.members())
    if (!claims.contains(name)) claims.add(name, value);
  return {};
}

const Json& find_claim(const Json& claims, std::string_view name) {
  if (claims.contains(name)) return claims[name];  // such as https://example.com/roles
  const Json* found = &claims;
  for (const std::string_view step : sasl::split(name, '.')) found = &(*found)[step];
  return *found;
}

bool is_left_out(const Json& claims, std::string_view name) {
  return find_claim(claims, name).is_null() &&
         (claims["_claim_names"].contains(name) || (name == "groups" && claims["hasgroups"].text() == "true"));
}

bool claim_has_any(const Json& claim, std::span<const std::string> values) {
  const auto is_listed = [values](const Json& one) {
    return !one.text().empty() && std::ranges::count(values, one.text()) > 0;
  };
  return is_listed(claim) || std::ranges::any_of(claim.items(), is_listed);
}

bool is_unverified_email(const Json& claims, std::string_view name) {
  return name == "email" && claims["email_verified"].text() == "false";
}

}  // namespace highwater::console::oidc
