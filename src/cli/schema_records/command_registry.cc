#include "cli/schema_records/command_registry.h"

#include <utility>

#include "serde/registry/http_registry.h"
#include "toolkit/service_client/endpoint.h"

namespace highwater::services {

tools::Outcome<std::shared_ptr<serde::Registry>> open_command_registry(const tools::Arguments& arguments) {
  auto endpoint = Endpoint::open(arguments, tools::registry_service, "--registry");
  if (!endpoint) return tools::terse(endpoint.error().text);
  return serde::http_registry_on(endpoint->url, std::move(endpoint->client));
}

tools::Outcome<std::optional<serde::RegisteredSchema>> find_version(serde::Registry& registry,
                                                                    const std::string& subject, int version) {
  auto schema = registry.by_version(subject, version);
  if (schema) return std::move(*schema);
  if (schema.error().kind == serde::Error::Kind::not_found) return std::nullopt;
  return registry_refusal(schema.error());
}

std::unexpected<tools::Refusal> registry_refusal(const serde::Error& error) {
  if (error.kind == serde::Error::Kind::unreachable)
    return tools::terse(error.text + ". Check --registry, and that the registry is running.");
  return tools::terse(error.text);
}

}  // namespace highwater::services
