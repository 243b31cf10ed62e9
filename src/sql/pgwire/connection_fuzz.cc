// Input: what a client sends. The output is whole messages. The input is also tried as a parameter of every
// type, which is refused or stays one expression, and as a statement, whose query is the same in a command.
#include "common/foundation/base/check.h"
#include "sql/pgwire/parameters.h"
#include "sql/pgwire/test_host.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

static void try_as_parameter(std::string_view bytes) {
  using namespace sql::pg;
  const sql::TokenList tokens = read_tokens("SELECT 1-$1 AS a", 9).value();
  const sql::TokenList view = read_tokens("CREATE VIEW v AS SELECT 1-$1 AS a", 19).value();
  for (const PgType& type : scalar_types()) {
    for (const sql::Oid oid : {type.oid, type.array}) {
      for (const Format format : {Format::text, Format::binary}) {
        const Binding binding{{oid}, {{std::string(bytes), format}}};
        const auto direct = parse(tokens, binding);
        const auto command = direct ? parse(view, binding) : direct;
        if (!command) continue;
        HW_CHECK(to_sql(*direct->statement.query) == to_sql(*command->statement.query));
        if (oid == sql::oids::text) HW_CHECK(command->statement.query->select[0].expr->args[1]->text == bytes);
      }
    }
  }
}

static void try_as_statement(std::string_view text) {
  using namespace sql::pg;
  const auto parsed = [](std::string_view statement) -> PgResult<ParsedStatement> {
    HW_ASSIGN(sql::TokenList tokens, read_tokens(statement, 1000));
    return parse(std::move(tokens), {{0, 0, 0}}, {Parameters::placeholders});
  };
  PgResult<ParsedStatement> direct = parsed(text);
  if (!direct) return;
  infer_parameter_types(direct->statement, {}, {.is_postgres = true}, direct->types);
  if (direct->statement.kind != sql::StatementKind::select) return;
  if (const auto command = parsed("CREATE VIEW v AS " + std::string(text)))
    HW_CHECK(to_sql(*direct->statement.query) == to_sql(*command->statement.query));
}

static void run(ByteView input) {
  using namespace sql::pg;
  for (const std::string& start : {std::string(), Sent().startup().bytes}) {
    TestHost host;
    const auto connection = Connection::create(host, {.needs_password = start.empty()}, {});
    connection->receive(start);
    for (const ByteView part : {input.first(input.size() / 2), input.subspan(input.size() / 2)}) {
      connection->receive(as_text(part));
      const std::string output = connection->advance({}, SIZE_MAX);
      std::string_view rest = output;
      while (const auto message = first_message(rest)) rest.remove_prefix(message->whole.size());
      HW_CHECK(rest.empty() || (start.empty() && rest[0] == 'N'));
      connection->cancel();
    }
  }
  try_as_parameter(as_text(input));
  try_as_statement(as_text(input));
}

static std::vector<Input> seeds() {
  using sql::pg::Sent;
  std::vector<Input> all;
  for (
      const std::string& bytes : std::vector<std::string>{
          Sent().startup().bytes,
          Sent()
              .query("begin read only; set local search_path to a, public; savepoint a; show time zone; rollback to a; "
                     "discard all")
              .bytes,
          Sent()
              .query("set client_encoding = win1252")
              .query("copy (select '\x80') to stdout (format csv, header, null 'x')")
              .bytes,
          Sent()
              .parse("copy t (a) to stdout with binary", "a")
              .sync()
              .query("set time zone interval '+02:00'; close all")
              .bytes,
          Sent()
              .parse("select")
              .describe("S")
              .bind("a")
              .describe("Pa")
              .execute("a", 1)
              .execute("a")
              .sync()
              .query("select wait")
              .bytes,
          R"(SELECT E'\x41\'\u00e9', $x$'$x$, "a" /* ' */ FROM public.t WHERE 1 = ANY($1) AND b <> ALL(ARRAY[$2, 2]) LIMIT $3)",
          R"({1,NULL,"2"})", "2024-02-29 13:25:00.5+01", "-1.50e3", "\\x00ff", std::string("\0\1\0\0\0\0\0\2\0\7", 10),
          std::string("\0\0\0\1\0\0\0\0\0\0\0\31\0\0\0\1\0\0\0\1\0\0\0\1'", 25)})
    all.emplace_back(bytes.begin(), bytes.end());
  return all;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
