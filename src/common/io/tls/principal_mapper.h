// ssl.principal.mapping.rules: turns a certificate's subject into a user name. Immutable. Kafka: SslPrincipalMapper.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/foundation/regex/regex.h"

namespace highwater::io::tls {

class PrincipalMapper {
 public:
  // A comma-separated list of DEFAULT and RULE:pattern/replacement/[LU].
  static Result<PrincipalMapper> parse(std::string_view rules);

  // Applies the first rule that matches the whole subject. Fails if none does.
  Result<std::string> user_name(std::string_view subject) const;

 private:
  enum class LetterCase : std::uint8_t { keep, lower, upper };
  struct Rule {
    std::optional<Regex> pattern;  // none for DEFAULT
    std::string replacement;
    LetterCase letter_case = LetterCase::keep;
  };

  static Result<Rule> take_rule(std::string_view& text);
  static std::string convert(std::string_view name, LetterCase letter_case);

  std::vector<Rule> rules_;
};

}  // namespace highwater::io::tls
