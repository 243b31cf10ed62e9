#include "common/io/tls/settings.h"

#include <utility>

#include "common/foundation/base/text.h"

namespace highwater::io::tls {

Settings::Settings(const Properties& properties, std::string prefix) : prefix_(std::move(prefix)) {
  const std::string own = prefix_ + "ssl.";
  for (const auto& [key, value] : properties)
    if (key.starts_with("ssl.") || key.starts_with(own)) values_.emplace(key, trimmed(value));
}

std::string Settings::name(std::string_view key) const {
  std::string prefixed = prefix_ + std::string(key);
  return values_.contains(prefixed) ? prefixed : std::string(key);
}

std::optional<std::string> Settings::find(std::string_view key) const {
  const auto found = values_.find(name(key));
  if (found == values_.end()) return std::nullopt;
  return found->second;
}

std::string Settings::lower_case(std::string_view key, std::string_view fallback) const {
  return highwater::lower_case(find(key).value_or(std::string(fallback)));
}

std::vector<std::string> Settings::list(std::string_view key) const { return list_items(text(key)); }

}  // namespace highwater::io::tls
