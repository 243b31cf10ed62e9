// Which Kafka client keys a connector may set with producer.override., consumer.override. and admin.override.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"
#include "service/host/settings.h"

namespace highwater::connect {

class OverridePolicy {
 public:
  OverridePolicy() = default;
  explicit OverridePolicy(services::Settings& settings);

  // Whether a key that no client has is only worth a warning, as on Apache's worker. By default, a misspelling is not.
  bool ignores(std::string_view key) const;
  Result<void> check(std::string_view key) const;
  // For a restricted connector, which may set no key that names credentials, files or servers.
  Result<void> check_restricted(std::string_view key) const;

 private:
  bool allows_all_ = false;  // except for keys that name a file or URL
  bool has_default_list_ = false;
  std::set<std::string, std::less<>> allowed_;
};

}  // namespace highwater::connect
