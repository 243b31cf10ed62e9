#include "sql/pgwire/connection.h"

#include <doctest/doctest.h>

#include "sql/pgwire/cursor.h"
#include "sql/pgwire/test_host.h"

namespace highwater::sql::pg {
namespace {

struct Dialogue {
  explicit Dialogue(const ConnectionOptions& options) : connection(Connection::create(host, options, now)) {}
  Dialogue() : Dialogue(ConnectionOptions()) { REQUIRE(send(Sent().startup()) == "RK/I"); }

  // The types of the messages, with an error's code and the status of ReadyForQuery.
  std::string send(const Sent& sent = {}) {
    connection->receive(sent.bytes);
    bytes = connection->advance(now, SIZE_MAX);
    std::string text;
    std::string_view rest = bytes;
    while (const auto message = first_message(rest)) {
      rest.remove_prefix(message->whole.size());
      if (message->type == 'E')
        text.append("(").append(message->body.substr(message->body.find('C') + 1, 5)).append(")");
      if (message->type == 'Z') text.append("/").append(message->body);
      if (!std::string_view("EZS").contains(message->type)) text += message->type;
    }
    return text.append(rest);
  }
  std::string query(std::string_view text) { return send(Sent().query(text)); }
  std::string wait(int seconds) {
    now = now + Duration::from_seconds(seconds);
    return send();
  }

