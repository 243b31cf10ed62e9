// The keys of Debezium's MySQL and MariaDB connectors, from release 0.9 to 3.3.
#include "common/foundation/base/try.h"
#include "connect/connectors/capture/former_defaults.h"
#include "connect/connectors/capture/keys.h"
#include "connect/connectors/mysql/source/obstacles.h"
#include "connect/connectors/mysql/source/options.h"
#include "connect/connectors/mysql/source/position.h"
#include "connect/connectors/mysql/source/source.h"

namespace highwater::connect {
namespace {

using Keys = std::vector<ConfigKey>;

Keys server_keys(const char* default_tls) {
  using enum KeyType;
  return {
      {"database.hostname", string, required, "Database host name."},
      {"database.port", int32, "3306", "Database port.", "", 1, 65535},
      {"database.user", string, required, "A user with SELECT, REPLICATION SLAVE and REPLICATION CLIENT."},
      {"database.password", password, unset, "The user's password."},
      {"database.server.id", int64, unset, "Replica server id; must be unique per connector.", "", 1, UINT32_MAX},
      {"database.initial.statements", string, unset, "SQL to run on each new non-binlog connection."},
      {"database.ssl.mode", string, default_tls, "TLS mode.",
       "disabled,preferred,required,verify_ca,verify_identity,disable,trust,verify-ca,verify-full"},
      {"database.ssl.truststore", path, unset, "Trusted CA certificates, as JKS, PKCS #12 or PEM."},
      {"database.ssl.truststore.password", password, unset, "Trust store password."},
      {"database.ssl.keystore", path, unset, "Client certificate and key, as JKS, PKCS #12 or PEM."},
      {"database.ssl.keystore.password", password, unset, "Key store password."},
      {"connect.timeout.ms", int32, "30000", "Connection timeout.", "", 1},
      {"highwater.silence.timeout.ms", int32, "60000", "Reconnect after this time without a response.", "", 100},
  };
}

Keys capture_keys() {
  using enum KeyType;
  return {
      {"database.include.list", list, unset, "Regexes for the databases to capture."},
      {"database.exclude.list", list, unset, "Regexes for the databases to exclude."},
      {"topic.naming.strategy", string, "io.debezium.schema.DefaultTopicNamingStrategy",
       "Whether invalid characters in topic names become underscores or Unicode escapes.",
       "io.debezium.schema.DefaultTopicNamingStrategy,io.debezium.schema.DefaultUnicodeTopicNamingStrategy"},
      {"snapshot.mode", string, "initial", "When to read the existing rows.",
       "initial,initial_only,no_data,always,when_needed,never,recovery,schema_only,schema_only_recovery"},
      {"snapshot.locking.mode", string, "minimal", "How long a snapshot blocks writes.",
       "minimal,extended,none,minimal_percona,minimal_percona_no_table_locks"},
      {"snapshot.lock.timeout.ms", int32, "10000", "Snapshot lock timeout."},
      {"read.only", boolean, "false", "Incremental snapshots write nothing to the database."},
      {"incremental.snapshot.watermarking.strategy", string, "insert_insert",
       "How incremental snapshots mark a chunk in the signal table.", "insert_insert,insert_delete"},
      {"schema.history.internal", string, "io.debezium.storage.kafka.history.KafkaSchemaHistory",
       "The schema history is always kept in Kafka."},
      {"schema.history.internal.kafka.topic", string, unset, "Schema history topic; default: PREFIX-schema-history."},
      {"schema.history.internal.store.only.captured.tables.ddl", boolean, "false",
       "Keep only the definitions of captured tables."},
      {"schema.history.internal.store.only.captured.databases.ddl", boolean, "false",
       "Keep only the definitions of captured databases."},
      {"schema.history.internal.skip.unparseable.ddl", boolean, "false", "Skip DDL that cannot be parsed."},
      {"include.schema.changes", boolean, "true",
       "Write schema changes to the topic whose name is the value of topic.prefix."},
      {"include.schema.comments", boolean, unset, "Include the comments of tables and columns."},
      {"include.query", boolean, "false", "Include the statement of a change, if the server logs it."},
      {"time.precision.mode", string, "adaptive_time_microseconds", "How date and time values are represented.",
       "adaptive_time_microseconds,connect,isostring,microseconds,nanoseconds"},
      {"bigint.unsigned.handling.mode", string, "long", "How BIGINT UNSIGNED is represented.", "long,precise"},
      {"highwater.literal.label.columns", list, unset,
       "Regexes for the ENUM and SET columns whose allowed values contain a literal '?'. MySQL also shows '?' for "
       "characters that it cannot display in a table definition, so for other columns the connector looks up the real "
       "value."},
      {"enable.time.adjuster", boolean, "false",
       "Send the years 1 to 99 as 1970 to 2069, as Debezium does by default."},
      {"driver.zeroDateTimeBehavior", string, unset,
       "The date 0000-00-00 is sent as null, or as the epoch in a NOT NULL column. That is a data gap, unless this is "
       "CONVERT_TO_NULL.",
       "CONVERT_TO_NULL,convertToNull,EXCEPTION,ROUND"},
      {"converters", string, unset, "With `boolean`, TINYINT(1) becomes a boolean."},
      {"boolean.type", string, unset, "The class TinyIntOneToBooleanConverter."},
      {"boolean.selector", list, unset, "Regexes for the columns to convert to boolean; default: all."},
      {"boolean.length.checker", boolean, "true",
       "If false, a TINYINT of any length is converted to boolean, not only TINYINT(1)."},
  };
}

Keys older_keys() {
  return {
      older_key("database.whitelist", "database.include.list"),
      older_key("database.blacklist", "database.exclude.list"),
      older_key("database.history", "schema.history.internal"),
      older_key("database.history.kafka.topic", "schema.history.internal.kafka.topic"),
      older_key("database.history.skip.unparseable.ddl", "schema.history.internal.skip.unparseable.ddl"),
      older_key("database.history.store.only.captured.tables.ddl",
                "schema.history.internal.store.only.captured.tables.ddl"),
      older_key("database.history.store.only.monitored.tables.ddl",
                "schema.history.internal.store.only.captured.tables.ddl"),
  };
}

Keys refused_keys() {
  constexpr std::string_view tls = "Use database.ssl.mode, database.ssl.truststore and database.ssl.keystore.";
  Keys keys{
      refused_key("database.useSSL", tls, "false"),
      refused_key("database.requireSSL", tls, "false"),
      refused_key("database.verifyServerCertificate", tls, "false"),
      refused_key("database.sslMode", tls, "disabled,preferred"),
      refused_key("database.sslmode", tls, "disable,disabled,prefer,preferred"),
      refused_key("database.protocol", "The connector connects to a single server, given by database.hostname.",
                  "jdbc:mysql,jdbc:mariadb"),
      refused_key("sourceinfo.struct.maker", "Events have the source block of Debezium 3.2.",
                  "io.debezium.connector.mysql.MySqlSourceInfoStructMaker,"
                  "io.debezium.connector.mariadb.MariaDbSourceInfoStructMaker"),
      refused_key("table.ignore.builtin", "System tables are never captured.", "true"),
      refused_key("driver.useSSL", tls, "false"),
  };
  add_refused_keys(
      keys, {"gtid.source.includes", "gtid.source.excludes"},
      "Changes from all GTID sources are captured; to exclude some, filter the events by their field source.gtid.");
  add_refused_keys(
      keys,
      {"database.trustCertificateKeyStoreUrl", "database.clientCertificateKeyStoreUrl", "database.serverSslCert",
       "database.serverRSAPublicKeyFile", "database.tlsVersions", "database.enabledTLSProtocols"},
      tls);
  add_refused_keys(
      keys, {"database.socketFactory", "database.authenticationPlugins"},
      "Log in with database.password or database.ssl.keystore, if necessary through the cloud provider's proxy.");
  keys.push_back(refused_key("driver.", "Use the database.* settings instead."));
  return keys;
}

Keys unused_keys() {
  Keys keys;
  add_unused_keys(
      keys, {"schema.history.internal.", "database.history."},
      "The schema history is kept in the connector's cluster; see producer.override and consumer.override.");
  add_unused_keys(
      keys,
      {"connect.keep.alive", "connect.keep.alive.interval.ms", "database.query.timeout.ms", "database.connectTimeout",
       "database.socketTimeout", "driver.connectTimeout", "driver.socketTimeout", "driver.autoReconnect",
       "driver.tcpKeepAlive", "connection.validation.timeout.ms", "use.nongraceful.disconnect"},
      "See connect.timeout.ms and highwater.silence.timeout.ms.");
  add_unused_keys(keys,
                  {"snapshot.max.threads", "snapshot.locking.mode.custom.name", "snapshot.tables.order.by.row.count",
                   "min.row.count.to.stream.results"},
                  "A snapshot streams the tables in order of name, in one transaction.");
  add_unused_keys(keys, {"snapshot.new.tables"}, "Read a newly captured table with an incremental snapshot.");
  add_unused_keys(keys, {"incremental.snapshot.allow.schema.changes"},
                  "Schema changes are always supported during an incremental snapshot.");
  add_unused_keys(keys, {"binlog.buffer.size"},
                  "The connector never emits changes that were rolled back, so it needs no look-ahead buffer.");
  add_unused_keys(keys, {"event.deserialization.failure.handling.mode", "inconsistent.schema.handling.mode"},
                  "Rows of a captured table that cannot be read always fail the task.");
  add_unused_keys(
      keys,
      {"database.connectionTimeZone", "database.serverTimezone", "driver.connectionTimeZone", "driver.serverTimezone"},
      "TIMESTAMP is always read in UTC.");
  add_unused_keys(keys, {"driver.characterEncoding", "driver.useUnicode", "driver.tinyInt1isBit"},
                  "Values are decoded according to their column definitions.");
  add_unused_keys(keys, {"database.allowPublicKeyRetrieval", "driver.allowPublicKeyRetrieval"},
                  "Set database.ssl.mode to verify the server.");
  add_unused_keys(keys, {"database.dbname", "schema.include.list", "schema.exclude.list", "schema.whitelist"},
                  "Debezium ignores this setting for MySQL too; see database.include.list.");
  add_unused_keys(keys, {"include.unknown.datatypes"}, "Columns of all MySQL data types are always captured.");
  add_unused_keys(keys,
                  {"database.jdbc.driver", "database.server.id.offset", "connector.adapter",
                   "gtid.source.filter.dml.events", "gtid.new.channel.position", "unavailable.value.placeholder"},
                  "");
  return keys;
}

Keys binlog_source_keys(const char* default_tls) {
  // The refused prefix driver. follows the unused keys that begin with it.
  return capture::with_common_keys(
      {server_keys(default_tls), capture_keys(), older_keys(), unused_keys(), refused_keys()});
}

void validate_binlog_source(Config& config) { const mysql_source::Options options(config, ""); }

Result<void> validate_binlog_offset(const SourceOffset& offset) {
  if (!offset.partition["server"].is_string()) return failure(R"(the partition must be {"server": TOPIC_PREFIX})");
  if (!offset.offset.is_null()) HW_TRY(mysql_source::Offset::from_json(offset.offset));
  return {};
}

OtherTopics binlog_source_topics(const Config& config) {
  Config copy = config;
  const mysql_source::Options options(copy, "");
  OtherTopics topics = capture::heartbeat_and_signal_topics(config);
  if (options.writes_schema_changes) topics.written.push_back(options.prefix);
  topics.state.push_back(options.history_topic);
  return topics;
}

Properties former_mysql_defaults(const Properties& given) {
  Properties settings = capture::former_defaults(given);
  settings["enable.time.adjuster"] = "true";
  return settings;
}

}  // namespace

void add_mysql_source_connectors(std::vector<ConnectorClass>& classes) {
  ConnectorClass type{
      .name = "io.debezium.connector.mysql.MySqlConnector",
      .task_class = "io.debezium.connector.mysql.MySqlConnectorTask",
      .keys = binlog_source_keys("preferred"),
      .validate = validate_binlog_source,
      .max_tasks = 1,
      .start_source = [](const Config& config,
                         SourceContext& context) { return mysql_source::start_source(config, context, "mysql"); },
      .supports_exactly_once = true,
      .defines_transactions = true,
      .validate_offset = validate_binlog_offset,
      .other_topics = binlog_source_topics,
      .check_server = mysql_source::check_server,
      .former_defaults = former_mysql_defaults};
  classes.push_back(type);
  type.name = "io.debezium.connector.mariadb.MariaDbConnector";
  type.task_class = "io.debezium.connector.mariadb.MariaDbConnectorTask";
  type.keys = binlog_source_keys("disable");
  type.start_source = [](const Config& config, SourceContext& context) {
    return mysql_source::start_source(config, context, "mariadb");
  };
  classes.push_back(std::move(type));
}

}  // namespace highwater::connect
