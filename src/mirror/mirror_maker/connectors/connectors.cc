// The keys of MirrorMaker's three connectors. People give all three the same configuration, so each knows the others'.
#include <algorithm>

#include "common/http/message.h"
#include "mirror/clusters/topics.h"
#include "mirror/mirror_maker/connectors/formats.h"
#include "mirror/mirror_maker/connectors/tasks.h"

namespace highwater::connect {
namespace mirror_maker {
namespace {

using Keys = std::vector<ConfigKey>;

constexpr ConfigKey switch_key(std::string_view name, const char* value, std::string_view documentation) {
  return {name, KeyType::boolean, value, documentation};
}
constexpr ConfigKey interval_key(std::string_view name, const char* seconds) {
  return {name,
          KeyType::int64,
          seconds,
          "The interval of this periodic task, in seconds; a negative value disables it.",
          {},
          -INT32_MAX,
          INT64_MAX / 10'000};
}
constexpr ConfigKey replicas_key(std::string_view name, const char* count) {
  return {name, KeyType::int32, count, "Replication factor of new topics; -1 uses the broker's default.", {},
          -1,   INT16_MAX};
}

Keys shared_keys() {
  Keys keys{switch_key("enabled", "true", "Enables replication; heartbeats are written regardless.")};
  ReplicationPolicy::add_keys(keys);
  mirroring::add_client_keys(keys);
  keys.push_back(refused_key("forwarding.admin.class", "Java classes cannot be loaded.",
                             "org.apache.kafka.clients.admin.ForwardingAdmin"));
  add_unused_keys(keys, {"metric.reporters", "metric.names.formats"}, "The worker serves its metrics at /metrics");
  add_unused_keys(keys, {"config.providers", "config.providers."}, "The worker's config providers apply");
  add_unused_keys(keys, {"bootstrap.servers", "security.protocol", "ssl.", "sasl."},
                  "Prefix it with source.cluster. or target.cluster. instead");
  add_unused_keys(keys, {"use.incremental.alter.configs", "add.source.alias.to.metrics"}, "Kafka 4.0 removed it");
  return keys;
}

void add_sync_keys(Keys& keys) {
  mirroring::add_topic_filter_keys(keys);
  keys.push_back(switch_key("emit.offset-syncs.enabled", "true", "Writes the offset syncs that checkpoints need."));
  keys.push_back({"offset-syncs.topic.location", KeyType::string, "source", "The cluster that holds the offset syncs.",
                  "source,target"});
}

Keys source_keys() {
  Keys keys{switch_key("refresh.topics.enabled", "true", "Periodically checks for new topics."),
            interval_key("refresh.topics.interval.seconds", "600"),
            switch_key("sync.topic.configs.enabled", "true", "Copies topic settings from the source to the target."),
            interval_key("sync.topic.configs.interval.seconds", "600"),
            switch_key("sync.topic.acls.enabled", "true", "Copies literal topic ACLs, except those that allow WRITE."),
            interval_key("sync.topic.acls.interval.seconds", "600"),
            switch_key("heartbeats.replication.enabled", "true",
                       "Copies heartbeat topics even if `topics` does not match them."),
            replicas_key("replication.factor", "2"),
            replicas_key("offset-syncs.topic.replication.factor", "3"),
            {"offset.lag.max", KeyType::int64, "100", "The maximum number of records between two offset syncs."},
            {missing_records_key, KeyType::string, "none",
             "Whether the copying of a partition stops (none) or continues (all) when the source has removed records "
             "before they were copied, or has other records at offsets that were already copied.",
             "none,all"}};
  add_sync_keys(keys);
  mirroring::add_setting_keys(keys);
  return keys;
}

Keys checkpoint_keys() {
  Keys keys{switch_key("refresh.groups.enabled", "true", "Periodically checks for new groups."),
            interval_key("refresh.groups.interval.seconds", "600"),
            switch_key("emit.checkpoints.enabled", "true", "Writes the translated offsets of groups to a topic."),
            interval_key("emit.checkpoints.interval.seconds", "60"),
            switch_key("sync.group.offsets.enabled", "false",
                       "Commits translated offsets for groups that have no members on the target."),
            interval_key("sync.group.offsets.interval.seconds", "60"),
            replicas_key("checkpoints.topic.replication.factor", "3")};
  add_sync_keys(keys);
  mirroring::add_group_filter_keys(keys);
  return keys;
}

Keys heartbeat_keys() {
  return {switch_key("emit.heartbeats.enabled", "true", "Writes heartbeats to the target."),
          interval_key("emit.heartbeats.interval.seconds", "1"),
          replicas_key("heartbeats.topic.replication.factor", "3")};
}

Keys complete(Keys keys) {
  std::ranges::copy(shared_keys(), std::back_inserter(keys));
  for (const Keys& others : {source_keys(), checkpoint_keys(), heartbeat_keys()})
    for (const ConfigKey& key : others)
      if (std::ranges::count(keys, key.name, &ConfigKey::name) == 0)
        add_unused_keys(keys, {key.name}, "It applies to a different MirrorMaker connector");
  return keys;
}

void check_names(Config& config) {
  ReplicationPolicy::check(config);
  for (const auto& [key, value] : Properties(config.values()))
    if (key.ends_with("replication.factor") && value == "0")
      config.reject(key, "it must be positive, or -1 for the broker's default");
}

void check_copying(Config& config) {
  check_names(config);
  mirroring::NameFilter::check(config);
  if (config.flag("enabled")) mirroring::check_source_and_client_keys(config);
}

std::string consumer_setting(const Config& config, const std::string& key) {
  return http::to_lower(mirroring::given_client_settings(config, Side::source, ClientKind::consumer)[key]);
}

void check_source(Config& config) {
  check_copying(config);
  const std::string reset = consumer_setting(config, "auto.offset.reset");
  if (!reset.empty() && reset != "earliest" && reset != "latest" && reset != "none")
    config.reject("source.consumer.auto.offset.reset", "it must be 'earliest' or 'latest'");
}

void check_checkpoint(Config& config) {
  check_copying(config);
  if (!config.flag("enabled") || config.flag("emit.offset-syncs.enabled")) return;
  if (config.flag("sync.group.offsets.enabled")) {
    config.reject("sync.group.offsets.enabled", "it needs emit.offset-syncs.enabled=true");
  } else if (config.flag("emit.checkpoints.enabled")) {
    config.warn("emit.checkpoints.enabled", "has no effect without emit.offset-syncs.enabled=true");
  }
}

void check_heartbeat(Config& config) {
  check_names(config);
  mirroring::check_client_keys(config);
}

// Otherwise aborted records would be committed on the target.
bool reads_committed(const Config& config) { return consumer_setting(config, "isolation.level") != "read_uncommitted"; }

}  // namespace
}  // namespace mirror_maker

void add_mirror_maker_connectors(std::vector<ConnectorClass>& classes) {
  using namespace mirror_maker;
  classes.push_back({.name = "org.apache.kafka.connect.mirror.MirrorSourceConnector",
                     .task_class = "org.apache.kafka.connect.mirror.MirrorSourceTask",
                     .keys = complete(source_keys()),
                     .validate = check_source,
                     .start_source = start_source_task,
                     .supports_exactly_once = true,
                     .validate_offset = check_source_offset,
                     .resumes_exactly = reads_committed});
  classes.push_back({.name = "org.apache.kafka.connect.mirror.MirrorCheckpointConnector",
                     .task_class = "org.apache.kafka.connect.mirror.MirrorCheckpointTask",
                     .keys = complete(checkpoint_keys()),
                     .validate = check_checkpoint,
                     .start_source = start_checkpoint_task});
  classes.push_back({.name = "org.apache.kafka.connect.mirror.MirrorHeartbeatConnector",
                     .task_class = "org.apache.kafka.connect.mirror.MirrorHeartbeatTask",
                     .keys = complete(heartbeat_keys()),
                     .validate = check_heartbeat,
                     .max_tasks = 1,
                     .start_source = start_heartbeat_task});
}

}  // namespace highwater::connect
