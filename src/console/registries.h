// Schema Registry clients by user, so that one user's cached schemas are not shown to another. Thread-safe.
#pragma once

#include <highwater/serde/registry.h>

#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "console/sessions.h"
#include "console/upstream.h"

namespace highwater::console {

class Registries {
 public:
  // `upstream` is the same registry, and outlives this object.
  Registries(services::Context& context, const Upstream& upstream);

  // Null if no registry is configured.
  std::shared_ptr<serde::Registry> of(const Caller& caller);
  // Requests keep the clients that they have.
  void clear();
  // Before a lookup that the caller's rights on a topic do not cover. Blocks.
  Result<void, http::Response> require_own_rights(const Caller& caller) const {
    return upstream_.require_own_rights(caller);
  }
  // A request that serde's client lacks, in the caller's name. The code of a failure is its HTTP status. Blocks.
  Result<Json> get(const Caller& caller, std::string target) const;

 private:
  const Upstream& upstream_;
  std::string urls_;
  http::ClientOptions options_;  // its credentials are for users who have none
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<serde::Registry>> clients_;
};

}  // namespace highwater::console
