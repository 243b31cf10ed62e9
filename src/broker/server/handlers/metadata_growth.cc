#include "broker/server/handlers/metadata_growth.h"

#include <algorithm>
#include <cstdint>

#include "common/protocol/messages/alter_client_quotas_request.h"
#include "common/protocol/messages/alter_configs_request.h"
#include "common/protocol/messages/alter_user_scram_credentials_request.h"
#include "common/protocol/messages/controller_registration_request.h"
#include "common/protocol/messages/create_acls_request.h"
#include "common/protocol/messages/incremental_alter_configs_request.h"

namespace highwater::server {
namespace {

// Topics and brokers exist before their settings do. Groups and metrics subscriptions need not.
template <class Request>
MemoryPressure configs_refused_from(const Request& request, const metadata::MetadataImage& image) {
  const auto is_new = [&image](const auto& resource) {
    const auto type = static_cast<metadata::ResourceType>(resource.resource_type);
    return (type == metadata::ResourceType::group || type == metadata::ResourceType::client_metrics) &&
           std::ranges::any_of(resource.configs, [](const auto& config) { return config.value.has_value(); }) &&
           image.configs(type, resource.resource_name.view()).empty();
  };
  return std::ranges::any_of(request.resources, is_new) ? MemoryPressure::refuse_new : MemoryPressure::none;
}

}  // namespace

// A denial or a quota can stop the client that fills the memory, so they get the room that other state is refused.
MemoryPressure refused_from(const messages::CreateAclsRequest& request, const metadata::MetadataImage& /*image*/) {
  constexpr std::int8_t deny = 2;
  const auto denies = [](const auto& creation) { return creation.permission_type == deny; };
  return std::ranges::all_of(request.creations, denies) ? MemoryPressure::exhausted : MemoryPressure::refuse_new;
}

MemoryPressure refused_from(const messages::AlterClientQuotasRequest& request, const metadata::MetadataImage& image) {
  const auto is_new = [&image](const auto& entry) {
    metadata::QuotaEntity entity;
    for (const auto& part : entry.entity)
      entity.push_back({part.entity_type.str(), part.entity_name.transform(&wire::Text::str)});
    std::ranges::sort(entity);
    return std::ranges::any_of(entry.ops, [](const auto& op) { return !op.remove; }) &&
           image.client_quotas().find(entity) == nullptr;
  };
  return std::ranges::any_of(request.entries, is_new) ? MemoryPressure::exhausted : MemoryPressure::none;
}

MemoryPressure refused_from(const messages::AlterConfigsRequest& request, const metadata::MetadataImage& image) {
  return configs_refused_from(request, image);
}

MemoryPressure refused_from(const messages::IncrementalAlterConfigsRequest& request,
                            const metadata::MetadataImage& image) {
  return configs_refused_from(request, image);
}

MemoryPressure refused_from(const messages::AlterUserScramCredentialsRequest& request,
                            const metadata::MetadataImage& image) {
  const auto is_new = [&image](const auto& upsertion) {
    return image.scram_credentials().find(metadata::ScramKey{upsertion.mechanism, upsertion.name.str()}) == nullptr;
  };
  return std::ranges::any_of(request.upsertions, is_new) ? MemoryPressure::refuse_new : MemoryPressure::none;
}

MemoryPressure refused_from(const messages::ControllerRegistrationRequest& request,
                            const metadata::MetadataImage& image) {
  return image.controllers().contains(request.controller_id) ? MemoryPressure::none : MemoryPressure::exhausted;
}

// Services get tokens for the queries and connectors that they already run.
MemoryPressure refused_from(const messages::CreateDelegationTokenRequest& /*request*/,
                            const metadata::MetadataImage& /*image*/) {
  return MemoryPressure::exhausted;
}

}  // namespace highwater::server
