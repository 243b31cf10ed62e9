// The implementations of User.
#pragma once

#include "common/foundation/base/time.h"
#include "service/host/cluster_probe.h"
#include "service/host/user.h"

namespace highwater::services {

inline constexpr std::string_view anonymous_principal = "User:ANONYMOUS";

struct VerifiedLogin {
  std::string principal;
  std::string id;
  kafka::Config config;                           // that the cluster accepted
  std::shared_ptr<const PasswordGuard> password;  // that `config` refers to; null for a token
  std::unique_ptr<ClusterProbe> probe;
  Duration cache_time;   // of permissions
  Duration outage_time;  // for which a permission to read outlasts that, while the cluster does not respond
};

// `earlier` is the result of the previous call for the same credentials, or null.
UserPtr make_cluster_user(VerifiedLogin login, const UserPtr& earlier);
UserPtr make_anonymous_user();
// For a name that the cluster has not verified. The user acts as the service.
UserPtr make_local_user(std::string_view name, std::string id);

// "WRITE"
std::string_view operation_name(api::AclOperation operation);
// "topic orders"
std::string resource_text(const Permission& permission);
// "User:alice needs WRITE on topic orders."
std::string denial_message(const User& user, const Permission& permission);

}  // namespace highwater::services
