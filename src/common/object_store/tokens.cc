#include "common/object_store/tokens.h"

#include <absl/strings/str_replace.h>
#include <absl/time/time.h>
#include <fmt/core.h>

#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/json/json.h"

namespace highwater::object_store {
namespace {

// Microsoft's metadata services write numbers as strings.
std::optional<std::int64_t> expiry_of(const Json& json, std::int64_t now_ms) {
  if (const auto seconds = whole_number<std::uint32_t>(json["expires_in"].text()))
    return now_ms + (std::int64_t{*seconds} * 1000);
  if (const auto seconds = whole_number<std::uint32_t>(json["expires_on"].text())) return std::int64_t{*seconds} * 1000;
  absl::Time time;
  std::string ignored;
  if (absl::ParseTime(absl::RFC3339_full, json["expireTime"].text(), &time, &ignored)) return absl::ToUnixMillis(time);
  return std::nullopt;
}

}  // namespace

StoreResult<Token> token_in(const Result<http::Response, http::ClientError>& response, std::string_view server,
                            std::string_view secret, std::int64_t now_ms) {
  const auto without_credentials = [](Error error) {
    error.text = "no credentials: " + error.text;
    if (error.cause != Error::Cause::certificate) error.cause = Error::Cause::no_credentials;
    return std::unexpected(std::move(error));
  };
  if (!response) return without_credentials(error_of(response.error()));
  const Json json = Json::parse(response->body).value_or(Json());
  const std::string& text = json[json.contains("accessToken") ? "accessToken" : "access_token"].text();
  if (response->ok() && !text.empty()) return Token{text, expiry_of(json, now_ms)};
  const Json& error = json["error"];
  std::string message = (error.is_object() ? error["message"] : json["error_description"]).text();
  if (!secret.empty())
    message = absl::StrReplaceAll(message, {{std::string(secret), "[hidden]"}, {http::escape(secret), "[hidden]"}});
  Error refusal = error_of(server, *response, (error.is_object() ? error["status"] : error).text(),
                           message.substr(0, message.find_first_of("\r\n")));
  // Foreign text: google-auth repeats these whatever the status, and also looks for them in the description.
  for (const char* code : {"internal_failure", "server_error", "temporarily_unavailable"})
    if (refusal.code == code || message == code) refusal.kind = Error::Kind::transient;
  return without_credentials(std::move(refusal));
}

StoreResult<Token> request_token(const CredentialContext& context, const std::string& url, const Parameters& form,
                                 std::string_view secret) {
  HW_TRY(check_private(url, "the token endpoint in the credentials", Error::Cause::bad_credentials));
  const std::string body = encode_parameters(form);
  const std::int64_t now_ms = context.now_ms();
  const auto response = context.send(
      {.method = "POST", .url = url, .headers = {{"Content-Type", "application/x-www-form-urlencoded"}}, .body = body});
  return token_in(response, "the token service", secret, now_ms);
}

StoreResult<> check_private(const std::string& url, std::string_view name, Error::Cause cause) {
  const auto parsed = http::Url::parse(url);
  if (parsed && (parsed->scheme == "https" || parsed->is_loopback())) return {};
  return std::unexpected(
      Error{.text = fmt::format("{} must be an https URL or on loopback, because it receives a token", name),
            .code = bad_address,
            .cause = cause});
}

}  // namespace highwater::object_store
