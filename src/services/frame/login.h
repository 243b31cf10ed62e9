// Checks HTTP credentials by logging in to the cluster with them, and caches the successes. The HTTP server asks
// again while a request is open, and ends it at a 401. Thread-safe.
#pragma once

#include <array>
#include <map>
#include <mutex>

#include "http/server/options.h"
#include "services/frame/cluster_user.h"
#include "services/frame/credentials.h"
#include "services/frame/settings.h"

namespace highwater::services {

struct LoginSettings {
  bool is_required = false;
  std::string realm;
  kafka::Config cluster;
  std::vector<std::string> mechanisms;  // in the order in which they are tried
  Duration cache_time;

  // `own` is the configuration of the service's own clients.
  static LoginSettings read(Settings& settings, const kafka::Config& own);
};

class Login final : public http::Authenticator {
 public:
  // `probe` outlives the login.
  Login(LoginSettings settings, const ClusterProbe& probe, http::ErrorFormat error_format, Logger log);

  bool is_required() const { return settings_.is_required; }
  Result<UserPtr, http::Response> check(std::string_view authorization, std::string_view client);
  // Closes the connections of users who have gone.
  void remove_expired();

  std::shared_ptr<const http::Identity> cached(const http::Request& request) override;
  Result<std::shared_ptr<const http::Identity>, http::Response> authenticate(const http::Request& request) override;

 private:
  struct Entry {
    UserPtr user;
    std::string mechanism;
    Instant expiry;
  };

  std::string key_of(std::string_view authorization) const;
  // The user is null if the entry has expired.
  Entry find(const std::string& key);
  kafka::Result<Entry> verify(const Credentials& credentials, const std::string& key,
                              const std::string& preferred) const;

  LoginSettings settings_;
  const ClusterProbe& probe_;
  http::ErrorFormat error_format_;
  Logger log_;
  std::string salt_;
  UserPtr anonymous_ = make_anonymous_user();
  std::array<std::mutex, 256> verifying_;  // by the key's first byte: concurrent requests share one login
  std::mutex mutex_;
  std::map<std::string, Entry> entries_;
};

}  // namespace highwater::services
