#include "common/auth/client/renewable_login.h"

#include <map>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"

namespace highwater::auth {
namespace {

struct LoginDirectory {
  std::mutex mutex;
  std::map<std::string, std::weak_ptr<RenewableLogin>> by_jaas_config;
};

LoginDirectory& login_directory() {
  static LoginDirectory directory;
  return directory;
}

// Keeps the credentials with which it began.
class PinnedExchange final : public link::SaslExchange {
 public:
  PinnedExchange(std::shared_ptr<link::SaslLogin> login, io::Reactor& reactor, const std::string& host)
      : login_(std::move(login)), exchange_(login_->begin(reactor, host)) {}

  io::Task<Step> respond(std::string challenge) override { return exchange_->respond(std::move(challenge)); }
  bool failure_is_retriable() const override { return exchange_->failure_is_retriable(); }
  void on_rejection(bool is_refusal, std::string_view text) override { exchange_->on_rejection(is_refusal, text); }

 private:
  std::shared_ptr<link::SaslLogin> login_;
  std::unique_ptr<link::SaslExchange> exchange_;
};

}  // namespace

RenewableLogin::RenewableLogin()
    : jaas_config_("highwater.RenewableLoginModule required name=\"" +
                   crypto::encode_base64url(crypto::secure_random(24)) + "\";") {}

RenewableLogin::~RenewableLogin() {
  const std::lock_guard lock(login_directory().mutex);
  login_directory().by_jaas_config.erase(jaas_config_);
}

Result<std::shared_ptr<RenewableLogin>> RenewableLogin::create(const Properties& values) {
  HW_ASSIGN(std::shared_ptr<link::SaslLogin> first, client_login(values));
  return create(std::move(first));
}

std::shared_ptr<RenewableLogin> RenewableLogin::create(std::shared_ptr<link::SaslLogin> first) {
  std::shared_ptr<RenewableLogin> login(new RenewableLogin);
  login->current_ = std::move(first);
  const std::lock_guard lock(login_directory().mutex);
  login_directory().by_jaas_config[login->jaas_config_] = login;
  return login;
}

std::shared_ptr<RenewableLogin> RenewableLogin::find(const Properties& values) {
  const auto jaas = values.find("sasl.jaas.config");
  if (jaas == values.end()) return nullptr;
  const std::lock_guard lock(login_directory().mutex);
  const auto found = login_directory().by_jaas_config.find(jaas->second);
  return found == login_directory().by_jaas_config.end() ? nullptr : found->second.lock();
}

Result<void> RenewableLogin::replace(const Properties& values) {
  HW_ASSIGN(std::shared_ptr<link::SaslLogin> login, client_login(values));
  const std::lock_guard lock(mutex_);
  current_.swap(login);
  return {};
}

std::shared_ptr<link::SaslLogin> RenewableLogin::current() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

std::unique_ptr<link::SaslExchange> RenewableLogin::begin(io::Reactor& reactor, const std::string& host) {
  return std::make_unique<PinnedExchange>(current(), reactor, host);
}

}  // namespace highwater::auth
