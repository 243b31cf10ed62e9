// The caller of a request. With login, it is a user of the cluster, and the cluster's ACLs decide what it may do.
// Without login, or with a login that the cluster does not know (a password file), it may do everything and acts with
// the service's own credentials. Thread-safe.
#pragma once

#include <highwater/client.h>

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/http/server/request.h"
#include "common/protocol/api/acl.h"

namespace highwater::services {

struct Permission {
  api::AclOperation operation;
  api::AclResource resource;  // topic, group or cluster; it need not exist
  std::string_view name;      // empty for the cluster
};

// What a service must remember of a user to check her later, without her credentials.
struct Account {
  bool is_in_directory = false;  // the directory has her entry, and her groups
  bool uses_scram = false;
  bool has_left = false;
  bool are_groups_known = true;     // otherwise every DENY of a group applies
  std::vector<std::string> groups;  // as "Group:sales"

  bool operator==(const Account&) const = default;
};

class PasswordGuard;

class User : public http::Identity {
 public:
  virtual bool is_anonymous() const = 0;
  // Whether client_config() keeps the service's credentials, and may() is always true.
  virtual bool acts_as_service() const { return is_anonymous(); }
  // As "User:alice": the name that the brokers use, for all passwords and tokens of the user. Objects belong to it.
  virtual const std::string& principal() const = 0;
  // Equal for equal credentials, and no secret: the key for cached clients. It changes with each token.
  virtual const std::string& id() const = 0;
  // Replaces the credentials in `base` with the user's.
  virtual kafka::Config client_config(kafka::Config base) const = 0;
  // Null unless the cluster has accepted a password.
  virtual std::shared_ptr<const PasswordGuard> password() const { return nullptr; }
  // Of this login. Blocks. A failure means that the cluster did not respond.
  virtual Result<Account> account() const { return {}; }

  // Asks the cluster, which blocks, unless the result is cached. A failure means that it did not respond: send a 503.
  virtual Result<bool> may(const Permission& permission) const = 0;
  // The same for many names at once.
  virtual Result<std::vector<bool>> may_each(api::AclOperation operation, api::AclResource resource,
                                             std::span<const std::string> names) const = 0;
  // Never blocks. Returns nothing if may() has to ask.
  virtual std::optional<bool> may_cached(const Permission& permission) const = 0;
};

using UserPtr = std::shared_ptr<const User>;

// Null on a route with Access::open.
inline UserPtr user_of(const http::Request& request) { return std::static_pointer_cast<const User>(request.identity); }

}  // namespace highwater::services
