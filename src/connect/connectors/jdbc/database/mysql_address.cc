#include "connect/connectors/jdbc/database/mysql_address.h"

#include <fmt/core.h>

#include <map>

#include "common/foundation/base/try.h"
#include "common/foundation/regex/regex.h"
#include "common/http/message.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::jdbc {
namespace {

using mysql::TlsMode;

// Names are in lower case here.
constexpr std::string_view switches =
    "usessl,requiressl,verifyservercertificate,trustservercertificate,disablesslhostnameverification,"
    "allowpublickeyretrieval,tinyint1isbit,transformedbitisboolean,yearisdatetype,createdatabaseifnotexist";
constexpr std::string_view store_parameters =
    "trustcertificatekeystoreurl,trustcertificatekeystorepassword,trustcertificatekeystoretype,truststore,"
    "truststorepassword,truststoretype,clientcertificatekeystoreurl,clientcertificatekeystorepassword,"
    "clientcertificatekeystoretype,keystore,keystorepassword,keystoretype";
// They name Java classes, another way to the server, or a restriction of the login.
constexpr std::string_view refused_parameters =
    "socketfactory,propertiestransform,queryinterceptors,statementinterceptors,connectionlifecycleinterceptors,"
    "exceptioninterceptors,authenticationplugins,disabledauthenticationplugins,restrictedauth,credentialtype,"
    "serverrsapublickeyfile,socksproxyhost,socksproxyport,localsocket,localsocketaddress,pipe,namedpipepath,protocol,"
    "host,port,dbname,dnssrv,initsql,useconfigs,password1,password2,password3";
// Whatever their value, the connectors stream results, batch rows and connect again.
constexpr std::string_view fulfilled_parameters =
    "rewritebatchedstatements,usebulkstmts,usecursorfetch,useunicode,autoreconnect,tcpkeepalive";
// With these values they ask for what happens anyway.
constexpr std::string_view fulfilled_settings =
    "allowloadlocalinfile=false,allowlocalinfile=false,allowurlinlocalinfile=false,autodeserialize=false,"
    "allowmultiqueries=false,nullcatalogmeanscurrent=true,nulldatabasemeanscurrent=true,jdbccomplianttruncation=true,"
    "uselegacydatetimecode=false,characterencoding=utf8,characterencoding=utf-8,characterencoding=utf8mb4,"
    "charactersetresults=utf8,charactersetresults=utf-8,charactersetresults=utf8mb4";

class UrlReader {
 public:
  UrlReader(MysqlAddress& address, Access access, std::string_view zone)
      : address_(address), access_(access), zone_(zone) {}

  Result<bool> read(std::string_view given, const std::string& value) {
    const std::string name = http::to_lower(given);
    const std::string word = http::to_lower(value);
    if (is_in(fulfilled_parameters, name) || is_in(fulfilled_settings, name + "=" + word)) return true;
    if (is_in(switches, name)) {
      if (!is_in("true,false,yes,no,1,0", word)) return failure(fmt::format("{} must be true or false", given));
      switches_[name] = is_in("true,yes,1", word);
      return true;
    }
    if (std::string* const setting = text_setting(name)) {
      *setting = value;
      return true;
    }
    if (is_in(store_parameters, name)) return read_store(name, value);
    if (name == "connecttimeout") return read_timeout(given, value, Milliseconds(1), address_.settings.connect_timeout);
    if (name == "sockettimeout") return read_timeout(given, value, Milliseconds(1), address_.settings.silence_limit);
    if (name == "zerodatetimebehavior") return read_zero_dates(replace_all(word, "_", ""));
    if (name == "sessionvariables") return read_variables(value);
    // Confluent's and Debezium's connectors pass their own zone with each value.
    if (is_in("servertimezone,connectiontimezone,timezone", name)) return http::equals_ignoring_case(value, zone_);
    if (is_in(refused_parameters, name))
      return failure(
          fmt::format("the parameter {} is not supported; remove it, connect directly to the host and port in the URL, "
                      "and authenticate with connection.user and connection.password",
                      given));
    return read_security(name, word);
  }

