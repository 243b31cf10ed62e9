// The console's side of OpenID Connect: the authorization code flow with PKCE, and the refresh of a user's tokens.
// Thread-safe. Calls block while they ask the provider.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <semaphore>
#include <string>
#include <string_view>

#include "console/oidc/pending_login.h"
#include "console/oidc_provider.h"

namespace highwater::console {

// One user's login at the provider.
class OidcGrant {
 public:
  const std::string& user_name() const { return user_name_; }

 private:
  friend class OidcLogin;

  struct State {
    oidc::Tokens tokens;
    Instant expiry;           // of the access token
    Instant refresh_at;       // before the expiry, unless the provider fails or there is no refresh token
    bool is_failing = false;  // the last refresh got no verdict
    std::string end_reason;   // once set, it stays
  };

  State state() const;
  void set_state(State state);

  std::string subject_;
  std::string user_name_;
  std::mutex refreshing_;  // held by whoever changes the state: a refresh token may be usable only once
  mutable std::mutex mutex_;
  State state_;  // under mutex_
};

class OidcLogin {
 public:
  static constexpr std::string_view begin_path = "/api/oidc/login";
  static constexpr std::string_view callback_path = "/api/oidc/callback";

  OidcLogin(OidcSettings settings, Logger log);

  const OidcSettings& settings() const { return settings_; }

  // The redirect to the provider.
  OidcResult<http::Response> begin(const http::Request& request);
  // The login that this browser began, if the request is the provider's response to it.
  std::optional<oidc::PendingLogin> resume(const http::Request& request) const;
  OidcResult<std::shared_ptr<OidcGrant>> finish(const http::Request& request, const oidc::PendingLogin& login);
  // The header that makes the browser forget its pending login.
  http::Field forget_pending_login() const;

  // A valid access token, after a refresh if one is due. Unless the error is `unavailable`, the grant has ended.
  OidcResult<std::string> access_token(OidcGrant& grant);
  // Revokes the refresh token. Returns where the browser should go to log out of the provider, or an empty string.
  std::string end(OidcGrant& grant);

 private:
  class Permit;

  std::string cookie_name() const;
  http::Field pending_cookie(std::string_view value) const;
  OidcResult<void> check_response(const http::Request& request);
  OidcResult<void> check_allowed(Json& claims, const oidc::Tokens& tokens, std::string_view subject);
  OidcResult<std::string> read_user_name(Json& claims, const oidc::Tokens& tokens, std::string_view subject);
  OidcGrant::State state_of(oidc::Tokens tokens, Instant requested_at) const;
  void refresh(OidcGrant& grant);
  OidcResult<void> renew(const OidcGrant& grant, OidcGrant::State& state);

  const OidcSettings settings_;
  const Logger log_;
  const std::string key_;  // signs the pending logins
  OidcProvider provider_{settings_};
  std::counting_semaphore<> permits_;  // for requests to the provider that anybody can cause
};

// A 303 that no cache keeps, and after which the browser sends no Referer.
http::Response redirect_to(std::string url);

}  // namespace highwater::console
