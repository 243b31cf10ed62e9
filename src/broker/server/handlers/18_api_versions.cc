// ApiVersions: what this listener serves, and the features of the cluster.
// v3 software name and version (KIP-511), features (KIP-584) · v4 supported features from level 0 on
// v5 the client may name the broker that it means to reach (KIP-1242)
#include <algorithm>
#include <utility>

#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/machines/liveness/report.h"
#include "broker/server/handlers/handlers.h"
#include "broker/server/handlers/served_handlers.h"
#include "common/machines/configs/broker_settings.h"
#include "common/machines/configs/values.h"
#include "common/machines/metadata/unstable_features.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/api_versions_request.h"
#include "common/protocol/messages/api_versions_response.h"

namespace highwater::server {
namespace {

using messages::ApiVersionsRequest;
using messages::ApiVersionsResponse;

bool letter_or_digit(char character) {
  return (character >= 'a' && character <= 'z') || (character >= 'A' && character <= 'Z') ||
         (character >= '0' && character <= '9');
}

// Kafka refuses a name or version that could confuse whoever reads its metrics: letters and digits, with '-' and '.'
// inside only.
bool is_software_text(std::string_view text) {
  return !text.empty() && letter_or_digit(text.front()) && letter_or_digit(text.back()) &&
         std::ranges::all_of(text, [](char c) { return letter_or_digit(c) || c == '-' || c == '.'; });
}

api::ErrorCode check_addressee(const ApiVersionsRequest& request, const RequestContext& context) {
  if (request.cluster_id.has_value() != (request.node_id != no_node)) return api::ErrorCode::invalid_request;
  // As in Kafka, they are not compared on a controller, nor before a SASL login.
  const ListenerInfo& listener = *context.peer.listener;
  const bool awaits_login = listener.sasl != nullptr && context.peer.principal.name == Principal().name;
  if (!request.cluster_id.has_value() || listener.kind == ListenerKind::controller || awaits_login)
    return api::ErrorCode::none;
  const bool is_this_node =
      request.cluster_id->view() == context.doors.cluster_id && request.node_id == context.doors.settings->node_id;
  return is_this_node ? api::ErrorCode::none : api::ErrorCode::rebootstrap_required;
}

std::vector<ApiVersionsResponse::ApiVersion> served(const configs::BrokerSettings& settings, ListenerKind listener) {
  std::vector<ApiVersionsResponse::ApiVersion> list;
  for (const Handler& handler : served_handlers(settings)) {
    if (!handler.advertised_on(listener)) continue;
    ApiVersionsResponse::ApiVersion entry;
    entry.api_key = static_cast<std::int16_t>(handler.key);
    // Old librdkafka switches compression off when Produce does not reach down to version 0 (KAFKA-18659).
    entry.min_version = handler.key == api::ApiKey::produce ? std::int16_t{0} : handler.lowest;
    entry.max_version = handler.highest;
    list.push_back(entry);
  }
  return list;
}

void add_features(const RequestContext& context, ApiVersionsResponse& response) {
  const configs::BrokerSettings& settings = *context.doors.settings;
  const bool at_controller = context.peer.listener->kind == ListenerKind::controller;
  // Kafka's controllers go by the key for APIs here (SimpleApiVersionManager).
  const bool with_unstable = at_controller ? settings.unstable_api_versions : settings.unstable_feature_versions;
  for (const auto& [name, range] : metadata::supported_ranges({.with_unstable = with_unstable})) {
    if (range.lowest == 0 && !api::api_versions_lists_zero_minimum(context.version())) continue;
    ApiVersionsResponse::SupportedFeatureKey entry;
    entry.name = name;
    entry.min_version = range.lowest;
    entry.max_version = range.highest;
    response.supported_features.push_back(std::move(entry));
  }
  // Until the node has read a metadata.version, it knows no finalized level, and the epoch stays -1 (KAFKA-19964).
  if (context.image->metadata_version() == 0) return;
  const auto finalise = [&](std::string_view name, std::int16_t level) {
    if (level == 0) return;
    ApiVersionsResponse::FinalizedFeatureKey entry;
    entry.name = name;
    entry.min_version_level = level;
    entry.max_version_level = level;
    response.finalized_features.push_back(std::move(entry));
  };
  for (const auto& [name, level] : context.image->feature_levels()) finalise(name, level);
  finalise(metadata::kraft_version_feature, context.image->kraft_version());
  // Brokers tell the offset of their image (KRaftMetadataCache), controllers that of the change (FeaturesPublisher).
  response.finalized_features_epoch = at_controller ? context.image->features_offset() : context.image->offset();
}

// On a probe connection of another node, where ApiVersions is also the probe itself (docs/dev/decisions/0012).
void serve_probe(RequestContext& context, ApiVersionsResponse& response) {
  // A throttled probe would look like silence.
  if (context.peer.quotas &&
      context.allows(Operation::cluster_action, Resource::cluster, cluster_resource, Audit::quiet))
    context.exempt_from_request_quota();
  const configs::ConfigReader config(configs::Scope::broker, context.doors.settings->text);
  if (configs::parse_integer(config.text(liveness::floor_key)) == 0) return;
  auto& feature = response.finalized_features.emplace_back();
  feature.name = liveness::probe_feature;
  feature.min_version_level = feature.max_version_level = 1;
  if (context.peer.listener->kind == ListenerKind::controller || context.doors.partitions == nullptr) return;
  auto& disks = response.finalized_features.emplace_back();
  disks.name = replica::disk_feature;
  disks.min_version_level = disks.max_version_level = std::to_underlying(context.doors.partitions->disk_state());
}

}  // namespace

io::Task<ApiVersionsResponse> api_versions(const ApiVersionsRequest& request, RequestContext& context) {
  ApiVersionsResponse response;
  if (api::api_versions_names_software(context.version())) {
    const std::string_view name = request.client_software_name.view();
    const std::string_view version = request.client_software_version.view();
    if (!is_software_text(name) || !is_software_text(version)) {
      response.error_code = api::wire_code(api::ErrorCode::invalid_request);
      co_return response;
    }
    context.peer.software_name = name;
    context.peer.software_version = version;
  }
  response.error_code = api::wire_code(check_addressee(request, context));
  if (response.error_code != 0) co_return response;
  response.api_keys = served(*context.doors.settings, context.peer.listener->kind);
  add_features(context, response);
  if (context.client_id() == liveness::probe_client_id) serve_probe(context, response);
  co_return response;
}

}  // namespace highwater::server
