#include "cli/schema_records/schema_properties.h"

#include <fmt/core.h>

#include <cstdlib>

#include "cli/framework/console.h"
#include "common/foundation/base/utf8.h"

namespace highwater::services {

tools::Outcome<std::optional<bool>> SchemaProperties::take_flag(std::string_view key) {
  const std::optional<bool> flag = reader_.flag(key);
  if (reader_.wrong()) return config_exception(fmt::format("{} must be true or false", key));
  return flag;
}

tools::Outcome<std::shared_ptr<serde::Registry>> SchemaProperties::take_registry() {
  const Properties unread = reader_.unread();
  serde::Config config(unread.begin(), unread.end());
  for (const auto& [key, value] : unread)
    if (serde::Registry::is_setting(key)) take(key);
  const char* const url = std::getenv("HIGHWATER_REGISTRY_URL");
  config.emplace("schema.registry.url", url != nullptr && *url != '\0' ? url : "http://localhost:8081");
  auto registry = serde::Registry::open(config);
  if (!registry) return config_exception(registry.error().text);
  return std::move(*registry);
}

void SchemaProperties::warn_of_unread() const {
  for (const auto& [key, value] : reader_.unread())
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
