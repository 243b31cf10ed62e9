// The two clusters of a mirror, and their clients, from MirrorMaker's connector keys. Later keys override earlier
// ones: source.cluster.KEY, consumer.KEY, source.consumer.KEY; the same with target, producer and admin.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "connect/api/kafka_source.h"

namespace highwater::connect::mirroring {

enum class Side : std::uint8_t { source, target };

// Adds the prefixes above and admin.timeout.ms. A key under one of them, such as source.cluster.alias, must be in
// `keys` already.
void add_client_keys(std::vector<ConfigKey>& keys);
// For ConnectorClass::validate: warns of keys that no client knows.
void check_client_keys(Config& config);
// The same, and requires the source's bootstrap.servers.
void check_source_and_client_keys(Config& config);

// Only what the connector's keys say.
kafka::Config given_client_settings(const Config& config, Side side, ClientKind kind);
// A target without bootstrap.servers is reached as the worker reaches it. Consumers have no group, commit nothing and
// start at the earliest offset. No client creates topics by using them. `role` becomes a part of the client.id.
kafka::Config client_settings(const Config& config, const KafkaSourceContext& context, Side side, ClientKind kind,
                              std::string_view role);

// Its calls end after admin.timeout.ms, and sooner while no broker can be reached.
TaskResult<kafka::Admin> open_admin(const Config& config, const KafkaSourceContext& context, Side side);

struct Clusters {
  kafka::Admin source, target;
  std::string target_id;

  // Fails if the target is not the cluster to which the worker writes. Does not contact the source.
  static TaskResult<Clusters> open(const Config& config, const KafkaSourceContext& context);
};

// Retriable if the error is transient. The text is "On the source: ...".
std::unexpected<TaskError> cluster_error(Side side, const kafka::Error& error);
bool is_missing_topic(const kafka::Error& error);
bool is_denied(const kafka::Error& error);
// Transient, and not the answer of a broker that lacks a kind of resource.
bool may_pass(const kafka::Error& error);

// Which of `task_count` tasks has a topic's partition, or a group. It does not change when others come and go.
int task_of(std::string_view name, std::int32_t partition, int task_count);

}  // namespace highwater::connect::mirroring
