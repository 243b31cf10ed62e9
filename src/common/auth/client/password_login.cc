// The client side of PLAIN and SCRAM.
#include <mutex>

#include "common/auth/client/logins.h"
#include "common/auth/settings/sasl_settings.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/io/on_worker.h"
#include "common/machines/sasl/plain.h"
#include "common/machines/sasl/scram.h"

namespace highwater::auth {
namespace {

struct PasswordHashing {
  sasl::Mechanism mechanism;
  std::string password;
  sasl::ScramParameters parameters;
  std::string salted;

  void run() { salted = sasl::salt_password(mechanism, password, parameters); }
};

class PasswordLogin final : public link::SaslLogin {
 public:
  PasswordLogin(sasl::Mechanism mechanism, sasl::ScramUser user, std::string password)
      : mechanism_(mechanism), user_(std::move(user)), password_(std::move(password)) {}

  std::string_view mechanism() const override { return sasl::mechanism_name(mechanism_); }
  std::unique_ptr<link::SaslExchange> begin(io::Reactor& reactor, const std::string& host) override;

  const sasl::ScramUser& user() const { return user_; }

  // All brokers have the same salt for a user, so the password is hashed once and not for every connection.
  io::Task<std::string> salted_password(io::Reactor& reactor, sasl::ScramParameters parameters) {
    {
      const std::lock_guard lock(mutex_);
      if (last_ != nullptr && last_->parameters == parameters) co_return last_->salted;
    }
    auto hashing = std::make_shared<PasswordHashing>(mechanism_, password_, std::move(parameters), "");
    co_await io::on_worker(reactor, hashing, &PasswordHashing::run);
    const std::lock_guard lock(mutex_);
    last_ = hashing;
    co_return hashing->salted;
  }

 private:
  sasl::Mechanism mechanism_;
  sasl::ScramUser user_;
  std::string password_;
  std::mutex mutex_;
  std::shared_ptr<const PasswordHashing> last_;
};

class PlainClientExchange final : public link::SaslExchange {
 public:
  explicit PlainClientExchange(std::string message) : message_(std::move(message)) {}

  io::Task<Step> respond(std::string /*challenge*/) override { co_return std::exchange(message_, std::nullopt); }

 private:
  std::optional<std::string> message_;
};

class ScramClientExchange final : public link::SaslExchange {
 public:
  ScramClientExchange(io::Reactor& reactor, PasswordLogin& login, sasl::Mechanism mechanism)
      : reactor_(reactor), login_(login), scram_(mechanism, crypto::encode_base64url(crypto::secure_random(24))) {}

  io::Task<Step> respond(std::string challenge) override {
    const int round = rounds_++;
    if (round == 0) co_return scram_.client_first(login_.user());
    if (round == 1) {
      const auto parameters = scram_.read_server_first(challenge);
      if (!parameters) co_return std::unexpected(parameters.error());
      const std::string salted = co_await login_.salted_password(reactor_, *parameters);
      co_return scram_.client_final(salted);
    }
    const auto verified = scram_.read_server_final(challenge);
    if (!verified) co_return std::unexpected(verified.error());
    co_return std::nullopt;
  }

 private:
  io::Reactor& reactor_;
  PasswordLogin& login_;
  sasl::ScramClient scram_;
  int rounds_ = 0;
};

std::unique_ptr<link::SaslExchange> PasswordLogin::begin(io::Reactor& reactor, const std::string& /*host*/) {
  if (mechanism_ != sasl::Mechanism::plain) return std::make_unique<ScramClientExchange>(reactor, *this, mechanism_);
  return std::make_unique<PlainClientExchange>(sasl::plain_message(user_.name, password_));
}

}  // namespace

LoginResult password_login(const SaslSettings& settings) {
  const sasl::LoginModule& entry = settings.login_module();
  sasl::ScramUser user{entry.option("username"), entry.is_enabled("tokenauth")};
  if (user.name.empty() || entry.option("password").empty())
    return settings.jaas_failure("the options 'username' and 'password' are needed to log in");
  return std::make_shared<PasswordLogin>(settings.mechanism(), std::move(user), entry.option("password"));
}

}  // namespace highwater::auth
