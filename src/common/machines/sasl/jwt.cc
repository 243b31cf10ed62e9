#include "common/machines/sasl/jwt.h"

#include <cjose/cjose.h>
#include <fmt/core.h>
#include <openssl/err.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/machines/sasl/oauthbearer.h"
#include "common/machines/sasl/text.h"

namespace highwater::sasl {
namespace {

using Json = nlohmann::json;

constexpr std::size_t keys_max = 1000;
constexpr std::size_t rsa_bits_min = 2048;
constexpr std::array<std::string_view, 10> signature_algorithms = {"RS256", "RS384", "RS512", "PS256", "PS384",
                                                                   "PS512", "ES256", "ES384", "ES512", "EdDSA"};

// Malformed text gives a value without members.
Json parse_json(std::string_view text) { return Json::parse(text, nullptr, false); }

std::string json_text(const Json& value) { return value.dump(-1, ' ', false, Json::error_handler_t::replace); }

// Guards every text that cjose decodes: it aborts the process on misplaced padding.
bool is_base64url(std::string_view text) { return !text.empty() && crypto::decode_base64url(text); }

Json token_part(std::string_view token, std::size_t index) {
  const auto parts = split(token, '.', 4);
  return parts.size() == 3 ? parse_json(crypto::decode_base64url(parts[index]).value_or("")) : Json();
}

Json header_of(std::string_view token) { return token_part(token, 0); }
Json claims_of(std::string_view token) { return token_part(token, 1); }

std::string string_member(const Json& object, const std::string& name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

// Of a member that is one string or an array of them.
std::vector<std::string> strings_member(const Json& object, const std::string& name) {
  std::vector<std::string> values;
  const auto found = object.find(name);
  if (found == object.end() || found->is_object()) return values;
  for (const Json& value : *found)
    if (value.is_string()) values.push_back(value.get<std::string>());
  return values;
}

// Providers omit the claim for a user without groups. Entra ID also omits it for one with too many, and then says so.
Result<std::vector<std::string>> claimed_groups(const Json& claims, const std::string& name) {
  const Json* value = &claims;
  for (const std::string_view step : claims.contains(name) ? std::vector<std::string_view>{name} : split(name, '.')) {
    const auto found = value->find(step);
    value = found == value->end() ? nullptr : &*found;
    if (value == nullptr) break;
  }
  const auto elsewhere = claims.find("_claim_names");  // OpenID Connect Core, 5.6.2
  if ((elsewhere != claims.end() && elsewhere->contains(name)) || (name == "groups" && claims.contains("hasgroups")))
    return failure("the provider left the claim " + name +
                   " out of the token, as it does for a user in too many groups");
  std::vector<std::string> groups;
  if (value == nullptr) return groups;
  if (value->is_object() ||
      !std::all_of(value->begin(), value->end(), [](const Json& each) { return each.is_string(); }))
    return failure("the token's claim " + name + " is not a list of strings");
  for (const Json& each : *value) groups.push_back(each.get<std::string>());
  return groups;
}

// Converts seconds to milliseconds, in a range where sums cannot overflow.
std::optional<std::int64_t> time_member(const Json& object, const std::string& name) {
  const auto found = object.find(name);
  if (found == object.end() || !found->is_number()) return std::nullopt;
  return static_cast<std::int64_t>(std::clamp(found->get<double>(), -1e14, 1e14) * 1000);
}

bool has_scope(const std::vector<std::string>& granted, std::string_view scope) {
  return std::ranges::any_of(
      granted, [&](const std::string& words) { return std::ranges::count(split(words, ' '), scope) > 0; });
}

// Returns when a session with this token ends.
Result<WallTime> check_times(const Json& claims, std::int64_t skew_ms, WallTime now) {
  const auto expires = time_member(claims, "exp");
  if (!expires) return failure("the token has no exp claim");
  if (now.ms >= *expires + skew_ms)
    return failure(fmt::format("the token expired {} s ago", (now.ms - *expires) / 1000));
  if (claims.contains("nbf") && time_member(claims, "nbf").value_or(INT64_MAX) > now.ms + skew_ms)
    return failure("the token is not valid yet (nbf)");
  return WallTime{*expires > now.ms ? *expires : *expires + skew_ms};
}

const unsigned char* bytes_of(std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); }

// Null for the curves X25519 and X448, which do not sign, and for a malformed key.
std::shared_ptr<EVP_PKEY> edwards_key(const Json& entry) {
  const std::string curve = string_member(entry, "crv");
  const auto point = crypto::decode_base64url(string_member(entry, "x"));
  if (!point || (curve != "Ed25519" && curve != "Ed448")) return nullptr;
  EVP_PKEY* key = EVP_PKEY_new_raw_public_key(curve == "Ed448" ? EVP_PKEY_ED448 : EVP_PKEY_ED25519, nullptr,
                                              bytes_of(*point), point->size());
  ERR_clear_error();
  return {key, EVP_PKEY_free};
}

bool has_edwards_signature(std::string_view token, EVP_PKEY* key) {
  const std::string_view text = token.substr(0, token.rfind('.'));
  const std::string signature = crypto::decode_base64url(token.substr(text.size() + 1)).value_or("");
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  const bool valid =
      context != nullptr && EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr, key) == 1 &&
      EVP_DigestVerify(context.get(), bytes_of(signature), signature.size(), bytes_of(text), text.size()) == 1;
  ERR_clear_error();
  return valid;
}

}  // namespace

