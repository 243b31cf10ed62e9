#include "broker/node/liveness_settings.h"

#include <algorithm>

#include "broker/machines/liveness/failure_detector.h"
#include "broker/machines/liveness/report.h"
#include "common/machines/configs/values.h"

namespace highwater::node {

namespace {

// One second with Kafka's defaults. Whoever has raised a timeout wants longer pauses to be tolerated.
Duration automatic_floor(const configs::BrokerSettings& settings) {
  return std::max({Duration::from_seconds(1), Duration{settings.lifecycle.session_timeout.nanoseconds / 9},
                   Duration{settings.quorum.fetch_timeout.nanoseconds / 2}, settings.lifecycle.lost_connection_grace});
}

}  // namespace

engine::LivenessOptions liveness_options(const configs::BrokerSettings& settings) {
  const configs::ConfigReader config(configs::Scope::broker, settings.text);
  const std::optional<std::int64_t> setting = configs::parse_integer(config.text(liveness::floor_key));
  const std::int64_t floor_ms = setting.value_or(-1);
  engine::LivenessOptions options;
  options.replaces_brokers = setting.has_value() && floor_ms != 0;
  options.floor = floor_ms < 0 ? automatic_floor(settings) : Duration::from_ms(floor_ms);
  if (settings.is_broker) options.broker_listener = settings.inter_broker_listener_name;
  return options;
}

std::optional<liveness::Lease::Times> lease_times(const configs::BrokerSettings& settings) {
  const engine::LivenessOptions options = liveness_options(settings);
  // No controller moves the leaderships of a broker early if it requests no lease, whatever that controller's setting.
  if (!settings.is_broker || !options.replaces_brokers) return std::nullopt;
  // A request must outlast the longest silence limit.
  return liveness::Lease::Times{.length = liveness::shortest_lease(options.floor),
                                .valid_for = std::max(settings.lifecycle.session_timeout, options.floor * 9)};
}

Duration disk_stall_max(const configs::BrokerSettings& settings) {
  const configs::ConfigReader config(configs::Scope::broker, settings.text);
  return Duration::from_ms(config.integer("highwater.disk.stall.max.ms"));
}

}  // namespace highwater::node
