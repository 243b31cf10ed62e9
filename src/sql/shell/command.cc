// `highwater sql`: the shell, scripts and `highwater sql test`.
#include "sql/testing/command.h"

#include <fmt/core.h>
#include <unistd.h>

#include <cstdlib>

#include "common/foundation/base/utf8.h"
#include "sql/shell/line_editor.h"
#include "sql/shell/owner_command.h"
#include "sql/shell/result_printer.h"
#include "sql/shell/script_runner.h"
#include "sql/syntax/database_clause.h"
#include "sql/syntax/lexer.h"

namespace highwater::sql {
namespace {

using tools::Need;
using tools::Takes;

constexpr int interrupted_status = 130;
constexpr std::string_view shell_help = R"(End a statement with a semicolon. Tab completes, Ctrl-R searches the history,
Ctrl-C stops a query, and exit or Ctrl-D leaves the shell.

  SHOW STREAMS | TABLES | TOPICS | QUERIES | FUNCTIONS | PROPERTIES | CONNECTORS | SOURCES;
  DESCRIBE name [EXTENDED];   DESCRIBE FUNCTION name;   EXPLAIN query_id;
  PRINT 'topic' FROM BEGINNING LIMIT 10;
  SELECT * FROM name;                  what it contains now
  SELECT * FROM name EMIT CHANGES;     what arrives from now on
  SET 'auto.offset.reset' = 'earliest';   makes new queries read a stream's old records too
  DEFINE name = 'value';   RUN SCRIPT 'file.sql';
)";

Result<ScriptOptions> read_options(const tools::Arguments& arguments) {
  ScriptOptions options{.output = {.row_limit = arguments.long_integer("--query-row-limit")}};
  const std::string output = upper_case(arguments.text("--output").value_or("TABULAR"));
  if (output != "TABULAR" && output != "JSON") return failure("--output takes tabular or json.");
  options.output.is_json = output == "JSON";
  const auto timeout = arguments.integer("--query-timeout");
  if (options.output.row_limit.value_or(1) < 1 || timeout.value_or(1) < 1)
    return failure("--query-row-limit and --query-timeout must be positive.");
  if (timeout) options.query_timeout = Duration::from_ms(*timeout);
  for (const std::string& definition : arguments.values("--define")) {
    const std::size_t equals = definition.find('=');
    if (equals == std::string::npos || equals == 0) return failure("--define takes NAME=VALUE.");
    options.variables[upper_case(definition.substr(0, equals))] = definition.substr(equals + 1);
  }
  return options;
}

std::string history_path() {
  if (const char* path = std::getenv("HIGHWATER_SQL_HISTORY")) return path;
  const char* home = std::getenv("HOME");
  return home == nullptr ? "" : std::string(home) + "/.highwater_sql_history";
}

// In upper case, if the text is one word with or without a semicolon.
std::string only_word(std::string_view text) {
  Lexer lexer(text);
  const Token word = lexer.next();
  Token next = lexer.next();
  if (next.is(";")) next = lexer.next();
  return next.kind == TokenKind::end ? upper_case(word.text) : "";
}

bool precedes_source(std::string_view text) {
  Lexer lexer(text);
  Token last = lexer.next();
  if (last.is("PRINT")) return false;  // FROM BEGINNING
  for (Token token = last; token.kind != TokenKind::end; token = lexer.next()) last = token;
  return last.is("JOIN") || last.is("INTO") || last.is("FROM");
}

// A connector's configuration may hold passwords.
bool may_hold_secrets(std::string_view text) {
  const std::string upper = upper_case(text);
  return upper.contains("PASSWORD") || upper.contains("SECRET") || find_database_login(text) ||
         (upper.contains("CONNECTOR") && upper.contains("WITH"));
}

int run_shell(ScriptRunner& runner, std::atomic<bool>& interrupted) {
  if (const Result<Json> info = runner.endpoint().call("GET", "/info"); !info) return services::report(info.error());
  print_text(fmt::format("Connected to {}. Type help for help.\n", runner.endpoint().url));
  LineEditor editor(history_path(), [&](std::string_view before) {
    if (precedes_source(before)) return runner.source_names();
    std::set<std::string> words = runner.names();
    for (const std::string_view keyword : keywords()) words.emplace(keyword);
    return words;
  });
  for (std::string text;;) {
    const std::optional<std::string> line = editor.read(text.empty() ? "sql> " : "...> ", interrupted);
    if (!line) {
      print_text("\n");
      if (!interrupted.exchange(false)) return 0;
      text.clear();
      continue;
    }
    text += *line;
    const std::string word = only_word(text);
    if (word == "EXIT" || word == "QUIT") return 0;
    const std::vector<StatementText> statements = split_statements(text);
    if (word == "HELP") {
      print_text(shell_help);
    } else if (!statements.empty()) {
      if (!statements.back().terminated) {
        const std::string typed = only_word(*line);
        if (typed == "EXIT" || typed == "QUIT" || typed == "HELP")
          print_text("The statement is not complete. End it with a semicolon, or discard it with Ctrl-C.\n");
        continue;
      }
      if (!may_hold_secrets(text)) editor.remember(text.substr(0, text.find_last_not_of('\n') + 1));
      if (const Result<void> done = runner.run(text); !done) services::report(done.error());
      if (runner.has_exited()) return 0;
      interrupted = false;
    }
    text.clear();
  }
}

int run_shell_command(std::vector<std::string> words) {
  const std::vector<tools::ArgumentRule> rules = services::with_endpoint_rules(
      {
          {"--execute", "-e", Takes::text, Need::at_most_one_of, "Run these statements and exit."},
          {"--file", "-f", Takes::text, Need::at_most_one_of,
           "Run the statements of a file and exit; - is standard input."},
          {"--define", "-d", Takes::text, Need::none, "NAME=VALUE of a variable. May be repeated."},
          {"--output", "-o", Takes::text, Need::none, "The output format: tabular, or json for one object per line."},
          {"--query-row-limit", "", Takes::long_integer, Need::none, "Stop each query after this many rows."},
          {"--query-timeout", "", Takes::integer, Need::none, "Stop each query after this many milliseconds."},
      },
      "URL of the SQL server (default: HIGHWATER_SQL_URL, or localhost:8088).");
  const tools::ProgramRule program{"highwater sql",
                                   "Run SQL statements on a SQL server, in a shell or from a file. 'highwater sql test "
                                   "FILE...' tests queries without a server. 'highwater sql owners' and 'highwater sql "
                                   "hand-over' manage the owners of queries.\nhighwater sql -e 'SHOW STREAMS;'",
                                   rules};
  // As in `ksql -e "..." -- http://localhost:8088`.
  std::erase(words, "--");
  for (auto word = words.begin(); word != words.end(); ++word) {
    const bool is_url = word->starts_with("http://") || word->starts_with("https://");
    if (is_url && (word == words.begin() || !word[-1].starts_with('-') || word[-1].contains('=')))
      word->insert(0, "--url=");
  }
  const auto arguments = tools::Arguments::read(program, words);
  if (!arguments) return services::report(program, arguments.error());
  Result<ScriptOptions> options = read_options(*arguments);
  if (!options) return services::report(options.error());
  auto endpoint = services::Endpoint::open(*arguments, tools::sql_service);
  if (!endpoint) return services::report(endpoint.error());
  std::atomic<bool>& interrupted = catch_interrupts();
  ScriptRunner runner(std::move(*endpoint), std::move(*options), interrupted);
  const std::optional<std::string> script = arguments->text("--execute");
  if (!script && !arguments->has("--file") && isatty(STDIN_FILENO) != 0) return run_shell(runner, interrupted);
  const Result<void> done = script ? runner.run(*script) : runner.run_file(arguments->text("--file").value_or("-"));
  if (!done) services::report(done.error());
  if (interrupted) return interrupted_status;
  return done ? 0 : 1;
}

}  // namespace
}  // namespace highwater::sql

namespace highwater::services {

int sql_command(std::span<const std::string> words) {
  if (!words.empty() && words[0] == "test") return sql::test_command(words.subspan(1));
  if (!words.empty() && (words[0] == "owners" || words[0] == "hand-over")) return sql::owner_command(words);
  return sql::run_shell_command({words.begin(), words.end()});
}

}  // namespace highwater::services
