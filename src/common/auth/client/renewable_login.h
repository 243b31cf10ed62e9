// A login whose credentials can be replaced while its client is open. New connections and re-authentications (KIP-368)
// use the newest ones. A client is configured by text alone, so its settings refer to the login by a random name,
// which is valid in this process while the login exists. Thread-safe.
#pragma once

#include <mutex>

#include "common/auth/client/logins.h"

namespace highwater::auth {

class RenewableLogin final : public link::SaslLogin {
 public:
  // `values` as for client_login().
  static Result<std::shared_ptr<RenewableLogin>> create(const Properties& values);
  static std::shared_ptr<RenewableLogin> create(std::shared_ptr<link::SaslLogin> first);
  // The login that sasl.jaas.config refers to, or null.
  static std::shared_ptr<RenewableLogin> find(const Properties& values);
  ~RenewableLogin() override;

  // The value of sasl.jaas.config for the client. Treat it as a password.
  const std::string& jaas_config() const { return jaas_config_; }
  Result<void> replace(const Properties& values);

  std::string_view mechanism() const override { return current()->mechanism(); }
  bool replaces_credential() const override { return current()->replaces_credential(); }
  std::unique_ptr<link::SaslExchange> begin(io::Reactor& reactor, const std::string& host) override;

 private:
  RenewableLogin();
  std::shared_ptr<link::SaslLogin> current() const;

  std::string jaas_config_;
  mutable std::mutex mutex_;
  std::shared_ptr<link::SaslLogin> current_;
};

}  // namespace highwater::auth
