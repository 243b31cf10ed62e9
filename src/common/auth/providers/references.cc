#include "common/auth/providers/references.h"

#include <utility>

#include "common/auth/providers/config_providers.h"

namespace highwater::auth {
namespace {

Result<Properties> resolve_all(const ConfigProviders& providers, Properties values) {
  for (auto& [key, value] : values) {
    auto resolved = providers.resolve(key, value);
    if (!resolved) return std::unexpected(resolved.error());
    value = std::move(resolved->text);
  }
  return values;
}

// With the final dot; empty if no key declares providers under a prefix.
std::string declaring_prefix(const Properties& values) {
  const std::string suffix = "." + std::string(providers_key);
  std::string longest;
  for (const auto& [key, value] : values)
    if (key.ends_with(suffix) && key.size() - providers_key.size() > longest.size())
      longest = key.substr(0, key.size() - providers_key.size());
  return longest;
}

// Removes the keys below `prefix` from `values` and returns them resolved.
Result<Properties> take_resolved(Properties& values, const std::string& prefix) {
  Properties declarations, taken;
  for (const auto& [key, value] : values) {
    if (is_provider_key(key)) declarations.insert_or_assign(key, value);
    if (key.starts_with(prefix)) taken.emplace(key, value);
  }
  std::erase_if(values, [&](const auto& entry) { return taken.contains(entry.first); });
  declarations[std::string(providers_key)] += "," + taken[prefix + std::string(providers_key)];
  for (const auto& [key, value] : taken)
    if (const std::string name = key.substr(prefix.size()); is_provider_key(name)) declarations.emplace(name, value);
  const auto providers = ConfigProviders::read(declarations, ReferenceSource::server_file);
  if (!providers) return failure(prefix + "*: " + providers.error().text);
  std::erase_if(taken, [&](const auto& entry) { return providers->uses(entry.first.substr(prefix.size())); });
  return resolve_all(*providers, std::move(taken));
}

}  // namespace

Result<Properties> resolve_node_file(Properties values) {
  const auto providers = ConfigProviders::read(values, ReferenceSource::server_file);
  if (!providers) return std::unexpected(providers.error());
  return resolve_all(*providers, std::move(values));
}

Result<Properties> resolve_service_file(Properties values) {
  Properties of_clients;
  for (std::string prefix = declaring_prefix(values); !prefix.empty(); prefix = declaring_prefix(values)) {
    auto resolved = take_resolved(values, prefix);
    if (!resolved) return resolved;
    of_clients.merge(*resolved);
  }
  auto resolved = resolve_node_file(std::move(values));
  if (resolved) resolved->merge(of_clients);
  return resolved;
}

Result<Properties> resolve_client_settings(Properties values) {
  const auto providers = ConfigProviders::read(values, ReferenceSource::client);
  if (!providers) return std::unexpected(providers.error());
  std::erase_if(values, [&](const auto& entry) { return providers->uses(entry.first); });
  return resolve_all(*providers, std::move(values));
}

}  // namespace highwater::auth
