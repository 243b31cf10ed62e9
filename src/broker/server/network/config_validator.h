// Checks the parts of a broker configuration that depend on this machine, such as key stores. Thread-safe.
#pragma once

#include <string>
#include <vector>

#include "common/foundation/base/properties.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"

namespace highwater::configs {
struct BrokerLayers;
}

namespace highwater::server {

class ConfigValidator {
 public:
  // `proposed` would replace this broker's own layer of `current`.
  virtual Result<void> validate(const configs::BrokerLayers& current, const Properties& proposed,
                                WallTime now) const = 0;
  // Those that use their previous TLS stores, because they have refused the present files or settings.
  virtual std::vector<std::string> listeners_with_refused_stores() const = 0;

 protected:
  ~ConfigValidator() = default;
};

}  // namespace highwater::server
