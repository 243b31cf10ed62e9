// Keys of topics, of groups and of client metrics subscriptions. Facts from the ConfigDefs of Kafka 4.4; one row per
// key: name, type, default, allowed values, importance, who may change it, whether it acts here, words.
#include "common/machines/configs/config_rows.h"

namespace highwater::configs {
namespace {

using enum ValueType;
using enum Importance;
using enum DynamicMode;
using enum Support;
using enum Visibility;

constexpr std::string_view subject_strategies =
    "io.confluent.kafka.serializers.subject.TopicNameStrategy|"
    "io.confluent.kafka.serializers.subject.RecordNameStrategy|"
    "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy";
constexpr const char* topic_name_strategy = "io.confluent.kafka.serializers.subject.TopicNameStrategy";

constexpr ConfigKey topic_rows[] = {
    {"cleanup.policy", list, "delete", "compact|delete", medium, cluster_wide, built,
     "What happens to old segments: `delete`, `compact`, both, or nothing when empty."},
    {"compression.gzip.level", int32, "-1", "1..9|-1", medium, cluster_wide, built,
     "Compression level when the broker compresses with gzip."},
    {"compression.lz4.level", int32, "9", "1..17", medium, cluster_wide, built,
     "Compression level when the broker compresses with lz4."},
    {"compression.type", string, "producer", "uncompressed|zstd|lz4|snappy|gzip|producer", medium, cluster_wide, built,
     "Compression codec of stored batches; `producer` keeps the producer's codec."},
    {"compression.zstd.level", int32, "3", "-131072..22", medium, cluster_wide, built,
     "Compression level when the broker compresses with zstd."},
    {"confluent.key.schema.validation", boolean, "false", "", medium, cluster_wide, built,
     "Rejects records whose key has no schema id that is registered for its subject.", where_set},
    {"confluent.key.subject.name.strategy", string, topic_name_strategy, subject_strategies, low, cluster_wide, built,
     "How schema validation derives the subject of keys.", where_set},
    {"confluent.schema.validation.context.name", string, "default", "", low, cluster_wide, built,
     "The context of the Schema Registry in which schema validation looks for subjects.", where_set},
    {"confluent.value.schema.validation", boolean, "false", "", medium, cluster_wide, built,
     "Rejects records whose value has no schema id that is registered for its subject.", where_set},
    {"confluent.value.subject.name.strategy", string, topic_name_strategy, subject_strategies, low, cluster_wide, built,
     "How schema validation derives the subject of values.", where_set},
    {"delete.retention.ms", int64, "86400000", "0..", medium, cluster_wide, built,
     "How long tombstones stay readable in a compacted topic."},
    {"errors.deadletterqueue.group.enable", boolean, "false", "", medium, cluster_wide, built,
     "Whether share groups may use the topic as their dead-letter topic."},
    {"file.delete.delay.ms", int64, "60000", "0..", medium, cluster_wide, built,
     "Delay between marking a file for deletion and removing it."},
    {"flush.messages", int64, "9223372036854775807", "1..", medium, cluster_wide, built,
     "With `log.durability=page-cache`: number of unsynced records at which the log is synced, before the last of them "
     "is acknowledged."},
    {"flush.ms", int64, "9223372036854775807", "0..", medium, cluster_wide, built,
     "With `log.durability=page-cache`: maximum time from the write of a record to its sync."},
    {"follower.replication.throttled.replicas", list, "", "#replicas", medium, cluster_wide, built,
     "Replicas that are throttled on the follower side, as partition:broker pairs or `*`."},
    {"highwater.continues", string, nullptr, "", low, cluster_wide, built,
     "Identifies the original topics from which this topic was restored, so that sink connectors and SQL queries can "
     "resume at their saved offsets. A restore sets this key.",
     where_set},
    {"highwater.mirror", string, nullptr, "", low, cluster_wide, built,
     "Makes the topic read-only, except for the mirror (replication from another cluster) that the value names. "
     "`highwater mirror` sets and removes this key.",
     where_set},
    {"highwater.restore", string, nullptr, "", low, cluster_wide, built,
     "Marks an unfinished restore: set while `highwater tiered restore` is creating the topic.", where_set},
    {"index.interval.bytes", int32, "4096", "0..", medium, cluster_wide, built,
     "Bytes of records per entry of the offset index."},
    {"internal.segment.bytes", int32, nullptr, "", medium, cluster_wide, built, "Segment size in tests.", internal},
    {"leader.replication.throttled.replicas", list, "", "#replicas", medium, cluster_wide, built,
     "Replicas that are throttled on the leader side, as partition:broker pairs or `*`."},
    {"local.retention.bytes", int64, "-2", "-2..", medium, cluster_wide, built,
     "Maximum size of the local part of a tiered log; -2 uses `retention.bytes`."},
    {"local.retention.ms", int64, "-2", "-2..", medium, cluster_wide, built,
     "Age up to which records of a tiered log are kept locally; -2 uses `retention.ms`."},
    {"log.durability", string, "fsync", "fsync|page-cache", high, cluster_wide, built,
     "When a write is acknowledged: `fsync` waits until it is on disk; `page-cache` relies on the page cache, as Kafka "
     "does.",
     where_set},
    {"max.compaction.lag.ms", int64, "9223372036854775807", "1..", medium, cluster_wide, built,
     "Maximum time that a record remains ineligible for compaction."},
    {"max.decompressed.message.bytes", int32, "2147483639", "1..2147483639", medium, cluster_wide, built,
     "Maximum size of a record that is accepted in a compressed batch, after decompression."},
    {"max.message.bytes", int32, "1048588", "0..", medium, cluster_wide, built,
     "Maximum size of a batch that is accepted, after compression."},
    {"message.timestamp.after.max.ms", int64, "3600000", "0..", medium, cluster_wide, built,
     "How far ahead of the broker's clock the timestamp of a record may be."},
    {"message.timestamp.before.max.ms", int64, "9223372036854775807", "0..", medium, cluster_wide, built,
     "How far behind the broker's clock the timestamp of a record may be."},
    {"message.timestamp.type", string, "CreateTime", "CreateTime|LogAppendTime", medium, cluster_wide, built,
     "Whether record timestamps are set by the producer (`CreateTime`) or by the broker (`LogAppendTime`)."},
    {"min.cleanable.dirty.ratio", float64, "0.5", "0..1", medium, cluster_wide, built,
     "Minimum ratio of uncompacted bytes at which the log is compacted."},
    {"min.compaction.lag.ms", int64, "0", "0..", medium, cluster_wide, built,
     "Minimum time that a record stays uncompacted."},
    {"min.insync.replicas", int32, "1", "1..", medium, cluster_wide, built,
     "Minimum number of in-sync replicas for a write with acks=all."},
    {"preallocate", boolean, "false", "", medium, cluster_wide, without_effect,
     "Whether Kafka preallocates new segment files. That helps on Windows; on Linux the file is sparse and no space is "
     "reserved."},
    {"remote.copy.lag.bytes", int64, "-1", "-1..", medium, cluster_wide, built,
     "A closed segment is copied to remote storage once this many newer bytes follow it, or earlier if it reaches "
     "`remote.copy.lag.ms`; -1 uses the local retention size."},
    {"remote.copy.lag.ms", int64, "0", "-1..", medium, cluster_wide, built,
     "A closed segment is copied to remote storage at this age, or earlier if `remote.copy.lag.bytes` is reached; -1 "
     "uses the local retention time."},
    {"remote.log.copy.disable", boolean, "false", "", medium, cluster_wide, built,
     "Whether the tiered part of the topic becomes read-only."},
    {"remote.log.delete.on.disable", boolean, "false", "", medium, cluster_wide, built,
     "Whether tiered data is deleted when tiering is switched off."},
    {"remote.storage.enable", boolean, "false", "", medium, cluster_wide, built,
     "Whether segments of the topic go to remote storage."},
    {"retention.bytes", int64, "-1", "", medium, cluster_wide, built,
     "Maximum size of a partition before old segments are deleted; -1 means no limit."},
    {"retention.ms", int64, "604800000", "-1..", medium, cluster_wide, built,
     "Age after which segments are deleted; -1 means no limit."},
    {"segment.bytes", int32, "1073741824", "1048576..", medium, cluster_wide, built,
     "Size at which a new segment is rolled."},
    {"segment.index.bytes", int32, "10485760", "4..", medium, cluster_wide, built,
     "Maximum size of an offset index; a segment is rolled when it is full."},
    {"segment.jitter.ms", int64, "0", "0..", medium, cluster_wide, built,
     "Maximum random jitter subtracted from the roll time."},
    {"segment.ms", int64, "604800000", "1..", medium, cluster_wide, built, "Age at which a new segment is rolled."},
    {"unclean.leader.election.enable", boolean, "false", "", medium, cluster_wide, built,
     "Whether an out-of-sync replica may be elected leader as a last resort, which may lose records."},
};

constexpr ConfigKey group_resource_rows[] = {
    {"consumer.assignment.interval.ms", int32, "1000", "0..", medium, cluster_wide, built,
     "Minimum interval between assignments of the group."},
    {"consumer.assignor.offload.enable", boolean, "true", "", medium, cluster_wide, without_effect,
     "Whether Kafka computes assignments on background threads.", internal},
    {"consumer.heartbeat.interval.ms", int32, "5000", "1..", medium, cluster_wide, built,
     "Heartbeat interval for members of the group."},
    {"consumer.session.timeout.ms", int32, "45000", "1..", medium, cluster_wide, built,
     "Session timeout for members of the group."},
    {"errors.deadletterqueue.copy.record.enable", boolean, "false", "", medium, cluster_wide, built,
     "Whether a dead-letter record includes the key and value of the original record, in addition to the headers that "
     "identify the original."},
    {"errors.deadletterqueue.topic.name", string, "", "", medium, cluster_wide, built,
     "Dead-letter topic for records that the share group rejects or that exceed the delivery limit; empty means none."},
    {"share.assignment.interval.ms", int32, "1000", "0..", medium, cluster_wide, built,
     "Minimum interval between assignments of the group."},
    {"share.assignor.offload.enable", boolean, "true", "", medium, cluster_wide, without_effect,
     "Whether Kafka computes assignments on background threads.", internal},
    {"share.auto.offset.reset", string, "latest", "#offset-reset", medium, cluster_wide, built,
     "Where a share group begins when it has no state: `latest`, `earliest` or by_duration:PnDTnHnMn.nS."},
    {"share.delivery.count.limit", int32, "5", "2..", medium, cluster_wide, built,
     "Maximum number of delivery attempts for a record."},
    {"share.heartbeat.interval.ms", int32, "5000", "1..", medium, cluster_wide, built,
     "Heartbeat interval for members of the group."},
    {"share.isolation.level", string, "read_uncommitted", "read_committed|read_uncommitted", medium, cluster_wide,
     built, "Whether the group sees records of open and aborted transactions."},
    {"share.partition.max.record.locks", int32, "2000", "100..", medium, cluster_wide, built,
     "Maximum number of records per partition that the group can have locked."},
    {"share.record.lock.duration.ms", int32, "30000", "1000..", medium, cluster_wide, built,
     "How long a delivered record stays locked for its consumer."},
    {"share.renew.acknowledge.enable", boolean, "true", "", medium, cluster_wide, built,
     "Whether consumers may extend the lock of a record."},
    {"share.session.timeout.ms", int32, "45000", "1..", medium, cluster_wide, built,
     "Session timeout for members of the group."},
    {"streams.acceptable.recovery.lag", int64, "10000", "0..", medium, cluster_wide, built,
     "Maximum changelog lag at which a task is considered caught up.", internal},
    {"streams.assignment.interval.ms", int32, "1000", "0..", medium, cluster_wide, built,
     "Minimum interval between assignments of the group."},
    {"streams.assignor.name", string, nullptr, "", medium, cluster_wide, built,
     "Task assignor of the group, one of `group.streams.assignors`."},
    {"streams.assignor.offload.enable", boolean, "true", "", medium, cluster_wide, without_effect,
     "Whether Kafka computes assignments on background threads.", internal},
    {"streams.heartbeat.interval.ms", int32, "5000", "1..", medium, cluster_wide, built,
     "Heartbeat interval for members of the group."},
    {"streams.initial.rebalance.delay.ms", int32, "3000", "0..", medium, cluster_wide, built,
     "How long an empty group waits for more members before its first assignment."},
    {"streams.num.standby.replicas", int32, "0", "0..", medium, cluster_wide, built, "Standby replicas per task."},
    {"streams.num.warmup.replicas", int32, "2", "0..", medium, cluster_wide, built,
     "Maximum number of warm-up tasks of a streams group. Warm-up tasks, which restore a task's state before the task "
     "moves, are used only if this key is set explicitly for the broker or the group.",
     internal},
    {"streams.rack.aware.assignment.tags", list, "", "", low, cluster_wide, built,
     "Client tags across which the active and standby copies of a task are spread, where possible."},
    {"streams.session.timeout.ms", int32, "45000", "1..", medium, cluster_wide, built,
     "Session timeout for members of the group."},
    {"streams.task.offset.interval.ms", int32, "60000", "1..", medium, cluster_wide, built,
     "Interval at which members report task offsets.", internal},
};

constexpr ConfigKey client_metrics_rows[] = {
    {"interval.ms", int32, "300000", "", medium, cluster_wide, built, "Interval at which a client pushes metrics."},
    {"match", list, "", "", medium, cluster_wide, built,
     "Clients that the subscription matches, as key=pattern separated by commas."},
    {"metrics", list, "", "", medium, cluster_wide, built,
     "Prefixes of the metrics that are pushed; `*` means all metrics."},
};

}  // namespace

std::span<const ConfigKey> topic_keys() { return topic_rows; }
std::span<const ConfigKey> group_resource_keys() { return group_resource_rows; }
std::span<const ConfigKey> client_metrics_keys() { return client_metrics_rows; }

}  // namespace highwater::configs
