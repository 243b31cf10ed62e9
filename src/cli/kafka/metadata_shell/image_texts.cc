#include "cli/kafka/metadata_shell/image_texts.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <chrono>

#include "common/machines/metadata/features.h"
#include "toolkit/formats/acl_names.h"

namespace highwater::tools {
namespace {

std::string ids_text(const std::vector<Uuid>& ids) {
  std::vector<std::string> texts;
  for (const Uuid& id : ids) texts.push_back(id.to_text());
  return fmt::format("[{}]", fmt::join(texts, ", "));
}

std::string listeners_text(const std::vector<metadata::ListenerImage>& listeners) {
  constexpr std::array<std::string_view, 4> protocols = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
  std::map<std::string, std::string> texts;
  for (const metadata::ListenerImage& one : listeners) {
    const auto protocol = static_cast<std::size_t>(one.security_protocol);
    texts[one.name] = fmt::format("Endpoint(listenerName='{}', securityProtocol={}, host='{}', port={})", one.name,
                                  protocol < protocols.size() ? protocols[protocol] : "null", one.host, one.port);
  }
  std::string text;
  for (const auto& [name, one] : texts) text += (text.empty() ? "" : ", ") + one;
  return '[' + text + ']';
}

std::string features_text(const std::map<std::string, metadata::FeatureRange>& features) {
  std::vector<std::string> texts;
  for (const auto& [name, range] : features) {
    std::string levels = std::to_string(range.lowest);
    if (range.highest == INT16_MAX) {
      levels += '+';
    } else if (range.highest != range.lowest) {
      levels += fmt::format("-{}", range.highest);
    }
    texts.push_back(fmt::format("{}: {}", name, levels));
  }
  return fmt::format("{{{}}}", fmt::join(texts, ", "));
}

std::string hex(const std::vector<std::uint8_t>& bytes) { return fmt::format("{:02x}", fmt::join(bytes, "")); }

}  // namespace

std::string broker_text(const metadata::BrokerImage& broker) {
  return fmt::format(
      "BrokerRegistration(id={}, epoch={}, incarnationId={}, listeners={}, supportedFeatures={}, rack={}, fenced={}, "
      "inControlledShutdown={}, isMigratingZkBroker={}, directories={}, cordonedDirectories={})",
      broker.id, broker.epoch, broker.incarnation.to_text(), listeners_text(broker.listeners),
      features_text(broker.features), broker.rack ? fmt::format("Optional[{}]", *broker.rack) : "Optional.empty",
      broker.fenced, broker.in_controlled_shutdown, broker.migrating_from_zookeeper, ids_text(broker.directories),
      broker.cordoned_directories ? ids_text(*broker.cordoned_directories) : "null");
}

std::string controller_text(const metadata::ControllerImage& controller) {
  return fmt::format(
      "ControllerRegistration(id={}, incarnationId={}, zkMigrationReady={}, listeners={}, supportedFeatures={})",
      controller.id, controller.incarnation.to_text(), controller.zookeeper_migration_ready,
      listeners_text(controller.listeners), features_text(controller.features));
}

std::string partition_text(const metadata::PartitionImage& partition) {
  const auto ids = [](const std::vector<NodeId>& nodes) { return fmt::format("[{}]", fmt::join(nodes, ", ")); };
  return fmt::format(
      "PartitionRegistration(replicas={}, directories={}, isr={}, removingReplicas={}, addingReplicas={}, elr={}, "
      "lastKnownElr={}, leader={}, leaderRecoveryState={}, leaderEpoch={}, partitionEpoch={})",
      ids(partition.replicas), ids_text(partition.directories), ids(partition.isr), ids(partition.removing),
      ids(partition.adding), ids(partition.elr), ids(partition.last_known_elr), partition.leader,
      partition.leader_recovery == metadata::LeaderRecovery::recovered ? "RECOVERED" : "RECOVERING",
      partition.leader_epoch, partition.partition_epoch);
}

std::string acl_text(const metadata::AclImage& acl) {
  return fmt::format(
      "StandardAcl[resourceType={}, resourceName={}, patternType={}, principal={}, host={}, operation={}, "
      "permissionType={}]",
      acl_resource_name(acl.resource_type), acl.resource_name, acl_pattern_name(acl.pattern_type), acl.principal,
      acl.host, acl_operation_name(acl.operation), acl_permission_name(acl.permission_type));
}

std::string credential_text(const metadata::ScramCredentialImage& credential) {
  return fmt::format("ScramCredentialData(salt={}, storedKey={}, serverKey={}, iterations={})", hex(credential.salt),
                     hex(credential.stored_key), hex(credential.server_key), credential.iterations);
}

// The brackets are Kafka's.
std::string token_text(const std::string& id, const metadata::DelegationTokenImage& token) {
  return fmt::format(
      "DelegationTokenDatatokenId={}(owner={}(tokenRequester={}(renewers={}, issueTimestamp={}, maxTimestamp={}), "
      "expiryTimestamp={}",
      id, token.owner, token.requester, fmt::join(token.renewers, " "), token.issued_ms, token.max_ms,
      token.expires_ms);
}

std::string provenance_text(const metadata::MetadataImage& image) {
  const std::chrono::sys_time<std::chrono::milliseconds> time(std::chrono::milliseconds(image.timestamp_ms()));
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  std::string fraction;
  if (const auto ms = (time - seconds).count(); ms != 0) {
    fraction = fmt::format(".{:03}", ms);
    fraction.resize(fraction.find_last_not_of('0') + 1);
  }
  return fmt::format("offset {}, epoch {}, time {:%FT%T}{}Z[UTC]", image.offset(), image.epoch(),
                     fmt::gmtime(std::chrono::system_clock::to_time_t(seconds)), fraction);
}

std::string version_text(const metadata::MetadataImage& image) {
  const metadata::MetadataVersion* const version = metadata::find_metadata_version(image.metadata_version());
  return version == nullptr ? "Optional.empty" : fmt::format("Optional[{}]", version->text());
}

}  // namespace highwater::tools
