#include "common/machines/sasl/kerberos_names.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "common/machines/sasl/text.h"

namespace highwater::sasl {
namespace {

constexpr std::string_view rule_syntax =
    R"(RULE:\[(\d{1,2}):([^\]]*)\](?:\(([^)]*)\))?(?:s/([^/]*)/([^/]*)/(g)?)?/?(L|U)?)";

// Replaces each $n. Returns nothing if there is no such part.
std::optional<std::string> format_name(std::string_view format, const std::vector<std::string_view>& parts) {
  const auto pieces = split(format, '$');
  std::string name(pieces[0]);
  for (std::size_t i = 1; i < pieces.size(); ++i) {
    const std::string_view digits = pieces[i].substr(0, pieces[i].find_first_not_of("0123456789"));
    const auto index = whole_number<std::size_t>(digits);
    if (!index || *index >= parts.size()) return std::nullopt;
    name.append(parts[*index]).append(pieces[i].substr(digits.size()));
  }
  return name;
}

}  // namespace

Result<KerberosNames> KerberosNames::parse(const std::vector<std::string>& rules, std::string default_realm) {
  KerberosNames names;
  names.default_realm_ = std::move(default_realm);
  for (const std::string& text : rules) {
    auto rule = parse_rule(text);
    if (!rule) return failure("invalid rule " + excerpt(text) + ": " + rule.error().text);
    names.rules_.push_back(std::move(*rule));
  }
  return names;
}

Result<KerberosNames::Rule> KerberosNames::parse_rule(std::string_view text) {
  Rule rule;
  rule.is_default = text == "DEFAULT";
  if (rule.is_default) return rule;
  const auto match = Regex::compile(rule_syntax)->full_match(text);
  if (!match || !*match) return failure("expected DEFAULT or RULE:[n:format](filter)s/pattern/replacement/");
  const auto& groups = (*match)->groups;
  rule.components = *whole_number<std::size_t>(*groups[1]);
  rule.format = *groups[2];
  if (!format_name(rule.format, std::vector<std::string_view>(rule.components + 1)))
    return failure("the format can refer to $0 to $" + std::to_string(rule.components) + " only");
  for (const auto& [source, target] : {std::pair(groups[3], &rule.filter), std::pair(groups[4], &rule.pattern)}) {
    if (!source) continue;
    auto compiled = Regex::compile(*source);
    if (!compiled) return std::unexpected(compiled.error());
    *target = std::move(*compiled);
  }
  rule.replacement = groups[5].value_or("");
  rule.replaces_all = groups[6].has_value();
  rule.letter_case = groups[7].value_or("");
  return rule;
}

Result<std::optional<std::string>> KerberosNames::apply(const Rule& rule,
                                                        const std::vector<std::string_view>& parts) const {
  if (rule.is_default && parts[0] == default_realm_) return std::string(parts[1]);
  if (rule.is_default || parts.size() != rule.components + 1) return std::nullopt;
  Result<std::string> name = *format_name(rule.format, parts);
  if (rule.filter) {
    const Result<bool> matches = rule.filter->matches(*name);
    if (!matches) return std::unexpected(matches.error());
    if (!*matches) return std::nullopt;
  }
  if (rule.pattern) {
    name = rule.replaces_all ? rule.pattern->replace_all(*name, rule.replacement)
                             : rule.pattern->replace_first(*name, rule.replacement);
    if (!name) return std::unexpected(name.error());
  }
  return rule.letter_case == "L" ? lower_case(*name) : rule.letter_case == "U" ? upper_case(*name) : *name;
}

Result<std::string> KerberosNames::user_of(std::string_view principal) const {
  const auto sides = split(principal, '@', 3);
  auto parts = split(sides[0], '/', 3);
  if (sides.size() != 2 || parts.size() > 2 || principal.contains('\\'))
    return failure("the principal " + excerpt(principal) + " is not name@REALM or name/host@REALM");
  parts.insert(parts.begin(), sides[1]);
  for (const Rule& rule : rules_) {
    auto user = apply(rule, parts);
    if (!user) return std::unexpected(user.error());
    if (!*user) continue;
    if ((*user)->empty() || (*user)->find_first_of("/@") != std::string::npos)
      return failure("a rule maps " + excerpt(principal) + " to " + excerpt(**user) + ", which is not a simple name");
    return std::move(**user);
  }
  return failure("none of sasl.kerberos.principal.to.local.rules applies to " + excerpt(principal));
}

}  // namespace highwater::sasl
