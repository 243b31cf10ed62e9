// Checks credentials by logging in to the cluster with them, with one SASL mechanism after the other. Thread-safe.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "common/http/server/thread_pool.h"
#include "service/host/cluster_user.h"
#include "service/host/credentials.h"

namespace highwater::services {

struct ClusterLoginSettings {
  kafka::Config cluster;
  std::vector<std::string> mechanisms;  // in the order in which they are tried
  Duration cache_time = Duration::from_seconds(10);
  Duration outage_time;                                // see VerifiedLogin
  Duration refusal_time = Duration::from_seconds(60);  // for which a password that PLAIN refused is not sent again
};

struct LoginFailure {
  int status = 401;
  std::string message;    // for the caller
  std::string reason;     // for the log
  bool has_hint = false;  // the password is right, and the message tells how the name is spelled

  static LoginFailure refused(std::string reason);
};

class ClusterLogin {
 public:
  // Both outlive the object.
  ClusterLogin(const ClusterLoginSettings& settings, const kafka::Runtime& runtime)
      : settings_(settings), runtime_(runtime) {}

  // Before the first login.
  void set_spare_threads(http::SpareThreads spare_threads) { spare_threads_ = std::move(spare_threads); }
  // Blocks. `id` stands for the credentials; one call for each at a time. `earlier` is the last user that it returned
  // for them, or null.
  Result<UserPtr, LoginFailure> verify(const Credentials& credentials, const std::string& id, const UserPtr& earlier);
  // Forgets old refusals.
  void maintain();

 private:
  struct Attempt;
  struct Refusal {
    std::shared_ptr<const PasswordGuard> guard;
    Instant expiry;
  };

  Result<void, LoginFailure> start(Attempt& attempt, const Credentials& credentials, const std::string& id);
  Result<std::shared_ptr<PasswordGuard>> guard_for(const std::string& key, const kafka::Config& config);
  LoginFailure failure_of(const Attempt& attempt, const client::ClientError& error, const std::string& id);
  void remember_refusal(const std::string& id, std::shared_ptr<const PasswordGuard> guard);

  const ClusterLoginSettings& settings_;
  const kafka::Runtime& runtime_;
  http::SpareThreads spare_threads_;
  std::mutex mutex_;
  // By id and mechanism. Services keep clients by id, so those must get the same guard for as long as they exist.
  std::map<std::string, std::weak_ptr<PasswordGuard>> guards_;
  std::map<std::string, Refusal> refusals_;  // by id; keeps the guards that PLAIN has refused
};

}  // namespace highwater::services
