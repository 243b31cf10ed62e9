// tests/connect/blackbox/mysql_connection_test.py starts the servers, and runs the cases that are skipped without them.
#include "connect/connectors/mysql/client/connection.h"

#include <doctest/doctest.h>
#include <fmt/core.h>
#include <signal.h>

#include <cstdlib>

#include "connect/connectors/mysql/binlog/decoder.h"
#include "connect/connectors/mysql/binlog/row_reader.h"
#include "connect/connectors/mysql/client/quoting.h"
#include "connect/connectors/mysql/client/test_context.h"

namespace highwater::connect::mysql {
namespace {

using namespace std::string_literals;
namespace binlog = mysql_binlog;

std::string variable(const std::string& name) {
  const char* value = std::getenv(("HIGHWATER_MYSQL_" + name).c_str());
  return value == nullptr ? "" : value;
}

Settings settings_of(TlsMode tls = TlsMode::preferred, const std::string& port = "PORT") {
  return {"localhost", static_cast<std::uint16_t>(std::stoi(variable(port))), "owner", "hunter2-db", "shop", tls};
}

template <class T>
T must(TaskResult<T> result) {
  REQUIRE_MESSAGE(result.has_value(), result.error().text);
  return std::move(*result);
}

template <class T>
void check_error(const TaskResult<T>& result, TaskError::Kind kind, std::string_view words) {
  REQUIRE_MESSAGE(!result.has_value(), words);
  CHECK_MESSAGE(result.error().kind == kind, result.error().text);
  CHECK_MESSAGE(result.error().text.contains(words), result.error().text);
}

constexpr auto is_fatal = TaskError::Kind::fatal;
constexpr auto is_retriable = TaskError::Kind::retriable;

TEST_CASE("a list of hosts, a path and an empty user are refused before any connection") {
  const TestContext context;
  for (const char* host : {"", "a,b", "/run/socket"})
    check_error(Connection::open({.host = host, .user = "owner"}, context), is_fatal, "one host");
  check_error(Connection::open({.host = "127.0.0.1", .port = 1}, context), is_fatal, "user name");
}

TEST_SUITE("server" * doctest::skip(variable("PORT").empty())) {
  TEST_CASE("results have their cells, fields and counts") {
    const TestContext context;
    Settings settings = settings_of();
    settings.allows_several_statements = true;
    Connection connection = must(Connection::open(settings, context));
    CHECK(connection.server().is_mariadb() == (variable("FLAVOR") == "mariadb"));
    CHECK(connection.server().release > 80000);
    const Outcome outcome = must(connection.execute(
        "CREATE TABLE cells (id int unsigned PRIMARY KEY AUTO_INCREMENT, name varchar(2)); SELECT 1; "
        "INSERT INTO cells VALUES (1, NULL), (2, ''); INSERT IGNORE INTO cells VALUES (3, '😀bc')"));
    CHECK(outcome.affected_rows == 3);
    CHECK(outcome.warnings == 1);
    const Rows rows = must(connection.query("SELECT 1; SELECT id AS n, name FROM cells ORDER BY id; DO 1"));
    REQUIRE(rows.size() == 3);
    CHECK(rows.is_null(0, 1));
    CHECK(!rows.is_null(1, 1));
    CHECK(rows.text(2, rows.column("NAME")) == "😀b");
    CHECK(rows.integer(2, 0) == 3);
    CHECK(rows.is_null(3, 0));
    const Field& id = rows.fields()[0];
    CHECK((id.name == "n" && id.origin_name == "id" && id.is_unsigned && id.is_auto_increment && !id.is_nullable));

    check_error(connection.execute("DO 1; INSERT INTO cells VALUES (1, NULL); DO 1"), is_fatal, "Duplicate");
    CHECK(connection.last_error_code() == error_code::duplicate_key);
    CHECK(connection.last_sql_state() == "23000");
    CHECK(!connection.is_closed());
    // The error follows the first row.
    check_error(connection.query("SELECT (SELECT id FROM cells WHERE id <= c.id) FROM cells c"), is_fatal,
                "more than 1");
    CHECK(must(connection.query("SELECT 7")).integer(0, 0) == 7);
    CHECK(!connection.execute("LOAD DATA LOCAL INFILE '/dev/null' INTO TABLE cells"));
  }

  TEST_CASE("a duplicate in the primary key is another cause than one in another index") {
    const TestContext context;
    Connection connection = must(Connection::open(settings_of(), context));
    must(connection.execute("CREATE TEMPORARY TABLE pairs (id int PRIMARY KEY, other int UNIQUE)"));
    must(connection.execute("INSERT INTO pairs VALUES (1, 1)"));
    CHECK(connection.execute("INSERT INTO pairs VALUES (1, 2)").error().cause ==
          TaskError::Cause::duplicate_primary_key);
    CHECK(connection.execute("INSERT INTO pairs VALUES (2, 1)").error().cause == TaskError::Cause::other);
  }

  TEST_CASE("quoted names and texts come back unchanged under every sql_mode") {
    const TestContext context;
    Connection connection = must(Connection::open(settings_of(), context));
    for (const char* mode : {"", "NO_BACKSLASH_ESCAPES,ANSI_QUOTES", "EMPTY_STRING_IS_NULL"}) {
      if (*mode == 'E' && !connection.server().is_mariadb()) continue;
      must(connection.execute(fmt::format("SET sql_mode = '{}'", mode)));
      for (const std::string& text : {""s, "'"s, "\\"s, "\\'; --"s, "a\0b"s, "\"é😀\n\x1a"s}) {
        const Rows rows = must(connection.query("SELECT " + quote_text(text) + " AS " + quote_name("a`\\\"b")));
        CHECK(rows.cell(0, 0) == text);
        CHECK(rows.fields()[0].name == "a`\\\"b");
      }
    }
  }

  TEST_CASE("a stream of rows can be left unfinished, and a killed one is a retriable error") {
    const TestContext context;
    Connection other = must(Connection::open(settings_of(), context));
    const char* endless =
        "SELECT repeat('x', 10000) FROM information_schema.collations a, information_schema.collations b";
    {
      Connection left = must(Connection::open(settings_of(), context));
      must(left.stream(endless));
      CHECK(must(left.next_row())[0]->size() == 10000);
    }
    Connection killed = must(Connection::open(settings_of(), context));
    must(killed.stream(endless));
    must(other.execute(fmt::format("KILL {}", killed.id())));
    auto row = killed.next_row();
    while (row && !row->empty()) row = killed.next_row();
    check_error(row, is_retriable, "error");
  }

  TEST_CASE("a statement may outlast the limit on silence, but not a cancellation") {
    TestContext context;
    Settings settings = settings_of();
    settings.silence_limit = Milliseconds(2000);
    Connection connection = must(Connection::open(settings, context));
    CHECK(must(connection.query("SELECT sleep(2.3)")).text(0, 0) == "0");
    context.checks_until_cancelled = 1;
    check_error(connection.query("SELECT sleep(100)"), is_retriable, "stopping");
    CHECK(connection.is_closed());
  }

  TEST_CASE("every wait for a frozen server ends") {
    const TestContext context;
    Settings settings = settings_of();
    settings.silence_limit = Milliseconds(1000);
    Connection reader = must(Connection::open(settings, context));
    Connection replica = must(Connection::open(settings, context));
    must(replica.start_binlog({.server_id = 76}));
    settings.connect_timeout = Milliseconds(200);
    TestContext stopping;
    Connection writer = must(Connection::open(settings_of(), stopping));
    const int server = std::stoi(variable("PID"));
    ::kill(server, SIGSTOP);
    const auto opened = Connection::open(settings, context);
    stopping.checks_until_cancelled = 2;
    const auto written = writer.execute("DO '" + std::string(30 << 20, 'x') + "'");
    const auto read = reader.query("SELECT 1");
    auto event = replica.next_event({});
    while (event) event = replica.next_event(Milliseconds(100));
    ::kill(server, SIGCONT);
    check_error(read, is_retriable, "has not responded");
    check_error(event, is_retriable, "has not responded");
    check_error(opened, is_retriable, "does not respond");
    check_error(written, is_retriable, "stopping");
  }

  TEST_CASE("TLS modes verify what they name") {
    const TestContext context;
    const auto open = [&](TlsMode mode, const std::string& authority = "", const char* host = "localhost") {
      Settings settings = settings_of(mode);
      settings.ca_file = variable(authority);
      settings.host = host;
      return Connection::open(settings, context);
    };
    CHECK(!must(open(TlsMode::disabled)).uses_tls());
    CHECK(must(open(TlsMode::preferred)).uses_tls());
    CHECK(must(open(TlsMode::required)).uses_tls());
    CHECK(must(open(TlsMode::verify_identity, "CA")).uses_tls());
    CHECK(must(open(TlsMode::verify_ca, "CA", "127.0.0.1")).uses_tls());
    check_error(open(TlsMode::verify_identity, "CA", "127.0.0.1"), is_fatal, "TLS");
    for (const TlsMode mode : {TlsMode::verify_ca, TlsMode::verify_identity}) {
      check_error(open(mode, "OTHER_CA"), is_fatal, "certificate");
      check_error(open(mode), is_fatal, "certificate");
    }
    Settings settings = settings_of(TlsMode::required);
    settings.user = "certified";
    check_error(Connection::open(settings, context), is_fatal, "Access denied");
    settings.certificate_file = variable("IDENTITY");
    CHECK(Connection::open(settings, context));
    settings.certificate_file += ".missing";
    check_error(Connection::open(settings, context), is_fatal, "TLS");
  }

  TEST_CASE("the first login of an account with a newer plug-in works without TLS") {
    const TestContext context;
    Settings settings = settings_of(TlsMode::disabled);
    settings.user = "modern";
    must(Connection::open(settings, context));
    settings.password = "wrong";
    check_error(Connection::open(settings, context), is_fatal, "Access denied");
  }

  TEST_CASE("a server without TLS gets no password in clear text where TLS is only preferred") {
    const TestContext context;
    Settings settings = settings_of(TlsMode::preferred, "ASKING_PORT");
    settings.connect_timeout = Milliseconds(200);
    check_error(Connection::open(settings, context), is_retriable, "does not respond");
  }

  TEST_CASE("a server without TLS is refused, and one that stalls its handshake is given up") {
    const TestContext context;
    for (const TlsMode mode : {TlsMode::required, TlsMode::verify_ca, TlsMode::verify_identity})
      check_error(Connection::open(settings_of(mode, "PLAIN_PORT"), context), is_fatal, "does not support");
    Settings settings = settings_of(TlsMode::required, "STALLING_PORT");
    settings.connect_timeout = Milliseconds(200);
    check_error(Connection::open(settings, context), is_retriable, "does not respond");
  }

  TEST_CASE("the binlog is streamed by position and by GTID, with events over 16 MiB and heartbeats") {
    const TestContext context;
    Connection writer = must(Connection::open(settings_of(), context));
    const bool is_mariadb = writer.server().is_mariadb();
    must(writer.execute("CREATE TABLE blobs (body longblob)"));
    if (!is_mariadb)
      for (const char* sql :
           {"SET gtid_next = 'AUTOMATIC:tag'", "INSERT INTO blobs VALUES ('')", "SET gtid_next = 'AUTOMATIC'"})
        must(writer.execute(sql));
    const Rows status = must(writer.query(is_mariadb ? "SHOW MASTER STATUS" : "SHOW BINARY LOG STATUS"));
    const char* executed = is_mariadb ? "SELECT @@gtid_binlog_pos" : "SELECT @@gtid_executed";
    const auto before = binlog::GtidSet::parse(must(writer.query(executed)).text(0, 0)).value();
    for (const char* sql :
         {"INSERT INTO blobs VALUES (repeat('x', 17000000))", "SET GLOBAL binlog_checksum = NONE",
          "INSERT INTO blobs VALUES ('abc')", "SET GLOBAL binlog_checksum = CRC32", "INSERT INTO blobs VALUES ('z')"})
      must(writer.execute(sql));
    const std::string after = must(writer.query(executed)).text(0, 0);

    for (const TlsMode tls : {TlsMode::disabled, TlsMode::required}) {
      Connection replica = must(Connection::open(settings_of(tls), context));
      BinlogRequest request{77, status.text(0, 0), static_cast<std::uint64_t>(status.integer(0, 1))};
      request.heartbeat = Milliseconds(20);
      if (tls == TlsMode::required) request.gtids = before.dump_argument();
      binlog::Decoder decoder({must(replica.start_binlog(request))});
      binlog::GtidSet gtids = before;
      std::vector<std::size_t> sizes;
      for (bool is_idle = false; !is_idle;) {
        const std::string_view bytes = must(replica.next_event(Milliseconds(5)));
        if (bytes.empty()) continue;
        const auto fed = decoder.feed(bytes);
        REQUIRE_MESSAGE(fed.has_value(), fed.error().text);
        const auto& body = decoder.next().value()->body;
        if (const auto* start = std::get_if<binlog::GroupStart>(&body)) gtids.add(start->gtid.value());
        is_idle = std::holds_alternative<binlog::Heartbeat>(body) && sizes.size() >= 3;
        binlog::RowReader reader;
        if (const auto* rows = std::get_if<binlog::Rows>(&body); rows && reader.start(*rows) && reader.next().value())
          sizes.push_back(std::get<binlog::String>(reader.after()[0]).bytes.size());
      }
      CHECK(sizes == std::vector<std::size_t>{17'000'000, 3, 1});
      CHECK(gtids.text() == after);
    }
  }

  TEST_CASE("a missing binlog is a fatal error, and a killed stream a retriable one") {
    const TestContext context;
    const auto last_of = [](Connection& replica) {
      auto event = replica.next_event(Milliseconds(100));
      while (event) event = replica.next_event(Milliseconds(100));
      return event;
    };
    Connection replica = must(Connection::open(settings_of(), context));
    must(replica.start_binlog({78, "binlog.999999"}));
    check_error(last_of(replica), is_fatal, "Could not find first log file");
    CHECK(replica.last_error_code() == error_code::binlog_unreadable);

    replica = must(Connection::open(settings_of(), context));
    must(replica.start_binlog({.server_id = 78, .gtids = ""}));
    while (must(replica.next_event(Milliseconds(100))).empty()) {
    }
    must(must(Connection::open(settings_of(), context)).execute(fmt::format("KILL {}", replica.id())));
    check_error(last_of(replica), is_retriable, "error");
  }
}

}  // namespace
}  // namespace highwater::connect::mysql