  std::string bytes;  // the last output
  TestHost host;
  Instant now;
  std::unique_ptr<Connection> connection;
};

TEST_CASE("a simple query runs its statements up to the first error") {
  Dialogue talk;
  CHECK(talk.query("select ';' /* /* ; */ ; */, $a$;$a$, E'\\';'; insert") == "TDDDCC/I");
  CHECK(talk.query(" ; -- nothing") == "I/I");
  CHECK(talk.query("insert; copy t from stdin; insert") == "C(0A000)/I");
  CHECK(talk.query("select $1") == "(42P02)/I");
}

TEST_CASE("messages may arrive byte by byte") {
  Dialogue talk;
  const Sent all = Sent().parse("select").describe("S").bind().describe("P").execute().sync();
  std::string seen;
  for (const char byte : all.bytes) seen += talk.send({{byte}});
  CHECK(seen == "1tT2TDDDC/I");
  CHECK(talk.send(all) == seen);
  CHECK(talk.host.last.expected_columns.empty());
  CHECK(talk.send(Sent().bind().execute().sync()) == "2DDDC/I");
  CHECK(!talk.host.last.expected_columns.empty());
}

TEST_CASE("an error skips the messages up to Sync") {
  Dialogue talk;
  CHECK(talk.send(Sent().parse("select $1").bind().execute().query("insert").sync().query("insert")) ==
        "1(08P01)/IC/I");
  CHECK(talk.send(Sent().parse("select; select").sync()) == "(42601)/I");
  CHECK(talk.send(Sent().parse("select", "a").parse("select", "a").sync()) == "1(42P05)/I");
  CHECK(talk.query("deallocate a; deallocate a") == "C(26000)/I");
}

TEST_CASE("a statement that cannot be planned fails at Parse, and its name stays free") {
  Dialogue talk;
  CHECK(talk.send(Sent().parse("select lost", "a").sync()) == "(58000)/I");
  CHECK(talk.send(Sent().parse("select lost", "a").describe("Sa").sync()) == "(58000)/I");
  CHECK(talk.send(Sent().parse("select", "a").sync()) == "1/I");
  CHECK(talk.host.last.kind == Call::Kind::describe);
}

TEST_CASE("the rows of a COPY are sent as its messages") {
  Dialogue talk;
  CHECK(talk.query("copy (select) to stdout") == "HdddcC/I");
  CHECK(talk.bytes.contains("COPY 3"));
  CHECK(talk.query("copy (select) to stdout with csv header") == "HddddcC/I");
  CHECK(talk.send(Sent().parse("copy (select) to stdout (format binary)").bind().describe("P").execute("", 1).sync()) ==
        "12nHddddcC/I");
  CHECK(talk.query("copy (select) to 'file'") == "(0A000)/I");
  CHECK(talk.query("copy (insert) to stdout") == "(0A000)/I");
}

TEST_CASE("a portal is read in parts until its block ends or it is forgotten") {
  Dialogue talk;
  CHECK(talk.send(Sent().query("begin").parse("select").bind("a").bind("b").execute("a", 2).execute("b", 1).sync()) ==
        "C/T122DDsDs/T");
  CHECK(talk.send(Sent().execute("a", 2).sync()) == "DC/T");
  CHECK(talk.wait(61).empty());
  CHECK(talk.send(Sent().execute("b").sync().query("rollback").execute("a").sync()) == "(57014)/EC/I(34000)/I");
}

TEST_CASE("a cursor starts its query with the first FETCH, and only moves forward") {
  Dialogue talk;
  CHECK(talk.query("declare c cursor for select") == "(25P01)/I");
  CHECK(talk.query("declare c cursor with hold for select") == "C/I");
  CHECK(talk.host.last.kind == Call::Kind::declare);
  CHECK(talk.query("fetch 2 c; fetch backward 1 c") == "TDDC(0A000)/I");
  CHECK(talk.query("fetch absolute 1 c") == "(0A000)/I");
  CHECK(talk.send(Sent().describe("Pc").parse("fetch all from c").bind().describe("P").execute().sync()) == "T12TDC/I");
  CHECK(talk.bytes.contains("FETCH 1"));
  CHECK(talk.send(Sent().parse("fetch d").describe("S").bind().execute().sync()) == "1tn2(34000)/I");
  CHECK(
      talk.send(
          Sent().parse("declare d cursor with hold for select").describe("S").bind().describe("P").execute().sync()) ==
      "1tn2nC/I");
  CHECK(talk.send(Sent().execute("d", 1).query("move all d").sync()) == "DsC/I/I");
  CHECK(talk.bytes.contains("MOVE 2"));
}

TEST_CASE("each FETCH has the formats of its own Bind") {
  Dialogue talk;
  CHECK(talk.query("declare c cursor with hold for select; fetch c") == "CTDC/I");
  Sent binary = Sent().parse("fetch c");
  MessageWriter(binary.bytes, 'B').text("").text("").bytes(Arguments{{}, {Format::binary}}.encode());
  CHECK(talk.send(binary.execute().sync()) == "12DC/I");
  CHECK(talk.bytes.contains(std::string_view("\0\0\0\4\0\0\0\1", 8)));
}

TEST_CASE("a cursor that may have lost rows fails, and can still be closed") {
  Dialogue talk;
  CHECK(talk.query("declare c cursor with hold for select; fetch c") == "CTDC/I");
  CHECK(talk.wait(61).empty());
  CHECK(talk.query("fetch c") == "T(57014)/I");
  CHECK(talk.query("fetch c") == "T(55000)/I");
  CHECK(talk.query("close c") == "C/I");
  for (std::size_t i = 0; i < max_portals; ++i)
    REQUIRE(talk.query("declare c" + std::to_string(i) + " cursor with hold for select") == "C/I");
  CHECK(talk.query("declare c cursor with hold for select") == "(54000)/I");
}

TEST_CASE("the cursors of a connection read ahead only up to their limit") {
  Dialogue talk;
  CHECK(talk.query("begin; declare a cursor for select endless; declare b cursor for select endless") == "CCC/T");
  CHECK(talk.query("fetch a; move 1000000 b") == "TDCC/T");
  CHECK(talk.connection->memory_bytes() > max_cursor_bytes);
  CHECK(talk.connection->memory_bytes() < 3 * max_cursor_bytes);
  CHECK(talk.query("commit") == "C/I");
  CHECK(talk.connection->memory_bytes() < 1 << 16);
}

TEST_CASE("a transaction block promises nothing that it cannot keep") {
  Dialogue talk;
  CHECK(talk.query("begin; select; rollback") == "CTDDDCC/I");
  CHECK(talk.query("begin; drop; rollback") == "CNC(0A000)/I");
  CHECK(talk.query("begin; drop; savepoint a; set x = 1") == "CNCC(42704)/E");
  CHECK(talk.query("select") == "(25P02)/E");
  CHECK(talk.query("rollback to a; commit") == "CC/I");
  CHECK(talk.query("begin isolation level serializable; select; insert") == "CTDDDC(0A000)/E");
  CHECK(talk.query("rollback") == "C/I");
  CHECK(talk.query("begin read only; insert") == "C(25006)/E");
  CHECK(talk.query("commit; insert; set time zone 'Europe/Nowhere'") == "CC(22023)/I");
}

TEST_CASE("rows are written at the commit, or not at all") {
  Dialogue talk;
  CHECK(talk.query("begin; insert 1; rollback; insert 2; rollback; insert 3; listen") == "CCCCCC(0A000)/I");
  CHECK(talk.query("begin; insert 4; insert lost") == "CC(58000)/E");
  CHECK(talk.query("commit") == "C/I");
  CHECK(talk.query("begin; insert 5; drop; rollback") == "CCNC(0A000)/I");
  CHECK(talk.send(Sent().parse("insert 6").bind().execute().parse("listen").sync()) == "12C(0A000)/I");
  CHECK(talk.query("begin; insert 7; savepoint a; delete 8; rollback to a; insert 9; commit x") == "CCCCCC(42601)/E");
  CHECK(talk.host.written.empty());
  CHECK(talk.query("rollback to a") == "C/T");
  CHECK(talk.send(Sent().parse("commit").bind().describe("P").execute().sync()) == "12nC/I");
  CHECK(talk.query("insert 10; delete 11") == "CC/I");
  CHECK(talk.query("insert 12; show jit") == "CTDC/I");
  CHECK(talk.send(Sent().parse("insert 13").bind().execute()) == "12C");
  CHECK(talk.send(Sent().sync()) == "/I");
  CHECK(talk.host.written == "insert 7;insert 10;delete 11;insert 12;insert 13;");
}

TEST_CASE("a commit that fails ends its transaction") {
  Dialogue talk;
  CHECK(talk.query("begin; set jit = on; declare c cursor with hold for select; insert doomed; commit; drop") ==
        "CCCC(58000)/I");
  CHECK(talk.bytes.contains("Lost. The statement may have taken effect."));
  CHECK(talk.query("show jit; fetch c") == "TDC(34000)/I");
  CHECK(talk.bytes.contains("off"));
  CHECK(talk.send(Sent().parse("insert doomed").bind().execute().describe("S").sync().query("insert")) ==
        "12Ctn(58000)/IC/I");
  CHECK(talk.host.written == "insert;");
}

TEST_CASE("a cut is held for a transaction of several statements, whose level is set before the first") {
  Dialogue talk;
  CHECK(talk.query("begin; set transaction isolation level repeatable read; select; reset all") == "CCTDDDCC/T");
  CHECK(talk.host.holds_cut);
  CHECK(talk.query("set transaction isolation level read committed") == "(25001)/E");
  CHECK(talk.query("rollback; begin; select") == "CCTDDDC/T");
  CHECK(!talk.host.holds_cut);
  CHECK(talk.query("set default_transaction_isolation = 'serializable'; commit") == "CC/I");
  CHECK(talk.send(Sent().parse("insert").bind().execute()).empty());
  CHECK(talk.send(Sent().sync()) == "12C/I");
  CHECK(talk.query("select wait; select").empty());
  CHECK(talk.host.holds_cut);
}

TEST_CASE("a query is cancelled on request and after its timeout, but a change is not") {
  Dialogue talk;
  CHECK(talk.query("begin; set local statement_timeout = 1; commit; select wait") == "CCC");
  CHECK(talk.wait(9).empty());
  talk.connection->cancel();
  CHECK(talk.send() == "(57014)/I");
  CHECK(talk.query("set statement_timeout = '2s'; select wait") == "C");
  CHECK(talk.wait(2) == "(57014)/I");
  CHECK(talk.query("insert wait").empty());
  talk.connection->cancel();
  CHECK(talk.wait(9).empty());
}

TEST_CASE("an error counts the applied changes that PostgreSQL would roll back") {
  Dialogue talk;
  CHECK(talk.send(Sent().query("drop").parse("drop").bind().execute().bind().execute().parse("listen").sync()) ==
        "C/I12C2C(0A000)/I");
  CHECK(talk.bytes.contains("Changes already applied: 2."));
  CHECK(talk.query("begin; drop; drop; commit; select lost") == "CNCCC(58000)/I");
  CHECK(!talk.bytes.contains("Lost."));
  CHECK(talk.query("drop; rollback") == "C(0A000)/I");
  CHECK(talk.query("begin; drop lost") == "C(58000)/E");
  CHECK(talk.bytes.contains("Lost. The statement may have taken effect."));
  CHECK(talk.query("rollback") == "(0A000)/I");
  CHECK(talk.bytes.contains("Changes possibly applied: 1."));
}

TEST_CASE("a cancel during a change or between statements ends the rest of the batch") {
  for (const std::size_t room : {1U, 6U, 11U, 16U}) {
    Dialogue talk;
    talk.connection->receive(
        Sent().parse("insert").bind().describe("P").execute().parse("drop").bind().execute().sync().bytes);
    talk.connection->advance(talk.now, room);
    talk.connection->cancel();
    CHECK(talk.send().ends_with("(57014)/I"));
    CHECK(talk.host.last.statement != "drop");
    talk.connection->cancel();
    CHECK(talk.query("insert") == "C/I");
  }
}

TEST_CASE("a parameter's number takes no memory until the statement is described") {
  Dialogue talk;
  CHECK(talk.send(Sent().parse("select $65535", "a")) == "1");
  CHECK(talk.connection->memory_bytes() < 1 << 16);
  CHECK(talk.send(Sent().describe("Sa")) == "tT");
  CHECK(talk.connection->memory_bytes() > 1 << 18);
}

TEST_CASE("the startup negotiates TLS and the version") {
  const std::string tls("\0\0\0\10\4\322\26\57", 8);
  CHECK(Dialogue({.needs_tls = true}).send({tls}) == "S");
  CHECK(Dialogue({.needs_tls = false}).send({tls}) == "N");
  CHECK(Dialogue({.needs_tls = true}).send({tls + "early"}) == "(08P01)");
  CHECK(Dialogue({.needs_tls = true}).send(Sent().startup()) == "(28000)");
  CHECK(Dialogue({.needs_password = true}).send(Sent().startup((3 << 16) + 2).query("select")) == "vR(08P01)");
  CHECK(Dialogue({.needs_password = true}).wait(10) == "(08P01)");
}

TEST_CASE("sizes are checked before the bytes arrive, and counts are limited") {
  CHECK(Dialogue({.needs_tls = false}).send({"GET / HTTP/1.1"}) == "(08P01)");
  CHECK(Dialogue({.needs_password = true}).send({Sent().startup().bytes + std::string("p\0\1\0\0", 5)}) == "R(08P01)");
  CHECK(Dialogue().send({"Q\1\1\1\1"}) == "(08P01)");
  Dialogue talk;
  CHECK(talk.query("delete" + std::string(3 << 20, ' ') + "where") == "(54000)/I");
  Sent many;
  for (std::size_t i = 0; i <= max_prepared_statements; ++i) many.parse("select", std::to_string(i));
  CHECK(talk.send(many.sync()) == std::string(max_prepared_statements, '1') + "(54000)/I");
  CHECK(talk.connection->memory_bytes() > 1 << 20);
  CHECK(talk.query("discard all") == "C/I");
  CHECK(talk.connection->memory_bytes() < 1 << 16);
}

}  // namespace
}  // namespace highwater::sql::pg
