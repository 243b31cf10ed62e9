#include "broker/auth/authenticator.h"
#include "common/auth/settings/sasl_settings.h"
#include "common/machines/sasl/plain.h"

namespace highwater::auth {
namespace {

class PlainExchange final : public ServerExchange {
 public:
  explicit PlainExchange(const sasl::PlainAccounts& accounts) : accounts_(accounts) {}

  io::Task<sasl::ServerStep> step(io::Reactor&, metadata::ImageHandle, std::string message) override {
    co_return accounts_.authenticate(message);
  }

 private:
  const sasl::PlainAccounts& accounts_;
};

class PlainAuthenticator final : public Authenticator {
 public:
  explicit PlainAuthenticator(sasl::PlainAccounts accounts) : accounts_(std::move(accounts)) {}

  std::unique_ptr<ServerExchange> begin() override { return std::make_unique<PlainExchange>(accounts_); }

 private:
  sasl::PlainAccounts accounts_;
};

}  // namespace

AuthenticatorResult plain_authenticator(const SaslSettings& settings, const Logger& log) {
  sasl::PlainAccounts accounts(settings.login_module());
  if (accounts.empty())
    log.warn("Nobody can log in with PLAIN: its JAAS entry has no option user_<name>=\"<password>\"");
  return std::make_unique<PlainAuthenticator>(std::move(accounts));
}

}  // namespace highwater::auth
