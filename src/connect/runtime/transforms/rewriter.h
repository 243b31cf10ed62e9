// Replaces a name that a regular expression matches whole, as the routers do.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/regex/regex.h"
#include "connect/api/config.h"

namespace highwater::connect {

// Rejects the key if it is no regular expression.
std::optional<Regex> read_regex(Config& config, std::string_view key);

class Rewriter {
 public:
  Rewriter(Config& config, std::string_view regex_key, std::string_view replacement_key)
      : regex_(read_regex(config, regex_key)), replacement_(config.text(replacement_key)) {}

  // Nothing if the name does not match.
  Result<std::optional<std::string>> rewrite(std::string_view name);

 private:
  std::optional<Regex> regex_;
  std::string replacement_;
  // Consecutive records mostly have one topic.
  std::optional<std::string> last_name_, last_result_;
};

}  // namespace highwater::connect
