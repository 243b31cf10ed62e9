#include "connect/connectors/postgres/source/options.h"

#include <cctype>

#include "common/foundation/base/try.h"
#include "common/http/message.h"

namespace highwater::connect::postgres_source {
namespace {

using capture::TableRule;

std::vector<TableRule> read_replica_identities(Config& config) {
  const std::string key = "replica.identity.autoset.values";
  std::vector<TableRule> rules = capture::read_table_rules(config, key, ',');
  for (TableRule& rule : rules) {
    std::string& value = rule.value;
    for (std::size_t i = 0; i < value.size() && value[i] != ' '; ++i)
      value[i] = static_cast<char>(std::toupper(static_cast<unsigned char>(value[i])));
    if (value != "DEFAULT" && value != "FULL" && value != "NOTHING" && !value.starts_with("INDEX "))
      config.reject(key, "a replica identity must be DEFAULT, FULL, NOTHING or INDEX NAME");
  }
  return rules;
}

std::string plain_name(std::string_view pattern) {
  std::string name = http::to_lower(pattern);
  std::erase_if(name, [](char letter) { return letter == '\\' || letter == '"' || letter == '^' || letter == '$'; });
  return name;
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

void check_names(Config& config, const Options& options) {
  if (options.slot.empty() || options.slot.size() > postgres::max_name_bytes ||
      options.slot.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string::npos)
    config.reject("slot.name", "must be 1 to 63 lower-case letters, digits and underscores");
  const std::string& publication = options.publication;
  if (publication.empty() || publication.size() > postgres::max_name_bytes || publication.contains('\0'))
    config.reject("publication.name", "must be 1 to 63 bytes of text");
}

}  // namespace

Options::Options(Config& config)
    : capture::Options(config),
      connection(read_connection(config)),
      connection_options{.silence_limit = Milliseconds(config.integer("highwater.silence.timeout.ms"))},
      initial_statements(replace_all(config.text("database.initial.statements"), ";;", ";")),
      database(config.text("database.dbname")),
      slot(config.text("slot.name")),
      is_failover_slot(config.flag("slot.failover")),
      publication(config.text("publication.name")),
      has_publication_mode(!config.text("publication.autocreate.mode").empty()),
      publication_mode(has_publication_mode ? config.text("publication.autocreate.mode") : "all_tables"),
      publishes_via_root(config.flag("publish.via.partition.root")),
      replica_identities(read_replica_identities(config)),
      status_interval(config.integer("status.update.interval.ms")),
      schemas(config, "schema"),
      types{.modes = type_modes,
            .times = capture::read_times(config),
            .has_text_intervals = config.text("interval.handling.mode") == "string",
            .has_hstore_maps = config.text("hstore.handling.mode") == "map",
            .money_digits = static_cast<int>(config.integer("money.fraction.digits")),
            .includes_unknown = config.flag("include.unknown.datatypes"),
            .placeholder = config.text("unavailable.value.placeholder")},
      text_types(config, "highwater.text.types"),
      has_unknown_types_as_text(is_copy && !config.has("include.unknown.datatypes")),
      has_key_format(!config.text("highwater.key.format").empty()) {
  if (config.text("highwater.key.format") == "1") key_format = KeyFormat::first;
  skips_parts_of_updates = true;
  for (const std::string& item : config.list("table.include.list")) listed_names.insert(plain_name(item));
  connection_options.connect_timeout = std::min(connection_options.connect_timeout, connection_options.silence_limit);
  check_names(config, *this);
  if (config.text("plugin.name") != "pgoutput")
    config.warn("plugin.name", "has no effect. The same events are read through pgoutput and a publication.");
  if (config.flag("slot.drop.on.stop"))
    config.warn("slot.drop.on.stop",
                "has no effect. The slot retains the log until you call pg_drop_replication_slot.");
  if (types.placeholder.starts_with("hex:"))
    config.reject("unavailable.value.placeholder", "the prefix 'hex:' is not supported; use plain text");
}

bool Options::captures(const std::string& schema, const std::string& table) const {
  return !schema.starts_with("pg_") && schema != "information_schema" && schemas.admits(schema) &&
         tables.admits(schema + "." + table);
}

bool Options::lists_by_name(const std::string& name) const { return listed_names.contains(plain_name(name)); }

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

}  // namespace highwater::connect::postgres_source
