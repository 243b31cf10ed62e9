#include "common/machines/configs/config_table.h"

#include <algorithm>
#include <array>

#include "common/foundation/base/nearest_word.h"
#include "common/machines/configs/config_rows.h"

namespace highwater::configs {
namespace {

std::vector<ConfigKey> merged_broker_keys() {
  std::vector<ConfigKey> keys;
  for (const auto rows : {group_keys(), log_keys(), network_keys(), own_keys(), quorum_keys(), rate_keys(),
                          registry_keys(), security_keys(), tiering_keys()})
    keys.insert(keys.end(), rows.begin(), rows.end());
  std::ranges::sort(keys, {}, &ConfigKey::name);
  return keys;
}

// "listener.name.<listener>.<key>", and for SASL "listener.name.<listener>.<mechanism>.<key>".
std::string_view without_listener_prefix(std::string_view name) {
  constexpr std::string_view prefix = "listener.name.";
  if (!name.starts_with(prefix)) return {};
  const std::size_t dot = name.find('.', prefix.size());
  return dot == std::string_view::npos ? std::string_view{} : name.substr(dot + 1);
}

const ConfigKey* find_in(std::span<const ConfigKey> keys, std::string_view name) {
  const auto found = std::ranges::lower_bound(keys, name, {}, &ConfigKey::name);
  return found != keys.end() && found->name == name ? &*found : nullptr;
}

// As Kafka spells its keys: without the blanks and marks of web pages and editors, which nobody sees.
std::string respelled(std::string_view name) {
  std::string result;
  for (const char c : name) {
    if (static_cast<unsigned char>(c) >= 0x80) continue;
    result += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c == '_' || c == '-' ? '.' : c;
  }
  return result;
}

constexpr std::int64_t hour_ms = 3'600'000;
constexpr std::int64_t minute_ms = 60'000;

struct SynonymRow {
  std::string_view key;
  std::array<Synonym, 3> broker;
};

// Sorted by name. ServerTopicConfigSynonyms.ALL_TOPIC_CONFIG_SYNONYMS and GroupConfig.ALL_GROUP_CONFIG_SYNONYMS.
constexpr SynonymRow synonym_rows[] = {
    {"cleanup.policy", {{{"log.cleanup.policy"}}}},
    {"compression.gzip.level", {{{"compression.gzip.level"}}}},
    {"compression.lz4.level", {{{"compression.lz4.level"}}}},
    {"compression.type", {{{"compression.type"}}}},
    {"compression.zstd.level", {{{"compression.zstd.level"}}}},
    {"consumer.assignment.interval.ms", {{{"group.consumer.assignment.interval.ms"}}}},
    {"consumer.assignor.offload.enable", {{{"group.consumer.assignor.offload.enable"}}}},
    {"consumer.heartbeat.interval.ms", {{{"group.consumer.heartbeat.interval.ms"}}}},
    {"consumer.session.timeout.ms", {{{"group.consumer.session.timeout.ms"}}}},
    {"delete.retention.ms", {{{"log.cleaner.delete.retention.ms"}}}},
    {"file.delete.delay.ms", {{{"log.segment.delete.delay.ms"}}}},
    {"flush.messages", {{{"log.flush.interval.messages"}}}},
    {"flush.ms", {{{"log.flush.interval.ms"}, {"log.flush.scheduler.interval.ms"}}}},
    {"index.interval.bytes", {{{"log.index.interval.bytes"}}}},
    {"local.retention.bytes", {{{"log.local.retention.bytes"}}}},
    {"local.retention.ms", {{{"log.local.retention.ms"}}}},
    {"log.durability", {{{"log.durability"}}}},
    {"max.compaction.lag.ms", {{{"log.cleaner.max.compaction.lag.ms"}}}},
    {"max.decompressed.message.bytes", {{{"max.decompressed.message.bytes"}}}},
    {"max.message.bytes", {{{"message.max.bytes"}}}},
    {"message.timestamp.after.max.ms", {{{"log.message.timestamp.after.max.ms"}}}},
    {"message.timestamp.before.max.ms", {{{"log.message.timestamp.before.max.ms"}}}},
    {"message.timestamp.type", {{{"log.message.timestamp.type"}}}},
    {"min.cleanable.dirty.ratio", {{{"log.cleaner.min.cleanable.ratio"}}}},
    {"min.compaction.lag.ms", {{{"log.cleaner.min.compaction.lag.ms"}}}},
    {"min.insync.replicas", {{{"min.insync.replicas"}}}},
    {"preallocate", {{{"log.preallocate"}}}},
    {"remote.copy.lag.bytes", {{{"log.remote.copy.lag.bytes"}}}},
    {"remote.copy.lag.ms", {{{"log.remote.copy.lag.ms"}}}},
    {"retention.bytes", {{{"log.retention.bytes"}}}},
    {"retention.ms", {{{"log.retention.ms"}, {"log.retention.minutes", minute_ms}, {"log.retention.hours", hour_ms}}}},
    {"segment.bytes", {{{"log.segment.bytes"}}}},
    {"segment.index.bytes", {{{"log.index.size.max.bytes"}}}},
    {"segment.jitter.ms", {{{"log.roll.jitter.ms"}, {"log.roll.jitter.hours", hour_ms}}}},
    {"segment.ms", {{{"log.roll.ms"}, {"log.roll.hours", hour_ms}}}},
    {"share.assignment.interval.ms", {{{"group.share.assignment.interval.ms"}}}},
    {"share.assignor.offload.enable", {{{"group.share.assignor.offload.enable"}}}},
    {"share.delivery.count.limit", {{{"group.share.delivery.count.limit"}}}},
    {"share.heartbeat.interval.ms", {{{"group.share.heartbeat.interval.ms"}}}},
    {"share.partition.max.record.locks", {{{"group.share.partition.max.record.locks"}}}},
    {"share.record.lock.duration.ms", {{{"group.share.record.lock.duration.ms"}}}},
    {"share.session.timeout.ms", {{{"group.share.session.timeout.ms"}}}},
    {"streams.acceptable.recovery.lag", {{{"group.streams.acceptable.recovery.lag"}}}},
    {"streams.assignment.interval.ms", {{{"group.streams.assignment.interval.ms"}}}},
    {"streams.assignor.name", {{{"group.streams.assignors"}}}},
    {"streams.assignor.offload.enable", {{{"group.streams.assignor.offload.enable"}}}},
    {"streams.heartbeat.interval.ms", {{{"group.streams.heartbeat.interval.ms"}}}},
    {"streams.initial.rebalance.delay.ms", {{{"group.streams.initial.rebalance.delay.ms"}}}},
    {"streams.num.standby.replicas", {{{"group.streams.num.standby.replicas"}}}},
    {"streams.num.warmup.replicas", {{{"group.streams.num.warmup.replicas"}}}},
    {"streams.rack.aware.assignment.tags", {{{"group.streams.rack.aware.assignment.tags"}}}},
    {"streams.session.timeout.ms", {{{"group.streams.session.timeout.ms"}}}},
    {"streams.task.offset.interval.ms", {{{"group.streams.task.offset.interval.ms"}}}},
    {"unclean.leader.election.enable", {{{"unclean.leader.election.enable"}}}},
};

static_assert(std::ranges::is_sorted(synonym_rows, {}, &SynonymRow::key));

}  // namespace

std::span<const ConfigKey> config_keys(Scope scope) {
  switch (scope) {
    case Scope::broker: {
      static const std::vector<ConfigKey> keys = merged_broker_keys();
      return keys;
    }
    case Scope::topic:
      return topic_keys();
    case Scope::group:
      return group_resource_keys();
    case Scope::client_metrics:
      return client_metrics_keys();
  }
  return {};
}

const ConfigKey* find_config(Scope scope, std::string_view name) {
  const auto keys = config_keys(scope);
  if (const ConfigKey* key = find_in(keys, name)) return key;
  if (scope != Scope::broker) return nullptr;
  for (auto rest = without_listener_prefix(name); !rest.empty();) {
    if (const ConfigKey* key = find_in(keys, rest)) return key;
    const std::size_t dot = rest.find('.');
    // Only a SASL mechanism may stand between the listener and the key.
    if (dot == std::string_view::npos) return nullptr;
    rest.remove_prefix(dot + 1);
    if (!rest.starts_with("sasl.") && rest != "connections.max.reauth.ms") return nullptr;
  }
  return nullptr;
}

bool is_broker_rate(std::string_view name) { return find_in(rate_keys(), name) != nullptr; }

const ConfigKey* find_respelled(Scope scope, std::string_view name) {
  const std::string meant = respelled(name);
  if (const ConfigKey* key = find_in(config_keys(scope), meant)) return key;
  for (const std::string_view of_container : {"kafka.cfg.", "kafka."})
    if (meant.starts_with(of_container))
      return find_in(config_keys(scope), std::string_view(meant).substr(of_container.size()));
  return nullptr;
}

std::string_view nearest_config(Scope scope, std::string_view name) {
  NearestWord nearest(respelled(name));
  for (const ConfigKey& key : config_keys(scope))
    if (key.visibility != Visibility::internal) nearest.offer(key.name);
  return nearest.found();
}

std::span<const Synonym> broker_synonyms(std::string_view topic_key) {
  const auto found = std::ranges::lower_bound(synonym_rows, topic_key, {}, &SynonymRow::key);
  if (found == std::end(synonym_rows) || found->key != topic_key) return {};
  const auto count = static_cast<std::size_t>(
      std::ranges::count_if(found->broker, [](const Synonym& synonym) { return !synonym.broker_key.empty(); }));
  return {found->broker.data(), count};
}

}  // namespace highwater::configs
