#include "broker/node/follower_settings.h"

#include "common/machines/configs/values.h"

namespace highwater::node {

engine::FetcherOptions fetcher_options(const configs::BrokerSettings& settings) {
  const configs::ConfigReader config(configs::Scope::broker, settings.text);
  const auto ms_of = [&config](const char* key) { return Duration::from_ms(config.integer(key)); };
  engine::FetcherOptions options;
  options.node_id = settings.node_id;
  options.listener = settings.inter_broker_listener_name;
  options.wait_max = ms_of("replica.fetch.wait.max.ms");
  options.min_bytes = config.int32("replica.fetch.min.bytes");
  if (config.is_set("replica.fetch.max.bytes")) options.partition_bytes_max = config.int32("replica.fetch.max.bytes");
  options.response_bytes_max = config.int32("replica.fetch.response.max.bytes");
  options.backoff_max = ms_of("replica.fetch.backoff.ms");
  options.answer_timeout = ms_of("replica.socket.timeout.ms");
  options.starts_at_last_tiered_offset = config.boolean("follower.fetch.last.tiered.offset.enable");
  return options;
}

engine::RepairOptions repair_options(const configs::BrokerSettings& settings, std::size_t cores) {
  const configs::ConfigReader config(configs::Scope::broker, settings.text);
  engine::RepairOptions options;
  options.node_id = settings.node_id;
  options.listener = settings.inter_broker_listener_name;
  options.scrub.bytes_per_second =
      static_cast<double>(config.integer("highwater.scrub.bytes.per.second")) / static_cast<double>(cores);
  options.scrub.interval = Duration::from_ms(config.integer("highwater.scrub.interval.ms"));
  options.scrub.initial_delay = settings.log.initial_task_delay;
  return options;
}

}  // namespace highwater::node
