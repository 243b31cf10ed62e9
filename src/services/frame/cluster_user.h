// The implementations of User.
#pragma once

#include "foundation/base/time.h"
#include "services/frame/cluster_probe.h"
#include "services/frame/user.h"

namespace highwater::services {

inline constexpr std::string_view anonymous_principal = "User:ANONYMOUS";

struct VerifiedLogin {
  std::string principal;
  std::string id;
  kafka::Config config;  // that the cluster accepted
  std::unique_ptr<ClusterProbe> probe;
  Duration cache_time;  // of permissions
};

UserPtr make_cluster_user(VerifiedLogin login);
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
