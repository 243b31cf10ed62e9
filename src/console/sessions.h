// Login sessions. A session keeps the user's credentials in memory, because every request acts as that user and the
// cluster checks them again. With OpenID Connect, those are the provider's tokens. Each cluster has its own
// sessions and cookie. Thread-safe.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "console/mount.h"
#include "service/host/service.h"

namespace highwater::auth {
class RenewableLogin;
}

namespace highwater::console {

class OidcGrant;
class OidcLogin;
struct OidcError;

struct Caller {
  services::UserPtr user;
  std::string authorization;  // empty without login, and for a user who has no credentials for other services
  std::shared_ptr<auth::RenewableLogin> login;  // follows the tokens of an OpenID session; otherwise null
  // Set with `login`: refreshes the session's token if that is due, gives it to `login`, and returns its Authorization
  // header. It blocks, and fails once the session has ended. It must not outlive the Sessions.
  std::function<Result<std::string, http::ClientError>()> renew;

  // For a client that may outlive the current token, while keep_renewing() runs. `config` has the user's credentials.
  kafka::Config with_newest_token(kafka::Config config) const;
  // For cached clients. A request that only has the session's token does not get those that follow the session.
  std::string client_key() const { return (login ? "session " : "") + user->id(); }
};

class Sessions {
 public:
  // Adds the routes of the login page and of OpenID Connect.
  Sessions(services::Context& context, Mount mount);
  ~Sessions();

  // By the session cookie or an Authorization header. The error is a 401, a 429, a 503, or a 502 if the session's token
  // has expired while the OpenID provider is unavailable.
  Result<Caller, http::Response> identify(const http::Request& request);
  // For long responses: the function tells whether the login has ended, and checks at most once a second.
  std::function<bool()> watch(const http::Request& request);
  // Empty without a session. Never blocks.
  std::string principal_of(const http::Request& request) { return find(request).value_or(Session{}).principal; }
  http::Response log_in(const http::Request& request);
  http::Response log_out(const http::Request& request);

 private:
  struct Session {
    std::string principal;
    std::string authorization;         // either this
    std::shared_ptr<OidcGrant> grant;  // or this
    std::shared_ptr<auth::RenewableLogin> login;
    Instant expiry;
    std::shared_ptr<const services::PasswordGuard> password;  // of `authorization`, if the cluster checks one
  };

  http::Response describe_login() const;
  http::Response begin_oidc(const http::Request& request);
  http::Response finish_oidc(const http::Request& request);
  http::Response oidc_failed(const http::Request& request, const OidcError& error);
  http::Response login_page(std::string_view error) const;
  Result<Caller, http::Response> identify_by_grant(const http::Request& request, OidcGrant& grant);
  Result<Caller, http::Response> identify_by_session(const http::Request& request, Session session);
  Result<Caller, http::Response> identify_by_header(const http::Request& request, std::string authorization);

  std::string authorization_of(const http::Request& request) const;
  std::optional<Session> find(const http::Request& request);
  std::optional<Session> remove(const http::Request& request);
  // Returns the header that sets the cookie, or nothing at the limit.
  std::optional<http::Field> add(const http::Request& request, Session session);
  http::Field session_cookie(const http::Request& request, std::string_view token) const;

  services::Context& context_;
  Mount mount_;
  Duration lifetime_;
  std::unique_ptr<OidcLogin> oidc_;  // null unless it is configured
  std::mutex mutex_;
  std::map<std::string, Session> sessions_;  // by the hash of the token
};

}  // namespace highwater::console
