#include "connect/connectors/jdbc/database/address.h"

#include <doctest/doctest.h>

namespace highwater::connect::jdbc {
namespace {

struct ReadAddress {
  Config config;
  Address address;

  explicit ReadAddress(const std::string& url, Properties more = {}) {
    std::vector<ConfigKey> keys;
    add_confluent_address_keys(keys);
    more.insert({{"connection.url", url}, {"connection.user", "u"}});
    config = Config(keys, more);
    address = read_address(config, "connection.user", Access::write);
  }
};

TEST_CASE("a host or port that repeats the URL's gets a warning, and another is refused") {
  for (const char* url : {"jdbc:postgresql://db/shop", "jdbc:mysql://db:5432/shop"}) {
    const ReadAddress same(url, {{"connection.host", "db"}, {"connection.port", "5432"}});
    CHECK(same.config.errors().empty());
    CHECK(same.config.warnings().contains("connection.host"));
    CHECK(ReadAddress(url, {{"connection.host", "other"}}).config.errors().contains("connection.host"));
  }
}

TEST_CASE("a JDBC URL gives network servers and the parameters that act") {
  const ReadAddress read("jdbc:postgresql://a,[::1]:6/d%20b?ssl=true&connectTimeout=10&prepareThreshold=0");
  CHECK(read.address.settings == postgres::Settings{{"host", "a,::1"},
                                                    {"port", "5432,6"},
                                                    {"dbname", "d b"},
                                                    {"user", "u"},
                                                    {"sslmode", "verify-full"},
                                                    {"target_session_attrs", "read-write"}});
  CHECK(read.address.limits.connect_timeout == Milliseconds(10'000));
  CHECK(read.config.warnings().empty());
  CHECK(ReadAddress("jdbc:postgresql://a/b?ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory")
            .address.settings.at("sslmode") == "require");
  CHECK(ReadAddress("jdbc:postgresql://a/b", {{"connection.sslmode", "verify-ca"}}).address.settings.at("sslmode") ==
        "verify-ca");
}

TEST_CASE("parameters without effect give one warning") {
  const ReadAddress read("jdbc:postgresql://a/b?autosave=always&useUnicode=true&socketTimeout=0");
  CHECK(read.config.errors().empty());
  CHECK(read.config.warnings().at("connection.url").ends_with(": autosave, useUnicode, socketTimeout"));
}

TEST_CASE("a URL that would change the server or its security is refused without its values") {
  for (const char* url : {"jdbc:db2://a/b", "jdbc:postgresql:///b", "jdbc:postgresql://u:secret@a/b",
                          "jdbc:postgresql://a/b?socketFactory=secret", "jdbc:postgresql://a/b?sslMode=secret",
                          "jdbc:postgresql://a/b?password=x&secret", "jdbc:postgresql://a/b?gssEncMode=require"})
    CHECK(!ReadAddress(url).config.errors().at("connection.url").contains("secret"));
}

TEST_CASE("a MySQL URL gives servers, a login and the parameters that act") {
  const ReadAddress read(
      "jdbc:mysql://a,[::1]:6/"
      "d%20b?password=p%26@&connectTimeout=10&zeroDateTimeBehavior=convertToNull&useUnicode=true&"
      "characterEncoding=UTF-8&serverTimezone=UTC&sessionVariables=foreign_key_checks=0;lc_messages='en_US'");
  const MysqlAddress& address = *read.address.mysql;
  CHECK(address.endpoints == std::vector<Endpoint>{{"a", 3306}, {"::1", 6}});
  CHECK((address.settings.database == "d b" && address.settings.user == "u" && address.settings.password == "p&@"));
  CHECK((address.settings.connect_timeout == Milliseconds(10) && address.zero_dates == ZeroDates::null));
  CHECK(address.session_variables == "@@session.foreign_key_checks = 0, @@session.lc_messages = 'en_US', ");
  CHECK((read.config.warnings().empty() && read.config.errors().empty()));
  CHECK(ReadAddress("jdbc:mariadb://a?password=a+%26").address.mysql->settings.password == "a+%26");
  CHECK(ReadAddress("jdbc:mysql://a/b?serverTimezone=Asia/Seoul&allowLoadLocalInfile=true&sessionVariables=sql_mode=''")
            .config.warnings()
            .at("connection.url")
            .ends_with(": serverTimezone, allowLoadLocalInfile, sessionVariables"));
  CHECK(ReadAddress("jdbc:mariadb://a", {{"dialect.name", "MySqlDatabaseDialect"}}).config.errors().empty());
  CHECK(ReadAddress("jdbc:mariadb://a", {{"dialect.name", "PostgreSqlDatabaseDialect"}}).config.errors().size() == 1);
}

TEST_CASE("each driver's switches choose the TLS mode") {
  using enum mysql::TlsMode;
  const auto mode = [](const char* url) { return ReadAddress(url).address.mysql->settings.tls; };
  CHECK(mode("jdbc:mysql://a") == preferred);
  CHECK(mode("jdbc:mysql://a?useSSL=false") == disabled);
  CHECK(mode("jdbc:mysql://a?useSSL=true&requireSSL=true") == mysql::TlsMode::required);
  CHECK(mode("jdbc:mysql://a?verifyServerCertificate=true") == verify_ca);
  CHECK(mode("jdbc:mysql://a?sslMode=VERIFY_IDENTITY&useSSL=false") == verify_identity);
  CHECK(mode("jdbc:mariadb://a?useSsl=true") == verify_identity);
  CHECK(mode("jdbc:mariadb://a?useSsl=true&trustServerCertificate=true") == mysql::TlsMode::required);
}

TEST_CASE("a MySQL URL that would change the server or its security is refused without its values") {
  for (const std::string rest :
       {"///b", "//u:secret@a/b", "//u:secret/x@a/b", "//address=(host=secret)/b", "replication://a/b",
        "//a?socketFactory=secret", "//a?localSocket=secret", "//a?sslMode=secret", "//a?useSSL=secret",
        "//a?password=x&secret", "//a?trustCertificateKeyStoreUrl=secret",
        "//a?sslMode=VERIFY_CA&trustStore=https://secret/", "//a?tlsVersions=TLSv1.3",
        "//a?allowPublicKeyRetrieval=false", "//a?sessionVariables=global.secret=1", "//a?sessionVariables=a=secret()"})
    CHECK(!ReadAddress("jdbc:mysql:" + rest).config.errors().at("connection.url").contains("secret"));
}

TEST_CASE("a literal with a backslash is an escape string") { CHECK(literal("a\\'") == R"(E'a\\''')"); }

}  // namespace
}  // namespace highwater::connect::jdbc