  Result<void> finish(mysql::Flavor driver) {
    const bool is_mariadb = driver == mysql::Flavor::mariadb;
    address_.settings.tls = tls_.value_or(is_mariadb && is_on("usessl") ? mariadb_tls() : mysql_tls());
    if (!is_on("allowpublickeyretrieval", true) && address_.settings.tls < TlsMode::required)
      return failure("allowPublicKeyRetrieval=false needs sslMode=REQUIRED or stricter");
    address_.has_booleans = is_on("tinyint1isbit", true) && is_on("transformedbitisboolean", is_mariadb);
    address_.years_are_dates = is_on("yearisdatetype", true);
    address_.creates_database = is_on("createdatabaseifnotexist") && !address_.settings.database.empty();
    return {};
  }

 private:
  bool is_on(const std::string& name, bool preset = false) const { return value_or_default(switches_, name, preset); }

  TlsMode mysql_tls() const {
    if (!is_on("usessl", true) && !is_on("requiressl")) return TlsMode::disabled;
    if (is_on("verifyservercertificate")) return TlsMode::verify_ca;
    return is_on("requiressl") ? TlsMode::required : TlsMode::preferred;
  }

  TlsMode mariadb_tls() const {
    if (is_on("trustservercertificate")) return TlsMode::required;
    return is_on("disablesslhostnameverification") ? TlsMode::verify_ca : TlsMode::verify_identity;
  }

  std::string* text_setting(std::string_view name) {
    mysql::Settings& settings = address_.settings;
    const std::map<std::string_view, std::string*> texts{{"user", &settings.user},
                                                         {"password", &settings.password},
                                                         {"serversslcert", &settings.ca_file},
                                                         {"sslrootcert", &settings.ca_file},
                                                         {"sslcert", &settings.certificate_file},
                                                         {"sslkey", &settings.key_file},
                                                         {"sslpassword", &settings.key_password}};
    return value_or_default(texts, name);
  }

  // A store's content tells its type.
  Result<bool> read_store(std::string_view name, std::string_view value) {
    const std::string key = name.starts_with("trust") ? "database.ssl.truststore" : "database.ssl.keystore";
    if (name.ends_with("password")) {
      address_.stores[key + ".password"] = value;
    } else if (!name.ends_with("type")) {
      if (value.starts_with("file:")) value.remove_prefix(value.starts_with("file:///") ? 7 : 5);
      if (value.contains(':')) return failure("a key store or trust store must be a local file");
      address_.stores[key] = value;
    }
    return true;
  }

  Result<bool> read_zero_dates(std::string_view word) {
    if (!is_in("exception,converttonull,round", word))
      return failure("zeroDateTimeBehavior must be EXCEPTION, CONVERT_TO_NULL or ROUND");
    address_.zero_dates = word == "exception" ? ZeroDates::refuse
                          : word == "round"   ? ZeroDates::round
                                              : ZeroDates::null;
    return true;
  }

  // Only constants, so that the text cannot become another statement or leave the session.
  Result<bool> read_variables(std::string_view text) {
    const auto assignment = Regex::compile(R"(^\s*(?:@@)?(\w+)\s*=\s*([\w.-]+|'[^'\\]*')\s*(?:[,;]|$))");
    bool all_act = true;
    while (!text.empty()) {
      const auto match = assignment->search(text).value_or(std::nullopt);
      if (!match) return failure("sessionVariables must be NAME=CONSTANT, separated by commas");
      const std::string name = http::to_lower(*match->groups[1]);
      const bool is_ours = is_in("time_zone,autocommit,sql_select_limit,completion_type,sql_notes", name) ||
                           name.starts_with("character_set_") || name == "collation_connection" ||
                           (access_ == Access::write && name == "sql_mode") ||
                           (access_ == Access::read && name.ends_with("_isolation"));
      if (!is_ours) address_.session_variables += fmt::format("@@session.{} = {}, ", name, *match->groups[2]);
      all_act = all_act && !is_ours;
      text.remove_prefix(match->groups[0]->size());
    }
    return all_act;
  }

  Result<bool> read_security(std::string_view name, const std::string& word) {
    if (name == "sslmode") {
      tls_ = mysql::tls_mode_named(word);
      if (!tls_) return failure("sslMode must be DISABLED, PREFERRED, REQUIRED, VERIFY_CA or VERIFY_IDENTITY");
      return true;
    }
    if (is_in("enabledtlsprotocols,tlsversions,enabledsslprotocolsuites", name) && word.contains("tlsv1.2"))
      return false;
    if (name.contains("ssl") || name.contains("tls") || name.contains("keystore") || name.contains("truststore"))
      return failure(
          "one of the TLS parameters is not supported; use sslMode, trustCertificateKeyStoreUrl and "
          "clientCertificateKeyStoreUrl");
    return false;
  }

