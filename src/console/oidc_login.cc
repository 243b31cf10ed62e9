#include "console/oidc_login.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/secrets.h"
#include "common/http/url.h"
#include "common/io/linux/clock.h"
#include "common/machines/sasl/text.h"

namespace highwater::console {
namespace {

constexpr std::ptrdiff_t concurrent_logins_max = 32;
constexpr std::size_t oidc_name_bytes_max = 256;
constexpr Duration unknown_token_lifetime = Duration::from_seconds(300);
constexpr Duration refresh_retry_interval = Duration::from_seconds(10);

std::unexpected<OidcError> oidc_error(OidcError::Kind kind, std::string text) {
  return std::unexpected(OidcError{kind, std::move(text)});
}

}  // namespace

// Keeps a provider that hangs from occupying all threads of the console.
class OidcLogin::Permit {
 public:
  explicit Permit(std::counting_semaphore<>& permits) : permits_(permits), is_held_(permits.try_acquire()) {}
  ~Permit() {
    if (is_held_) permits_.release();
  }
  Permit(const Permit&) = delete;
  Permit& operator=(const Permit&) = delete;

  OidcResult<void> held() const {
    if (is_held_) return {};
    return oidc_error(OidcError::Kind::unavailable, "too many logins are waiting for the provider");
  }

