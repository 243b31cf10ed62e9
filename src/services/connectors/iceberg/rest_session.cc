#include "services/connectors/iceberg/rest_session.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "foundation/base/try.h"
#include "http/url.h"
#include "services/connectors/iceberg_table/metadata.h"

namespace highwater::connect::iceberg {
namespace {

constexpr std::string_view server_name = "The catalog";

std::int64_t steady_ms() {
  return std::chrono::duration_cast<Milliseconds>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

bool has_tls(std::string_view url) { return http::to_lower(url).starts_with("https:"); }

// 419 is the specification's status for an expired token.
bool refuses_login(int status) { return status == 401 || status == 419; }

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
    return fatal("The response to /v1/config is no JSON object; check iceberg.catalog.uri");
  Properties merged = to_properties((*body)["overrides"]);
  // The client's secret is for the endpoint that the user has named.
  if (!setting("oauth2-server-uri").empty()) merged.erase("oauth2-server-uri");
  merged.insert(settings_.begin(), settings_.end());
  merged.merge(to_properties((*body)["defaults"]));
  const std::string url = web::without_final_slashes(trimmed_value(merged, "uri"));
  const std::string_view issuer =
      setting("oauth2-server-uri").empty() ? trimmed_value(merged, "oauth2-server-uri") : "";
  if (has_tls(given_url) && (!has_tls(url) || (!issuer.empty() && !has_tls(issuer))))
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

TaskResult<http::Response> RestSession::send_to(const std::string& url, const Request& request) {
  const std::string body = request.body != nullptr ? request.body->dump() : "";
  const bool has_client = !setting("credential").empty();
  bool is_renewed = false;
  for (std::string own_token = request.token;;) {
    if (has_client && own_token.empty() && steady_ms() >= renew_at_ms_) {
      HW_TRY(fetch_token());
      is_renewed = true;
    }
    http::ClientRequest sent{
        .method = request.body != nullptr ? "POST" : "GET", .url = url, .headers = configured_headers(), .body = body};
    if (request.body != nullptr) sent.headers.push_back({"Content-Type", "application/json"});
    if (!request.needs_response) sent.on_data = [](std::string_view) { return true; };
    std::string login = !own_token.empty() ? own_token : has_client ? token_ : setting("token");
    if (!login.empty()) {
      login = "Bearer " + login;
    } else if (setting("rest.auth.type") == "basic") {
      login = http::basic_authorization(setting("rest.auth.basic.username"), setting("rest.auth.basic.password"));
    }
    if (!login.empty() && !http::find_header(sent.headers, "Authorization"))
      sent.headers.push_back({"Authorization", login});
    auto response = target_.send(std::move(sent));
    if (!response) return web::failure_of(response, server_name);
    if (web::is_transient(response->status))
      return repeatable(describe_refusal(*response), web::retry_after(*response));
    if (!refuses_login(response->status) || (own_token.empty() && (!has_client || is_renewed))) return response;
    if (own_token.empty()) renew_at_ms_ = 0;
    own_token.clear();
  }
}

// The client credentials grant of RFC 6749. Responses are not quoted, as they may hold a token.
TaskResult<> RestSession::fetch_token() {
  const std::string credential = setting("credential"), scope = setting("scope"), url = setting("oauth2-server-uri");
  const std::size_t colon = credential.find(':');
  std::string form =
      fmt::format("grant_type=client_credentials&scope={}&client_secret={}",
                  http::escape(scope.empty() ? "catalog" : scope), http::escape(credential.substr(colon + 1)));
  if (colon != std::string::npos) form += "&client_id=" + http::escape(credential.substr(0, colon));
  for (const char* key : {"audience", "resource"})
    if (!setting(key).empty()) form += fmt::format("&{}={}", key, http::escape(setting(key)));
  // The headers are for the catalog, and may select its realm.
  const std::string catalog = web::without_final_slashes(setting("uri"));
  http::Headers headers = url.empty() || url.starts_with(catalog + '/') ? configured_headers() : http::Headers();
  headers.push_back({"Content-Type", "application/x-www-form-urlencoded"});
  const auto response = target_.send(
      {.method = "POST", .url = url.empty() ? catalog + "/v1/oauth/tokens" : url, .headers = headers, .body = form});
  if (!response) return web::failure_of(response, "The token endpoint");
  const Json body = Json::parse(response->body).value_or(Json());
  if (!response->ok() || body["access_token"].text().empty()) {
    const std::string text = fmt::format("The token endpoint returned {} without a token{}{}", response->status,
                                         body["error"].is_string() ? ": " : "", web::excerpt(body["error"].text()));
    return web::is_transient(response->status) ? repeatable(text, web::retry_after(*response))
                                               : fatal(text + "; check iceberg.catalog.credential and the scope");
  }
  token_ = body["access_token"].text();
  constexpr std::int64_t max_seconds = 86'400;
  renew_at_ms_ =
      steady_ms() + (900 * std::clamp<std::int64_t>(body["expires_in"].as_int().value_or(max_seconds), 1, max_seconds));
  return {};
}

}  // namespace highwater::connect::iceberg
