#include "service/host/own_rights.h"

#include <fmt/format.h>

#include <utility>

#include "common/protocol/api/service_clients.h"
#include "service/host/cluster_probe.h"
#include "service/host/cluster_user.h"

namespace highwater::services {

namespace {

bool has(std::uint32_t operations, api::AclOperation operation) {
  return (operations & (1U << static_cast<unsigned>(std::to_underlying(operation)))) != 0;
}

// True if the cluster does not tell.
bool may_have(const ClusterProbe& probe, const Permission& permission) {
  const std::string name(permission.name);
  auto operations = probe.authorized_operations(permission.resource, {&name, 1});
  return !operations || has((*operations)[name], permission.operation);
}

}  // namespace

std::optional<std::string> find_missing_own_right(const Context& context, std::span<const Permission> permissions) {
  return find_missing_right(context.client_config(), context.runtime(), permissions);
}

std::optional<std::string> find_missing_right(kafka::Config config, const kafka::Runtime& runtime,
                                              std::span<const Permission> permissions) {
  config.emplace("client.id", api::rights_client_id);
  const auto probe = ClusterProbe::open(config, runtime);
  if (!probe || !(*probe)->ping()) return std::nullopt;
  for (const Permission& needed : permissions) {
    if (may_have(**probe, needed)) continue;
    if (needed.operation == api::AclOperation::create &&
        may_have(**probe, {needed.operation, api::AclResource::cluster}))
      continue;
    return fmt::format("{} needs {} on {}", (*probe)->principal().value_or(std::nullopt).value_or("The service's user"),
                       operation_name(needed.operation), resource_text(needed));
  }
  return std::nullopt;
}

std::vector<std::string> find_denied_topics(kafka::Config config, const kafka::Runtime& runtime,
                                            api::AclOperation operation, std::vector<std::string> topics) {
  if (topics.empty()) return {};
  config.emplace("client.id", api::rights_client_id);
  const auto probe = ClusterProbe::open(config, runtime);
  if (!probe) return {};
  auto operations = (*probe)->authorized_operations(api::AclResource::topic, topics);
  if (!operations) return {};
  std::erase_if(topics, [&](const std::string& topic) { return has((*operations)[topic], operation); });
  return topics;
}

}  // namespace highwater::services
