// References of the form ${secret:NAME}. Other text in ${...} is left for Connect's config providers.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::declared {

// Characters that a name cannot have are written as _XX.
std::string secret_reference(std::string_view name);
bool has_secret_reference(std::string_view text);

class Secrets {
 public:
  struct Resolved {
    std::optional<std::string> text;  // nothing if a secret is not supplied
    std::string missing = {};         // then: where to supply it
  };

  // A name is looked up in `declared`, then as a file in `folder`, then as the variable HIGHWATER_SECRET_NAME.
  Secrets(std::map<std::string, std::string> declared, std::optional<std::string> folder)
      : declared_(std::move(declared)), folder_(std::move(folder)) {}

  // No failure quotes a secret.
  Result<Resolved> resolve(std::string_view text);

 private:
  Result<std::optional<std::string>> look_up(const std::string& name);

  std::map<std::string, std::string> declared_;
  std::optional<std::string> folder_;
  std::map<std::string, std::string> names_by_variable_;
};

}  // namespace highwater::declared
