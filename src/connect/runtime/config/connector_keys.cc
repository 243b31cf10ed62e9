#include "connect/runtime/config/connector_keys.h"

namespace highwater::connect {
namespace {

using enum KeyType;

constexpr ConfigKey shared_keys[] = {
    {"name", string, required, "The unique name of the connector."},
    {"connector.class", string, required, "The class of the connector."},
    {"tasks.max", int32, "1", "Maximum number of tasks.", {}, 1, max_tasks_per_connector},
    {"key.converter", string, unset, "Converter class for keys; default: the worker's."},
    {"value.converter", string, unset, "Converter class for values; default: the worker's."},
    {"header.converter", string, unset, "Converter class for headers; default: the worker's."},
    {"transforms", list, unset, "The aliases of the transforms, in order."},
    {"predicates", list, unset, "The aliases of the predicates."},
    {"errors.retry.timeout", int64, "-1", "Total time in ms that a task retries; -1 for no limit.", {}, -1},
    {"errors.retry.delay.max.ms", int64, "10000", "Maximum delay between retries.", {}, 0, INT32_MAX},
    {"errors.tolerance", string, "none", "Whether a bad record fails the task (none) or is skipped (all).", "none,all"},
    {"errors.log.enable", boolean, "false", "Log every skipped record, not just one per 10 seconds."},
    {"errors.log.include.messages", boolean, "false", "Adds the key and value of a bad record to the log."},
    refused_key("csfle.enabled",
                "Field-level encryption is not available; remove sensitive fields with the ReplaceField transform.",
                "false"),
    {"connector.plugin.version", unused},
    {"tasks.max.enforce", unused},
    {"config.action.reload", unused},
};

constexpr ConfigKey sink_keys[] = {
    {"topics", list, unset, "The topics to read."},
    {"topics.regex", string, unset, "A regular expression for the topics to read."},
    {"errors.deadletterqueue.topic.name", string, unset, "The topic that receives bad records."},
    {"errors.deadletterqueue.topic.replication.factor",
     int32,
     "-1",
     "Replication factor of the dead letter queue; -1 is the broker's default.",
     {},
     -1,
     INT16_MAX},
    {"errors.deadletterqueue.context.headers.enable", boolean, "false",
     "Adds the __connect.errors.* headers to bad records."},
    {"highwater.missing.records.tolerance", string, "none",
     "Whether records that Kafka removed before they were read fail the task (none) or are skipped (all).", "none,all"},
};

constexpr ConfigKey source_keys[] = {
    {"topic.creation.groups", list, unset,
     "The names of the topic creation groups, in the order in which they are matched."},
    {"exactly.once.support", string, "requested",
     "If 'required', the connector is rejected unless it can deliver records exactly once.", "requested,required"},
    {"transaction.boundary", string, "poll", "What ends a transaction.", "poll,interval,connector"},
    {"transaction.boundary.interval.ms",
     int64,
     unset,
     "Transaction interval; default: the worker's offset.flush.interval.ms.",
     {},
     0,
     600'000},
    {"offsets.storage.topic", string, unset, "A topic for this connector's offsets instead of the worker's."},
    // Apache ignores these for sources, so they are common there.
    {"errors.deadletterqueue.", unused},
};

}  // namespace

std::vector<ConfigKey> worker_keys(const ConnectorClass& type) {
  std::vector<ConfigKey> keys(std::begin(shared_keys), std::end(shared_keys));
  const auto more = type.is_sink() ? std::span<const ConfigKey>(sink_keys) : source_keys;
  keys.insert(keys.end(), more.begin(), more.end());
  return keys;
}

}  // namespace highwater::connect
