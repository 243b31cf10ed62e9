#include "common/io/tls/principal_mapper.h"

#include <fmt/core.h>

#include <utility>

#include "common/foundation/base/text.h"
#include "common/foundation/base/unicode.h"
#include "common/io/tls/settings.h"

namespace highwater::io::tls {
namespace {

bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

std::optional<std::string_view> take_until_slash(std::string_view& text) {
  for (std::size_t i = 0; i < text.size(); i += text[i] == '\\' ? 2U : 1U)
    if (text[i] == '/') return std::exchange(text, text.substr(i + 1)).substr(0, i);
  return std::nullopt;
}

// In Kafka, a reference to a group that the pattern lacks is literal text.
std::string quote_missing_groups(std::string_view replacement, std::size_t groups) {
  std::string quoted;
  for (std::size_t i = 0; i < replacement.size(); ++i) {
    const char next = i + 1 < replacement.size() ? replacement[i + 1] : '\0';
    const bool is_reference = replacement[i] == '$' && next >= '1' && next <= '9';
    if (is_reference && groups > 0 && static_cast<std::size_t>(next - '0') > groups) quoted += '\\';
    quoted += replacement[i];
    if (replacement[i] == '\\' && next != '\0') quoted += replacement[++i];
  }
  return quoted;
}

}  // namespace

Result<PrincipalMapper::Rule> PrincipalMapper::take_rule(std::string_view& text) {
  if (take_prefix(text, "DEFAULT")) return Rule{};
  const bool is_rule = take_prefix(text, "RULE:");
  const auto pattern = take_until_slash(text);
  const auto replacement = take_until_slash(text);
  if (!is_rule || !pattern || !replacement) return failure("expected DEFAULT or RULE:pattern/replacement/[LU]");
  auto regex = Regex::compile(*pattern);
  if (!regex) return std::unexpected(regex.error());
  Rule rule{*regex, quote_missing_groups(*replacement, regex->group_count()), LetterCase::keep};
  if (take_prefix(text, "L")) {
    rule.letter_case = LetterCase::lower;
  } else if (take_prefix(text, "U")) {
    rule.letter_case = LetterCase::upper;
  }
  return rule;
}

Result<PrincipalMapper> PrincipalMapper::parse(std::string_view rules) {
  PrincipalMapper mapper;
  for (rules = trimmed(rules); !rules.empty(); rules = trimmed(rules)) {
    if (take_prefix(rules, ",")) continue;
    auto rule = take_rule(rules);
    rules = trimmed(rules);
    if (rule && !rules.empty() && !rules.starts_with(','))
      rule = failure(fmt::format("expected a comma before '{}'", rules));
    if (!rule) return failure(fmt::format("rule {} is invalid: {}", mapper.rules_.size() + 1, rule.error().text));
    mapper.rules_.push_back(std::move(*rule));
  }
  return mapper;
}

std::string PrincipalMapper::convert(std::string_view name, LetterCase letter_case) {
  if (letter_case == LetterCase::keep) return std::string(name);
  return letter_case == LetterCase::lower ? unicode::to_lower(name) : unicode::to_upper(name);
}

Result<std::string> PrincipalMapper::user_name(std::string_view subject) const {
  for (const Rule& rule : rules_) {
    if (!rule.pattern) return std::string(subject);
    const auto matches = rule.pattern->matches(subject);
    if (!matches) return std::unexpected(matches.error());
    if (!*matches) continue;
    auto name = rule.pattern->replace_all(subject, rule.replacement);
    if (!name) return name;
    return convert(*name, rule.letter_case);
  }
  return failure(fmt::format("no rule of ssl.principal.mapping.rules matches {}", subject));
}

}  // namespace highwater::io::tls
