#include "common/io/tls/settings.h"

#include <algorithm>
#include <utility>

namespace highwater::io::tls {

std::string_view trim_space(std::string_view text) {
  constexpr std::string_view space = " \t\r\n\f";
  text.remove_prefix(std::min(text.find_first_not_of(space), text.size()));
  return text.substr(0, text.find_last_not_of(space) + 1);
}

Settings::Settings(const Properties& properties, std::string prefix) : prefix_(std::move(prefix)) {
  const std::string own = prefix_ + "ssl.";
  for (const auto& [key, value] : properties)
    if (key.starts_with("ssl.") || key.starts_with(own)) values_.emplace(key, trim_space(value));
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
  std::string value = find(key).value_or(std::string(fallback));
  for (char& letter : value)
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  return value;
}

std::vector<std::string> Settings::list(std::string_view key) const {
  const std::string value = text(key);
  std::vector<std::string> items;
  for (std::size_t at = 0; at < value.size();) {
    const std::size_t end = std::min(value.find(',', at), value.size());
    const std::string_view item = trim_space(std::string_view(value).substr(at, end - at));
    if (!item.empty()) items.emplace_back(item);
    at = end + 1;
  }
  return items;
}

}  // namespace highwater::io::tls
