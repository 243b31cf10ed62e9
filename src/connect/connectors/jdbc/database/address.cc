#include "connect/connectors/jdbc/database/address.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "common/foundation/base/try.h"
#include "common/http/message.h"

namespace highwater::connect::jdbc {
namespace {

// Those that libpq has under the same name in lower case.
constexpr std::string_view shared_parameters = "user,password,options,sslmode,sslrootcert,sslcert,sslkey,sslpassword";
// They name Java classes, another server, or a restriction of the login.
constexpr std::string_view refused_parameters =
    "authenticationPluginClassName,socketFactory,socketFactoryArg,sslfactoryarg,sslhostnameverifier,"
    "sslpasswordcallback,requireAuth,service,replication,localSocketAddress,PGHOST,PGPORT,PGDBNAME,host,port,dbname";
// Tuning of the Java driver, and logins that fail openly without their parameters.
constexpr std::string_view idle_parameters =
    "adaptiveFetch,adaptiveFetchMaximum,adaptiveFetchMinimum,allowEncodingChanges,assumeMinServerVersion,autosave,"
    "binaryTransfer,binaryTransferDisable,binaryTransferEnable,cancelSignalTimeout,cleanupSavepoints,"
    "databaseMetadataCacheFields,databaseMetadataCacheFieldsMiB,defaultRowFetchSize,disableColumnSanitiser,"
    "escapeSyntaxCallMode,groupStartupParameters,gsslib,gssResponseTimeout,gssUseDefaultCreds,hideUnprivilegedObjects,"
    "hostRecheckSeconds,jaasApplicationName,jaasLogin,kerberosServerName,loadBalanceHosts,loggerFile,loggerLevel,"
    "loglevel,logServerErrorDetail,logUnclosedConnections,maxResultBuffer,maxSendBufferSize,preferQueryMode,"
    "preparedStatementCacheQueries,preparedStatementCacheSizeMiB,protocolVersion,quoteReturningIdentifiers,readOnly,"
    "readOnlyMode,receiveBufferSize,sendBufferSize,sslNegotiation,sslResponseTimeout,sspiServiceClass,tcpNoDelay,"
    "unknownLength,useSpnego,xmlFactoryFactory";
// They ask for what happens anyway.
constexpr std::string_view fulfilled_parameters = "prepareThreshold,reWriteBatchedInserts,stringtype,tcpKeepAlive";

Result<void> read_server_type(const std::string& value, postgres::Settings& settings) {
  const std::map<std::string, const char*> types{{"any", "any"},
                                                 {"primary", "read-write"},
                                                 {"master", "read-write"},
                                                 {"secondary", "read-only"},
                                                 {"slave", "read-only"},
                                                 {"preferSecondary", "prefer-standby"},
                                                 {"preferSlave", "prefer-standby"}};
  const auto type = types.find(value);
  if (type == types.end()) return failure("targetServerType must be any, primary, secondary or preferSecondary");
  settings["target_session_attrs"] = type->second;
  return {};
}

// Returns whether the parameter is one of these.
Result<bool> read_security(std::string_view name, const std::string& value, postgres::Settings& settings) {
  if (name == "ssl") {
    if (value != "false") settings.emplace("sslmode", "verify-full");
  } else if (name == "channelBinding") {
    settings["channel_binding"] = value;
  } else if (name == "gssEncMode") {
    if (http::equals_ignoring_case(value, "require")) return failure("GSSAPI encryption is not supported; use sslmode");
  } else if (name == "sslfactory") {
    if (value != "org.postgresql.ssl.LibPQFactory" && value != "org.postgresql.ssl.NonValidatingFactory")
      return failure("this sslfactory is not supported; use sslmode, and sslrootcert with a PEM file");
  } else {
    return false;
  }
  return true;
}

// Returns whether the parameter has its effect.
Result<bool> read_parameter(std::string_view name, const std::string& value, Address& address) {
  HW_ASSIGN(const bool is_security, read_security(name, value, address.settings));
  if (is_security || is_in(fulfilled_parameters, name)) return true;
  if (name == "connectTimeout" || name == "loginTimeout")
    return read_timeout(name, value, Milliseconds(1000), address.limits.connect_timeout);
  if (name == "socketTimeout") return read_timeout(name, value, Milliseconds(1000), address.limits.silence_limit);
  if (is_in(shared_parameters, name)) {
    address.settings[std::string(name)] = name == "sslmode" ? http::to_lower(value) : value;
  } else if (name == "ApplicationName") {
    address.settings["application_name"] = value;
  } else if (name == "currentSchema") {
    address.search_path = value;
  } else if (name == "targetServerType") {
    HW_TRY(read_server_type(value, address.settings));
  } else if (is_in(refused_parameters, name)) {
    return failure(
        fmt::format("the parameter {} is not supported; name the server in the URL, and use user, password, "
                    "sslmode, sslrootcert, sslcert and sslkey",
                    name));
  } else if (http::to_lower(name).starts_with("ssl") && !is_in(idle_parameters, name)) {
    return failure("an unknown parameter begins with ssl; use sslmode, sslrootcert, sslcert, sslkey and sslpassword");
  } else {
    return false;
  }
  return true;
}

Result<postgres::Settings> parse_servers(std::string_view url) {
  constexpr std::string_view scheme = "jdbc:postgresql://";
  const auto malformed = failure(
      "expected jdbc:postgresql://HOST:PORT/DATABASE, or the same with mysql or mariadb; other databases are not "
      "supported");
  if (!url.starts_with(scheme)) return malformed;
  url.remove_prefix(scheme.size());
  const std::size_t slash = url.find('/');
  if (slash == std::string_view::npos || url.contains('@')) return malformed;
  postgres::Settings settings{{"dbname", url_decoded(url.substr(slash + 1))}};
  const auto servers = parse_endpoints(url.substr(0, slash), 5432);
  if (!servers) return malformed;
  for (const Endpoint& server : *servers) {
    const char* comma = settings.contains("host") ? "," : "";
    settings["host"] += comma + server.host;
    settings["port"] += comma + std::to_string(server.port);
  }
  if (servers->size() > 1) settings["target_session_attrs"] = "read-write";
  return settings;
}

Result<void> read_url(Config& config, Access access, Address& address) {
  const std::string_view url = config.text(url_key);
  if (is_mysql_url(url)) {
    HW_ASSIGN(address.mysql, read_mysql_url(config, access, address.limits.silence_limit));
    return {};
  }
  const std::size_t mark = std::min(url.find('?'), url.size());
  HW_ASSIGN(address.settings, parse_servers(url.substr(0, mark)));
  const std::string_view query = url.substr(std::min(url.size(), mark + 1));
  HW_TRY(read_parameters(config, query, Escapes::percent, [&](std::string_view name, const std::string& value) {
    return read_parameter(name, value, address);
  }));
  // That factory checks no certificate.
  if (query.contains("=org.postgresql.ssl.NonValidatingFactory") && !query.contains("sslmode=") &&
      !config.has("connection.sslmode") && address.settings.contains("sslmode"))
    address.settings["sslmode"] = "require";
  return {};
}

}  // namespace

void add_address_keys(std::vector<ConfigKey>& keys) {
  using enum KeyType;
  keys.insert(keys.begin(),
              {
                  {url_key, string, required, "JDBC URL: jdbc:postgresql://HOST:PORT/DATABASE, or mysql or mariadb."},
                  {"connection.password", password, unset, "The user's password."},
                  {"highwater.silence.timeout.ms", int32, "60000",
                   "Reconnect after this time without a response from the server.", "", 100},
              });
}

void add_confluent_address_keys(std::vector<ConfigKey>& keys) {
  using enum KeyType;
  add_address_keys(keys);
  keys.insert(keys.end(),
              {
                  {"connection.user", string, unset, "The database user."},
                  {"connection.sslpassword", password, unset, "The password of the client's key."},
                  {"db.timezone", string, "UTC", "Time zone for timestamp columns that have no zone."},
                  {"quote.sql.identifiers", string, "always",
                   "Whether to quote identifiers; with 'never', names are lowercased in PostgreSQL.", "always,never"},
                  {"dialect.name", string, unset, "SQL dialect; must match connection.url."},
                  refused_key("jdbc.credentials.provider.class", "Use connection.password, with a config provider.",
                              "io.confluent.connect.jdbc.util.DefaultJdbcCredentialsProvider"),
                  {"date.calendar.system", unused, unset, "Dates are proleptic Gregorian, as in PostgreSQL."},
                  {"connection.attempts", unused, unset, "Use errors.retry.timeout."},
                  {"connection.backoff.ms", unused, unset, "Use errors.retry.delay.max.ms."},
                  {property_prefix, string, unset,
                   "A connection parameter; equivalent to the same parameter in connection.url."},
              });
}

Address read_address(Config& config, std::string_view user_key, Access access) {
  Address address;
  address.limits.silence_limit = Milliseconds(config.integer("highwater.silence.timeout.ms"));
  if (const auto read = read_url(config, access, address); !read) {
    config.reject(url_key, read.error().text);
    return address;
  }
  std::string& user = address.mysql ? address.mysql->settings.user : address.settings["user"];
  if (config.has(user_key)) user = config.text(user_key);
  if (user.empty()) config.reject(user_key, "a user is required");
  if (config.has("connection.password"))
    (address.mysql ? address.mysql->settings.password : address.settings["password"]) =
        config.text("connection.password");
  const std::string_view dialect = address.mysql ? "MySqlDatabaseDialect" : "PostgreSqlDatabaseDialect";
  const std::string& named = config.text("dialect.name");
  if (!named.empty() && !http::equals_ignoring_case(named.substr(named.rfind('.') + 1), dialect))
    config.reject(
        "dialect.name",
        fmt::format("connection.url needs {}; remove this setting to select the dialect automatically", dialect));
  return address;
}

TaskResult<postgres::Connection> open_connection(const Address& address, const TaskContext& context) {
  postgres::Settings settings = address.settings;
  for (const char* name : {"sslrootcert", "sslcert", "sslkey"}) {
    if (!settings.contains(name)) continue;
    HW_ASSIGN(const auto path,
              or_fatal(context.files().resolve(settings[name]), fmt::format("{} in connection.url: ", name)));
    settings[name] = path;
  }
  return postgres::Connection::open(std::move(settings), context, address.limits);
}

std::string transaction_settings(const Address& address) {
  std::string sql =
      "SELECT set_config('DateStyle', 'ISO', true), set_config('TimeZone', 'UTC', true), "
      "set_config('IntervalStyle', 'postgres', true)";
  if (!address.search_path.empty())
    sql += fmt::format(", set_config('search_path', {}, true)", literal(address.search_path));
  return sql;
}

std::string literal(std::string_view text) { return postgres::quote_literal(text); }

}  // namespace highwater::connect::jdbc