struct KeySet::Key {
  std::string id;
  std::string type;
  std::string algorithm;  // empty: any of its type
  std::shared_ptr<cjose_jwk_t> jwk;
  std::shared_ptr<EVP_PKEY> edwards;  // instead of `jwk`

  bool fits(std::string_view wanted) const {
    const std::string_view wanted_type = wanted == "EdDSA" ? "OKP" : wanted.starts_with("ES") ? "EC" : "RSA";
    return (algorithm.empty() || algorithm == wanted) && type == wanted_type;
  }

  bool has_signed(std::string_view token) const {
    if (edwards != nullptr) return has_edwards_signature(token, edwards.get());
    cjose_err error{};
    const std::unique_ptr<cjose_jws_t, decltype(&cjose_jws_release)> jws(
        cjose_jws_import(token.data(), token.size(), &error), cjose_jws_release);
    const bool valid = jws != nullptr && cjose_jws_verify(jws.get(), jwk.get(), &error);
    ERR_clear_error();
    return valid;
  }

  // Returns null if the key is unusable.
  static std::shared_ptr<const Key> from(const Json& entry) {
    Key key{string_member(entry, "kid"), string_member(entry, "kty"), string_member(entry, "alg"), nullptr};
    if (entry.contains("use") && string_member(entry, "use") != "sig") return nullptr;
    if (key.type == "OKP") {
      key.edwards = edwards_key(entry);
      return key.edwards == nullptr ? nullptr : std::make_shared<const Key>(std::move(key));
    }
    const bool is_rsa = key.type == "RSA";
    if (!is_rsa && key.type != "EC") return nullptr;
    Json public_part;
    for (const std::string_view member : split(is_rsa ? "kty n e" : "kty crv x y", ' ')) {
      const std::string name(member);
      const std::string value = string_member(entry, name);
      const bool is_number = name != "kty" && name != "crv";
      if (value.empty() || (is_number && !is_base64url(value))) return nullptr;
      public_part[name] = value;
    }
    const std::string text = json_text(public_part);
    cjose_err error{};
    cjose_jwk_t* imported = cjose_jwk_import(text.data(), text.size(), &error);
    ERR_clear_error();
    if (imported == nullptr) return nullptr;
    key.jwk.reset(imported, cjose_jwk_release);
    if (is_rsa && cjose_jwk_get_keysize(imported, &error) < rsa_bits_min) return nullptr;
    return std::make_shared<const Key>(std::move(key));
  }
};

Result<KeySet> KeySet::parse(std::string_view json) {
  const Json document = parse_json(json);
  const auto entries = document.find("keys");
  if (entries == document.end() || !entries->is_array()) return failure("not a JSON object with an array \"keys\"");
  if (entries->size() > keys_max) return failure(fmt::format("more than {} keys", keys_max));
  KeySet set;
  for (const Json& entry : *entries)
    if (auto key = Key::from(entry)) set.keys_.push_back(std::move(key));
  if (set.keys_.empty())
    return failure("the key set has no signature key of type EC, Ed25519, Ed448, or RSA with at least 2048 bits");
  return set;
}

