// The keys of Confluent's and Debezium's JDBC sinks.
#include "services/connectors/postgres_sink/options.h"
#include "services/connectors/postgres_sink/sink.h"

namespace highwater::connect {
namespace {

std::vector<ConfigKey> with_table_sink_keys(std::vector<ConfigKey> keys) {
  using enum KeyType;
  keys.insert(keys.begin(),
              {
                  {"connection.url", string, required, "jdbc:postgresql://HOST:PORT/DATABASE"},
                  {"connection.password", password, unset, "The user's password."},
                  {"insert.mode", string, "insert", "The statement for a record.", "insert,upsert,update"},
                  {"delete.enabled", boolean, "false", "A tombstone deletes the row with its key."},
                  {"table.name.format", string, "${topic}", "TABLE or SCHEMA.TABLE."},
                  {"batch.size", int32, "3000", "Most records in a transaction.", "", 1},
              });
  return keys;
}

std::vector<ConfigKey> confluent_jdbc_keys() {
  using enum KeyType;
  return with_table_sink_keys({
      {"connection.user", string, unset, "The database user."},
      {"pk.mode", string, "none", "Where the primary key comes from.", "none,kafka,record_key,record_value"},
      {"pk.fields", list, unset, "The fields of the primary key; by default all."},
      {"fields.whitelist", list, unset, "The fields of the value to write; by default all."},
      {"auto.create", boolean, "false", "Create missing tables."},
      {"auto.evolve", boolean, "false", "Add missing columns."},
      {"quote.sql.identifiers", string, "always", "With never, names are written in lower case.", "always,never"},
      {"db.timezone", string, "UTC", "The zone of timestamp columns without one."},
      {"dialect.name", string, unset, "Only PostgreSQL is supported.", "PostgreSqlDatabaseDialect"},
      {"table.types", unused, unset, "Any table or view is written."},
      {"max.retries", unused, unset, "errors.retry.timeout decides."},
      {"connection.attempts", unused, unset, "errors.retry.timeout decides."},
      {"retry.backoff.ms", unused, unset, "errors.retry.delay.max.ms decides."},
      {"connection.backoff.ms", unused, unset, "errors.retry.delay.max.ms decides."},
  });
}

std::vector<ConfigKey> debezium_jdbc_keys() {
  using enum KeyType;
  return with_table_sink_keys({
      {"connection.username", string, unset, "The database user."},
      {"primary.key.mode", string, "none", "Where the primary key comes from.", "none,kafka,record_key,record_value"},
      {"primary.key.fields", list, unset, "The fields of the primary key; by default all."},
      {"field.include.list", list, unset, "The fields of the value to write; by default all."},
      {"collection.name.format", string, unset, "Another name of table.name.format."},
      {"schema.evolution", string, "none", "With basic, create tables and add columns.", "none,basic"},
      {"quote.identifiers", boolean, "false", "With false, names are written in lower case."},
      {"use.time.zone", string, "UTC", "The zone of timestamp columns without one."},
      {"connection.pool.", unused, unset, "A task has one connection."},
      {"flush.max.retries", unused, unset, "errors.retry.timeout decides."},
      {"flush.retry.delay.ms", unused, unset, "errors.retry.delay.max.ms decides."},
  });
}

void validate_table_sink(Config& config) { postgres_sink::read_options(config); }

OffsetUse table_offset_use(const Config& config) {
  Config validated = config;
  return {.purpose =
              postgres_sink::read_options(validated).key_mode == postgres_sink::KeyMode::kafka ? "primary keys" : ""};
}

}  // namespace

void add_postgres_sink_connectors(std::vector<ConnectorClass>& classes) {
  classes.push_back({.name = "io.confluent.connect.jdbc.JdbcSinkConnector",
                     .task_class = "io.confluent.connect.jdbc.sink.JdbcSinkTask",
                     .keys = confluent_jdbc_keys(),
                     .validate = validate_table_sink,
                     .start_sink = postgres_sink::start_sink,
                     .offset_use = table_offset_use});
  classes.push_back({.name = "io.debezium.connector.jdbc.JdbcSinkConnector",
                     .task_class = "io.debezium.connector.jdbc.JdbcSinkConnectorTask",
                     .keys = debezium_jdbc_keys(),
                     .validate = validate_table_sink,
                     .start_sink = postgres_sink::start_sink,
                     .offset_use = table_offset_use});
}

}  // namespace highwater::connect
