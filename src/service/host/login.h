// Checks HTTP credentials by logging in to the cluster with them, or against a password file, and caches the
// successes. The HTTP server asks again while a request is open, and ends it at a refusal. Thread-safe.
#pragma once

#include <condition_variable>
#include <map>
#include <mutex>
#include <set>

#include "common/http/server/options.h"
#include "service/host/audit_log.h"
#include "service/host/cluster_login.h"
#include "service/host/password_file.h"

namespace highwater::services {

// With a password file, there are no mechanisms.
struct LoginSettings : ClusterLoginSettings {
  bool is_required = false;
  std::string realm = "Highwater";
  std::unique_ptr<PasswordFile> password_file;

  // `own` is the configuration of the service's own clients.
  static LoginSettings read(Settings& settings, const kafka::Config& own);
};

class Login final : public http::Authenticator {
 public:
  using SessionLookup = std::function<std::string(const http::Request&)>;

  // `runtime` and `audit` outlive the login.
  Login(LoginSettings settings, const kafka::Runtime& runtime, const AuditLog& audit, http::ErrorFormat error_format,
        Logger log);

  bool is_required() const { return settings_.is_required; }
  LoginMethods methods() const;
  Duration cache_time() const { return settings_.cache_time; }
  // These two before the first request.
  void set_server(const http::Server& server) { cluster_.set_spare_threads(server.spare_threads()); }
  void set_session_lookup(SessionLookup lookup) { session_lookup_ = std::move(lookup); }

  // A failure is audited if there is a request.
  Result<UserPtr, http::Response> check(std::string_view authorization, const http::Request* request);
  // Closes the connections of users who have gone, and reloads the password file. One thread at a time.
  void maintain();

  std::shared_ptr<const http::Identity> cached(const http::Request& request) override;
  Result<std::shared_ptr<const http::Identity>, http::Response> authenticate(const http::Request& request) override;
  std::string user_name(const http::Request& request) override;

 private:
  // The last check of some credentials.
  struct Entry {
    UserPtr user;  // of the last success, which outlasts the expiry and an outage; null after a refusal
    std::optional<LoginFailure> failure;
    Instant expiry;
    Instant reads_expiry;  // until then, `user` may read in an outage

    bool is_refused_since() const;
    // `user`, if the check admits this request.
    UserPtr admitted(const http::Request* request, Instant now) const;
  };

  std::string key_of(std::string_view authorization) const;
  UserPtr find(const std::string& key, const http::Request* request);
  Entry find_or_verify(const Credentials& credentials, const std::string& key, std::string_view address);
  Entry verify(const Credentials& credentials, const std::string& key, Entry earlier);
  Result<UserPtr, LoginFailure> verify_in_file(const Credentials& credentials, const std::string& id) const;

  LoginSettings settings_;
  ClusterLogin cluster_;
  const AuditLog& audit_;
  http::ErrorFormat error_format_;
  Logger log_;
  SessionLookup session_lookup_;
  std::string salt_;
  UserPtr anonymous_ = make_anonymous_user();
  std::mutex mutex_;
  std::map<std::string, Entry> entries_;
  std::set<std::string> verifying_;  // concurrent requests share one check
  std::condition_variable verified_;
};

}  // namespace highwater::services
