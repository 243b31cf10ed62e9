#include "connect/connectors/mysql/source/options.h"

#include <algorithm>
#include <utility>

#include "common/foundation/crypto/crc32c.h"

namespace highwater::connect::mysql_source {
namespace {

mysql::Settings read_connection(Config& config) {
  mysql::Settings settings{
      .host = config.text("database.hostname"),
      .port = static_cast<std::uint16_t>(config.integer("database.port")),
      .user = config.text("database.user"),
      .password = config.text("database.password"),
      .tls = mysql::tls_mode_named(config.text("database.ssl.mode")).value_or(mysql::TlsMode::required),
      .connect_timeout = Milliseconds(config.integer("connect.timeout.ms")),
      .silence_limit = Milliseconds(config.integer("highwater.silence.timeout.ms"))};
  settings.connect_timeout = std::min(settings.connect_timeout, settings.silence_limit);
  if (settings.host.find_first_of(std::string_view("/@, \0", 5)) != std::string::npos)
    config.reject("database.hostname", "must be one host name or IP address");
  if (settings.tls < mysql::TlsMode::verify_ca && !config.text("database.ssl.truststore").empty())
    config.warn("database.ssl.truststore", "has no effect unless database.ssl.mode verifies the certificate");
  return settings;
}

// Two semicolons stand for one within a statement.
std::vector<std::string> split_statements(std::string_view text) {
  std::vector<std::string> statements(1);
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == ';' && !text.substr(i).starts_with(";;")) {
      statements.emplace_back();
      continue;
    }
    statements.back() += text[i];
    if (text[i] == ';') ++i;
  }
  std::erase_if(statements, [](const std::string& statement) { return trim(statement).empty(); });
  return statements;
}

std::uint32_t checksum_of(const Config& config, std::initializer_list<std::string_view> keys) {
  std::string text;
  for (const std::string_view key : keys) text += config.text(key) + '\n';
  return crypto::crc32c(as_bytes(text));
}

// The default is high, to avoid the numbers that people give their servers.
std::uint32_t read_server_id(const Config& config) {
  if (config.has("database.server.id")) return static_cast<std::uint32_t>(config.integer("database.server.id"));
  return checksum_of(config, {"topic.prefix", "database.include.list", "table.include.list"}) | 1U << 30U;
}

std::string unquoted(const std::string& table) { return replace_all(replace_all(table, "`", ""), "\"", ""); }

Locking read_locking(const std::string& mode) {
  if (mode == "none") return Locking::none;
  if (mode == "extended") return Locking::extended;
  return mode.ends_with("no_table_locks") ? Locking::minimal_without_table_locks : Locking::minimal;
}

std::string read_history_topic(Config& config) {
  const std::string key = "schema.history.internal.kafka.topic";
  const std::string& prefix = config.text("topic.prefix");
  const std::string topic = config.text(key).empty() ? prefix + "-schema-history" : config.text(key);
  if (capture::topic_name(topic) != topic && !config.text(key).empty())
    config.reject(key, "may contain only letters, digits, dots, hyphens and underscores");
  if (topic == prefix && config.flag("include.schema.changes"))
    config.reject(key, "must differ from topic.prefix, which is the topic of the schema changes");
  if (!config.text("schema.history.internal").contains("Kafka"))
    config.warn("schema.history.internal", "has no effect. The schema history is kept in the topic " + topic);
  return topic;
}

mysql_types::TypeOptions::Booleans read_booleans(Config& config) {
  using enum mysql_types::TypeOptions::Booleans;
  const std::string& converters = config.text("converters");
  if (converters.empty()) {
    for (const char* key : {"boolean.type", "boolean.selector"})
      if (config.has(key)) config.warn(key, "has no effect without converters=boolean");
    return none;
  }
  if (converters != "boolean" || !config.text("boolean.type").ends_with(".TinyIntOneToBooleanConverter"))
    config.reject("converters",
                  "only TinyIntOneToBooleanConverter is supported, under the name boolean; otherwise use the "
                  "transforms Cast and TimestampConverter");
  return config.flag("boolean.length.checker") ? tinyint_1 : every_tinyint;
}

}  // namespace

Options::Options(Config& config, std::string_view connector)
    : capture::Options(config),
      connector_name(connector),
      connection(read_connection(config)),
      initial_statements(split_statements(config.text("database.initial.statements"))),
      server_id(read_server_id(config)),
      databases(config, "database"),
      filter_checksum(checksum_of(config, {"database.include.list", "database.exclude.list", "table.include.list",
                                           "table.exclude.list", "signal.enabled.channels", "signal.data.collection"})),
      reads_whole_binlog(config.text("snapshot.mode") == "never"),
      locking(read_locking(config.text("snapshot.locking.mode"))),
      lock_timeout(config.integer("snapshot.lock.timeout.ms")),
      is_read_only(config.flag("read.only")),
      deletes_watermarks(config.text("incremental.snapshot.watermarking.strategy") == "insert_delete"),
      history_topic(read_history_topic(config)),
      stores_only_captured_tables(config.flag("schema.history.internal.store.only.captured.tables.ddl")),
      stores_only_captured_databases(config.flag("schema.history.internal.store.only.captured.databases.ddl")),
      skips_unreadable_ddl(config.flag("schema.history.internal.skip.unparseable.ddl")),
      writes_schema_changes(config.flag("include.schema.changes")),
      includes_query(config.flag("include.query")),
      accepts_zero_dates(config.text("driver.zeroDateTimeBehavior") == "CONVERT_TO_NULL" ||
                         config.text("driver.zeroDateTimeBehavior") == "convertToNull"),
      types{.modes = type_modes,
            .times = capture::read_times(config),
            .has_precise_unsigned_bigint = config.text("bigint.unsigned.handling.mode") == "precise",
            .adjusts_years = config.flag("enable.time.adjuster"),
            // Debezium's MariaDB connector includes them whenever it writes schema changes.
            .includes_comments = config.has("include.schema.comments")
                                     ? config.flag("include.schema.comments")
                                     : connector == "mariadb" && writes_schema_changes,
            .takes_unknown_charsets = substitutes_values,
            .booleans = read_booleans(config)},
      boolean_columns(config, "boolean.selector"),
      literal_label_columns(config, "highwater.literal.label.columns") {
  if (includes_query && hides_columns())
    config.warn("include.query", "has no effect, because statements would show the masked or excluded columns");
  if (snapshot_mode == "schema_only_recovery") snapshot_mode = "recovery";
  for (auto& [table, query] : std::exchange(snapshot_queries, {})) snapshot_queries[unquoted(table)] = std::move(query);
  for (std::string& table : signal_tables) table = unquoted(table);
}

bool Options::captures_database(const std::string& database) const {
  return !is_system_database(database) && databases.admits(database);
}

bool Options::captures(const TableId& table) const {
  return captures_database(table.database) && tables.admits(table.to_string());
}

bool Options::is_signal_table(const TableId& table) const {
  return std::ranges::count(signal_tables, table.to_string()) > 0;
}

bool Options::stores_database(const std::string& database) const {
  return stores_all() ? !is_system_database(database) : captures_database(database);
}

bool Options::stores(const TableId& table) const {
  return reads(table) || (!stores_only_captured_tables && stores_database(table.database));
}

std::int64_t Options::history_filter() const {
  return stores_all() ? 1 : ((filter_checksum + 1) * 2) + (stores_only_captured_tables ? 1 : 0);
}

bool is_system_database(std::string_view database) {
  return database == "mysql" || database == "sys" || database == "performance_schema" ||
         database == "information_schema";
}

}  // namespace highwater::connect::mysql_source
