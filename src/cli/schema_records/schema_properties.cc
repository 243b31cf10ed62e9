#include "cli/schema_records/schema_properties.h"

#include <fmt/core.h>

#include <cstdlib>

#include "cli/framework/console.h"
#include "cli/framework/words.h"
#include "common/foundation/base/utf8.h"
#include "common/http/message.h"

namespace highwater::services {

std::optional<std::string> SchemaProperties::take(std::string_view key) {
  const auto found = unread_.find(key);
  if (found == unread_.end()) return std::nullopt;
  return std::move(unread_.extract(found).mapped());
}

tools::Outcome<std::optional<bool>> SchemaProperties::take_flag(std::string_view key) {
  const auto text = take(key);
  if (!text) return std::nullopt;
  const std::string word = http::to_lower(tools::trimmed(*text));
  if (word != "true" && word != "false") return config_exception(fmt::format("{} must be true or false", key));
  return std::optional(word == "true");
}

tools::Outcome<std::shared_ptr<serde::Registry>> SchemaProperties::take_registry() {
  serde::Config config(unread_.begin(), unread_.end());
  std::erase_if(unread_, [](const auto& entry) { return serde::Registry::is_setting(entry.first); });
  const char* const url = std::getenv("HIGHWATER_REGISTRY_URL");
  config.emplace("schema.registry.url", url != nullptr && *url != '\0' ? url : "http://localhost:8081");
  auto registry = serde::Registry::open(config);
  if (!registry) return config_exception(registry.error().text);
  return std::move(*registry);
}

void SchemaProperties::warn_of_unread() const {
  for (const auto& [key, value] : unread_)
    tools::complain("Warning: the property {} is unknown, or has no effect with these options.\n", printable(key));
}

std::unexpected<tools::Refusal> config_exception(std::string text) {
  return tools::thrown("org.apache.kafka.common.config.ConfigException", std::move(text));
}

std::unexpected<tools::Refusal> serialization_exception(std::string text) {
  return tools::thrown("org.apache.kafka.common.errors.SerializationException", std::move(text));
}

std::unexpected<tools::Refusal> serialization_exception(std::string_view context, const serde::Error& error) {
  const bool is_unreachable = error.kind == serde::Error::Kind::unreachable;
  return serialization_exception(
      fmt::format("{}: {}{}", context, error.text, is_unreachable ? ". Check schema.registry.url." : ""));
}

}  // namespace highwater::services
