#include "broker/node/coordination_feed.h"

#include <algorithm>

#include "broker/machines/group/settings.h"
#include "broker/machines/txn/settings.h"
#include "common/machines/configs/dynamic_broker.h"
#include "common/machines/configs/values.h"

namespace highwater::node {

using metadata::ResourceType;

engine::CoordinationSettings coordination_settings(const configs::ConfigMap& broker) {
  const configs::ConfigReader config(configs::Scope::broker, broker);
  engine::CoordinationSettings settings;
  settings.groups.groups = group::group_settings(broker);
  settings.groups.codec = static_cast<records::Codec>(config.int32("offsets.topic.compression.codec"));
  settings.groups.load_buffer_bytes = static_cast<std::size_t>(config.int32("offsets.load.buffer.size"));
  settings.groups.commit_timeout = Duration::from_ms(config.integer("offsets.commit.timeout.ms"));
  settings.transactions.transactions = txn::txn_settings(broker);
  settings.transactions.load_buffer_bytes =
      static_cast<std::size_t>(config.int32("transaction.state.log.load.buffer.size"));
  engine::ShareCoordination& shares = settings.shares;
  const auto time = [&config](const char* key) { return Duration::from_ms(config.integer(key)); };
  shares.state.updates_per_snapshot = config.int32("share.coordinator.snapshot.update.records.per.snapshot");
  shares.state.cold_snapshot_interval = time("share.coordinator.cold.partition.snapshot.interval.ms");
  shares.state.prune_interval = time("share.coordinator.state.topic.prune.interval.ms");
  shares.log.codec = static_cast<records::Codec>(config.int32("share.coordinator.state.topic.compression.codec"));
  shares.log.commit_timeout = time("share.coordinator.write.timeout.ms");
  shares.load_buffer_bytes = static_cast<std::size_t>(config.int32("share.coordinator.load.buffer.size"));
  return settings;
}

engine::TxnWrites::Options txn_write_options(const configs::ConfigMap& broker) {
  const configs::ConfigReader config(configs::Scope::broker, broker);
  return {.verifies = config.boolean("transaction.partition.verification.enable"),
          .retry_pause = Duration::from_ms(config.integer("add.partitions.to.txn.retry.backoff.ms")),
          .retry_time_max = Duration::from_ms(config.integer("add.partitions.to.txn.retry.backoff.max.ms"))};
}

CoordinationFeed::CoordinationFeed(engine::MetadataPublisher& publisher, engine::CoordinationHost& host,
                                   engine::TxnWrites& writes, const configs::BrokerSettings& settings)
    : publisher_(publisher),
      host_(host),
      writes_(writes),
      settings_(settings),
      self_(std::to_string(settings.node_id)) {
  publisher_.subscribe(*this);
  take(*publisher_.image());
}

CoordinationFeed::~CoordinationFeed() { publisher_.unsubscribe(*this); }

void CoordinationFeed::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) {
  const auto concerns_us = [&](const metadata::ConfigResource& resource) {
    return resource.type == ResourceType::broker && (resource.name.empty() || resource.name == self_);
  };
  if (std::ranges::any_of(delta.configs(), concerns_us)) take(*image);
}

void CoordinationFeed::take(const metadata::MetadataImage& image) {
  const configs::ConfigMap for_all =
      configs::usable_dynamic_configs(image.configs(ResourceType::broker, ""), configs::BrokerLevel::all_brokers);
  const configs::ConfigMap for_us =
      configs::usable_dynamic_configs(image.configs(ResourceType::broker, self_), configs::BrokerLevel::one_broker);
  if (for_all.empty() && for_us.empty()) return configure(settings_.text);
  configure(configs::effective_broker_configs({settings_.text, for_all, for_us}));
}

void CoordinationFeed::configure(const configs::ConfigMap& broker) {
  host_.configure(coordination_settings(broker));
  writes_.configure(txn_write_options(broker));
}

}  // namespace highwater::node
