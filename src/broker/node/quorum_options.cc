#include "broker/node/quorum_options.h"

#include <algorithm>

#include "common/machines/configs/values.h"

namespace highwater::node {
namespace {

controller::ControllerSettings controller_settings(const configs::BrokerSettings& settings,
                                                   const std::string& cluster_id) {
  controller::ControllerSettings result;
  result.node = settings.node_id;
  result.cluster_id = cluster_id;
  result.session_timeout = settings.lifecycle.session_timeout;
  result.lost_connection_grace = settings.lifecycle.lost_connection_grace;
  result.balance_interval = settings.elections.balance_interval;
  result.rescue_interval = settings.elections.rescue_interval;
  result.default_partitions = settings.topics.num_partitions;
  result.default_replication_factor = settings.topics.default_replication_factor;
  result.topic_deletion = settings.topics.delete_enabled;
  result.topic_defaults = settings.topic_defaults;
  result.broker_configs = settings.text;
  return result;
}

// Of controller.quorum.voters by its id, of controller.quorum.bootstrap.servers by where it listens.
bool is_own(const configs::BrokerSettings& settings, const configs::QuorumVoter& controller) {
  if (!settings.is_controller) return false;
  if (controller.id != no_node) return controller.id == settings.node_id;
  return std::ranges::any_of(settings.advertised_listeners, [&](const configs::Endpoint& endpoint) {
    return settings.is_controller_listener(endpoint.name) && endpoint.port == controller.port &&
           endpoint.host == controller.host;
  });
}

// Longer than 24 days is as good as never.
Duration duration_of(const configs::BrokerSettings& settings, std::string_view key) {
  const configs::ConfigReader config(configs::Scope::broker, settings.text);
  return Duration::from_ms(std::clamp<std::int64_t>(config.integer(key), 0, INT32_MAX));
}

// Where this node finds other controllers; the first answer says who of them is active.
engine::ControllerLinkOptions controller_link(const configs::BrokerSettings& settings) {
  engine::ControllerLinkOptions options;
  options.client_id = std::to_string(settings.node_id);
  options.request_timeout = settings.quorum.request_timeout;
  options.retry_backoff = settings.quorum.retry_backoff;
  options.own_timeout = Duration{settings.lifecycle.session_timeout.nanoseconds / 2};
  const configs::ConfigReader config(configs::Scope::broker, settings.text);
  options.fetch_bytes_max = config.int32("controller.quorum.fetch.max.bytes");
  options.snapshot_fetch_bytes_max = config.int32("controller.quorum.fetch.snapshot.max.bytes");
  const bool is_static = !settings.quorum.voters.empty();
  for (const auto& each : is_static ? settings.quorum.voters : settings.quorum.bootstrap_servers)
    if (!is_own(settings, each)) options.controllers.push_back({each.id, {each.host, each.port}});
  return options;
}

}  // namespace

engine::QuorumOptions quorum_options(const configs::BrokerSettings& settings, const std::string& cluster_id) {
  engine::QuorumOptions options;
  options.metadata_directory = settings.metadata_log_dir;
  for (const auto& each : settings.quorum.voters) options.static_voters.push_back({each.id, {each.host, each.port}});
  options.times = {settings.quorum.election_timeout, settings.quorum.election_backoff_max,
                   settings.quorum.fetch_timeout};
  for (const configs::Endpoint& endpoint : settings.advertised_listeners)
    if (settings.is_controller_listener(endpoint.name))
      options.controller_listeners.push_back(
          {endpoint.name, endpoint.host, endpoint.port, static_cast<std::int16_t>(endpoint.protocol)});
  options.idle_interval = settings.metadata_log.max_idle_interval;
  options.segment_bytes = settings.metadata_log.segment_bytes;
  options.segment_ms = settings.metadata_log.segment_ms;
  options.snapshots.max_new_bytes = settings.metadata_log.max_record_bytes_between_snapshots;
  options.snapshots.max_interval = Duration::from_ms(settings.metadata_log.max_snapshot_interval_ms);
  options.snapshots.retention_bytes = settings.metadata_log.max_retention_bytes;
  options.snapshots.retention_ms = settings.metadata_log.max_retention_ms;
  options.snapshot_deletion_delay = duration_of(settings, "internal.metadata.delete.delay.millis");
  options.unstable_features = settings.unstable_feature_versions;
  options.controller = controller_settings(settings, cluster_id);
  options.controller.compares_logs = true;
  options.is_controller = settings.is_controller;
  options.is_broker = settings.is_broker;
  options.joins_by_itself = settings.quorum.auto_join;
  // A controller waits on, since the others may need its vote.
  if (!settings.is_controller) options.start_timeout = settings.lifecycle.initial_registration_timeout;
  options.controllers = controller_link(settings);
  return options;
}

std::int16_t stated_count(const configs::BrokerSettings& settings, std::string_view key) {
  if (!settings.text.contains(key)) return 0;
  const configs::ConfigReader config(configs::Scope::broker, settings.text);
  return static_cast<std::int16_t>(std::clamp<std::int64_t>(config.integer(key), 1, INT16_MAX));
}

engine::BrokerTimes broker_times(const configs::BrokerSettings& settings) {
  const configs::LifecycleSettings& lifecycle = settings.lifecycle;
  engine::BrokerTimes times{lifecycle.heartbeat_interval, lifecycle.session_timeout,
                            lifecycle.initial_registration_timeout};
  if (!lifecycle.controlled_shutdown) times.shutdown_timeout = {};
  times.election_wait = settings.quorum.fetch_timeout + settings.quorum.election_timeout + Duration::from_ms(500);
  times.directory_failure_timeout = duration_of(settings, "log.dir.failure.timeout.ms");
  return times;
}

}  // namespace highwater::node
