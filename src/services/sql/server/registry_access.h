// The Schema Registry with one user's rights (docs/registry.md). Calls use the server's credentials, because the
// registry may have other users than the cluster; the cluster's ACLs are checked here first. Thread-safe.
#pragma once

#include <memory>

#include "services/frame/user.h"
#include "services/sql/formats/schemas.h"

namespace highwater::sql {

class SchemaSubjects;

class RegistryAccess {
 public:
  // `registry` is null or a registry over HTTP.
  explicit RegistryAccess(RegistryPtr registry);

  // For one request. A missing right is a registry_denial().
  RegistryPtr for_user(const services::UserPtr& user) const;

 private:
  RegistryPtr registry_;
  std::shared_ptr<SchemaSubjects> subjects_;
};

}  // namespace highwater::sql
