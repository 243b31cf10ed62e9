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
      {"topic.prefix", string, required, "Topics are named PREFIX, a dot and the table's full name."},
      {"table.include.list", list, unset, "Patterns of the tables' full names to capture."},
      {"table.exclude.list", list, unset, "Patterns of the tables' full names to leave out."},
      {"column.include.list", list, unset, "Patterns of the columns' full names to capture."},
      {"column.exclude.list", list, unset, "Patterns of the columns' full names to leave out."},
      {"skipped.operations", list, unset,
       "Operations without events: c, u, d, t or none. The default is t, or none with highwater.copy=true."},
      {"truncate.handling.mode", string, unset, "Older form of skipped.operations=t or none.", "skip,include"},
      {"skip.messages.without.change", boolean, "false", "Skip updates that change no captured column."},
      {"event.processing.failure.handling.mode", string, "fail", "The others log and skip a row that has no event.",
       "fail,warn,skip,ignore"},
      {"event.converting.failure.handling.mode", string, unset,
       "With fail, a value that its field cannot hold is a bad record, as it is for a copy. Otherwise it is replaced, "
       "and the table has a gap.",
       "fail,warn,skip"},
      {"highwater.copy", boolean, unset,
       "Consumers keep a copy of the tables. The source makes up for changes without events, and fails where it "
       "cannot. "
       "Otherwise it lists them as gaps. True by default with skipped.operations=none."},
      {"highwater.incomplete.tables", list, unset,
       "Patterns of the tables of a copy that may have gaps instead of failing the task."},
      {"highwater.snapshot.altered.tables", list, unset,
       "Patterns of the tables that are read again when ALTER TABLE may have changed their values. By default, all "
       "tables of a copy."},
      {"highwater.merged.tables", boolean, unset,
       "A consumer applies a truncate event to the rows of several tables, so the source sends only those of "
       "TRUNCATE. False by default for a new connector."},
      {"snapshot.mode", string, "initial", "When to read the existing rows.",
       "initial,initial_only,no_data,always,when_needed,never,schema_only,exported"},
      {"snapshot.include.collection.list", list, unset, "Patterns of the tables' full names that a snapshot reads."},
      {"snapshot.select.statement.overrides", list, unset, "The tables that a snapshot reads with a query."},
      {"snapshot.select.statement.overrides.", string, unset, "The query of each."},
      {"signal.enabled.channels", list, "source", "Where signals come from: source, kafka."},
      {"signal.data.collection", list, unset, "The table of the channel source."},
      {"signal.kafka.topic", string, unset, "The topic of the channel kafka. The default is PREFIX-signal."},
      {"incremental.snapshot.chunk.size", int32, "1024", "Rows per query of an incremental snapshot.", "", 1},
      {"heartbeat.interval.ms", int32, "0", "Time between heartbeat records; 0 for none."},
      {"heartbeat.action.query", string, unset, "Runs before each heartbeat."},
      {"topic.heartbeat.prefix", string, "__debezium-heartbeat", "Heartbeats go to this name, a dot and topic.prefix."},
      {"topic.heartbeat.name", string, unset, "Or to this topic."},
      {"provide.transaction.metadata", boolean, "false", "Number the events of a transaction, and write its bounds."},
      {"topic.transaction", string, "transaction", "The bounds go to topic.prefix, a dot and this name."},
  };
}

Keys event_keys() {
  using enum KeyType;
  constexpr std::string_view name_modes = "none,avro,avro_unicode";
  return {
      {"message.key.columns", string, unset, "Keys other than the primary key, as in public.a:x,y;public.b:z."},
      {"tombstones.on.delete", boolean, "true", "Write a tombstone after a delete."},
      {"column.mask.with.", list, unset, "With N.chars: patterns of the columns that become N asterisks."},
      {"column.truncate.to.", list, unset, "With N.chars: patterns of the text and binary columns to shorten."},
      {"column.propagate.source.type", list, unset, "Patterns of the columns whose schemas name their type."},
      {"datatype.propagate.source.type", list, unset, "The same by the table's full name, a dot and the type."},
      {"decimal.handling.mode", string, "precise", "The type of decimal columns.", "precise,double,string"},
      {"time.precision.mode", string, "adaptive", "The types of times.",
       "adaptive,adaptive_time_microseconds,connect,isostring,microseconds,nanoseconds"},
      {"binary.handling.mode", string, "bytes", "The type of binary columns.", "bytes,base64,base64-url-safe,hex"},
      {"include.unknown.datatypes", boolean, "false", "Write other types as bytes."},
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
                  "Batches are limited in bytes.");
  add_unused_keys(keys, {"poll.interval.ms", "signal.poll.interval.ms", "snapshot.delay.ms", "streaming.delay.ms"},
                  "Reading starts at once, and changes are read as they arrive.");
  add_unused_keys(keys, {"errors.max.retries", "retriable.restart.connector.wait.ms"},
                  "See errors.retry.timeout and errors.retry.delay.max.ms.");
  add_unused_keys(keys,
                  {"snapshot.mode.configuration.based.", "snapshot.mode.custom.name", "snapshot.custom.class",
                   "snapshot.query.mode.custom.name"},
                  "It belongs to a mode that is not in use.");
  add_unused_keys(keys, {"signal.kafka.", "signal.consumer."},
                  "Signals are read from the worker's cluster; see consumer.override.");
  add_unused_keys(keys, {"notification.", "custom.metric.tags", "openlineage."},
                  "See the connector's status, offsets and log.");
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
