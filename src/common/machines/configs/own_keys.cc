// Keys that Kafka does not have. Facts from the ConfigDefs of Kafka 4.4; one row per key:
// name, type, default, allowed values, importance, who may change it, whether it acts here, words.
#include "common/machines/configs/config_rows.h"

namespace highwater::configs {
namespace {

using enum ValueType;
using enum Importance;
using enum DynamicMode;
using enum Support;

constexpr ConfigKey own_rows[] = {
    {"highwater.auto.balance", string, "off", "off|full", high, cluster_wide, built,
     "`full` lets the active controller balance replicas across brokers and replace the replicas of dead brokers."},
    {"highwater.auto.balance.dead.broker.ms", int32, "600000", "1000..", medium, cluster_wide, built,
     "How long a replica may be down or offline before it is replaced, and how long a reassignment may stall before it "
     "is cancelled."},
    {"highwater.auto.balance.interval.ms", int32, "60000", "100..", low, cluster_wide, built,
     "Interval between the checks of automatic balancing, and how long balancing waits after a manual reassignment."},
    {"highwater.auto.balance.max.disk.percent", int32, "90", "0..100", medium, cluster_wide, built,
     "Maximum disk usage, in percent, up to which automatic balancing fills a broker."},
    {"highwater.auto.balance.throttle.bytes.per.second", int64, "52428800", "1024..", medium, cluster_wide, built,
     "Replication throttle per broker for automatic balancing, in addition to the write rate of the moving "
     "partitions."},
    {"highwater.cores", int32, "0", "0..64", medium, read_only, built,
     "Number of event loop threads. 0 uses three quarters of the CPUs available to the process; more than four threads "
     "are used only if each has 512 MiB of memory and 1,024 file descriptors."},
    {"highwater.disk.reserve.bytes", int64, "-1", "-1..", medium, read_only, built,
     "Disk space of each log directory that producers may not use, so that retention, deletions and the metadata log "
     "still work when the disk is full. -1 reserves 1/16 of the disk, but at least 2 MiB and at most 512 MiB. 0 "
     "disables the reserve and its warnings."},
    {"highwater.disk.stall.max.ms", int32, "4000", "0..", medium, read_only, built,
     "How long writes to a log directory may wait without any sync completing. After that, or when the directory is "
     "full, its replicas give up leadership and ISR membership to brokers that can write. 0 disables this in both "
     "cases."},
    {"highwater.follower.silence.max.ms", int32, "500", "0..", medium, read_only, built,
     "How long a follower may take to send its next fetch after a response before it is considered unresponsive. An "
     "unresponsive follower that delays acks=all writes is removed from the ISR, if at least two replicas and at least "
     "min.insync.replicas remain. The limit is 16 times as long for a follower that still responds to liveness probes. "
     "With 0, only replica.lag.time.max.ms applies."},
    {"highwater.groups.in.mixed.cluster", boolean, "false", "", low, read_only, built,
     "Applies ALLOW ACLs of user groups, and accepts new DENY ACLs for them, even if a node of the cluster does not "
     "support user groups."},
    {"highwater.http.allow.anonymous", boolean, "false", "", medium, read_only, built,
     "Serves /metrics without a token although the node uses TLS, SASL or ACLs. The metrics reveal the names of all "
     "topics and groups."},
    {"highwater.http.allowed.hosts", list, "", "", low, read_only, built,
     "Host names by which the HTTP listeners may be reached, besides localhost, IP addresses and the machine's name; "
     "`*` allows all."},
    {"highwater.http.listeners", list, "", "", high, read_only, built,
     "URLs at which /metrics, /healthz and /readyz are served, such as `http://0.0.0.0:9404`."},
    {"highwater.http.tls.listener.name", string, "", "", low, read_only, built,
     "Listener whose certificate and TLS settings are used for the https URLs in `highwater.http.listeners`. If empty, "
     "the first TLS listener is used."},
    {"highwater.http.token", password, nullptr, "", medium, read_only, built,
     "Bearer token that /metrics requires; at least 16 characters."},
    {"highwater.index.bytes", int64, "33554432", "4096..", medium, read_only, built,
     "Memory per core for the indexes of inactive segments; evicted indexes are read again on demand."},
    {"highwater.journal.bytes", int64, "268435456", "0..4294967296", medium, read_only, built,
     "Maximum size of the journal in each log directory. The journal is a write-ahead log that makes small writes to "
     "many partitions durable with one sync. It uses at most 1/16 of the volume. 0 disables the journal."},
    {"highwater.large.write.bytes", int64, "131072", "0..", low, read_only, built,
     "Writes of at least this size that must be synced to disk are synced directly in their segment file, bypassing "
     "the journal (the shared write-ahead log) and the scheduling of syncs. 0 disables this."},
    {"highwater.login.timeout.ms", int32, "10000", "1..", low, read_only, built,
     "Time in which a new connection to a SASL listener must complete its login."},
    {"highwater.lost.connection.grace.ms", int32, "250", "1..", medium, read_only, built,
     "Minimum time that a broker has to reconnect before it is fenced, once all its connections to the controller have "
     "closed. The time is extended if the broker's handshakes were slow or other brokers also disconnect. "
     "broker.session.timeout.ms is the maximum, and applies if all brokers disconnect, or if other brokers still "
     "reach this one."},
    {"highwater.max.decompressed.batch.bytes", int64, "2147483648", "1..", medium, read_only, built,
     "Maximum decompressed size of one batch."},
    {"highwater.node.silence.min.ms", int32, nullptr, "-1..", medium, read_only, built,
     "If set, a broker that several nodes report as unresponsive for this long loses its partition leaderships before "
     "broker.session.timeout.ms expires. The time is extended up to eight times when measured network delays are high. "
     "-1 means 1000 ms, or more if broker.session.timeout.ms or controller.quorum.fetch.timeout.ms is above its "
     "default. 0 disables the liveness probes between nodes."},
    {"highwater.oauthbearer.groups.claim.name", string, "", "", medium, read_only, built,
     "The claim of an OAuth token that lists the user's groups. Dots select a nested claim. If empty, groups are not "
     "read from tokens."},
    {"highwater.recovery.bytes", int64, "268435456", "1048576..", medium, read_only, built,
     "Bytes written to a node's logs after which the recovery points are checkpointed, even if the checkpoint interval "
     "has not passed. After a crash, the data beyond the recovery points is written and synced again."},
    {"highwater.remote.storage.url", string, "", "", high, read_only, built,
     "Turns on tiered storage in `s3://BUCKET/PREFIX?region=NAME`, `gs://BUCKET/PREFIX`, "
     "`azblob://CONTAINER/PREFIX?account=NAME` or `file:///PATH`. The s3, gs and azblob URLs also accept the parameter "
     "`endpoint=URL`."},
    {"highwater.remote.upload.interval.ms", int64, "-1", "100..|-1", medium, read_only, built,
     "Maximum delay before new records of a tiered topic start uploading, and before committed group offsets are saved "
     "to remote storage. With -1, segments are uploaded only after they roll by size or age, and no offsets are "
     "saved."},
    {"highwater.request.read.timeout.ms", int32, "-1", "1..|-1", medium, read_only, built,
     "Maximum time from the first to the last byte of a request; a slower connection is closed. -1 waits as long as "
     "bytes arrive and memory allows."},
    {"highwater.response.write.timeout.ms", int32, "-1", "1..|-1", medium, read_only, built,
     "Maximum time that a client may go without reading any of a response before its connection is closed. -1 means "
     "connections.max.idle.ms, or less when memory is low."},
    {"highwater.scrub.bytes.per.second", int64, "8388608", "0..", medium, read_only, built,
     "Rate at which a broker reads its segments in the background to detect corruption (scrubbing). 0 disables "
     "scrubbing."},
    {"highwater.scrub.interval.ms", int32, "86400000", "100..", medium, read_only, built,
     "Minimum time between the starts of two background scans of the segments for corruption (scrubbing). The first "
     "scan starts after log.initial.task.delay.ms or this interval, whichever is shorter."},
    {"highwater.set.aside.retention.ms", int64, "604800000", "0..3153600000000", medium, read_only, built,
     "How long a follower keeps committed records that it had to truncate, in a file in its log directory. 0 discards "
     "them immediately."},
    {"highwater.tail.bytes", int64, "33554432", "4096..", medium, read_only, built,
     "Memory per core for a cache of the most recently written records, which serves consumers and followers that read "
     "near the log end."},
    {"log.durability", string, "fsync", "fsync|page-cache", high, cluster_wide, built,
     "When a write is acknowledged: `fsync` waits until it is on disk; `page-cache` relies on the page cache, as Kafka "
     "does."},
};

}  // namespace

std::span<const ConfigKey> own_keys() { return own_rows; }

}  // namespace highwater::configs
