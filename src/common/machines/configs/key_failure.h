// The failure of a configuration, with the key that it is reported for.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <utility>

#include "common/foundation/base/result.h"

namespace highwater::configs {

struct KeyFailure : Failure {
  // Implicit, so that the failure of a rule on several keys can be passed on.
  KeyFailure(Failure failure, std::string_view name = {}) : Failure(std::move(failure)), key(name) {}

  std::string key;  // empty: no single key
};

inline std::unexpected<KeyFailure> key_failure(std::string_view key, Failure failure) {
  return std::unexpected(KeyFailure(std::move(failure), key));
}

}  // namespace highwater::configs
