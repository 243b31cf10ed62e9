#include "console/sessions.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/auth/client/renewable_login.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/http/server/memory_pressure.h"
#include "common/http/url.h"
#include "common/io/linux/clock.h"
#include "console/input.h"
#include "console/oidc_login.h"
#include "service/host/credentials.h"
#include "service/host/password_guard.h"

namespace highwater::console {
namespace {

using AuditOutcome = services::AuditEvent::Outcome;

constexpr std::size_t sessions_max = 10'000;
constexpr std::size_t sessions_per_user_max = 100;
constexpr std::size_t sessions_under_pressure = 32;

// Browsers share cookies between the ports of a host, and each console needs its own.
std::string cookie_name(const http::Request& request) {
  const auto url = http::Url::parse(request.base_url());
  return fmt::format("highwater_session_{}", url ? url->port : 0);
}

std::string token_hash(std::string_view token) { return crypto::hash_of(crypto::Hash::sha_256, token); }

std::string session_key(const http::Request& request) {
  return token_hash(request.cookie(cookie_name(request)).value_or(""));
}

http::Response with_header(http::Response response, http::Field field) {
  response.headers.push_back(std::move(field));
  return response;
}

Properties login_settings(const Caller& caller) {
  const kafka::Config config = caller.user->client_config({});
  return {config.begin(), config.end()};
}

// Does not ask the cluster, so that a client has a valid token when that is back from an outage.
Result<std::string, http::ClientError> renew_token(OidcLogin* oidc, const std::shared_ptr<OidcGrant>& grant,
                                                   const std::shared_ptr<auth::RenewableLogin>& login, Instant expiry) {
  using enum http::ClientError::Kind;
  const auto error = [](auto kind, std::string text) {
    return std::unexpected(http::ClientError{kind, std::move(text)});
  };
  if (io::read_monotonic() >= expiry) return error(no_credentials, "the session has expired");
  const auto token = oidc->access_token(*grant);
  if (!token)
    return error(token.error().kind == OidcError::Kind::unavailable ? unreachable : no_credentials, token.error().text);
  const kafka::Config config = services::Credentials{.is_token = true, .secret = *token}.apply({}, "OAUTHBEARER");
  if (const auto replaced = login->replace({config.begin(), config.end()}); !replaced)
    return error(no_credentials, replaced.error().text);
  return "Bearer " + *token;
}

}  // namespace

kafka::Config Caller::with_newest_token(kafka::Config config) const {
  if (login) config["sasl.jaas.config"] = login->jaas_config();
  return config;
}

Sessions::Sessions(services::Context& context, Mount mount)
    : context_(context),
      mount_(std::move(mount)),
      lifetime_(Duration::from_ms(context.settings().integer("highwater.console.session.ms", 12 * 3'600'000, 1000))) {
  http::Router& router = context.router();
  router.add("GET", mount_.api_path() + "/login", [this](const http::Request&) { return describe_login(); },
             {.run = http::Run::loop, .access = http::Access::open});
  auto settings = OidcSettings::read(context, mount_);
  if (!settings) return;
  oidc_ = std::make_unique<OidcLogin>(std::move(*settings), context.log());
  router.add("GET", mount_.path + std::string(OidcLogin::begin_path), std::bind_front(&Sessions::begin_oidc, this),
             {.run = http::Run::thread, .access = http::Access::open, .accepts = {"return"}});
  // A client must ignore the parameters of a provider's response that it does not know (RFC 6749, 4.1.2).
  router.add("GET", mount_.path + std::string(OidcLogin::callback_path), std::bind_front(&Sessions::finish_oidc, this),
             {.run = http::Run::thread, .access = http::Access::open, .accepts = {"*"}});
}

Sessions::~Sessions() = default;

Result<Caller, http::Response> Sessions::identify(const http::Request& request) {
  if (!context_.requires_login()) return identify_by_header(request, "");
  auto session = find(request);
  if (!session) return identify_by_header(request, authorization_of(request));
  if (!session->grant) return identify_by_session(request, std::move(*session));
  HW_ASSIGN(Caller caller, identify_by_grant(request, *session->grant));
  caller.login = std::move(session->login);
  if (!caller.login) return caller;
  caller.renew = std::bind_front(renew_token, oidc_.get(), session->grant, caller.login, session->expiry);
  if (const auto replaced = caller.login->replace(login_settings(caller)); !replaced)
    return refuse(503, replaced.error().text);
  return caller;
}

// The first refusal ends the session, because a page that polls would otherwise lock the user's account.
Result<Caller, http::Response> Sessions::identify_by_session(const http::Request& request, Session session) {
  auto caller = session.password && session.password->is_refused()
                    ? refuse(401, "Unauthorized: the password is no longer valid.")
                    : identify_by_header(request, std::move(session.authorization));
  if (!caller && caller.error().status == 401) remove(request);
  return caller;
}

Result<Caller, http::Response> Sessions::identify_by_header(const http::Request& request, std::string authorization) {
  HW_ASSIGN(services::UserPtr user, context_.login(request, authorization));
  return Caller{std::move(user), std::move(authorization)};
}

Result<Caller, http::Response> Sessions::identify_by_grant(const http::Request& request, OidcGrant& grant) {
  const auto token = oidc_->access_token(grant);
  if (!token && token.error().kind == OidcError::Kind::unavailable)
    return refuse(502, "The login cannot be refreshed, because the OpenID provider is unavailable.");
  if (!token) {
    if (remove(request))
      context_.audit(request, {"REFRESH LOGIN", "OpenID Connect: " + token.error().text, AuditOutcome::denied});
    return refuse(401, "Unauthorized: the login at the OpenID provider has ended.");
  }
  if (!oidc_->settings().acts_as_console) return identify_by_header(request, "Bearer " + *token);
  HW_ASSIGN(services::UserPtr user, context_.login_verified(request, grant.user_name()));
  return Caller{std::move(user), ""};
}

std::function<bool()> Sessions::watch(const http::Request& request) {
  return [this, &request, checked_at = io::read_monotonic(), has_ended = false]() mutable {
    if (has_ended || io::read_monotonic() - checked_at < Duration::from_seconds(1)) return has_ended;
    const auto caller = identify(request);
    checked_at = io::read_monotonic();
    const int status = caller ? 200 : caller.error().status;
    return has_ended = status == 401 || status == 403 || status == 502;
  };
}

http::Response Sessions::describe_login() const {
  const services::LoginMethods methods = context_.login_methods();
  const Json url = oidc_ ? Json(oidc_->settings().external_url + std::string(OidcLogin::begin_path)) : Json();
  const Json body = Json::object({{"passwords", methods.passwords}, {"tokens", methods.tokens}, {"oidc", url}});
  return with_header(http::Response::json(200, body), {"Cache-Control", "no-store"});
}

http::Response Sessions::log_in(const http::Request& request) {
  if (!context_.requires_login()) return http::json_error(400, "This console has no login.");
  Input input(request);
  const Json& body = input.body();
  std::string authorization;
  if (body.contains("token")) {
    authorization = "Bearer " + input.text(body, "token");
  } else {
    const std::string name = input.text(body, "user");
    authorization = http::basic_authorization(name, input.text(body, "password"));
  }
  if (input.failed()) return input.error().error();
  const auto user = context_.login(request, authorization);
  if (!user) return user.error();
  const auto cookie = add(
      request,
      {.principal = (*user)->principal(), .authorization = std::move(authorization), .password = (*user)->password()});
  if (!cookie)
    return http::json_error(503, fmt::format("The console has reached its limit of {} sessions.", sessions_max));
  context_.audit(request, {"LOGIN", request.path()});
  return with_header(http::Response::json(200, Json::object()), *cookie);
}

http::Response Sessions::log_out(const http::Request& request) {
  const auto session = remove(request);
  if (session) context_.audit(request, {"LOGOUT", request.path()});
  Json body = Json::object();
  if (session && session->grant)
    if (std::string url = oidc_->end(*session->grant); !url.empty()) body.add("redirect", std::move(url));
  return with_header(http::Response::json(200, body), session_cookie(request, ""));
}

// The page has a text for each word, so that a link cannot make it show another.
http::Response Sessions::login_page(std::string_view error) const {
  return redirect_to(fmt::format("{}/?login_error={}", oidc_->settings().external_url, error));
}

http::Response Sessions::oidc_failed(const http::Request& request, const OidcError& error) {
  const bool is_outage = error.kind == OidcError::Kind::unavailable;
  context_.audit(request,
                 {"LOGIN", "OpenID Connect: " + error.text, is_outage ? AuditOutcome::failed : AuditOutcome::denied});
  if (error.kind == OidcError::Kind::too_many_groups) return login_page("too_many_groups");
  return login_page(is_outage ? "unavailable" : error.kind == OidcError::Kind::not_allowed ? "not_allowed" : "refused");
}

http::Response Sessions::begin_oidc(const http::Request& request) {
  auto redirect = oidc_->begin(request);
  return redirect ? std::move(*redirect) : oidc_failed(request, redirect.error());
}

http::Response Sessions::finish_oidc(const http::Request& request) {
  const auto pending = oidc_->resume(request);
  if (!pending) {  // its cookie stays, so that a forged response does not end a real login
    context_.audit(
        request, {"LOGIN", "OpenID Connect: this browser has no pending login with that state", AuditOutcome::denied});
    return login_page("expired");
  }
  const auto respond = [&]() -> http::Response {
    const auto grant = oidc_->finish(request, *pending);
    if (!grant) return oidc_failed(request, grant.error());
    const auto caller = identify_by_grant(request, **grant);
    if (!caller) return login_page(caller.error().status == 401 ? "cluster" : "busy");
    const auto login =
        caller->user->acts_as_service() ? nullptr : auth::RenewableLogin::create(login_settings(*caller));
    if (!login) return oidc_failed(request, {OidcError::Kind::refused, login.error().text});
    const auto cookie = add(request, {caller->user->principal(), "", *grant, *login});
    context_.audit(request, {"LOGIN", "OpenID Connect", cookie ? AuditOutcome::done : AuditOutcome::failed});
    if (!cookie) return login_page("busy");
    return with_header(redirect_to(oidc_->settings().external_url + pending->return_path), *cookie);
  };
  return with_header(respond(), oidc_->forget_pending_login());
}

// A browser repeats on every path what it was once asked for, such as the first cluster's password for /metrics.
std::string Sessions::authorization_of(const http::Request& request) const {
  if (!mount_.is_first() && request.header("User-Agent").value_or("").starts_with("Mozilla/")) return {};
  return std::string(request.header("Authorization").value_or(""));
}

std::optional<Sessions::Session> Sessions::find(const http::Request& request) {
  const std::string key = session_key(request);
  const std::lock_guard lock(mutex_);
  const auto found = sessions_.find(key);
  if (found == sessions_.end() || io::read_monotonic() >= found->second.expiry) return std::nullopt;
  return found->second;
}

std::optional<Sessions::Session> Sessions::remove(const http::Request& request) {
  const std::string key = session_key(request);
  const std::lock_guard lock(mutex_);
  auto removed = sessions_.extract(key);
  if (removed.empty()) return std::nullopt;
  return std::move(removed.mapped());
}

std::optional<http::Field> Sessions::add(const http::Request& request, Session session) {
  const std::string token = crypto::encode_base64url(crypto::secure_random(32));
  const Instant now = io::read_monotonic();
  session.expiry = now + lifetime_;
  const std::lock_guard lock(mutex_);
  std::erase_if(sessions_, [now](const auto& entry) { return now >= entry.second.expiry; });
  std::map<Instant, std::string> own;
  for (const auto& [key, other] : sessions_)
    if (other.principal == session.principal) own.emplace(other.expiry, key);
  // An operator must be able to log in while memory is short, so the new session replaces an old one.
  const bool must_replace = sessions_.size() >= sessions_under_pressure && !http::admit_new_state();
  if (own.size() >= (must_replace ? 1 : sessions_per_user_max)) {
    sessions_.erase(own.begin()->second);
  } else if (must_replace) {
    sessions_.erase(std::ranges::min_element(sessions_, {}, [](const auto& entry) { return entry.second.expiry; }));
  }
  if (sessions_.size() >= sessions_max) return std::nullopt;
  sessions_.emplace(token_hash(token), std::move(session));
  return session_cookie(request, token);
}

// Strict also works after OpenID Connect: only the page's own requests need the cookie, not the redirect to it.
http::Field Sessions::session_cookie(const http::Request& request, std::string_view token) const {
  // Behind a proxy that terminates TLS, the Origin shows https. The provider's redirect has none.
  const bool is_secure =
      request.peer->uses_tls || request.header("Origin")
                                    .value_or(oidc_ ? std::string_view(oidc_->settings().external_url) : "")
                                    .starts_with("https:");
  return {"Set-Cookie",
          fmt::format("{}={}; Path={}; Max-Age={}; HttpOnly; SameSite=Strict{}", cookie_name(request), token,
                      mount_.api_path(), token.empty() ? 0 : lifetime_.ms() / 1000, is_secure ? "; Secure" : "")};
}

}  // namespace highwater::console
