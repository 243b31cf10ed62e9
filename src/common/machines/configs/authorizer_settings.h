// The keys of StandardAuthorizer. Apache Kafka passes them through, so they are not in the key tables.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/machines/configs/values.h"

namespace highwater::configs {

inline constexpr std::string_view standard_authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
inline constexpr std::string_view super_users_key = "super.users";
inline constexpr std::string_view allow_everyone_key = "allow.everyone.if.no.acl.found";

struct AuthorizerSettings {
  bool enabled = false;
  std::vector<std::string> super_users;
  bool allow_if_no_acl = false;
};

inline bool is_authorizer_key(std::string_view name) { return name == super_users_key || name == allow_everyone_key; }
bool has_authorizer(const ConfigMap& values);
// Fails if the authorizer is enabled and a super user is not a principal.
Result<AuthorizerSettings> authorizer_settings(const ConfigMap& values);

}  // namespace highwater::configs
