// The Schema Registry with one user's rights (docs/services/registry.md). Calls may use the service's credentials,
// because the registry may have other users than the cluster; the cluster's ACLs are checked here first. Thread-safe.
#pragma once

#include <highwater/serde/registry.h>

#include <memory>

#include "service/host/user.h"

namespace highwater::services {

class SchemaSubjects;

class RegistryAccess {
 public:
  using RegistryPtr = std::shared_ptr<serde::Registry>;

  // `registry` is null or a registry over HTTP.
  explicit RegistryAccess(RegistryPtr registry);

  // A missing right is an error with the code registry_code::forbidden. The result may outlive this object.
  RegistryPtr for_user(const UserPtr& user) const;

 private:
  RegistryPtr registry_;
  std::shared_ptr<SchemaSubjects> subjects_;
};

}  // namespace highwater::services
