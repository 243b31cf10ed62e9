#include "connect/connectors/iceberg/sink/rest_session.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/base64.h"
#include "common/http/url.h"
#include "connect/connectors/iceberg/sink/options.h"
#include "connect/connectors/iceberg/table/metadata.h"

namespace highwater::connect::iceberg {
namespace {

constexpr std::string_view server_name = "The catalog";

bool has_tls(std::string_view url) { return http::to_lower(url).starts_with("https:"); }

// 419 is the specification's status for an expired token.
bool refuses_login(int status) { return status == 401 || status == 419; }

// Nothing unless the token is a JWT with an expiry.
std::optional<std::int64_t> seconds_left(std::string_view token) {
  const auto parts = http::split_list(token, '.');
  const auto claims = parts.size() == 3 ? crypto::decode_base64url(parts[1]) : std::nullopt;
  const auto expiry = Json::parse(claims.value_or("")).value_or(Json())["exp"].as_int();
  return expiry ? std::optional(std::max<std::int64_t>(*expiry, 0) - (wall_clock_ms() / 1000)) : std::nullopt;
}

}  // namespace

std::string describe_refusal(const http::Response& response) {
  const Json body = Json::parse(response.body).value_or(Json());
  http::Response shortened = response;
  // Without the stack trace.
  if (body["error"]["message"].is_string()) shortened.body = body["error"]["message"].text();
  return web::describe(server_name, shortened);
}

TaskResult<> RestSession::connect() {
  if (!base_url_.empty()) return {};
  const std::string given_url = web::without_final_slashes(setting("uri")), warehouse = setting("warehouse");
  HW_ASSIGN(const http::Response response,
            send_to(given_url + "/v1/config" + (warehouse.empty() ? "" : "?warehouse=" + http::escape(warehouse)), {}));
  if (!response.ok())
    return fatal(describe_refusal(response) + "; check iceberg.catalog.uri, the warehouse and the login");
  const auto body = Json::parse(response.body);
  if (!body || !body->is_object())
    return fatal("The response to /v1/config is not a JSON object; check iceberg.catalog.uri");
  Properties merged = properties_of((*body)["overrides"]);
  // The client's secret is for the endpoint that the user has named.
  if (!setting("oauth2-server-uri").empty()) merged.erase("oauth2-server-uri");
  merged.insert(settings_.begin(), settings_.end());
  merged.merge(properties_of((*body)["defaults"]));
  const std::string url = web::without_final_slashes(trimmed_value(merged, "uri"));
  const std::string_view issuer =
      setting("oauth2-server-uri").empty() ? trimmed_value(merged, "oauth2-server-uri") : "";
  if (has_tls(given_url) && (!has_tls(url) || (!issuer.empty() && !is_relative_url(issuer) && !has_tls(issuer))))
    return fatal("The catalog's configuration names a URL without TLS, although iceberg.catalog.uri has TLS");
  settings_ = std::move(merged);
  const std::string prefix = web::without_final_slashes(setting("prefix"));
  base_url_ = fmt::format("{}/v1/{}{}", url, prefix, prefix.empty() ? "" : "/");
  return {};
}

TaskResult<http::Response> RestSession::send(const Request& request) {
  return send_to(base_url_ + request.path, request);
}

http::Headers RestSession::configured_headers() const {
  constexpr std::string_view prefix = "header.";
  http::Headers headers;
  for (const auto& [key, value] : settings_)
    if (key.starts_with(prefix)) headers.push_back({key.substr(prefix.size()), value});
  return headers;
}

std::string RestSession::authorization(const std::string& own_token) const {
  if (const std::string& token = own_token.empty() ? token_ : own_token; !token.empty()) return "Bearer " + token;
  if (setting("rest.auth.type") != "basic" && setting("rest.auth.sigv4.delegate-auth-type") != "basic") return "";
  return http::basic_authorization(setting("rest.auth.basic.username"), setting("rest.auth.basic.password"));
}

TaskResult<http::Response> RestSession::send_to(const std::string& url, const Request& request) {
  const std::string body = request.body != nullptr ? request.body->dump() : "";
  const bool has_client = !setting("credential").empty();
  bool is_renewed = false, has_new_keys = false;
  keep_alive();
  for (std::string own_token = request.token;;) {
    if (has_client && own_token.empty() && monotonic_ms() >= renew_at_ms_) {
      HW_TRY(fetch_token());
      is_renewed = true;
    }
    http::ClientRequest sent{
        .method = request.body != nullptr ? "POST" : "GET", .url = url, .headers = configured_headers(), .body = body};
    if (request.body != nullptr) sent.headers.push_back({"Content-Type", "application/json"});
    if (!request.needs_response) sent.on_data = [](std::string_view) { return true; };
    const std::string login = authorization(own_token);
    if (!login.empty() && !http::find_header(sent.headers, "Authorization"))
      sent.headers.push_back({"Authorization", login});
    if (signer_) HW_TRY(signer_->sign(sent));
    auto response = target_.send(std::move(sent));
    if (!response) return web::failure_of(response, server_name);
    if (web::is_transient(response->status))
      return repeatable(describe_refusal(*response), web::retry_after(*response));
    if (signer_ && response->status == 403 && !std::exchange(has_new_keys, true) && signer_->renew()) continue;
    if (!refuses_login(response->status) || (own_token.empty() && (!has_client || is_renewed))) return response;
    if (own_token.empty()) renew_at_ms_ = 0;
    own_token.clear();
  }
}

// The client credentials grant of RFC 6749.
TaskResult<> RestSession::fetch_token() {
  const std::string credential = setting("credential");
  const std::size_t colon = credential.find(':');
  std::string form = "grant_type=client_credentials&client_secret=" + http::escape(credential.substr(colon + 1));
  if (colon != std::string::npos) form += "&client_id=" + http::escape(credential.substr(0, colon));
  HW_ASSIGN(const std::optional<std::int64_t> seconds, request_token(std::move(form), ""));
  constexpr std::int64_t max_seconds = 86'400;
  renew_at_ms_ = monotonic_ms() + (900 * std::clamp<std::int64_t>(seconds.value_or(max_seconds), 1, max_seconds));
  return {};
}

// Responses are not quoted, as they may hold a token.
TaskResult<std::optional<std::int64_t>> RestSession::request_token(std::string form, const std::string& bearer) {
  form += "&scope=" + http::escape(setting("scope").empty() ? "catalog" : setting("scope"));
  for (const char* key : {"audience", "resource"})
    if (!setting(key).empty()) form += fmt::format("&{}={}", key, http::escape(setting(key)));
  const std::string catalog = web::without_final_slashes(setting("uri")) + '/';
  std::string url = setting("oauth2-server-uri").empty() ? "v1/oauth/tokens" : setting("oauth2-server-uri");
  if (is_relative_url(url)) url.insert(0, catalog);
  // The headers are for the catalog, and may select its realm.
  http::Headers headers = url.starts_with(catalog) ? configured_headers() : http::Headers();
  headers.push_back({"Content-Type", "application/x-www-form-urlencoded"});
  if (!bearer.empty() && !http::find_header(headers, "Authorization"))
    headers.push_back({"Authorization", "Bearer " + bearer});
  const auto response = target_.send({.method = "POST", .url = url, .headers = headers, .body = form});
  if (!response) return web::failure_of(response, "The token endpoint");
  const Json body = Json::parse(response->body).value_or(Json());
  if (!response->ok() || body["access_token"].text().empty()) {
    const std::string text = fmt::format("The token endpoint returned {} without a token{}{}", response->status,
                                         body["error"].is_string() ? ": " : "", web::excerpt(body["error"].text()));
    return web::is_transient(response->status) ? repeatable(text, web::retry_after(*response))
                                               : fatal(text + "; check iceberg.catalog.credential and the scope");
  }
  token_ = body["access_token"].text();
  return body["expires_in"].as_int();
}

// As in Java's OAuth2Util: a tenth of its time before the token expires, and at most five minutes.
void RestSession::plan_exchange(std::optional<std::int64_t> seconds) {
  constexpr std::int64_t max_seconds = 10 * 365 * 86'400, min_pause_ms = 100;
  if (!seconds) seconds = seconds_left(token_);
  const std::int64_t left_ms =
      seconds ? 1000 * std::clamp<std::int64_t>(*seconds, 0, max_seconds)
              : std::min(positive_property(settings_, "token-expires-in-ms", 3'600'000), 1000 * max_seconds);
  const bool is_off =
      token_.empty() || setting("token-refresh-enabled") == "false" || setting("token-exchange-enabled") == "false";
  exchange_at_ms_ =
      is_off ? INT64_MAX
             : monotonic_ms() + std::max(min_pause_ms, left_ms - std::min<std::int64_t>(left_ms / 10, 300'000));
}

void RestSession::keep_alive() {
  if (!setting("credential").empty()) return;
  if (configured_token_ != setting("token")) {
    token_ = configured_token_ = setting("token");
    plan_exchange(std::nullopt);
  }
  if (monotonic_ms() < exchange_at_ms_) return;
  const auto seconds =
      request_token(fmt::format("grant_type={}&subject_token={}&subject_token_type={}",
                                http::escape("urn:ietf:params:oauth:grant-type:token-exchange"), http::escape(token_),
                                http::escape("urn:ietf:params:oauth:token-type:access_token")),
                    std::string(token_));
  if (seconds) return plan_exchange(*seconds);
  constexpr std::int64_t retry_ms = 10'000;
  exchange_at_ms_ = seconds.error().is_retriable() ? monotonic_ms() + retry_ms : INT64_MAX;
}

Milliseconds RestSession::idle_limit() const {
  return exchange_at_ms_ == INT64_MAX ? Milliseconds::max()
                                      : Milliseconds(std::max<std::int64_t>(0, exchange_at_ms_ - monotonic_ms()));
}

}  // namespace highwater::connect::iceberg
