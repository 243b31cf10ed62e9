// What a program's settings mean for the rooms below. Kafka: CommonClientConfigs, ProducerConfig, ConsumerConfig.
#pragma once

#include <highwater/client.h>

#include <cstddef>
#include <cstdint>
#include <optional>

#include "client/admin/admin_settings.h"
#include "client/cluster/cluster.h"
#include "client/consumer/consumer.h"
#include "client/consumer/group_member.h"
#include "client/producer/producer.h"

namespace highwater::kafka {

struct ProducerSettings {
  client::ClusterOptions cluster;
  client::ProducerOptions producer;
};
Result<ProducerSettings> read_producer_settings(const Config& config);

struct ConsumerSettings {
  client::ClusterOptions cluster;
  client::ConsumerOptions consumer;
};
Result<ConsumerSettings> read_consumer_settings(const Config& config, const client::Assignors& assignors);

struct AdminSettings {
  client::ClusterOptions cluster;
  client::admin::Options calls;
};
Result<AdminSettings> read_admin_settings(const Config& config);

}  // namespace highwater::kafka