Signature KeySet::verify(std::string_view token) const {
  constexpr int attempts_max = 8;  // for a token that names no key
  const Json header = header_of(token);
  if (!header.is_object() || header.contains("crit")) return Signature::invalid;
  const std::string algorithm = string_member(header, "alg");
  if (std::ranges::count(signature_algorithms, algorithm) == 0) return Signature::forbidden_algorithm;
  const auto parts = split(token, '.');
  if (!std::ranges::all_of(parts, is_base64url)) return Signature::invalid;

  const std::string id = string_member(header, "kid");
  int attempts = 0;
  for (const auto& key : keys_) {
    if ((!id.empty() && id != key->id) || !key->fits(algorithm)) continue;
    if (key->has_signed(token)) return Signature::valid;
    if (++attempts == attempts_max) break;
  }
  return attempts == 0 || id.empty() ? Signature::unknown_key : Signature::invalid;
}

Result<Identity> check_claims(std::string_view token, const ClaimRules& rules, WallTime now) {
  const Json claims = claims_of(token);
  const Result<WallTime> expires = check_times(claims, rules.clock_skew_ms, now);
  if (!expires) return std::unexpected(expires.error());
  if (const std::string issuer = string_member(claims, "iss"); !rules.issuer.empty() && issuer != rules.issuer)
    return failure(fmt::format("the token's issuer {} is not {}", excerpt(issuer), rules.issuer_key));
  const auto audiences = strings_member(claims, "aud");
  if (!rules.audiences.empty() && std::ranges::find_first_of(audiences, rules.audiences) == audiences.end()) {
    return failure(fmt::format("the token's audience {} is not in {}", excerpt(audiences.empty() ? "" : audiences[0]),
                               rules.audience_key));
  }
  const auto granted = strings_member(claims, rules.scope_claim);
  for (const std::string& scope : rules.scopes)
    if (!has_scope(granted, scope)) return failure("the token lacks the scope " + scope);
  std::string user(trimmed(string_member(claims, rules.subject_claim)));
  if (user.empty() || user.size() > user_name_bytes_max)
    return failure("the token has no user name in the claim " + rules.subject_claim);
  Identity identity{std::move(user), *expires};
  if (!rules.groups_claim.empty()) identity.groups = claimed_groups(claims, rules.groups_claim);
  return identity;
}

bool is_unsigned_token(std::string_view token) {
  return token.ends_with('.') && string_member(header_of(token), "alg") == "none";
}

Result<std::string> create_unsigned_token(const LoginModule& entry, WallTime now) {
  Json claims = Json::object();
  std::string subject_claim = "sub";
  double lifetime = 3600;
  for (const auto& [option, value] : entry.options) {
    std::string_view name = option;
    if (!consume(name, "unsecuredLogin")) continue;
    const auto number = whole_number<double>(value);
    if (!number && (name == "LifetimeSeconds" || name.starts_with("NumberClaim_")))
      return failure("the option " + option + " must be a number");
    if (name == "LifetimeSeconds") {
      lifetime = *number;
    } else if (name == "PrincipalClaimName") {
      subject_claim = value;
    } else if (consume(name, "StringClaim_")) {
      claims[std::string(name)] = value;
    } else if (consume(name, "NumberClaim_")) {
      claims[std::string(name)] = *number;
    } else if (consume(name, "ListClaim_") && !value.empty()) {  // the first character is the separator
      Json& list = claims[std::string(name)] = Json::array();
      for (const auto item : split(std::string_view(value).substr(1), value[0])) list.push_back(std::string(item));
    }
  }
  if (string_member(claims, subject_claim).empty()) {
    return failure(
        "no source of OAuth tokens is configured: set sasl.oauthbearer.token.endpoint.url, or for unsigned tokens the "
        "option unsecuredLoginStringClaim_" +
        subject_claim);
  }
  const double seconds = static_cast<double>(now.ms) / 1000;
  claims["iat"] = seconds;
  claims["exp"] = seconds + lifetime;
  return crypto::encode_base64url(R"({"alg":"none"})") + '.' + crypto::encode_base64url(json_text(claims)) + '.';
}

Result<AccessToken> parse_token_response(std::string_view json, WallTime now) {
  const Json response = parse_json(json);
  AccessToken token{string_member(response, response.contains("access_token") ? "access_token" : "id_token")};
  if (!is_bearer_token(token.value)) return failure("the response has no access_token");
  if (const auto expires = time_member(claims_of(token.value), "exp")) {
    token.expires = WallTime{*expires};
  } else if (const auto lifetime = time_member(response, "expires_in")) {
    token.expires = WallTime{now.ms + *lifetime};
  }
  return token;
}

std::string parse_token_error(std::string_view json) { return string_member(parse_json(json), "error"); }

}  // namespace highwater::sasl
