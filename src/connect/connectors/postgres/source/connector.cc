// The keys of Debezium's PostgreSQL connector, from release 0.9 to 3.3.
#include "connect/connectors/capture/former_defaults.h"
#include "connect/connectors/capture/keys.h"
#include "connect/connectors/capture/validation.h"
#include "connect/connectors/postgres/source/obstacles.h"
#include "connect/connectors/postgres/source/position.h"
#include "connect/connectors/postgres/source/source.h"
#include "serde/cdc/placeholder.h"

namespace highwater::connect {
namespace {

using Keys = std::vector<ConfigKey>;

Keys server_keys() {
  using enum KeyType;
  return {
      {"database.hostname", string, required, "Database host name."},
      {"database.port", int32, "5432", "Database port.", "", 1, 65535},
      {"database.user", string, required, "A user with the REPLICATION attribute."},
      {"database.password", password, unset, "The user's password."},
      {"database.dbname", string, required, "Database name."},
      {"database.options", string, unset, "Settings of each session, as in -c role=reader."},
      {"database.initial.statements", string, unset, "SQL to run on each new non-replication connection."},
      {"database.sslmode", string, "prefer", "TLS mode.", "disable,allow,prefer,require,verify-ca,verify-full"},
      {"database.sslrootcert", path, unset, "Trusted CA certificates."},
      {"database.sslcert", path, unset, "Client certificate."},
      {"database.sslkey", path, unset, "Client private key."},
      {"database.sslpassword", password, unset, "Password of the client key."},
      {"highwater.silence.timeout.ms", int32, "60000", "Reconnect after this time without a response.", "", 100},
      {"plugin.name", string, "pgoutput", "The output plugin. Only pgoutput is used.",
       "pgoutput,decoderbufs,wal2json,wal2json_rds,wal2json_streaming,wal2json_rds_streaming"},
      {"slot.name", string, "debezium", "The replication slot. Each connector needs its own."},
      {"slot.failover", boolean, "false", "Let PostgreSQL 17 and later copy the slot to standbys."},
      {"slot.drop.on.stop", boolean, "false", "Has no effect: the replication slot is kept when the connector stops."},
      {"publication.name", string, "dbz_publication", "Publication name."},
      {"publication.autocreate.mode", string, unset,
       "What a new publication contains. By default, an existing one is used as it is, and a new one is filtered; "
       "without copy mode, it has all tables if PostgreSQL would still allow their updates.",
       "all_tables,filtered,no_tables,disabled"},
      {"publish.via.partition.root", boolean, "false", "Publish partition changes under the root table."},
      {"replica.identity.autoset.values", string, unset,
       "Replica identities to set, as in public.a:FULL,public.b:INDEX i."},
      {"status.update.interval.ms", int32, "10000", "Time between status updates to the server.", "", 1},
  };
}

Keys capture_keys() {
  using enum KeyType;
  return {
      {"schema.include.list", list, unset, "Regexes for the schemas to capture."},
      {"schema.exclude.list", list, unset, "Regexes for the schemas to exclude."},
      {"topic.naming.strategy", string, "io.debezium.schema.SchemaTopicNamingStrategy",
       "Whether invalid characters in topic names become underscores or Unicode escapes.",
       "io.debezium.schema.SchemaTopicNamingStrategy,io.debezium.schema.SchemaUnicodeTopicNamingStrategy"},
      {"highwater.key.format", string, unset,
       "Key format: 2 is Debezium's, 1 is that of earlier Highwater releases; default: the stored offset's format.",
       "1,2"},
      {"money.fraction.digits", int32, "2", "The scale of money as a decimal.", "", 0, 18},
      {"interval.handling.mode", string, "string",
       "How intervals are represented: as exact ISO 8601 text, or as microseconds with 30.4375 days a month.",
       "numeric,string"},
      {"include.unknown.datatypes", boolean, unset,
       "Emit columns of unknown types as bytes (true), or leave them out (false); default: as text in copy mode, "
       "otherwise false."},
      {"hstore.handling.mode", string, "json", "How hstore is represented.", "json,map"},
      {"highwater.text.types", list, unset, "Regexes for the types to emit as text, as in timetz,_int4."},
      {"unavailable.value.placeholder", string, cdc::default_placeholder,
       "Placeholder that is sent for an unchanged TOAST value."},
  };
}

Keys older_keys() {
  return {
      older_key("schema.whitelist", "schema.include.list"),
      older_key("schema.blacklist", "schema.exclude.list"),
      older_key("slot.drop_on_stop", "slot.drop.on.stop"),
      older_key("toasted.value.placeholder", "unavailable.value.placeholder"),
  };
}

Keys refused_keys() {
  constexpr std::string_view tls = "Use database.sslmode, database.sslrootcert, database.sslcert and database.sslkey.";
  constexpr std::string_view flush =
      "The slot advances to the committed offsets; to retain the WAL for longer, create a second replication slot.";
  Keys keys{
      refused_key("database.ssl", tls, "false"),
      refused_key("database.ssl.mode", tls, "disable,disabled,prefer,preferred"),
      refused_key("database.sslfactory", tls,
                  "org.postgresql.ssl.LibPQFactory,org.postgresql.ssl.NonValidatingFactory"),
      refused_key("database.gssEncMode", tls, "disable,allow,prefer"),
      refused_key("database.channelBinding", tls, "disable,prefer"),
      refused_key("flush.lsn.source", flush, "true"),
      refused_key("lsn.flush.mode", flush, "connector,connector_and_driver"),
      refused_key("offset.mismatch.strategy", "To skip changes, set the connector's offset.",
                  "no_validation,trust_offset"),
      refused_key("sourceinfo.struct.maker", "Events have the source block of Debezium 3.2.",
                  "io.debezium.connector.postgresql.PostgresSourceInfoStructMaker"),
      refused_key("converters", "Use highwater.text.types, or the transforms Cast and TimestampConverter."),
      refused_key("post.processors", "For unchanged TOAST values, set REPLICA IDENTITY FULL."),
      refused_key("message.prefix.include.list", "Logical messages are not read; use an outbox table."),
      refused_key("slot.stream.params", "Choose tables with the publication and table.include.list."),
      refused_key("driver.", "Use the database.* settings instead."),
  };
  add_refused_keys(keys,
                   {"database.sslhostnameverifier", "database.sslpasswordcallback", "database.sslfactoryarg",
                    "database.requireAuth"},
                   tls);
  add_refused_keys(
      keys, {"database.socketFactory", "database.authenticationPluginClassName", "database.connection.factory.class"},
      "Log in with database.password or database.sslcert, if necessary through the cloud provider's proxy.");
  return keys;
}

Keys unused_keys() {
  Keys keys;
  add_unused_keys(keys, {"slot.max.retries", "slot.retry.delay.ms"},
                  "See errors.retry.timeout and errors.retry.delay.max.ms.");
  add_unused_keys(
      keys,
      {"database.tcpKeepAlive", "database.query.timeout.ms", "database.connectTimeout", "database.socketTimeout",
       "connection.validation.timeout.ms", "snapshot.lock.timeout.ms", "lsn.flush.timeout."},
      "See highwater.silence.timeout.ms.");
  add_unused_keys(keys,
                  {"snapshot.max.threads", "snapshot.locking.mode", "snapshot.locking.mode.custom.name",
                   "snapshot.isolation.mode", "snapshot.tables.order.by.row.count"},
                  "A snapshot reads the tables in order of name, in one transaction, and blocks no writes.");
  add_unused_keys(
      keys, {"read.only", "incremental.snapshot.watermarking.strategy", "incremental.snapshot.allow.schema.changes"},
      "Incremental snapshots never write to the database, and always support schema changes.");
  add_unused_keys(keys,
                  {"include.schema.changes", "include.schema.comments", "schema.history.", "database.history",
                   "database.history.", "schema.refresh.mode"},
                  "PostgreSQL describes each table in the stream, so there is no schema history.");
  add_unused_keys(keys,
                  {"database.server.id", "database.include.list", "database.exclude.list", "database.whitelist",
                   "database.blacklist", "database.schema"},
                  "Debezium ignores this setting for PostgreSQL too; see database.dbname and schema.include.list.");
  add_unused_keys(
      keys, {"xmin.fetch.interval.ms"},
      "The connector does not read the slot's xmin. To monitor progress, see the connector's status, offsets and log.");
  add_unused_keys(keys, {"message.prefix.exclude.list"}, "Logical messages are not read.");
  return keys;
}

void validate_change_source(Config& config) { const postgres_source::Options options(config); }

TaskResult<> check_database(Config& config, TaskContext& context) {
  const postgres_source::Options options(config);
  postgres_source::Findings findings;
  TaskResult<> checked = postgres_source::find_obstacles(options, context, findings);
  capture::require_qualified_tables(config, "SCHEMA");
  if (findings.captured) capture::warn_of_unmatched_tables(config, *findings.captured);
  if (!checked) capture::warn_of_failed_login(config, checked.error());
  if (!findings.slot_problem.empty()) config.warn("slot.name", "cannot be used yet: " + findings.slot_problem);
  if (!findings.refusal.empty() && !options.is_copy) config.reject("table.include.list", findings.refusal);
  if (findings.ignores_filter)
    config.warn("publication.autocreate.mode",
                "has no effect, because the publication " + options.publication +
                    " already exists FOR ALL TABLES, and PostgreSQL cannot remove tables from it");
  options.report_obstacles(config, std::move(findings.obstacles), std::move(findings.risks));
  return checked;
}

Result<void> validate_position(const SourceOffset& offset) {
  if (offset.partition["tables_of"].is_string()) return {};
  if (!offset.partition["server"].is_string()) return failure(R"(the partition must be {"server": TOPIC_PREFIX})");
  if (!offset.offset.is_null() && !postgres_source::Position::from_json(offset.offset))
    return failure(R"(the offset must be {"lsn": NUMBER})");
  return {};
}

Properties former_postgres_defaults(const Properties& given) {
  Properties settings = capture::former_defaults(given);
  settings.insert({{"interval.handling.mode", "numeric"}, {"include.unknown.datatypes", "false"}});
  return settings;
}

}  // namespace

void add_postgres_source_connectors(std::vector<ConnectorClass>& classes) {
  classes.push_back(
      {.name = "io.debezium.connector.postgresql.PostgresConnector",
       .task_class = "io.debezium.connector.postgresql.PostgresConnectorTask",
       .keys = capture::with_common_keys({server_keys(), capture_keys(), older_keys(), refused_keys(), unused_keys()}),
       .validate = validate_change_source,
       .max_tasks = 1,
       .start_source = postgres_source::start_source,
       .supports_exactly_once = true,
       .defines_transactions = true,
       .validate_offset = validate_position,
       .other_topics = capture::heartbeat_and_signal_topics,
       .check_server = check_database,
       .former_defaults = former_postgres_defaults});
}

}  // namespace highwater::connect