  MysqlAddress& address_;
  Access access_;
  std::string_view zone_;
  std::map<std::string, bool> switches_;
  std::optional<TlsMode> tls_;  // from sslMode, which overrides the older switches
};

TaskResult<mysql::Connection> open_session(mysql::Settings settings, const MysqlAddress& address,
                                           const TaskContext& context) {
  const std::string database = mysql::quote_name(settings.database);
  if (address.creates_database) settings.database.clear();
  HW_ASSIGN(mysql::Connection connection, mysql::Connection::open(std::move(settings), context));
  if (address.creates_database && !connection.execute("USE " + database)) {
    HW_TRY(connection.execute("CREATE DATABASE IF NOT EXISTS " + database));
    HW_TRY(connection.execute("USE " + database));
  }
  HW_TRY(connection.execute(fmt::format(
      "SET {}time_zone = '+00:00', autocommit = 1, completion_type = 0, sql_select_limit = 18446744073709551615",
      address.session_variables)));
  return connection;
}

}  // namespace

bool is_mysql_url(std::string_view url) { return url.starts_with("jdbc:mysql:") || url.starts_with("jdbc:mariadb:"); }

Result<MysqlAddress> read_mysql_url(Config& config, Access access, Milliseconds silence_limit) {
  const auto shape =
      Regex::compile(R"((?s)jdbc:(mysql|mariadb):(?:sequential:)?//([^/?@(=]*)(?:/([^?@]*))?(?:\?(.*))?)");
  const auto match = shape->full_match(config.text(url_key)).value_or(std::nullopt);
  const auto endpoints = match ? parse_endpoints(*match->groups[2], 3306) : std::nullopt;
  if (!endpoints) return failure("expected jdbc:mysql://HOST:PORT/DATABASE or jdbc:mariadb://HOST:PORT/DATABASE");
  const bool is_mariadb = match->groups[1] == "mariadb";
  MysqlAddress address{.endpoints = *endpoints, .zero_dates = is_mariadb ? ZeroDates::null : ZeroDates::refuse};
  address.settings.database = url_decoded(match->groups[3].value_or(""));
  address.settings.silence_limit = silence_limit;
  address.settings.counts_matched_rows = true;
  UrlReader reader(address, access, config.text(config.has("use.time.zone") ? "use.time.zone" : "db.timezone"));
  HW_TRY(read_parameters(config, match->groups[4].value_or(""), is_mariadb ? Escapes::none : Escapes::percent,
                         [&](std::string_view name, const std::string& value) { return reader.read(name, value); }));
  HW_TRY(reader.finish(is_mariadb ? mysql::Flavor::mariadb : mysql::Flavor::mysql));
  const bool has_authorities = address.stores.contains("database.ssl.truststore") || !address.settings.ca_file.empty();
  if (has_authorities && address.settings.tls < TlsMode::verify_ca)
    return failure(
        "trusted CA certificates are configured, but this sslMode does not verify the server's certificate; set "
        "sslMode=VERIFY_CA or VERIFY_IDENTITY");
  return address;
}

TaskResult<mysql::Settings> MysqlDialer::with_files() {
  mysql::Settings settings = address_.settings;
  for (std::string* file : {&settings.ca_file, &settings.certificate_file, &settings.key_file}) {
    if (file->empty()) continue;
    const auto path = context_.files().resolve(*file);
    if (!path) return fatal(fmt::format("a file in connection.url: {}", path.error().text));
    *file = *path;
  }
  HW_TRY(files_.load(address_.stores, context_, settings));
  return settings;
}

TaskResult<mysql::Connection> MysqlDialer::open() {
  if (!settings_) {
    HW_ASSIGN(settings_, with_files());
  }
  mysql::Settings settings = *settings_;
  TaskError error;
  for (const Endpoint& endpoint : address_.endpoints) {
    settings.host = endpoint.host;
    settings.port = endpoint.port;
    auto connection = open_session(settings, address_, context_);
    if (address_.endpoints.size() == 1 || (!connection && !connection.error().is_retriable())) return connection;
    const auto state = connection ? connection->query("SELECT @@read_only + 0") : std::unexpected(connection.error());
    if (state && (access_ == Access::read || state->text(0, 0) == "0")) return connection;
    error = state ? retriable(fmt::format("the server {}:{} is read-only", endpoint.host, endpoint.port)).error()
                  : state.error();
  }
  return std::unexpected(std::move(error));
}

}  // namespace highwater::connect::jdbc
