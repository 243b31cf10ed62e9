// Sockets, listeners, requests, fetches and quotas. Facts from the ConfigDefs of Kafka 4.4; one row per key:
// name, type, default, allowed values, importance, who may change it, whether it acts here, words.
#include "common/machines/configs/config_rows.h"

namespace highwater::configs {
namespace {

using enum ValueType;
using enum Importance;
using enum DynamicMode;
using enum Support;

constexpr ConfigKey network_rows[] = {
    {"advertised.listeners", list, nullptr, "", high, read_only, built,
     "Addresses advertised to clients and other brokers; default: `listeners`."},
    {"alter.config.policy.class.name", class_name, nullptr, "", low, read_only, not_yet,
     "Java class of the policy that validates configuration changes."},
    {"background.threads", int32, "10", "1..", high, cluster_wide, without_effect,
     "Number of threads for background work of Kafka's broker."},
    {"config.providers", list, "", "", low, cluster_wide, built,
     "Names of the [providers](security/security.md#passwords-outside-the-file) that resolve references such as "
     "${NAME:PATH:KEY}."},
    {"connections.max.idle.ms", int64, "600000", "", medium, read_only, built,
     "A connection without traffic for this long is closed."},
    {"create.topic.policy.class.name", class_name, nullptr, "", low, read_only, not_yet,
     "Java class of the policy that validates new topics."},
    {"default.replication.factor", int32, "1", "", medium, read_only, built,
     "Default replication factor of a new topic. If no node sets it, a cluster that Highwater has formatted gives a "
     "topic up to three replicas, and with three, `min.insync.replicas=2`."},
    {"delete.records.purgatory.purge.interval.requests", int32, "1", "", medium, read_only, without_effect,
     "Purge interval of Kafka's DeleteRecords purgatory, in requests."},
    {"fetch.max.bytes", int32, "57671680", "1024..", medium, read_only, built,
     "Maximum bytes in a fetch response; the first batch is always sent whole."},
    {"fetch.purgatory.purge.interval.requests", int32, "1000", "", medium, read_only, without_effect,
     "Purge interval of Kafka's fetch purgatory, in requests."},
    {"inter.broker.listener.name", string, nullptr, "", medium, read_only, built,
     "Listener that brokers use among themselves."},
    {"kafka.metrics.polling.interval.secs", int32, "10", "1..", low, read_only, without_effect,
     "Polling interval of Kafka's legacy metrics reporters."},
    {"kafka.metrics.reporters", list, "", "", low, read_only, without_effect,
     "Java classes of Kafka's legacy metrics reporters."},
    {"listener.security.protocol.map", string,
     "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT", "", low, per_broker, built,
     "Security protocol of each listener name, NAME:PROTOCOL separated by commas."},
    {"listeners", list, "PLAINTEXT://:9092", "+", high, per_broker, built,
     "Addresses that the node listens on, NAME://host:port separated by commas; an empty host means all interfaces."},
    {"max.connection.creation.rate", int32, "2147483647", "0..", medium, cluster_wide, built,
     "Maximum number of new connections per second on this broker."},
    {"max.connections", int32, "2147483647", "0..", medium, cluster_wide, built,
     "Maximum number of connections of this broker."},
    {"max.connections.per.ip", int32, "2147483647", "0..", medium, cluster_wide, built,
     "Maximum number of connections from one IP address."},
    {"max.connections.per.ip.overrides", string, "", "", medium, cluster_wide, built,
     "Per-host overrides of `max.connections.per.ip`, as host:number separated by commas."},
    {"max.incremental.fetch.session.cache.slots", int32, "1000", "0..", medium, read_only, built,
     "Maximum number of cached incremental fetch sessions."},
    {"max.request.partition.size.limit", int32, "2000", "1..", medium, read_only, built,
     "Maximum number of partitions in a DescribeTopicPartitions response."},
    {"metric.reporters", list, "org.apache.kafka.common.metrics.JmxReporter", "", low, cluster_wide, without_effect,
     "Java classes that report metrics."},
    {"metrics.num.samples", int32, "2", "1..", low, read_only, without_effect, "Number of samples kept per metric."},
    {"metrics.recording.level", string, "INFO", "", low, read_only, without_effect, "Recording level of metrics."},
    {"metrics.sample.window.ms", int64, "30000", "1..", low, read_only, without_effect,
     "Duration of one sample of a metric."},
    {"num.io.threads", int32, "8", "1..", high, cluster_wide, without_effect,
     "Number of threads that handle requests in Kafka's broker."},
    {"num.network.threads", int32, "3", "1..", high, cluster_wide, without_effect,
     "Number of threads that read and write sockets in Kafka's broker."},
    {"producer.purgatory.purge.interval.requests", int32, "1000", "", medium, read_only, without_effect,
     "Purge interval of Kafka's produce purgatory, in requests."},
    {"queued.max.request.bytes", int64, "-1", "", medium, read_only, built,
     "Maximum bytes of queued requests before the node stops reading from sockets; -1 means 1 GiB."},
    {"queued.max.requests", int32, "500", "1..", high, read_only, built,
     "Maximum number of queued requests before the node stops reading from sockets."},
    {"quota.window.num", int32, "11", "1..", low, read_only, built, "Number of samples kept for client quotas."},
    {"quota.window.size.seconds", int32, "1", "1..", low, read_only, built,
     "Duration of one sample for client quotas."},
    {"request.timeout.ms", int32, "30000", "", high, read_only, built,
     "Maximum time that this node waits for the response to a request that it sent."},
    {"socket.connection.setup.timeout.max.ms", int64, "30000", "", medium, read_only, built,
     "Maximum timeout for connecting to another node, reached after repeated timeouts."},
    {"socket.connection.setup.timeout.ms", int64, "10000", "", medium, read_only, built,
     "Initial timeout for connecting to another node, doubled after each timeout. If neither this key nor "
     "`socket.connection.setup.timeout.max.ms` is set, the timeout is 2 s."},
    {"socket.listen.backlog.size", int32, "50", "1..", medium, read_only, built,
     "Length of the queue of connections that are not accepted yet."},
    {"socket.receive.buffer.bytes", int32, "102400", "", high, read_only, built,
     "Receive buffer of accepted connections. If it is not set, or -1, the kernel sizes the buffer."},
    {"socket.request.max.bytes", int32, "104857600", "1..", high, read_only, built, "Maximum size of a request."},
    {"socket.send.buffer.bytes", int32, "102400", "", high, read_only, built,
     "Send buffer of accepted connections. If it is not set, or -1, the kernel sizes the buffer."},
    {"telemetry.max.bytes", int32, "1048576", "1..", low, read_only, built, "Maximum size of a client's metrics push."},
};

}  // namespace

std::span<const ConfigKey> network_keys() { return network_rows; }

}  // namespace highwater::configs
