// A user's password as all clients in this process use it. A directory locks an account after a few wrong passwords, so
// the clients' logins wait for the verdict on one of them, and after a refusal they fail without sending the password.
// Thread-safe.
#pragma once

#include <highwater/client.h>

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "common/http/server/thread_pool.h"
#include "common/link/sasl_login.h"

namespace highwater::services {

class PasswordGuard final : public link::SaslLogin {
 public:
  // `config` has a mechanism and a password. Every client that was opened with jaas_config() shares in the result.
  // Once the password has been accepted, a handler may wait for any login, so each holds a spare thread if there are
  // any.
  static Result<std::shared_ptr<PasswordGuard>> create(const kafka::Config& config, http::SpareThreads spare_threads);

  // Replaces sasl.jaas.config.
  const std::string& jaas_config() const { return jaas_config_; }
  bool is_refused() const;
  // The broker's message if it could not check the password since the last call of reopen(); otherwise empty.
  std::string outage() const;
  // For a caller who presents the password again: forgets a refusal that is at least that old.
  void reopen(Duration refusal_age);

  std::string_view mechanism() const override { return login_->mechanism(); }
  std::unique_ptr<link::SaslExchange> begin(io::Reactor& reactor, const std::string& host) override;

 private:
  class Exchange;
  struct Refusal {
    std::string message;
    Instant time;
  };

  PasswordGuard(std::shared_ptr<link::SaslLogin> login, http::SpareThreads spare_threads)
      : login_(std::move(login)), spare_threads_(std::move(spare_threads)) {}

  std::shared_ptr<link::SaslLogin> login_;
  http::SpareThreads spare_threads_;
  std::string jaas_config_;
  mutable std::mutex mutex_;
  std::optional<Refusal> refusal_;
  std::string outage_;
  bool is_on_trial_ = false;  // a login is under way, and others wait for it
  std::uint64_t successes_ = 0;
};

}  // namespace highwater::services
