#include "service/host/settings.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/foundation/base/text.h"

namespace highwater::services {
namespace {

// Whether ignoring the setting could leave the service less protected than its file says.
bool is_security_setting(std::string_view key, std::string_view value) {
  if (key.contains("confluent.monitoring.interceptor.")) return false;  // the login of an interceptor that does not run
  constexpr std::string_view markers[] = {".ssl.",
                                          ".sasl.",
                                          ".security.",
                                          ".auth.",
                                          ".authenticat",
                                          ".authoriz",
                                          ".jaas.",
                                          ".password.",
                                          ".secret.",
                                          ".oauthbearer.",
                                          ".acl.",
                                          ".access.",
                                          ".csrf.",
                                          ".extension.class",
                                          ".servlet.",
                                          ".admin.listeners.",
                                          ".override.policy.",
                                          ".allowlist.",
                                          ".blocklist.",
                                          ".denylist.",
                                          ".allowed.",
                                          ".highwater.login."};
  const std::string dotted = "." + lower_case(key) + ".";
  const std::string word = lower_case(trimmed(value));
  if (word.empty() || word == "false" || word == "none" || word == "off" || word == "plaintext") return false;
  return std::ranges::any_of(markers, [&](std::string_view marker) { return dotted.contains(marker); });
}

std::string reason_of(const WrongSetting& wrong) {
  if (wrong.why == WrongSetting::Why::invalid) return wrong.reason;
  if (!wrong.choices.empty()) return fmt::format("'{}' is not one of {}", wrong.value, wrong.choices);
  return fmt::format("'{}' is not an integer from {} to {}", wrong.value, wrong.lowest, wrong.highest);
}

}  // namespace

void Settings::reject(std::string_view key, std::string_view reason) {
  refuse({.key = std::string(key), .why = WrongSetting::Why::invalid, .reason = std::string(reason)});
}

std::string Settings::suggestion(std::string_view key) const {
  const std::string intended = intended_key(key);
  return intended.empty() ? "" : fmt::format(". Did you mean {}?", intended);
}

std::vector<std::string> Settings::errors() const {
  std::vector<std::string> errors;
  for (const WrongSetting& wrong : all_wrong()) {
    std::string error = fmt::format("{}: {}", wrong.key, reason_of(wrong));
    if (std::ranges::count(errors, error) == 0) errors.push_back(std::move(error));
  }
  if (!errors.empty()) return errors;  // a bad value may have kept other keys from being read
  for (const auto& [key, value] : unread())
    if (is_security_setting(key, value) || intended_key(key).contains("authentication.method"))
      errors.push_back(
          fmt::format("{}: this security setting would have no effect; correct or remove it{}", key, suggestion(key)));
  return errors;
}

std::vector<std::string> Settings::warnings() const {
  std::vector<std::string> warnings;
  for (const auto& [key, value] : unread())
    if (!is_security_setting(key, value))
      warnings.push_back(fmt::format("The setting {} has no effect{}", key, suggestion(key)));
  return warnings;
}

}  // namespace highwater::services
