#include "sql/server/source_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <ranges>

#include "common/foundation/base/text.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/http/url.h"
#include "sql/plan/plan.h"
#include "sql/types/postgres_output.h"

namespace highwater::sql {
namespace {

// With "highwater_" and a checksum, the name must fit into PostgreSQL's 63 bytes.
constexpr std::size_t max_source_name_bytes = 40;

// Each is sent under "database." and its name.
constexpr std::string_view postgres_parameters[] = {"sslmode", "sslrootcert", "sslcert",  "sslkey",
                                                    "options", "sslpassword", "password", "user"};

struct DatabaseUri {
  std::string user;
  std::optional<std::string> password;
  std::string host;
  std::string port;
  std::string database;
  Properties parameters;
};

std::string_view scheme_of(DatabaseSystem system) { return system == DatabaseSystem::postgres ? "postgres" : "mysql"; }

// Removes the first `separator` and all that follows it, and returns the latter.
std::optional<std::string_view> take_rest(std::string_view& text, char separator, std::size_t from = 0) {
  const std::size_t at = text.find(separator, from);
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view rest = text.substr(at + 1);
  text = text.substr(0, at);
  return rest;
}

// As libpq, it ends the login at the first slash. So a password's other characters may stand as they are.
std::optional<DatabaseUri> parse_database_uri(std::string_view text, DatabaseSystem system) {
  const std::string scheme = lower_case(text.substr(0, text.find("://")));
  const bool is_known = system == DatabaseSystem::postgres ? scheme == "postgres" || scheme == "postgresql"
                                                           : scheme == "mysql" || scheme == "mariadb";
  if (!is_known || !text.contains("://")) return std::nullopt;
  text.remove_prefix(scheme.size() + 3);
  bool is_valid = true;
  const auto decoded = [&](std::string_view part) {
    const std::optional<std::string> plain = http::unescape(part);
    is_valid = is_valid && plain && !plain->contains('\0');
    return plain.value_or("");
  };
  DatabaseUri uri;
  std::string_view path = take_rest(text, '/').value_or("");
  for (const auto item : std::views::split(take_rest(path, '?').value_or(""), '&')) {
    std::string_view name(item);
    const std::string value = decoded(take_rest(name, '=').value_or(""));
    uri.parameters[decoded(name)] = value;
  }
  uri.database = decoded(path);
  if (const std::size_t at = text.rfind('@'); at != std::string_view::npos) {
    std::string_view user = text.substr(0, at);
    uri.password = take_rest(user, ':').transform(decoded);
    uri.user = decoded(user);
    text.remove_prefix(at + 1);
  }
  uri.port = take_rest(text, ':', text.starts_with('[') ? text.find(']') : 0).value_or("");
  uri.host = text.starts_with('[') && text.ends_with(']') ? text.substr(1, text.size() - 2) : text;
  // An @ in the path is the end of a password that has a slash.
  if (!is_valid || uri.host.empty() || uri.database.empty() || path.find_first_of("/@") != std::string_view::npos ||
      uri.port.find_first_not_of("0123456789") != std::string::npos)
    return std::nullopt;
  return uri;
}

SqlResult<void> add_login(const DatabaseClause& clause, const DatabaseUri& uri, Properties& config) {
  const bool is_postgres = clause.system == DatabaseSystem::postgres;
  config["database.hostname"] = uri.host;
  if (!uri.port.empty()) config["database.port"] = uri.port;
  if (!uri.user.empty()) config["database.user"] = uri.user;
  if (uri.password) config["database.password"] = *uri.password;
  if (is_postgres) config["database.dbname"] = uri.database;
  for (const auto& [name, value] : uri.parameters) {
    if (is_postgres && std::ranges::count(postgres_parameters, name) > 0) {
      config["database." + name] = value;
    } else if (!is_postgres && name == "ssl-mode") {
      config["database.ssl.mode"] = lower_case(value);
    } else {
      return invalid(fmt::format("The URI can have only these parameters: {}. Put other settings into WITH.",
                                 is_postgres ? fmt::to_string(fmt::join(postgres_parameters, ", ")) : "ssl-mode"),
                     clause.uri_position);
    }
  }
  return {};
}

// Without the parentheses, the PostgreSQL source would publish a table of this name even if that blocks its updates.
std::string exact_pattern(std::string_view name) {
  std::string pattern = "(";
  for (const char letter : name) {
    if (std::ispunct(static_cast<unsigned char>(letter)) != 0 && letter != '_') pattern += '\\';
    pattern += letter;
  }
  return pattern + ')';
}

std::string pattern_list(const std::vector<std::string>& names) {
  return fmt::to_string(fmt::join(names | std::views::transform(exact_pattern), ","));
}

void add_selection(const DatabaseClause& clause, SourceSettings& settings) {
  const bool is_postgres = clause.system == DatabaseSystem::postgres;
  const std::string& home = settings.source.home_schema;
  std::vector<std::string> full_names;
  for (const std::string& schema : clause.schemas) settings.schemas.push_back(swap_case(schema));
  for (const auto& [written, name] : clause.tables) {
    const std::string schema = written.empty() ? home : swap_case(written);
    settings.tables.push_back({schema, swap_case(name)});
    full_names.push_back(schema + '.' + swap_case(name));
    if (std::ranges::count(settings.schemas, schema) == 0) settings.schemas.push_back(schema);
  }
  if (settings.schemas.empty() && !is_postgres) settings.schemas = {home};
  if (!full_names.empty()) settings.config["table.include.list"] = pattern_list(full_names);
  // With a list, a table that is not published has a gap, and is not just left out.
  settings.config[is_postgres ? "schema.include.list" : "database.include.list"] =
      settings.schemas.empty() ? ".*" : pattern_list(settings.schemas);
}

void add_own_defaults(DatabaseSystem system, const std::string& name, std::string_view installation,
                      Properties& config) {
  const std::uint32_t checksum = crypto::crc32c(as_bytes(fmt::format("{}/{}", installation, name)));
  // The events of a table without a key are in order only within a partition.
  config.insert({{"name", name},
                 {"topic.prefix", name},
                 {"highwater.copy", "true"},
                 {"highwater.sql.source", name},
                 {"topic.creation.default.partitions", "1"},
                 {"topic.creation.default.replication.factor", "-1"}});
  if (system == DatabaseSystem::postgres) {
    const std::string slot = fmt::format("highwater_{}_{:08x}", name, checksum);
    config.insert({{"connector.class", "io.debezium.connector.postgresql.PostgresConnector"},
                   {"slot.name", slot},
                   {"publication.name", slot},
                   {"publish.via.partition.root", "true"}});
    return;
  }
  // The id is high, to avoid the numbers that people give their servers.
  config.insert(
      {{"connector.class", system == DatabaseSystem::mysql ? "io.debezium.connector.mysql.MySqlConnector"
                                                           : "io.debezium.connector.mariadb.MariaDbConnector"},
       {"database.server.id", std::to_string(checksum | 1U << 30U)},
       {"database.ssl.mode", "preferred"},
       {"include.schema.changes", "false"},
       {"bigint.unsigned.handling.mode", "precise"}});
}

// The rest of the statement decides these, or the tables would be wrong with another value.
SqlResult<void> check_may_set(const WithProperty& property, const Properties& config) {
  const std::string key = lower_case(property.name);
  const bool is_fixed = key == "connector.class" || key == "highwater.copy" || key == "highwater.sql.source" ||
                        key == "database.hostname" || key == "database.port" || key == "database.dbname" ||
                        key == "database.user" || key == "topic.creation.default.partitions" || key == "transforms" ||
                        (key.ends_with(".include.list") && config.contains(key));
  if (!is_fixed) return {};
  return invalid(fmt::format("WITH cannot set {}. The URI names the database, and FOR its tables. For other changes, "
                             "create a connector and declare its tables.",
                             key),
                 property.position);
}

}  // namespace

SqlResult<SourceSettings> read_source_settings(const Statement& statement, std::string_view installation) {
  const DatabaseClause& clause = *statement.database;
  const std::string name = lower_case(statement.name);
  if (name.size() > max_source_name_bytes || upper_case(name) != statement.name || name.starts_with('_') ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string::npos)
    return invalid(fmt::format("The name of a source has up to {} letters, digits and underscores, without quotes.",
                               max_source_name_bytes),
                   statement.position);
  const std::optional<DatabaseUri> uri = parse_database_uri(clause.uri, clause.system);
  if (!uri)
    return invalid(fmt::format("The URI must have the form {}://USER:PASSWORD@HOST:PORT/DATABASE. In a password, write "
                               "%2F for / and %25 for %.",
                               scheme_of(clause.system)),
                   clause.uri_position);
  SourceSettings settings{
      {.name = statement.name, .home_schema = clause.system == DatabaseSystem::postgres ? "public" : uri->database}};
  Properties& config = settings.config;
  HW_TRY(add_login(clause, *uri, config));
  add_selection(clause, settings);
  for (const WithProperty& property : statement.properties) {
    HW_TRY(check_may_set(property, config));
    // A name without quotes is in upper case.
    config[property.name == upper_case(property.name) ? lower_case(property.name) : property.name] =
        property.value->text;
  }
  if (!config.contains("database.user")) return invalid("The URI must name a user.", clause.uri_position);
  add_own_defaults(clause.system, name, installation, config);
  settings.has_own_format = config.contains("key.converter") || config.contains("value.converter");
  for (const std::string key : {"key.converter", "value.converter"})
    if (config.emplace(key, "org.apache.kafka.connect.json.JsonConverter").second)
      config[key + ".schemas.enable"] = "true";
  DatabaseSource& source = settings.source;
  source.address = fmt::format("{}://{}@{}{}/{}", scheme_of(clause.system), http::escape(config["database.user"]),
                               uri->host.contains(':') ? '[' + uri->host + ']' : uri->host,
                               uri->port.empty() ? "" : ':' + uri->port, http::escape(uri->database));
  source.connector = config["name"];
  source.prefix = config["topic.prefix"];
  source.slot = property_or(config, "slot.name", "");
  return settings;
}

void use_avro(Properties& config) {
  for (const std::string key : {"key.converter", "value.converter"}) {
    config[key] = "io.confluent.connect.avro.AvroConverter";
    config.erase(key + ".schemas.enable");
    config.emplace(key + ".scrub.invalid.names", "true");
  }
}

std::vector<std::string> other_topics_of(const Properties& config) {
  if (property_or(config, "connector.class", "").contains("Postgres")) return {};
  return {property_or(config, "schema.history.internal.kafka.topic",
                      property_or(config, "topic.prefix", "") + "-schema-history")};
}

}  // namespace highwater::sql
