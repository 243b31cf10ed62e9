#include "service/host/settings.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "common/io/tls/settings.h"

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
  const std::string dotted = "." + http::to_lower(key) + ".";
  const std::string word = http::to_lower(io::tls::trim_space(value));
  if (word.empty() || word == "false" || word == "none" || word == "off" || word == "plaintext") return false;
  return std::ranges::any_of(markers, [&](std::string_view marker) { return dotted.contains(marker); });
}

}  // namespace

Settings::Settings(Properties properties) : properties_(std::move(properties)) {}

std::optional<std::string> Settings::find(std::string_view key) {
  read_.emplace(key);
  const auto found = properties_.find(key);
  if (found == properties_.end()) return std::nullopt;
  return std::string(io::tls::trim_space(found->second));
}

std::string Settings::text(std::string_view key, std::string_view fallback) {
  return find(key).value_or(std::string(fallback));
}

std::int64_t Settings::integer(std::string_view key, std::int64_t fallback, std::int64_t min, std::int64_t max) {
  const auto value = find(key);
  if (!value) return fallback;
  const auto number = whole_number<std::int64_t>(*value);
  if (number && *number >= min && *number <= max) return *number;
  reject(key, fmt::format("'{}' is not an integer from {} to {}", *value, min, max));
  return fallback;
}

std::optional<bool> Settings::flag(std::string_view key) {
  if (!find(key)) return std::nullopt;
  return choice(key, {"false", "true"}) == "true";
}

std::vector<std::string> Settings::list(std::string_view key) {
  const std::string value = text(key);
  const auto items = http::split_list(value);
  return {items.begin(), items.end()};
}

std::string Settings::choice(std::string_view key, std::initializer_list<std::string_view> choices) {
  const std::string value = text(key, *choices.begin());
  for (const std::string_view known : choices)
    if (http::equals_ignoring_case(known, value)) return std::string(known);
  reject(key, fmt::format("'{}' is not one of {}", value, fmt::join(choices, ", ")));
  return std::string(*choices.begin());
}

Properties Settings::with_prefix(std::string_view prefix) {
  Properties selected;
  for (const auto& [key, value] : properties_)
    if (key.starts_with(prefix)) selected.emplace(key.substr(prefix.size()), text(key));
  return selected;
}

void Settings::reject(std::string_view key, std::string_view reason) {
  read_.emplace(key);
  std::string error = fmt::format("{}: {}", key, reason);
  if (std::ranges::count(errors_, error) == 0) errors_.push_back(std::move(error));
}

std::string Settings::suggestion(std::string_view key) const {
  NearestWord nearest(key);
  for (const std::string& known : read_)
    if (!properties_.contains(known)) nearest.offer(known);
  return nearest.found().empty() ? "" : fmt::format(". Did you mean {}?", nearest.found());
}

std::vector<std::string> Settings::errors() const {
  if (!errors_.empty()) return errors_;  // a bad value may have kept other keys from being read
  std::vector<std::string> unread;
  for (const auto& [key, value] : properties_)
    if (!read_.contains(key) && (is_security_setting(key, value) || suggestion(key).contains("authentication.method")))
      unread.push_back(
          fmt::format("{}: this security setting would have no effect; correct or remove it{}", key, suggestion(key)));
  return unread;
}

std::vector<std::string> Settings::warnings() const {
  std::vector<std::string> unread;
  for (const auto& [key, value] : properties_)
    if (!read_.contains(key) && !is_security_setting(key, value))
      unread.push_back(fmt::format("The setting {} has no effect{}", key, suggestion(key)));
  return unread;
}

}  // namespace highwater::services
