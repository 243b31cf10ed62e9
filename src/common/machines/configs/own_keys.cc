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
     "Interval between balance checks, and the delay after a manual reassignment."},
    {"highwater.auto.balance.max.disk.percent", int32, "90", "0..100", medium, cluster_wide, built,
     "Maximum disk usage, in percent, up to which automatic balancing fills a broker."},
    {"highwater.auto.balance.throttle.bytes.per.second", int64, "52428800", "1024..", medium, cluster_wide, built,
     "Replication throttle per broker for automatic balancing, in addition to the write rate of the moving "
     "partitions."},
    {"highwater.cores", int32, "0", "0..64", medium, read_only, built,
     "Number of event loop threads. 0 uses three quarters of the CPUs that the process may use; beyond four, at most "
     "one per 512 MiB of memory and per 1,024 file descriptors."},
    {"highwater.disk.reserve.bytes", int64, "-1", "-1..", medium, read_only, built,
     "Free space that producers may not use on the disk of a log directory, so that retention, deletions and the "
     "metadata log work when it is full. -1 is a sixteenth of the disk, from 2 to 512 MiB. 0 turns the reserve and its "
     "warnings off."},
    {"highwater.disk.stall.max.ms", int32, "4000", "0..", medium, read_only, built,
     "How long writes to a log directory may wait without any sync completing. After that, or when the directory is "
     "full, its replicas give up leadership and ISR membership to brokers that can write. 0 disables both."},
    {"highwater.follower.silence.max.ms", int32, "500", "0..", medium, read_only, built,
     "How long a follower may take to send its next fetch after a response before it is considered unresponsive. If it "
     "delays acks=all writes, it is then removed from the ISR, provided that two replicas and min.insync.replicas "
     "remain. A follower that still responds to probes gets 16 times as long. With 0, only replica.lag.time.max.ms "
     "applies."},
    {"highwater.groups.in.mixed.cluster", boolean, "false", "", low, read_only, built,
     "Applies ALLOW ACLs of user groups, and accepts new DENY ACLs for them, even if a node of the cluster ignores "
     "groups."},
    {"highwater.http.allow.anonymous", boolean, "false", "", medium, read_only, built,
     "Serves /metrics without a token although the node uses TLS, SASL or ACLs. Metrics name all topics and groups."},
    {"highwater.http.allowed.hosts", list, "", "", low, read_only, built,
     "Host names by which the HTTP listeners may be reached, besides localhost, IP addresses and the machine's name; "
     "`*` allows all."},
    {"highwater.http.listeners", list, "", "", high, read_only, built,
     "URLs at which /metrics, /healthz and /readyz are served, such as `http://0.0.0.0:9404`."},
    {"highwater.http.tls.listener.name", string, "", "", low, read_only, built,
     "The listener whose certificate and TLS settings an https URL uses. Empty: the first TLS listener."},
    {"highwater.http.token", password, nullptr, "", medium, read_only, built,
     "Bearer token that /metrics requires; at least 16 characters."},
    {"highwater.index.bytes", int64, "33554432", "4096..", medium, read_only, built,
     "Memory per core for the indexes of inactive segments; evicted indexes are read again on demand."},
    {"highwater.journal.bytes", int64, "268435456", "0..4294967296", medium, read_only, built,
     "Maximum size of the journal in each log directory, which makes small writes to many partitions durable with one "
     "sync. It takes at most a sixteenth of the volume. 0 turns it off."},
    {"highwater.large.write.bytes", int64, "131072", "0..", low, read_only, built,
     "Durable writes of at least this size are synced directly in their segment, bypassing the journal and the sync "
     "scheduler. 0 disables this."},
    {"highwater.login.timeout.ms", int32, "10000", "1..", low, read_only, built,
     "Time in which a new connection to a SASL listener must complete its login."},
    {"highwater.lost.connection.grace.ms", int32, "250", "1..", medium, read_only, built,
     "Minimum time that a broker has to reconnect before it is fenced, once all its connections to the controller "
     "have closed. It gets longer if its handshakes were slow or other brokers disconnect too. "
     "broker.session.timeout.ms is the maximum, and applies if all brokers disconnect."},
    {"highwater.max.decompressed.batch.bytes", int64, "2147483648", "1..", medium, read_only, built,
     "Maximum decompressed size of one batch."},
    {"highwater.node.silence.min.ms", int32, nullptr, "-1..", medium, read_only, built,
     "If set, a frozen or unreachable broker is replaced after this time without a response instead of "
     "broker.session.timeout.ms, when several nodes agree. The time grows up to eightfold with measured delays. -1 "
     "means 1000, or more if broker.session.timeout.ms or controller.quorum.fetch.timeout.ms is above its default. 0 "
     "turns off the probes between nodes."},
    {"highwater.oauthbearer.groups.claim.name", string, "", "", medium, read_only, built,
     "The claim of an OAuth token that lists the user's groups. Dots select a nested claim. Empty: tokens give no "
     "groups."},
    {"highwater.recovery.bytes", int64, "268435456", "1048576..", medium, read_only, built,
     "Bytes written to a node's logs after which the recovery points are checkpointed, regardless of the interval. "
     "After a crash, the data beyond the recovery points is written and synced again."},
    {"highwater.remote.storage.url", string, "", "", high, read_only, built,
     "Turns on tiered storage in `s3://BUCKET/PREFIX?region=NAME`, `gs://BUCKET/PREFIX`, "
     "`azblob://CONTAINER/PREFIX?account=NAME` or `file:///PATH`. The first three also take `endpoint=URL`."},
    {"highwater.remote.upload.interval.ms", int64, "-1", "100..|-1", medium, read_only, built,
     "Maximum time until the upload of a record of a tiered topic begins, and until the offsets of groups are saved in "
     "the remote store. -1 uploads only full or old segments, and saves no offsets."},
    {"highwater.request.read.timeout.ms", int32, "-1", "1..|-1", medium, read_only, built,
     "Maximum time from the first to the last byte of a request; a slower connection is closed. -1 waits as long as "
     "bytes arrive and memory allows."},
    {"highwater.response.write.timeout.ms", int32, "-1", "1..|-1", medium, read_only, built,
     "Maximum time that a client may go without reading any of a response before its connection is closed. -1 means "
     "connections.max.idle.ms, or less when memory is low."},
    {"highwater.scrub.bytes.per.second", int64, "8388608", "0..", medium, read_only, built,
     "Rate at which a broker reads its segments in the background to find damage. 0 turns the scrubber off."},
    {"highwater.scrub.interval.ms", int32, "86400000", "100..", medium, read_only, built,
     "Minimum time between the starts of two passes of the scrubber. The first starts after log.initial.task.delay.ms, "
     "or after this time if it is shorter."},
    {"highwater.set.aside.retention.ms", int64, "604800000", "0..3153600000000", medium, read_only, built,
     "How long a follower keeps committed records that it had to truncate, in a file in its log directory. 0 discards "
     "them immediately."},
    {"highwater.tail.bytes", int64, "33554432", "4096..", medium, read_only, built,
     "Memory per core for caching the newest bytes of its logs, which serves readers at the log end."},
    {"log.durability", string, "fsync", "fsync|page-cache", high, cluster_wide, built,
     "When a write is acknowledged: `fsync` waits until it is on disk; `page-cache` relies on the page cache, as Kafka "
     "does."},
};

}  // namespace

std::span<const ConfigKey> own_keys() { return own_rows; }

}  // namespace highwater::configs
