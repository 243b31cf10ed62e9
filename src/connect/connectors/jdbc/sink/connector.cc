// The keys of Confluent's and Debezium's JDBC sinks.
#include "connect/api/table_sink.h"
#include "connect/connectors/jdbc/sink/options.h"
#include "connect/connectors/jdbc/sink/sink.h"
#include "connect/connectors/table_copy/settings.h"
#include "serde/cdc/placeholder.h"

namespace highwater::connect {
namespace {

std::vector<ConfigKey> with_table_sink_keys(std::vector<ConfigKey> keys) {
  using enum KeyType;
  keys.insert(
      keys.begin(),
      {
          {"insert.mode", string, unset,
           "How records are written; default: insert. An explicit insert declares a history, which no gap stops.",
           "insert,upsert,update"},
          {"delete.enabled", boolean, unset,
           "A delete event or a tombstone deletes its row. Default: true if the sink replaces rows by key."},
          {"truncate.enabled", boolean, unset,
           "A truncate event deletes the rows of its source table. Default: true if the sink replaces rows by key and "
           "deletes them."},
          {"batch.size", int32, "3000", "Maximum records per transaction."},
          {"unavailable.value.placeholder", string, cdc::default_placeholder,
           "Placeholder for an unchanged PostgreSQL TOAST value; the column keeps its current value."},
          {"highwater.missing.row.timeout.ms", int32, "30000",
           "How long to retry a record that fails because the target database lacks a row that the record "
           "needs, or has a conflicting row. The time starts when the source connector has caught up."},
          {"highwater.allow.rounding", boolean, unset, "Round a value to the precision of its column."},
      });
  table_copy::add_copy_keys(keys);
  return keys;
}

std::vector<ConfigKey> confluent_jdbc_keys() {
  using enum KeyType;
  auto keys = with_table_sink_keys({
      {"table.name.format", string, "${topic}", "Target table: TABLE or SCHEMA.TABLE."},
      {"pk.mode", string, "none", "Source of the primary key.", "none,kafka,record_key,record_value"},
      {"pk.fields", list, unset, "The fields of the primary key; default: all."},
      {"fields.whitelist", list, unset, "The fields of the value to write; default: all."},
      {"auto.create", boolean, "false", "Create missing tables."},
      {"auto.evolve", boolean, "false", "Add, widen and drop columns as the records' schema changes."},
      {"replace.null.with.default", boolean, "false", "Write the default of a field's schema in place of null."},
      refused_key("timestamp.fields.list",
                  "Use the transform TimestampConverter, or Debezium's JDBC sink connector class."),
      {"timestamp.precision.mode", unused, unset,
       "It is used only together with timestamp.fields.list, which is not supported."},
      {"date.timezone", unused, unset, "Dates are always written without a time zone conversion."},
      {"table.types", unused, unset, "The sink writes to tables and views of any type."},
      {"mssql.use.merge.holdlock", unused, unset, "This setting applies only to SQL Server."},
      {"trim.sensitive.log", boolean, "false", "Omit server messages, which may contain row data, from errors."},
      {"max.retries", unused, unset, "Use errors.retry.timeout."},
      {"retry.backoff.ms", unused, unset, "Use errors.retry.delay.max.ms."},
  });
  jdbc::add_confluent_address_keys(keys);
  return keys;
}

std::vector<ConfigKey> debezium_jdbc_keys() {
  using enum KeyType;
  auto keys = with_table_sink_keys({
      {"connection.username", string, unset, "The database user."},
      {"collection.name.format", string, "${topic}",
       "Target table, as TABLE or SCHEMA.TABLE; may contain ${topic} and ${source.FIELD}."},
      older_key("table.name.format", "collection.name.format"),
      {"primary.key.mode", string, "none", "Source of the primary key.",
       "none,kafka,record_key,record_value,record_header"},
      {"primary.key.fields", list, unset, "The fields of the primary key; default: all."},
      {"field.include.list", list, unset, "The fields to write, each as FIELD or TOPIC:FIELD; default: all."},
      {"field.exclude.list", list, unset, "The fields to exclude, each as FIELD or TOPIC:FIELD."},
      {"schema.evolution", string, "none", "With 'basic', the sink creates tables, and adds, widens and drops columns.",
       "none,basic"},
      {"quote.identifiers", boolean, "false",
       "Whether to quote identifiers; if false, names are lowercased in PostgreSQL."},
      {"use.time.zone", string, "UTC", "Time zone for writing a ZonedTimestamp to a MySQL DATETIME."},
      older_key("database.time_zone", "use.time.zone"),
      refused_key("collection.naming.strategy", "Use collection.name.format or the transform RegexRouter.",
                  "io.debezium.sink.naming.DefaultCollectionNamingStrategy,"
                  "io.debezium.connector.jdbc.naming.DefaultTableNamingStrategy"),
      older_key("table.naming.strategy", "collection.naming.strategy"),
      refused_key("column.naming.strategy", "Use the transform ReplaceField.",
                  "io.debezium.connector.jdbc.naming.DefaultColumnNamingStrategy"),
      refused_key("collection.table.format", "Use ${source.table} in collection.name.format.", "${table}"),
      refused_key("cloud.events.schema.name.pattern", "Send Debezium's events without the CloudEvents converter."),
      refused_key("hibernate.default_schema", "Name the schema in collection.name.format."),
      refused_key("hibernate.connection.", "Put the parameter into connection.url."),
      {"hibernate.", unused, unset, "The sink writes its own SQL."},
      {"use.reduction.buffer", unused, unset, "Every change is applied, in order."},
      {"flush.retry.delay.ms", unused, unset, "Use errors.retry.delay.max.ms."},
  });
  jdbc::add_address_keys(keys);
  add_unused_keys(keys, {"connection.pool.", "connection.provider"},
                  "There is no connection pool; each task uses one database connection.");
  add_unused_keys(keys, {"flush.max.retries", "connection.restart.on.errors"}, "Use errors.retry.timeout.");
  add_unused_keys(keys, {"dialect.", "openlineage.integration."}, "");
  return keys;
}

void validate_table_sink(Config& config) { jdbc_sink::read_options(config); }

OffsetUse table_offset_use(const Config& config) {
  Config validated = config;
  const jdbc_sink::Options options = jdbc_sink::read_options(validated);
  // Only change events tell that the record's key, which chooses the partition, is the row's.
  const bool is_keyed = options.is_debezium || options.key_mode == jdbc_sink::KeyMode::record_key;
  if (options.replaces_rows() && options.deletes && is_keyed) return {.purpose = order_of_upserts, .orders_keys = true};
  return {.purpose = options.key_mode == jdbc_sink::KeyMode::kafka ? "primary keys" : ""};
}

}  // namespace

void add_jdbc_sink_connectors(std::vector<ConnectorClass>& classes) {
  classes.push_back({.name = "io.confluent.connect.jdbc.JdbcSinkConnector",
                     .task_class = "io.confluent.connect.jdbc.sink.JdbcSinkTask",
                     .keys = confluent_jdbc_keys(),
                     .validate = validate_table_sink,
                     .start_sink = jdbc_sink::start_sink,
                     .offset_use = table_offset_use,
                     .former_defaults = table_copy::former_defaults,
                     .keeps_microseconds = true});
  classes.push_back({.name = "io.debezium.connector.jdbc.JdbcSinkConnector",
                     .task_class = "io.debezium.connector.jdbc.JdbcSinkConnectorTask",
                     .keys = debezium_jdbc_keys(),
                     .validate = validate_table_sink,
                     .start_sink = jdbc_sink::start_sink,
                     .offset_use = table_offset_use,
                     .former_defaults = table_copy::former_defaults,
                     .keeps_microseconds = true});
}

}  // namespace highwater::connect
