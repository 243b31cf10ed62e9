#include "common/machines/configs/authorizer_settings.h"

#include <fmt/format.h>

#include <algorithm>

namespace highwater::configs {
namespace {

std::string_view trimmed_value(const ConfigMap& values, std::string_view key) {
  const auto found = values.find(key);
  return found == values.end() ? std::string_view() : trim(found->second);
}

}  // namespace

bool has_authorizer(const ConfigMap& values) { return !trimmed_value(values, "authorizer.class.name").empty(); }

Result<AuthorizerSettings> authorizer_settings(const ConfigMap& values) {
  AuthorizerSettings settings;
  settings.enabled = has_authorizer(values);
  if (!settings.enabled) return settings;
  settings.allow_if_no_acl = parse_boolean(trimmed_value(values, allow_everyone_key)).value_or(false);
  // Semicolons separate, because the name in a certificate contains commas.
  for (std::string_view rest = trimmed_value(values, super_users_key); !rest.empty();) {
    const std::size_t end = std::min(rest.find(';'), rest.size());
    const std::string_view user = trim(rest.substr(0, end));
    rest.remove_prefix(std::min(end + 1, rest.size()));
    if (user.empty()) continue;
    if (!user.contains(':'))
      return failure(fmt::format("super.users contains '{0}', which is not a principal: write User:{0}", user));
    settings.super_users.emplace_back(user);
  }
  return settings;
}

}  // namespace highwater::configs
