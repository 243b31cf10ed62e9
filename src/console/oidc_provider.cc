#include "console/oidc_provider.h"

#include <fmt/core.h>

#include <type_traits>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "common/io/linux/clock.h"
#include "common/machines/sasl/text.h"

namespace highwater::console {
namespace {

constexpr Duration document_lifetime = Duration::from_seconds(3600);

std::unexpected<OidcError> provider_unavailable(std::string text) {
  return std::unexpected(OidcError{OidcError::Kind::unavailable, std::move(text)});
}

template <class T>
OidcResult<T> or_refused(Result<T> result) {
  if (!result) return std::unexpected(OidcError{OidcError::Kind::refused, result.error().text});
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return std::move(*result);
  }
}

}  // namespace

OidcResult<http::Response> OidcProvider::send(const http::ClientRequest& request) const {
  auto response = client_.send(request);
  if (!response) return provider_unavailable(response.error().text);
  const int status = response->status;
  if (status == 200 || status == 400 || status == 401 || status == 403) return std::move(*response);
  return provider_unavailable(fmt::format("{} responds with status {}", request.url, status));
}

template <class T, class Parse>
OidcResult<std::shared_ptr<const T>> OidcProvider::load(Cached<T>& cached, const std::string& url, Parse parse) {
  std::unique_lock lock(mutex_);
  if (cached.value != nullptr && io::read_monotonic() < cached.stale_at) return cached.value;
  lock.unlock();
  HW_ASSIGN(const http::Response response, send({.url = url, .headers = {{"Accept", "application/json"}}}));
  if (!response.ok()) return provider_unavailable(fmt::format("{} responds with status {}", url, response.status));
  Result<T> parsed = parse(response.body);
  if (!parsed) return provider_unavailable(fmt::format("{}: {}", url, parsed.error().text));
  lock.lock();
  cached = {std::make_shared<const T>(std::move(*parsed)), io::read_monotonic() + document_lifetime};
  return cached.value;
}

OidcResult<oidc::Metadata> OidcProvider::metadata() {
  const std::string& issuer = settings_.issuer;
  const std::string url = issuer + (issuer.ends_with('/') ? "" : "/") + ".well-known/openid-configuration";
  HW_ASSIGN(const auto loaded,
            load(metadata_, url, [&](std::string_view json) { return oidc::Metadata::parse(json, issuer); }));
  return *loaded;
}

OidcResult<http::Response> OidcProvider::post_as_client(const oidc::Metadata& metadata, const std::string& url,
                                                        std::vector<http::Field> fields) const {
  http::ClientRequest request{
      .method = "POST",
      .url = url,
      .headers = {{"Accept", "application/json"}, {"Content-Type", "application/x-www-form-urlencoded"}}};
  if (settings_.client_secret.empty() || metadata.takes_secret_in_form) {
    fields.push_back({"client_id", settings_.client_id});
    fields.push_back({"client_secret", settings_.client_secret});
  } else {  // RFC 6749, 2.3.1
    request.headers.push_back({"Authorization", http::basic_authorization(http::escape(settings_.client_id),
                                                                          http::escape(settings_.client_secret))});
  }
  const std::string form = oidc::form_of(fields);
  request.body = form;
  HW_ASSIGN(http::Response response, send(request));
  if (response.ok()) return response;
  return or_refused<http::Response>(
      failure(fmt::format("{} responds with status {} and the error {}", url, response.status,
                          sasl::excerpt(sasl::parse_token_error(response.body)))));
}

OidcResult<oidc::Tokens> OidcProvider::request_tokens(std::vector<http::Field> grant) {
  HW_ASSIGN(const oidc::Metadata endpoints, metadata());
  for (const http::Field& parameter : settings_.parameters)
    if (parameter.name == "resource") grant.push_back(parameter);  // RFC 8707, 2.2
  HW_ASSIGN(const http::Response response, post_as_client(endpoints, endpoints.token_endpoint, std::move(grant)));
  return or_refused(oidc::Tokens::parse(response.body));
}

OidcResult<sasl::Signature> OidcProvider::signature_of(std::string_view token) {
  HW_ASSIGN(const oidc::Metadata endpoints, metadata());
  HW_ASSIGN(const auto keys, load(keys_, endpoints.jwks_uri, sasl::KeySet::parse));
  return keys->verify(token);
}

OidcResult<Json> OidcProvider::verify_id_token(std::string_view token, const oidc::IdTokenRules& rules) {
  HW_ASSIGN(sasl::Signature signature, signature_of(token));
  // Only the provider supplies ID tokens, so nobody else can cause this request.
  if (signature == sasl::Signature::unknown_key) {
    {
      const std::lock_guard lock(mutex_);
      keys_.stale_at = {};
    }
    HW_ASSIGN(signature, signature_of(token));
  }
  if (signature != sasl::Signature::valid)
    return or_refused<Json>(
        failure("the ID token is missing, or has no RS, PS, ES or EdDSA signature by a key of the provider"));
  return or_refused(oidc::check_id_token(token, rules, io::read_wall()));
}

OidcResult<void> OidcProvider::add_user_info(Json& claims, std::string_view access_token, std::string_view subject) {
  HW_ASSIGN(const oidc::Metadata endpoints, metadata());
  if (endpoints.userinfo_endpoint.empty()) return {};
  HW_ASSIGN(
      const http::Response response,
      send({.url = endpoints.userinfo_endpoint,
            .headers = {{"Accept", "application/json"}, {"Authorization", fmt::format("Bearer {}", access_token)}}}));
  if (!response.ok()) return {};
  return or_refused(oidc::merge_user_info(claims, response.body, subject));
}

OidcResult<void> OidcProvider::revoke(std::string refresh_token) {
  HW_ASSIGN(const oidc::Metadata endpoints, metadata());
  if (endpoints.revocation_endpoint.empty()) return {};
  HW_TRY(post_as_client(endpoints, endpoints.revocation_endpoint,
                        {{"token", std::move(refresh_token)}, {"token_type_hint", "refresh_token"}}));
  return {};
}

}  // namespace highwater::console
