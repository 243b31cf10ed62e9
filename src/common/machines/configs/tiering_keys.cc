// Tiered storage. Facts from the ConfigDefs of Kafka 4.4; one row per key:
// name, type, default, allowed values, importance, who may change it, whether it acts here, words.
#include "common/machines/configs/config_rows.h"

namespace highwater::configs {
namespace {

using enum ValueType;
using enum Importance;
using enum DynamicMode;
using enum Support;
using enum Visibility;

constexpr ConfigKey tiering_rows[] = {
    {"follower.fetch.last.tiered.offset.enable", boolean, "false", "", medium, cluster_wide, built,
     "Whether a new follower starts at the end of the tiered log instead of its beginning."},
    {"log.local.retention.bytes", int64, "-2", "-2..", medium, cluster_wide, built,
     "Maximum size of the local part of a tiered log; -2 uses `log.retention.bytes`."},
    {"log.local.retention.ms", int64, "-2", "-2..", medium, cluster_wide, built,
     "Age up to which records of a tiered log are kept locally; -2 uses `log.retention.ms`."},
    {"log.remote.copy.lag.bytes", int64, "-1", "-1..", medium, cluster_wide, built,
     "A closed segment is copied to remote storage once this many newer bytes follow it, or earlier if it reaches "
     "`log.remote.copy.lag.ms`; -1 uses the local retention size."},
    {"log.remote.copy.lag.ms", int64, "0", "-1..", medium, cluster_wide, built,
     "A closed segment is copied to remote storage at this age, or earlier if `log.remote.copy.lag.bytes` is reached; "
     "-1 uses the local retention time."},
    {"remote.fetch.max.wait.ms", int32, "500", "1..", medium, cluster_wide, built,
     "Maximum time that a fetch waits for remote data."},
    {"remote.list.offsets.request.timeout.ms", int64, "30000", "1..", medium, cluster_wide, built,
     "Maximum time that ListOffsets waits for remote data."},
    {"remote.log.index.file.cache.total.size.bytes", int64, "1073741824", "1..", low, cluster_wide, built,
     "Memory for remote indexes; at most 64 MiB, unless `rsm.config.fetch.indexes.cache.size` sets more."},
    {"remote.log.index.file.cache.ttl.ms", int64, "900000", "-1..", low, read_only, built,
     "How long an unused remote index stays in the cache.", internal},
    {"remote.log.manager.copier.thread.pool.size", int32, "10", "1..", medium, cluster_wide, built,
     "Maximum number of concurrent segment uploads to remote storage."},
    {"remote.log.manager.copy.max.bytes.per.second", int64, "9223372036854775807", "1..", medium, cluster_wide, built,
     "Rate limit for uploads to remote storage, in bytes per second."},
    {"remote.log.manager.copy.quota.window.num", int32, "11", "1..", medium, read_only, built,
     "Number of samples kept for the remote upload quota."},
    {"remote.log.manager.copy.quota.window.size.seconds", int32, "1", "1..", medium, read_only, built,
     "Duration of one sample for the remote upload quota."},
    {"remote.log.manager.expiration.thread.pool.size", int32, "10", "1..", medium, cluster_wide, built,
     "Maximum number of concurrent deletions in remote storage."},
    {"remote.log.manager.fetch.max.bytes.per.second", int64, "9223372036854775807", "1..", medium, cluster_wide, built,
     "Rate limit for reads from remote storage, in bytes per second."},
    {"remote.log.manager.fetch.quota.window.num", int32, "11", "1..", medium, read_only, built,
     "Number of samples kept for the remote read quota."},
    {"remote.log.manager.fetch.quota.window.size.seconds", int32, "1", "1..", medium, read_only, built,
     "Duration of one sample for the remote read quota."},
    {"remote.log.manager.follower.thread.pool.size", int32, "2", "1..", medium, cluster_wide, without_effect,
     "Number of follower tasks for tiered partitions that run concurrently."},
    {"remote.log.manager.task.interval.ms", int64, "30000", "1..", low, read_only, built,
     "How often segments are copied to and removed from remote storage."},
    {"remote.log.manager.task.retry.backoff.max.ms", int64, "30000", "1..", low, read_only, built,
     "Maximum backoff before a failed upload is retried.", internal},
    {"remote.log.manager.task.retry.backoff.ms", int64, "500", "1..", low, read_only, built,
     "Initial backoff before a failed upload is retried.", internal},
    {"remote.log.manager.task.retry.jitter", float64, "0.2", "0..0.5", low, read_only, built,
     "Random jitter applied to the upload retry backoff, as a fraction.", internal},
    {"remote.log.manager.thread.pool.size", int32, "2", "1..", medium, read_only, without_effect,
     "Deprecated size of the thread pool for all remote storage tasks."},
    {"remote.log.metadata.custom.metadata.max.bytes", int32, "128", "0..", low, read_only, built,
     "Maximum size of the custom metadata that a storage plug-in may keep per segment."},
    {"remote.log.metadata.manager.class.name", string,
     "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager", "+", medium, read_only,
     built, "Class that stores the metadata of remote segments; only the default is accepted."},
    {"remote.log.metadata.manager.class.path", string, nullptr, "", medium, read_only, without_effect,
     "Java class path of the remote log metadata manager."},
    {"remote.log.metadata.manager.impl.prefix", string, "rlmm.config.", "+", medium, read_only, built,
     "Prefix of the configuration keys that are passed to the remote log metadata manager."},
    {"remote.log.metadata.manager.listener.name", string, nullptr, "+", medium, read_only, without_effect,
     "Listener over which Apache Kafka reaches `__remote_log_metadata`. Highwater uses the inter-broker listener."},
    {"remote.log.reader.max.pending.tasks", int32, "100", "1..", medium, read_only, built,
     "Maximum number of queued reads from remote storage."},
    {"remote.log.reader.threads", int32, "10", "1..", medium, cluster_wide, built,
     "Maximum number of concurrent reads from remote storage."},
    {"remote.log.storage.manager.class.name", string, nullptr, "+", medium, read_only, built,
     "Format of remote segments; only `io.aiven.kafka.tieredstorage.RemoteStorageManager` is accepted."},
    {"remote.log.storage.manager.class.path", string, nullptr, "", medium, read_only, without_effect,
     "Java class path of the remote storage manager."},
    {"remote.log.storage.manager.impl.prefix", string, "rsm.config.", "+", medium, read_only, built,
     "Prefix of the configuration keys that are passed to the remote storage manager."},
    {"remote.log.storage.system.enable", boolean, "false", "", medium, read_only, built,
     "Whether tiered storage is enabled on this broker."},
};

}  // namespace

std::span<const ConfigKey> tiering_keys() { return tiering_rows; }

}  // namespace highwater::configs
