#include "service/host/renewable_user.h"

#include <utility>

#include "common/auth/client/renewable_login.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"

namespace highwater::services {
namespace {

Properties credentials_of(const User& user) {
  const kafka::Config config = user.client_config({});
  return {config.begin(), config.end()};
}

}  // namespace

bool has_token(const User& user) { return credentials_of(user)["sasl.mechanism"] == "OAUTHBEARER"; }

Result<std::shared_ptr<RenewableUser>> RenewableUser::create(UserPtr first) {
  HW_ASSIGN(auto login, auth::RenewableLogin::create(credentials_of(*first)));
  return std::make_shared<RenewableUser>(std::move(first), std::move(login));
}

RenewableUser::RenewableUser(UserPtr first, std::shared_ptr<auth::RenewableLogin> login)
    : principal_(first->principal()),
      id_(crypto::encode_base64url(crypto::secure_random(24))),
      login_(std::move(login)),
      newest_(std::move(first)) {}

Result<void> RenewableUser::renew(UserPtr next) {
  if (!has_token(*next) || next->principal() != principal_)
    return failure("the login can be renewed only with a token of " + principal_);
  const std::lock_guard lock(mutex_);
  HW_TRY(login_->replace(credentials_of(*next)));
  newest_.swap(next);
  return {};
}

kafka::Config RenewableUser::client_config(kafka::Config base) const {
  kafka::Config config = newest()->client_config(std::move(base));
  config["sasl.jaas.config"] = login_->jaas_config();
  return config;
}

UserPtr RenewableUser::newest() const {
  const std::lock_guard lock(mutex_);
  return newest_;
}

}  // namespace highwater::services
