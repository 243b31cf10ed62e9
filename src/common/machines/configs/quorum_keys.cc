// Nodes, their roles, the controller quorum and the metadata log. Facts from the ConfigDefs of Kafka 4.4; one row per
// key: name, type, default, allowed values, importance, who may change it, whether it acts here, words.
#include "common/machines/configs/config_rows.h"

namespace highwater::configs {
namespace {

using enum ValueType;
using enum Importance;
using enum DynamicMode;
using enum Support;
using enum Visibility;

constexpr ConfigKey quorum_rows[] = {
    {"auto.leader.rebalance.enable", boolean, "true", "", high, read_only, built,
     "Whether leadership is periodically moved back to the preferred replicas."},
    {"broker.heartbeat.interval.ms", int32, "2000", "", medium, read_only, built,
     "Interval between a broker's heartbeats to the controller."},
    {"broker.id", int32, "-1", "", high, read_only, built,
     "Deprecated name of `node.id`; both must agree when both are set."},
    {"broker.rack", string, nullptr, "", medium, read_only, built,
     "Rack of this broker, for rack-aware replica placement and fetching from the nearest replica."},
    {"broker.session.timeout.ms", int32, "9000", "", medium, read_only, built,
     "Time without a heartbeat after which the controller fences a broker."},
    {"controlled.shutdown.enable", boolean, "true", "", medium, read_only, built,
     "Whether a broker moves its partition leaderships to other brokers before it shuts down."},
    {"controller.listener.names", list, nullptr, "+", high, read_only, built,
     "Listeners of the controller quorum, separated by commas.", visible, true},
    {"controller.performance.always.log.threshold.ms", int64, "2000", "0..", medium, read_only, without_effect,
     "Controller events slower than this are always logged.", internal},
    {"controller.performance.sample.period.ms", int64, "60000", "100..", medium, read_only, without_effect,
     "How often the controller logs the statistics of its events.", internal},
    {"controller.quorum.append.linger.ms", int32, "25", "0..", medium, read_only, without_effect,
     "How long Apache Kafka's controller batches records before writing them. Highwater writes immediately, and "
     "batches the records that arrive during a write."},
    {"controller.quorum.auto.join.enable", boolean, "false", "", low, read_only, built,
     "Whether a non-voting controller adds itself to the voters; a previous voter with the same id is removed first."},
    {"controller.quorum.bootstrap.servers", list, "", "", high, read_only, built,
     "Addresses used to discover the controller quorum, as host:port separated by commas."},
    {"controller.quorum.election.backoff.max.ms", int32, "1000", "0..", high, read_only, built,
     "Maximum random backoff before a voter starts another election."},
    {"controller.quorum.election.timeout.ms", int32, "1000", "0..", high, read_only, built,
     "Time without a leader or a majority after which a new election begins."},
    {"controller.quorum.fetch.max.bytes", int32, "1048576", "1..", low, read_only, built,
     "Maximum bytes in one fetch of the metadata log."},
    {"controller.quorum.fetch.snapshot.max.bytes", int32, "1048576", "1..", low, read_only, built,
     "Maximum bytes in one fetch of a metadata snapshot."},
    {"controller.quorum.fetch.timeout.ms", int32, "2000", "0..", high, read_only, built,
     "Time without a successful fetch after which a follower starts an election, and a leader that receives no fetches "
     "resigns."},
    {"controller.quorum.request.timeout.ms", int32, "2000", "0..", medium, read_only, built,
     "Timeout of requests between members of the quorum."},
    {"controller.quorum.retry.backoff.ms", int32, "20", "0..", low, read_only, built,
     "Backoff before a failed request to the quorum is sent again."},
    {"controller.quorum.voters", list, "", "", high, read_only, built,
     "The voters of a static quorum, as id@host:port separated by commas."},
    {"controller.quota.window.num", int32, "11", "1..", low, read_only, built,
     "Number of samples kept for controller mutation quotas."},
    {"controller.quota.window.size.seconds", int32, "1", "1..", low, read_only, built,
     "Duration of one sample for controller mutation quotas."},
    {"controller.socket.timeout.ms", int32, "30000", "", medium, read_only, without_effect,
     "Socket timeout of requests to the controller."},
    {"initial.broker.registration.timeout.ms", int32, "60000", "", medium, read_only, built,
     "How long a starting broker tries to register before it gives up."},
    {"internal.metadata.delete.delay.millis", int64, "60000", "", low, read_only, built,
     "Delay before a metadata snapshot that is no longer needed is removed.", internal},
    {"internal.metadata.log.segment.bytes", int32, nullptr, "", low, read_only, built,
     "Segment size of the metadata log in tests.", internal},
    {"internal.metadata.max.batch.size.in.bytes", int32, "8388608", "", low, read_only, built,
     "Maximum size of a batch that the controller writes, at most 8 MiB.", internal},
    {"leader.imbalance.check.interval.seconds", int64, "300", "1..", high, read_only, built,
     "How often the controller checks whether leadership should move back to the preferred replicas."},
    {"metadata.log.dir", string, nullptr, "", high, read_only, built,
     "Directory of the metadata log; the first of the log directories when unset."},
    {"metadata.log.max.record.bytes.between.snapshots", int64, "20971520", "1..", high, read_only, built,
     "Bytes of new metadata records after which a snapshot is taken."},
    {"metadata.log.max.snapshot.interval.ms", int64, "3600000", "0..", high, read_only, built,
     "Time after which a snapshot is taken when there are new records; 0 disables this."},
    {"metadata.log.segment.bytes", int32, "1073741824", "8388608..", high, read_only, built,
     "Size at which a new segment of the metadata log is rolled."},
    {"metadata.log.segment.ms", int64, "604800000", "", high, read_only, built,
     "Age at which a new segment of the metadata log is rolled."},
    {"metadata.max.idle.interval.ms", int32, "500", "0..", low, read_only, built,
     "How often an idle active controller writes a no-op record; 0 disables this."},
    {"metadata.max.retention.bytes", int64, "104857600", "", high, read_only, built,
     "Maximum size of the metadata log before segments that a snapshot covers are deleted."},
    {"metadata.max.retention.ms", int64, "604800000", "", high, read_only, built,
     "Age after which metadata log segments that a snapshot covers are deleted."},
    {"node.id", int32, nullptr, "0..", high, read_only, built, "Id of this node, unique in the cluster.", visible,
     true},
    {"process.roles", list, nullptr, "broker|controller", high, read_only, built,
     "Roles of this node: `broker`, `controller`, or both.", visible, true},
    {"server.max.startup.time.ms", int64, "9223372036854775807", "0..", medium, read_only, without_effect,
     "Maximum time that startup may take.", internal},
    {"unclean.leader.election.enable", boolean, "false", "", high, cluster_wide, built,
     "Whether an out-of-sync replica may be elected leader as a last resort, which may lose records."},
    {"unclean.leader.election.interval.ms", int64, "300000", "1..", medium, read_only, built,
     "How often the controller checks for partitions that need an unclean leader election.", internal},
    {"unstable.api.versions.enable", boolean, "false", "", high, read_only, built,
     "Whether unstable API versions are enabled.", internal},
    {"unstable.feature.versions.enable", boolean, "false", "", high, read_only, built,
     "Whether unstable feature levels are allowed.", internal},
};

}  // namespace

std::span<const ConfigKey> quorum_keys() { return quorum_rows; }

}  // namespace highwater::configs
