// sasl.kerberos.principal.to.local.rules: maps a Kerberos principal to a user name. A rule is DEFAULT, or
// RULE:[components:format](filter)s/pattern/replacement/g/L with everything after the bracket optional.
// Kafka: KerberosShortNamer, KerberosRule.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/foundation/regex/regex.h"

namespace highwater::sasl {

class KerberosNames {
 public:
  static Result<KerberosNames> parse(const std::vector<std::string>& rules, std::string default_realm);

  // The first rule that applies decides. Fails if none does, or if the result still has '/' or '@'.
  Result<std::string> user_of(std::string_view principal) const;

 private:
  struct Rule {
    bool is_default = false;
    std::size_t components = 0;
    std::string format;
    std::optional<Regex> filter;
    std::optional<Regex> pattern;
    std::string replacement;
    bool replaces_all = false;
    std::string letter_case;  // "L", "U" or empty
  };

  static Result<Rule> parse_rule(std::string_view text);
  // `parts` are the realm and then the components. Returns nothing if the rule does not apply.
  Result<std::optional<std::string>> apply(const Rule& rule, const std::vector<std::string_view>& parts) const;

  std::vector<Rule> rules_;
  std::string default_realm_;
};

}  // namespace highwater::sasl
