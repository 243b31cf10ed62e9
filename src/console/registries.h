// Schema Registry clients by user, so that one user's cached schemas are not shown to another. Thread-safe.
#pragma once

#include <highwater/serde/registry.h>

#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "console/sessions.h"

namespace highwater::console {

class Registries {
 public:
  explicit Registries(services::Context& context);

  // Null if no registry is configured.
  std::shared_ptr<serde::Registry> of(const Caller& caller);

 private:
  std::string urls_;
  http::ClientOptions options_;  // its credentials are for users who have none
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<serde::Registry>> clients_;
};

}  // namespace highwater::console
