// A user whose token is replaced while a request goes on. Clients with its client_config() log in with the newest
// token, and that token's rights apply. Thread-safe.
#pragma once

#include <memory>
#include <mutex>

#include "service/host/user.h"

namespace highwater::auth {
class RenewableLogin;
}

namespace highwater::services {

// Whether the cluster knows the user by an OAuth token.
bool has_token(const User& user);

class RenewableUser final : public User {
 public:
  // `first` has a token.
  static Result<std::shared_ptr<RenewableUser>> create(UserPtr first);
  RenewableUser(UserPtr first, std::shared_ptr<auth::RenewableLogin> login);

  // Fails unless `next` has a token of the same principal.
  Result<void> renew(UserPtr next);

  bool is_anonymous() const override { return false; }
  const std::string& principal() const override { return principal_; }
  const std::string& id() const override { return id_; }
  kafka::Config client_config(kafka::Config base) const override;
  Result<Account> account() const override { return newest()->account(); }
  Result<bool> may(const Permission& permission) const override { return newest()->may(permission); }
  Result<std::vector<bool>> may_each(api::AclOperation operation, api::AclResource resource,
                                     std::span<const std::string> names) const override {
    return newest()->may_each(operation, resource, names);
  }
  std::optional<bool> may_cached(const Permission& permission) const override {
    return newest()->may_cached(permission);
  }

 private:
  UserPtr newest() const;

  const std::string principal_;
  const std::string id_;
  const std::shared_ptr<auth::RenewableLogin> login_;
  mutable std::mutex mutex_;
  UserPtr newest_;
};

}  // namespace highwater::services
