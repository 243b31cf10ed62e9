#include "services/connectors/postgres_source/options.h"

#include <algorithm>
#include <cctype>
#include <ranges>

#include "foundation/base/try.h"
#include "foundation/base/whole_number.h"
#include "http/message.h"

namespace highwater::connect::postgres_source {
namespace {

constexpr std::size_t max_mask_length = 1 << 20;

std::vector<TableRule> read_table_rules(Config& config, const std::string& key, char separator) {
  std::vector<TableRule> rules;
  for (const auto part : std::views::split(config.text(key), separator)) {
    const std::string_view item = trim(std::string_view(part));
    if (item.empty()) continue;
    const std::size_t colon = item.rfind(':');
    TableRule& rule = rules.emplace_back();
    if (colon != std::string_view::npos) rule.value = trim(item.substr(colon + 1));
    if (rule.value.empty()) config.reject(key, "each item needs SCHEMA.TABLE, a colon and a value");
    if (const auto added = rule.tables.add(trim(item.substr(0, colon))); !added) config.reject(key, added.error().text);
  }
  return rules;
}

std::vector<TableRule> read_key_columns(Config& config) {
  const std::string key = "message.key.columns";
  std::vector<TableRule> rules = read_table_rules(config, key, ';');
  for (const TableRule& rule : rules)
    for (const std::string_view column : http::split_list(rule.value))
      if (const auto added = Patterns().add(column); !added) config.reject(key, added.error().text);
  return rules;
}

std::vector<TableRule> read_replica_identities(Config& config) {
  const std::string key = "replica.identity.autoset.values";
  std::vector<TableRule> rules = read_table_rules(config, key, ',');
  for (TableRule& rule : rules) {
    std::string& value = rule.value;
    for (std::size_t i = 0; i < value.size() && value[i] != ' '; ++i)
      value[i] = static_cast<char>(std::toupper(static_cast<unsigned char>(value[i])));
    if (value != "DEFAULT" && value != "FULL" && value != "NOTHING" && !value.starts_with("INDEX "))
      config.reject(key, "an identity is DEFAULT, FULL, NOTHING or INDEX NAME");
  }
  return rules;
}

// The keys PREFIX N .chars, shortest length first.
std::vector<LengthRule> read_length_rules(Config& config, std::string_view prefix) {
  constexpr std::string_view suffix = ".chars";
  std::vector<LengthRule> rules;
  for (const auto& [key, value] : config.values()) {
    if (!key.starts_with(prefix)) continue;
    const std::string_view rest = std::string_view(key).substr(prefix.size());
    const auto length = whole_number<std::size_t>(rest.substr(0, rest.size() - suffix.size()));
    if (length && *length <= max_mask_length && rest.ends_with(suffix)) {
      rules.push_back({Patterns(config, key), *length});
    } else {
      config.reject(key, "the key must end with a length of up to 1048576 and .chars");
    }
  }
  std::ranges::sort(rules, {}, &LengthRule::length);
  return rules;
}

std::map<std::string, std::string> read_snapshot_queries(Config& config) {
  const std::string key = "snapshot.select.statement.overrides";
  std::map<std::string, std::string> queries;
  for (const std::string& table : config.list(key)) {
    const std::string name = replace_all(table, "\"", "");
    const std::string& query = config.text(key + "." + (config.has(key + "." + table) ? table : name));
    if (query.empty()) config.reject(key, "there is no statement in " + key + "." + table);
    queries[name] = query.substr(0, query.find_last_not_of("; \t\r\n") + 1);
  }
  for (const auto& [name, query] : config.values())
    if (name.starts_with(key + ".") && !queries.contains(replace_all(name.substr(key.size() + 1), "\"", "")))
      config.warn(name, "has no effect, because " + key + " does not list the table");
  return queries;
}

std::string read_skipped_operations(Config& config) {
  if (!config.has("skipped.operations")) return config.text("truncate.handling.mode") == "include" ? "" : "t";
  std::string operations;
  for (const std::string& operation : config.list("skipped.operations")) {
    if (operation == "none") continue;
    if (operation.size() != 1 || !std::string_view("cudt").contains(operation))
      config.reject("skipped.operations", "expected c, u, d, t or none");
    operations += operation;
  }
  return operations;
}

std::string current_snapshot_mode(const std::string& mode) {
  if (mode == "never" || mode == "schema_only") return "no_data";
  return mode == "exported" ? "initial" : mode;
}

postgres::Settings read_connection(Config& config) {
  postgres::Settings settings{{"host", config.text("database.hostname")}};
  for (const std::string name :
       {"port", "user", "password", "dbname", "options", "sslmode", "sslrootcert", "sslcert", "sslkey", "sslpassword"})
    if (config.has("database." + name)) settings[name] = config.text("database." + name);
  if (!postgres::is_network_host(settings["host"]))
    config.reject("database.hostname", "must be one host name or IP address");
  return settings;
}

void read_signal_channels(Config& config, Options& options) {
  const std::string key = "signal.enabled.channels";
  const std::vector<std::string> channels = config.list(key);
  for (const std::string& channel : channels)
    if (channel != "source" && channel != "kafka")
      config.warn(key, "has no effect for " + channel + "; use source or kafka");
  const auto is_on = [&](std::string_view channel, const std::string& channel_key) {
    const bool is_listed = std::ranges::count(channels, channel) > 0;
    if (!is_listed && config.has(channel_key))
      config.warn(channel_key, "has no effect unless " + key + " lists " + std::string(channel));
    return is_listed;
  };
  if (is_on("source", "signal.data.collection")) options.signal_tables = config.list("signal.data.collection");
  if (!is_on("kafka", "signal.kafka.topic")) return;
  const std::string& topic = config.text("signal.kafka.topic");
  options.signal_topic = topic.empty() ? options.prefix + "-signal" : topic;
}

void read_metadata_topics(Config& config, Options& options) {
  if (config.flag("provide.transaction.metadata"))
    options.transaction_topic = options.prefix + "." + config.text("topic.transaction");
  if (options.heartbeat_interval.count() > 0) {
    const std::string& name = config.text("topic.heartbeat.name");
    options.heartbeat_topic = name.empty() ? config.text("topic.heartbeat.prefix") + "." + options.prefix : name;
  } else if (!options.heartbeat_query.empty()) {
    config.warn("heartbeat.action.query", "has no effect without heartbeat.interval.ms");
  }
}

void check_names(Config& config, const Options& options) {
  for (const char* key :
       {"topic.prefix", "topic.transaction", "topic.heartbeat.prefix", "topic.heartbeat.name", "signal.kafka.topic"})
    if (topic_name(config.text(key)) != config.text(key))
      config.reject(key, "may contain only letters, digits, dots, hyphens and underscores");
  if (options.slot.empty() || options.slot.size() > postgres::max_name_bytes ||
      options.slot.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string::npos)
    config.reject("slot.name", "must be 1 to 63 lower-case letters, digits and underscores");
  const std::string& publication = options.publication;
  if (publication.empty() || publication.size() > postgres::max_name_bytes || publication.contains('\0'))
    config.reject("publication.name", "must be 1 to 63 bytes of text");
}

}  // namespace

Patterns::Patterns(Config& config, const std::string& key) {
  for (const std::string& pattern : config.list(key))
    if (const auto added = add(pattern); !added) config.reject(key, added.error().text);
}

Result<void> Patterns::add(std::string_view pattern) {
  HW_ASSIGN(Regex compiled, Regex::compile("(?i)" + std::string(pattern)));
  patterns_.push_back(std::move(compiled));
  return {};
}

bool Patterns::matches(std::string_view name) const {
  return std::ranges::any_of(patterns_, [&](const Regex& pattern) { return pattern.matches(name).value_or(false); });
}

NameFilter::NameFilter(Config& config, const std::string& name)
    : includes_(!config.list(name + ".include.list").empty()),
      patterns_(config, name + (includes_ ? ".include.list" : ".exclude.list")) {
  if (includes_ && !config.list(name + ".exclude.list").empty())
    config.reject(name + ".exclude.list", "cannot be combined with " + name + ".include.list");
}

Options::Options(Config& config)
    : connection(read_connection(config)),
      connection_options{.silence_limit = Milliseconds(config.integer("highwater.silence.timeout.ms"))},
      initial_statements(replace_all(config.text("database.initial.statements"), ";;", ";")),
      database(config.text("database.dbname")),
      slot(config.text("slot.name")),
      is_failover_slot(config.flag("slot.failover")),
      publication(config.text("publication.name")),
      publication_mode(config.text("publication.autocreate.mode")),
      publishes_via_root(config.flag("publish.via.partition.root")),
      replica_identities(read_replica_identities(config)),
      status_interval(config.integer("status.update.interval.ms")),
      schemas(config, "schema"),
      tables(config, "table"),
      columns(config, "column"),
      skipped_operations(read_skipped_operations(config)),
      skips_unchanged_rows(config.flag("skip.messages.without.change")),
      skips_bad_changes(config.text("event.processing.failure.handling.mode") != "fail"),
      snapshot_mode(current_snapshot_mode(config.text("snapshot.mode"))),
      snapshot_tables(config, "snapshot.include.collection.list"),
      snapshot_queries(read_snapshot_queries(config)),
      chunk_rows(config.integer("incremental.snapshot.chunk.size")),
      heartbeat_interval(config.integer("heartbeat.interval.ms")),
      heartbeat_query(config.text("heartbeat.action.query")),
      prefix(config.text("topic.prefix")),
      writes_tombstones(config.flag("tombstones.on.delete")),
      schema_name_mode(config.text("schema.name.adjustment.mode")),
      field_name_mode(config.flag("sanitize.field.names") ? "avro" : config.text("field.name.adjustment.mode")),
      key_columns(read_key_columns(config)),
      masks(read_length_rules(config, "column.mask.with.")),
      truncations(read_length_rules(config, "column.truncate.to.")),
      types{.decimal_mode = config.text("decimal.handling.mode"),
            .time_mode = config.text("time.precision.mode"),
            .binary_mode = config.text("binary.handling.mode"),
            .has_text_intervals = config.text("interval.handling.mode") == "string",
            .has_hstore_maps = config.text("hstore.handling.mode") == "map",
            .money_digits = static_cast<int>(config.integer("money.fraction.digits")),
            .includes_unknown = config.flag("include.unknown.datatypes"),
            .placeholder = config.text("unavailable.value.placeholder")},
      text_types(config, "highwater.text.types"),
      described_columns(config, "column.propagate.source.type"),
      described_types(config, "datatype.propagate.source.type") {
  connection_options.connect_timeout = std::min(connection_options.connect_timeout, connection_options.silence_limit);
  read_signal_channels(config, *this);
  read_metadata_topics(config, *this);
  check_names(config, *this);
  if (config.text("plugin.name") != "pgoutput")
    config.warn("plugin.name", "has no effect. The same events are read through pgoutput and a publication.");
  if (config.flag("slot.drop.on.stop"))
    config.warn("slot.drop.on.stop",
                "has no effect. The slot retains the log until you call pg_drop_replication_slot.");
  if (types.placeholder.starts_with("hex:"))
    config.reject("unavailable.value.placeholder", "hex: is not supported; use a text");
}

bool Options::captures(const std::string& schema, const std::string& table) const {
  return !schema.starts_with("pg_") && schema != "information_schema" && schemas.admits(schema) &&
         tables.admits(schema + "." + table);
}

bool Options::is_signal_table(const std::string& schema, const std::string& table) const {
  return std::ranges::any_of(signal_tables, [&, name = schema + "." + table](const std::string& given) {
    return given == name || given == database + "." + name;
  });
}

TaskResult<postgres::Connection> open_database(const Options& options, const TaskContext& context) {
  HW_ASSIGN(auto connection, postgres::Connection::open(options.connection, context, options.connection_options));
  // The formats come last, because the values are parsed in them. Compiling a query of the catalog can take seconds.
  HW_TRY(connection.execute(options.initial_statements + "\n;SET jit = off;" +
                            postgres::format_settings(postgres::Scope::session)));
  return connection;
}

std::string topic_name(std::string_view name) {
  std::string topic;
  for (const char letter : name) {
    const auto byte = static_cast<unsigned char>(letter);
    if ((byte & 0xc0) == 0x80) continue;  // one underscore for a whole character
    topic += (byte < 0x80 && std::isalnum(byte) != 0) || letter == '.' || letter == '-' ? letter : '_';
  }
  return topic;
}

}  // namespace highwater::connect::postgres_source