 private:
  std::counting_semaphore<>& permits_;
  bool is_held_;
};

http::Response redirect_to(std::string url) {
  return {.status = 303,
          .headers = {{"Location", std::move(url)}, {"Cache-Control", "no-store"}, {"Referrer-Policy", "no-referrer"}}};
}

OidcGrant::State OidcGrant::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

void OidcGrant::set_state(State state) {
  const std::lock_guard lock(mutex_);
  state_ = std::move(state);
}

OidcLogin::OidcLogin(OidcSettings settings, Logger log)
    : settings_(std::move(settings)),
      log_(std::move(log)),
      key_(crypto::secure_random(32)),
      permits_(concurrent_logins_max) {}

// With the prefix, a neighbouring host cannot plant a login of its own.
std::string OidcLogin::cookie_name() const {
  const auto url = http::Url::parse(settings_.external_url).value_or(http::Url{});
  return fmt::format("{}highwater_login_{}", url.scheme == "https" ? "__Host-" : "", url.port);
}

// Lax, because the browser returns from another site.
http::Field OidcLogin::pending_cookie(std::string_view value) const {
  return {"Set-Cookie", fmt::format("{}={}; Path=/; Max-Age={}; HttpOnly; SameSite=Lax{}", cookie_name(), value,
                                    value.empty() ? 0 : oidc::PendingLogin::lifetime.ms() / 1000,
                                    settings_.external_url.starts_with("https:") ? "; Secure" : "")};
}

http::Field OidcLogin::forget_pending_login() const { return pending_cookie(""); }

OidcResult<http::Response> OidcLogin::begin(const http::Request& request) {
  const Permit permit(permits_);
  HW_TRY(permit.held());
  HW_ASSIGN(const oidc::Metadata metadata, provider_.metadata());
  const auto login = oidc::PendingLogin::begin(key_, crypto::secure_random(32), request.query("return").value_or("/"),
                                               io::read_monotonic());
  std::vector<http::Field> fields{{"response_type", "code"},
                                  {"client_id", settings_.client_id},
                                  {"redirect_uri", settings_.external_url + std::string(callback_path)},
                                  {"scope", settings_.scope},
                                  {"state", login.state},
                                  {"nonce", login.nonce},
                                  {"code_challenge", login.challenge()},
                                  {"code_challenge_method", "S256"}};
  fields.insert(fields.end(), settings_.parameters.begin(), settings_.parameters.end());
  http::Response response = redirect_to(oidc::url_with_query(metadata.authorization_endpoint, fields));
  response.headers.push_back(pending_cookie(login.cookie));
  return response;
}

std::optional<oidc::PendingLogin> OidcLogin::resume(const http::Request& request) const {
  return oidc::PendingLogin::resume(key_, request.cookie(cookie_name()).value_or(""),
                                    request.query("state").value_or(""), io::read_monotonic());
}

OidcResult<void> OidcLogin::check_response(const http::Request& request) {
  using enum OidcError::Kind;
  if (const auto error = request.query("error"))
    return oidc_error(refused, "the provider reports the error " + sasl::excerpt(*error));
  HW_ASSIGN(const oidc::Metadata metadata, provider_.metadata());
  const auto issuer = request.query("iss");
  if ((issuer || metadata.names_issuer_in_response) && issuer != settings_.issuer)
    return oidc_error(refused, "the response is from another issuer");
  if (request.query("code").value_or("").empty()) return oidc_error(refused, "the response has no authorization code");
  return {};
}

OidcResult<std::shared_ptr<OidcGrant>> OidcLogin::finish(const http::Request& request,
                                                         const oidc::PendingLogin& login) {
  const Permit permit(permits_);
  HW_TRY(permit.held());
  HW_TRY(check_response(request));
  const Instant requested_at = io::read_monotonic();
  HW_ASSIGN(oidc::Tokens tokens,
            provider_.request_tokens({{"grant_type", "authorization_code"},
                                      {"code", std::string(*request.query("code"))},
                                      {"redirect_uri", settings_.external_url + std::string(callback_path)},
                                      {"code_verifier", login.verifier}}));
  HW_ASSIGN(Json claims, provider_.verify_id_token(tokens.id, {settings_.issuer, settings_.client_id, login.nonce}));
  auto grant = std::make_shared<OidcGrant>();
  grant->subject_ = claims["sub"].text();
  HW_TRY(check_allowed(claims, tokens, grant->subject_));
  HW_ASSIGN(grant->user_name_, read_user_name(claims, tokens, grant->subject_));
  grant->set_state(state_of(std::move(tokens), requested_at));
  return grant;
}

// Many providers keep all claims but `sub` out of the ID token.
OidcResult<void> OidcLogin::check_allowed(Json& claims, const oidc::Tokens& tokens, std::string_view subject) {
  const std::string& name = settings_.allowed_claim;
  if (name.empty()) return {};
  if (oidc::is_left_out(claims, name))
    return oidc_error(OidcError::Kind::too_many_groups,
                      fmt::format("the provider left out the claim {} of {}, as Entra ID does above 200 groups; let it "
                                  "send only the groups that are assigned to the application, or use app roles",
                                  name, sasl::excerpt(subject)));
  if (oidc::find_claim(claims, name).is_null()) HW_TRY(provider_.add_user_info(claims, tokens.access, subject));
  if (oidc::claim_has_any(oidc::find_claim(claims, name), settings_.allowed_values) &&
      !oidc::is_unverified_email(claims, name))
    return {};
  return oidc_error(OidcError::Kind::not_allowed,
                    fmt::format("the claim {} of {} has no allowed value", name, sasl::excerpt(subject)));
}

OidcResult<std::string> OidcLogin::read_user_name(Json& claims, const oidc::Tokens& tokens, std::string_view subject) {
  const std::string& claim = settings_.user_claim;
  if (oidc::find_claim(claims, claim).is_null()) HW_TRY(provider_.add_user_info(claims, tokens.access, subject));
  std::string name(oidc::find_claim(claims, claim).as_string().value_or(""));
  if (!name.empty() && name.size() <= oidc_name_bytes_max && printable(name) == name &&
      !oidc::is_unverified_email(claims, claim))
    return name;
  return oidc_error(OidcError::Kind::refused,
                    fmt::format("the claim {} of {} is not a usable name", claim, sasl::excerpt(subject)));
}

OidcGrant::State OidcLogin::state_of(oidc::Tokens tokens, Instant requested_at) const {
  const Duration lifetime = tokens.lifetime.value_or(unknown_token_lifetime);
  const Duration unrefreshed =
      tokens.refresh.empty() ? lifetime : std::min(Duration{lifetime.nanoseconds / 4 * 3}, settings_.refresh_interval);
  return {std::move(tokens), requested_at + lifetime, requested_at + unrefreshed};
}

OidcResult<std::string> OidcLogin::access_token(OidcGrant& grant) {
  OidcGrant::State state = grant.state();
  if (const Instant now = io::read_monotonic(); state.end_reason.empty() && now >= state.refresh_at) {
    // While the provider fails, only one request waits for it.
    std::unique_lock lock(grant.refreshing_, std::defer_lock);
    if (!state.is_failing) lock.lock();
    if (lock.owns_lock() || lock.try_lock()) refresh(grant);
    state = grant.state();
  }
  if (!state.end_reason.empty()) return oidc_error(OidcError::Kind::refused, std::move(state.end_reason));
  if (state.is_failing && io::read_monotonic() >= state.expiry)
    return oidc_error(OidcError::Kind::unavailable, "the token has expired, and the provider is unavailable");
  return std::move(state.tokens.access);
}

// The caller holds `refreshing_`.
void OidcLogin::refresh(OidcGrant& grant) {
  OidcGrant::State state = grant.state();
  if (!state.end_reason.empty() || io::read_monotonic() < state.refresh_at) return;
  const auto renewed = renew(grant, state);
  if (!renewed && renewed.error().kind != OidcError::Kind::unavailable) {
    state.end_reason = renewed.error().text;
  } else if (!renewed) {
    log_.warn("The login of {} cannot be refreshed: {}", grant.user_name_, renewed.error().text);
    const Instant now = io::read_monotonic();
    state.is_failing = true;
    state.refresh_at = now + std::clamp(state.expiry - now, Duration::from_seconds(1), refresh_retry_interval);
  }
  grant.set_state(std::move(state));
}

OidcResult<void> OidcLogin::renew(const OidcGrant& grant, OidcGrant::State& state) {
  if (state.tokens.refresh.empty())
    return oidc_error(OidcError::Kind::refused, "the token has expired, and the provider gave no refresh token");
  const Instant requested_at = io::read_monotonic();
  HW_ASSIGN(oidc::Tokens tokens,
            provider_.request_tokens({{"grant_type", "refresh_token"}, {"refresh_token", state.tokens.refresh}}));
  // Kept even if the checks below get no verdict: the provider may have replaced the old one.
  if (!tokens.refresh.empty()) state.tokens.refresh = tokens.refresh;
  tokens.refresh = state.tokens.refresh;
  HW_ASSIGN(const oidc::Metadata metadata, provider_.metadata());
  Json claims = Json::object();
  if (!tokens.id.empty()) {
    HW_ASSIGN(claims,
              provider_.verify_id_token(tokens.id, {settings_.issuer, settings_.client_id, "", grant.subject_}));
  }
  // Without either source of claims, the verdict of the login stands.
  if (!tokens.id.empty() || !metadata.userinfo_endpoint.empty()) HW_TRY(check_allowed(claims, tokens, grant.subject_));
  if (tokens.id.empty()) tokens.id = state.tokens.id;
  state = state_of(std::move(tokens), requested_at);
  return {};
}

std::string OidcLogin::end(OidcGrant& grant) {
  std::unique_lock lock(grant.refreshing_);
  const oidc::Tokens tokens = grant.state().tokens;
  grant.set_state({.end_reason = "the user has logged out"});
  lock.unlock();
  if (!tokens.refresh.empty())
    if (const auto revoked = provider_.revoke(tokens.refresh); !revoked)
      log_.warn("The refresh token of {} was not revoked: {}", grant.user_name_, revoked.error().text);
  if (!settings_.ends_provider_session) return {};
  const auto metadata = provider_.metadata();
  if (!metadata || metadata->end_session_endpoint.empty()) {
    log_.warn("{} stays logged in at the provider: {}", grant.user_name_,
              metadata ? "it has no end_session_endpoint" : metadata.error().text);
    return {};
  }
  const http::Field fields[] = {{"id_token_hint", tokens.id},
                                {"client_id", settings_.client_id},
                                {"post_logout_redirect_uri", settings_.external_url + '/'}};
  return oidc::url_with_query(metadata->end_session_endpoint, fields);
}

}  // namespace highwater::console
