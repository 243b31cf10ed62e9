#include "broker/server/handlers/client_match.h"

#include <algorithm>
#include <map>

#include "common/foundation/regex/regex.h"
#include "common/machines/configs/values.h"

namespace highwater::server {
namespace {

constexpr std::size_t pattern_max = 1024;
constexpr std::size_t text_max = 1024;

}  // namespace

bool matches_pattern(std::string_view text, const std::string& pattern) {
  if (pattern.size() > pattern_max || text.size() > text_max) return false;
  const auto regex = Regex::compile(pattern);
  return regex && regex->matches(text).value_or(false);
}

std::optional<std::string> ClientTraits::find(std::string_view name) const {
  if (name == "client_instance_id") return instance_id;
  if (name == "client_id") return client_id;
  if (name == "client_software_name") return software_name;
  if (name == "client_software_version") return software_version;
  if (name == "client_source_address") return address;
  if (name == "client_source_port") return port;
  return std::nullopt;
}

bool matches_client(std::string_view match, const ClientTraits& client) {
  std::map<std::string, std::string, std::less<>> patterns;
  for (const std::string& item : configs::parse_list(match)) {
    const std::string_view view = item;
    const std::size_t equals = view.find('=');
    if (equals == std::string_view::npos) return false;
    std::string_view pattern = view.substr(equals + 1);
    while (pattern.ends_with('=')) pattern.remove_suffix(1);  // as they were stored: Java's split drops empty ends
    patterns.insert_or_assign(std::string(configs::trim(view.substr(0, equals))), std::string(configs::trim(pattern)));
  }
  for (const auto& [name, pattern] : patterns) {
    const auto value = client.find(name);
    if (!value || !matches_pattern(*value, pattern)) return false;
  }
  return true;
}

}  // namespace highwater::server
