// Checks the parts of a dynamic broker configuration that depend on this machine, such as key stores. Thread-safe.
#pragma once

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

 protected:
  ~ConfigValidator() = default;
};

}  // namespace highwater::server
