// Checks HTTP credentials by logging in to the cluster with them, or against a password file, and caches the
// successes. The HTTP server asks again while a request is open, and ends it at a refusal. Thread-safe.
#pragma once

#include <array>
#include <map>
#include <mutex>

#include "http/server/options.h"
#include "services/frame/audit_log.h"
#include "services/frame/cluster_user.h"
#include "services/frame/credentials.h"
#include "services/frame/password_file.h"

namespace highwater::services {

struct LoginSettings {
  bool is_required = false;
  std::string realm = "Highwater";
  kafka::Config cluster;
  std::vector<std::string> mechanisms;  // in the order in which they are tried; empty with a password file
  std::unique_ptr<PasswordFile> password_file;
  Duration cache_time = Duration::from_seconds(10);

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
  // Before the first request.
  void set_session_lookup(SessionLookup lookup) { session_lookup_ = std::move(lookup); }

  // A failure is audited if there is a request.
  Result<UserPtr, http::Response> check(std::string_view authorization, const http::Request* request);
  // Closes the connections of users who have gone, and reloads the password file. One thread at a time.
  void maintain();

  std::shared_ptr<const http::Identity> cached(const http::Request& request) override;
  Result<std::shared_ptr<const http::Identity>, http::Response> authenticate(const http::Request& request) override;
  std::string user_name(const http::Request& request) override;

 private:
  struct Entry {
    UserPtr user;  // null after a refusal
    int status = 200;
    Instant expiry;
    // Of the last success. They outlast the expiry, to save requests at the next check.
    std::string mechanism;
    std::string principal;
  };

  std::string key_of(std::string_view authorization) const;
  // After the expiry, only the mechanism and the principal are set.
  Entry find(const std::string& key);
  Entry find_or_verify(const Credentials& credentials, const std::string& key, std::string_view address);
  kafka::Result<Entry> verify_in_file(const Credentials& credentials, const std::string& key) const;
  kafka::Result<Entry> verify_in_cluster(const Credentials& credentials, const std::string& key, Entry earlier) const;

  LoginSettings settings_;
  const kafka::Runtime& runtime_;
  const AuditLog& audit_;
  http::ErrorFormat error_format_;
  Logger log_;
  SessionLookup session_lookup_;
  std::string salt_;
  UserPtr anonymous_ = make_anonymous_user();
  std::array<std::mutex, 256> verifying_;  // by the key's first byte: concurrent requests share one login
  std::mutex mutex_;
  std::map<std::string, Entry> entries_;
};

}  // namespace highwater::services
