#include "sql/shell/script_runner.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <fstream>
#include <iostream>
#include <system_error>

#include "common/foundation/base/whole_number.h"
#include "common/io/linux/clock.h"
#include "sql/shell/entity_text.h"
#include "sql/syntax/database_clause.h"
#include "sql/syntax/lexer.h"
#include "sql/syntax/script.h"

namespace highwater::sql {
namespace {

using Kind = StatementKind;

constexpr std::size_t max_shown_line_bytes = 300;
constexpr int max_script_depth = 16;

// Removes "line L:C: " from the front.
// Foreign text: ksqlDB's API has the position only in the message.
std::optional<Position> take_position(std::string_view& message) {
  const std::size_t colon = message.find(':');
  const std::size_t end = message.find(": ");
  if (!message.starts_with("line ") || end == std::string_view::npos || end <= colon) return std::nullopt;
  const auto line = whole_number<std::uint32_t>(message.substr(5, colon - 5));
  const auto column = whole_number<std::uint32_t>(message.substr(colon + 1, end - colon - 1));
  if (!line || !column || *line == 0 || *column == 0) return std::nullopt;
  message.remove_prefix(end + 2);
  return Position{*line, *column};
}

// The server counts from the start of the statement; the user, from that of the script.
std::string located(std::string_view message, const StatementText& text, std::string_view script,
                    const std::string& origin) {
  const std::string file = origin.empty() ? "" : origin + ": ";
  std::optional<Position> at = take_position(message);
  if (!at) return origin.empty() ? std::string(message) : fmt::format("{}line {}: {}", file, text.start.line, message);
  if (at->line == 1) at->column += text.start.column - 1;
  at->line += text.start.line - 1;
  for (std::uint32_t line = 1; line < at->line && script.contains('\n'); ++line)
    script.remove_prefix(script.find('\n') + 1);
  std::string line(script.substr(0, script.find_first_of("\r\n")));
  std::ranges::replace(line, '\t', ' ');
  const std::string head = fmt::format("{}line {}:{}: {}", file, at->line, at->column, message);
  if (line.size() > max_shown_line_bytes || at->column > line.size() + 1 || find_database_login(line) ||
      find_database_login(text.text))
    return head;
  return fmt::format("{}\n  {}\n  {:>{}}", head, line, '^', width_of(line + ' ', at->column - 1) + 1);
}

// As in the shell, it needs no semicolon.
bool is_exit(const StatementText& text) {
  Lexer lexer(text.text);
  const Token word = lexer.next();
  const Token next = lexer.next();
  return (word.is("EXIT") || word.is("QUIT")) &&
         (next.is(";") || next.kind == TokenKind::end || next.position.line > word.position.line);
}

std::unexpected<Failure> no_response(const http::ClientError& error) {
  if (error.kind == http::ClientError::Kind::tls) return failure(error.text + ". Check --url and --cacert.");
  if (error.kind != http::ClientError::Kind::unreachable) return failure(error.text);
  return failure(error.text + ". Check --url, and that the SQL server is running.");
}

std::unexpected<Failure> refusal(const http::Response& response, const std::string& url) {
  if (services::is_unknown_route(response)) return failure(url + " is not a SQL server. Check --url.");
  return failure(services::error_message(response));
}

void collect_names(const Json& json, std::set<std::string>& names) {
  for (const Json& item : json.items()) collect_names(item, names);
  for (const auto& [key, value] : json.members()) {
    if ((key == "name" || key == "id") && value.is_string()) names.insert(quote_identifier(value.text()));
    collect_names(value, names);
  }
}

}  // namespace

Result<void> ScriptRunner::run(std::string_view script, const std::string& origin) {
  for (const StatementText& text : split_statements(script)) {
    has_exited_ = has_exited_ || is_exit(text);
    if (interrupted_ || has_exited_) break;
    const Result<void> done = run_statement(text);
    std::fflush(stdout);
    if (!done) return failure(located(done.error().text, text, script, origin));
  }
  if (std::ferror(stdout) != 0) return failure("Cannot write the output.");
  return {};
}

Result<void> ScriptRunner::run_file(const std::string& path) {
  if (depth_ >= max_script_depth)
    return failure(fmt::format("RUN SCRIPT may nest at most {} files.", max_script_depth));
  std::ifstream file;
  if (path != "-") file.open(path, std::ios::binary);
  const Result<std::string> script =
      file ? read_script(path == "-" ? std::cin : file) : failure(std::generic_category().message(errno));
  if (!script) return failure(fmt::format("Cannot read {}: {}", path, script.error().text));
  ++depth_;
  Result<void> result = run(*script, path == "-" ? "" : path);
  --depth_;
  return result;
}

Json ScriptRunner::body_for(std::string_view statement) const {
  Json body = Json::object({{"ksql", statement}, {"streamsProperties", properties_}});
  if (sequence_ >= 0) body.add("commandSequenceNumber", sequence_);
  body.add("writtenOffsets", written_offsets_);
  Json& variables = body.add("sessionVariables", Json::object());
  for (const auto& [name, value] : options_.variables) variables.add(name, value);
  return body;
}

Result<Json> ScriptRunner::request(std::string_view statement) {
  const std::string body = body_for(statement).dump();
  http::ClientRequest call{"POST", endpoint_.url + "/ksql", {{"Content-Type", "application/json"}}, body, Duration{}};
  call.is_cancelled = [this] { return interrupted_.load(); };
  const auto response = endpoint_.client.send(call);
  if (!response)
    return interrupted_ ? failure("Interrupted. The statement may still take effect.") : no_response(response.error());
  if (!response->ok()) return refusal(*response, endpoint_.url);
  Result<Json> entities = Json::parse(response->body);
  if (!entities || !entities->is_array()) return failure(endpoint_.url + " is not a SQL server. Check --url.");
  return entities;
}

Result<void> ScriptRunner::run_statement(const StatementText& text) {
  const bool substitutes = upper_case(properties_["ksql.variable.substitution.enable"].text()) != "FALSE";
  const SqlResult<Statement> statement = parse_statement({text.text}, substitutes ? &options_.variables : nullptr);
  if (!statement) return failure(statement.error().message());
  if (statement->kind == Kind::run_script) return run_file(statement->value);
  if (statement->kind == Kind::select || statement->kind == Kind::print) return run_query(text.text);
  HW_ASSIGN(const Json entities, request(text.text));
  remember(*statement);
  for (const Json& entity : entities.items()) {
    sequence_ = std::max(sequence_, entity["commandSequenceNumber"].as_int().value_or(-1));
    for (const auto& [partition, end] : entity["writtenOffsets"].members()) written_offsets_.set(partition, end);
    if (entity.contains("writtenOffsets")) continue;
    print_text(options_.output.is_json ? entity.dump() + "\n" : entity_text(entity));
  }
  return {};
}

void ScriptRunner::remember(const Statement& statement) {
  constexpr std::string_view optional_prefix = "ksql.streams.";
  const std::string property =
      statement.name.substr(statement.name.starts_with(optional_prefix) ? optional_prefix.size() : 0);
  if (statement.kind == Kind::set) properties_.set(property, statement.value);
  if (statement.kind == Kind::unset) properties_.erase(property);
  if (statement.kind == Kind::define) options_.variables[upper_case(statement.name)] = statement.value;
  if (statement.kind == Kind::undefine) options_.variables.erase(upper_case(statement.name));
  names_.clear();
}

Result<void> ScriptRunner::run_query(std::string_view statement) {
  const std::string body = body_for(statement).dump();
  const auto start = io::read_monotonic();
  ResultPrinter printer(options_.output);
  const http::Headers headers = {{"Content-Type", "application/json"},
                                 {"Accept", "application/vnd.ksqlapi.delimited.v1"},
                                 {"Highwater-Accept-Notices", "true"}};
  http::ClientRequest call{"POST", endpoint_.url + "/query", headers, body, Duration{}};
  call.on_headers = [&](const http::Response& head) { printer.begin(head); };
  call.on_data = [&](std::string_view bytes) { return printer.add(bytes); };
  call.is_cancelled = [&] {
    printer.tick();
    return interrupted_ || (options_.query_timeout && io::read_monotonic() - start > *options_.query_timeout);
  };
  const auto response = endpoint_.client.send(call);
  if (interrupted_ && isatty(STDOUT_FILENO) != 0) print_text("\r\x1b[K");  // erases the terminal's ^C
  HW_TRY(printer.finish());
  if (!response && response.error().kind != http::ClientError::Kind::cancelled) return no_response(response.error());
  if (response && !response->ok()) return refusal(*response, endpoint_.url);
  return {};
}

const std::set<std::string>& ScriptRunner::names() {
  if (names_.empty())
    collect_names(request("DESCRIBE STREAMS; DESCRIBE TABLES; SHOW FUNCTIONS;").value_or(Json()), names_);
  return names_;
}

std::set<std::string> ScriptRunner::source_names() {
  std::set<std::string> names;
  collect_names(request("SHOW STREAMS; SHOW TABLES;").value_or(Json()), names);
  return names;
}

}  // namespace highwater::sql
