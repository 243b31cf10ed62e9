#include "connect/connectors/capture/keys.h"

#include <algorithm>

#include "connect/connectors/capture/options.h"

namespace highwater::connect::capture {
namespace {

using Keys = std::vector<ConfigKey>;

constexpr std::string_view how_to_rename_topics =
    "Rename topics with the transform RegexRouter or ByLogicalTableRouter.";

Keys selection_keys() {
  using enum KeyType;
  return {
      {"topic.prefix", string, required, "Prefix of topic names: PREFIX.FULL_TABLE_NAME."},
      {"table.include.list", list, unset, "Regexes for the full names of the tables to capture."},
      {"table.exclude.list", list, unset, "Regexes for the full names of the tables to exclude."},
      {"column.include.list", list, unset, "Regexes for the full names of the columns to capture."},
      {"column.exclude.list", list, unset, "Regexes for the full names of the columns to exclude."},
      {"skipped.operations", list, unset,
       "Operations to skip: c, u, d, t or none; default: none in copy mode, otherwise t."},
      {"truncate.handling.mode", string, unset, "Older form of skipped.operations=t or none.", "skip,include"},
      {"skip.messages.without.change", boolean, "false", "Skip updates that change no captured column."},
      {"event.processing.failure.handling.mode", string, "fail",
       "Action for a row that cannot be converted: fail stops the task; other values log and skip the row.",
       "fail,warn,skip,ignore"},
      {"event.converting.failure.handling.mode", string, unset,
       "Action for a value that does not fit its field: fail (always used in copy mode) rejects the "
       "record; warn and skip replace the value and report a data gap in the status.",
       "fail,warn,skip"},
      {"highwater.copy", boolean, unset,
       "Copy mode, for consumers that replicate the tables: if a change produces no events (such as DROP TABLE), send "
       "a truncate event or a new snapshot so that the replicas stay correct; if that is not possible, fail the task. "
       "If false, only report a data gap in the status. Default: true, unless another setting asks for an event "
       "stream, as an outbox or skipped operations do; the status says which."},
      {"highwater.sql.source", string, unset,
       "The SQL source that has created this connector. `highwater apply` and `export` leave such a connector alone."},
      {"highwater.incomplete.tables", list, unset,
       "In copy mode, the task fails if it cannot capture some changes of a table. For the tables that "
       "match these regexes, it continues and reports a data gap in the status instead."},
      {"highwater.snapshot.altered.tables", list, unset,
       "Regexes for the tables to snapshot again when ALTER TABLE may have changed their values; default: all tables "
       "in copy mode."},
      {"highwater.merged.tables", boolean, "false",
       "Set to true if a consumer merges several tables into one. The connector then sends truncate events only for "
       "TRUNCATE statements, and not to clear a table that was dropped or is snapshotted again."},
      {"snapshot.mode", string, "initial", "When to read the existing rows.",
       "initial,initial_only,no_data,always,when_needed,never,schema_only,exported"},
      {"snapshot.include.collection.list", list, unset, "Regexes for the full names of the tables to snapshot."},
      {"snapshot.select.statement.overrides", list, unset, "Tables whose snapshot uses a custom query."},
      {"snapshot.select.statement.overrides.", string, unset, "The snapshot query for the named table."},
      {"signal.enabled.channels", list, "source", "Where signals come from: source, kafka."},
      {"signal.data.collection", list, unset, "The signal table, for the source channel."},
      {"signal.kafka.topic", string, unset, "The signal topic, for the kafka channel; default: PREFIX-signal."},
      {"incremental.snapshot.chunk.size", int32, "1024", "Rows per query of an incremental snapshot.", "", 1},
      {"heartbeat.interval.ms", int32, "0", "Time between heartbeat records; 0 for none."},
      {"heartbeat.action.query", string, unset, "SQL statement to run before each heartbeat."},
      {"topic.heartbeat.prefix", string, "__debezium-heartbeat", "Heartbeat topic prefix; topic.prefix follows it."},
      {"topic.heartbeat.name", string, unset, "Full heartbeat topic name; overrides topic.heartbeat.prefix."},
      {"provide.transaction.metadata", boolean, "false", "Emit BEGIN and END events and transaction metadata."},
      {"topic.transaction", string, "transaction", "Transaction topic name, appended to topic.prefix and a dot."},
  };
}

Keys event_keys() {
  using enum KeyType;
  constexpr std::string_view name_modes = "none,avro,avro_unicode";
  return {
      {"message.key.columns", string, unset, "Custom key columns per table, as in public.a:x,y;public.b:z."},
      {"tombstones.on.delete", boolean, "true", "Write a tombstone after a delete."},
      {"column.mask.with.", list, unset,
       "Regexes for the columns to mask with N asterisks; the full key is column.mask.with.N.chars."},
      {"column.truncate.to.", list, unset,
       "Regexes for the text and binary columns to truncate to length N; the full key is column.truncate.to.N.chars."},
      {"column.propagate.source.type", list, unset, "Regexes for columns whose schema includes the source type."},
      {"datatype.propagate.source.type", list, unset,
       "Regexes for the types (as TABLE.TYPE) whose columns include the source type in their schema."},
      {"decimal.handling.mode", string, "precise", "How decimals are represented.", "precise,double,string"},
      {"time.precision.mode", string, "adaptive", "How date and time values are represented.",
       "adaptive,adaptive_time_microseconds,connect,isostring,microseconds,nanoseconds"},
      {"binary.handling.mode", string, "bytes", "Encoding of binary values.", "bytes,base64,base64-url-safe,hex"},
      {"schema.name.adjustment.mode", string, "none", "Make the names of schemas valid in Avro.", name_modes},
      {"field.name.adjustment.mode", string, "none", "Make the names of fields valid in Avro.", name_modes},
      {"sanitize.field.names", boolean, unset, "Older form of field.name.adjustment.mode=avro."},
  };
}

Keys older_and_refused_keys() {
  return {
      older_key("database.server.name", "topic.prefix"),
      older_key("table.whitelist", "table.include.list"),
      older_key("table.blacklist", "table.exclude.list"),
      older_key("column.whitelist", "column.include.list"),
      older_key("column.blacklist", "column.exclude.list"),
      older_key("heartbeat.topics.prefix", "topic.heartbeat.prefix"),
      refused_key("topic.delimiter", how_to_rename_topics, "."),
      refused_key("topic.selection.strategy", how_to_rename_topics, "topic_per_table"),
      refused_key("transaction.topic", "Use topic.transaction.", "${database.server.name}.transaction"),
      refused_key("snapshot.query.mode", "Use snapshot.select.statement.overrides.", "select_all"),
      refused_key("source.struct.version", "Events have the source block of Debezium 3.2.", "v2"),
      refused_key("transaction.metadata.factory", "Events have the default transaction block.",
                  "io.debezium.pipeline.txmetadata.DefaultTransactionMetadataFactory"),
      refused_key("column.mask.hash.", "Use column.mask.with.N.chars or column.exclude.list."),
      refused_key("converters", "Use the transforms Cast and TimestampConverter."),
      refused_key("post.processors", "Use transforms."),
  };
}

Keys unused_keys() {
  Keys keys;
  add_unused_keys(keys,
                  {"max.batch.size", "max.queue.size", "max.queue.size.in.bytes", "snapshot.fetch.size",
                   "query.fetch.size", "rows.fetch.size"},
                  "The connector limits its batches automatically, by their size in bytes.");
  add_unused_keys(keys, {"poll.interval.ms", "signal.poll.interval.ms", "snapshot.delay.ms", "streaming.delay.ms"},
                  "Reading starts at once, and changes are read as they arrive.");
  add_unused_keys(keys, {"errors.max.retries", "retriable.restart.connector.wait.ms"},
                  "See errors.retry.timeout and errors.retry.delay.max.ms.");
  add_unused_keys(
      keys,
      {"snapshot.mode.configuration.based.", "snapshot.mode.custom.name", "snapshot.custom.class",
       "snapshot.query.mode.custom.name"},
      "It is used only by values of snapshot.mode or snapshot.query.mode that this connector does not support.");
  add_unused_keys(keys, {"signal.kafka.", "signal.consumer."},
                  "Signals are read from the worker's Kafka cluster. To configure that consumer, use settings with the "
                  "prefix 'consumer.override.'.");
  add_unused_keys(keys, {"notification.", "custom.metric.tags", "openlineage."},
                  "To monitor the connector, see its status, offsets and log.");
  add_unused_keys(keys, {"table.ignore.builtin"}, "System tables are never captured.");
  add_unused_keys(
      keys,
      {"extended.headers.enabled", "topic.cache.size", "executor.shutdown.timeout.ms", "guardrail.", "signal.file"},
      "");
  return keys;
}

}  // namespace

Keys with_common_keys(std::initializer_list<Keys> parts) {
  Keys own;
  for (const Keys& part : parts) own.insert(own.end(), part.begin(), part.end());
  for (const Keys& part : {selection_keys(), event_keys(), older_and_refused_keys(), unused_keys()})
    for (const ConfigKey& key : part)
      if (std::ranges::count(own, key.name, &ConfigKey::name) == 0) own.push_back(key);
  // A prefix that is refused or unused must not hide a key that acts.
  Keys keys;
  for (const bool acts : {true, false})
    for (const ConfigKey& key : own)
      if (key.acts() == acts) keys.push_back(key);
  return keys;
}

OtherTopics heartbeat_and_signal_topics(const Config& config) {
  Config copy = config;
  const Options options(copy);
  OtherTopics topics;
  if (!options.heartbeat_topic.empty()) topics.written.push_back(options.heartbeat_topic);
  if (!options.signal_topic.empty()) topics.read.push_back(options.signal_topic);
  return topics;
}

}  // namespace highwater::connect::capture
