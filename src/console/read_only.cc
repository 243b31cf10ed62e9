#include "console/read_only.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "common/http/message.h"
#include "sql/syntax/lexer.h"

namespace highwater::console {
namespace {

// A variable cannot change the kind of a statement that begins with one of these.
constexpr std::string_view reading_verbs[] = {"SELECT", "PRINT",  "SHOW",     "LIST",   "DESCRIBE", "EXPLAIN", "SET",
                                              "UNSET",  "DEFINE", "UNDEFINE", "ASSERT", "WITH",     "VALUES"};

bool only_reads(std::string_view script) {
  sql::Lexer lexer(script);
  bool is_at_start = true;
  for (sql::Token token = lexer.next(); token.kind != sql::TokenKind::end; token = lexer.next()) {
    const bool is_verb = std::ranges::any_of(reading_verbs, [&](std::string_view verb) { return token.is(verb); });
    if (is_at_start && !is_verb && !token.is(";") && !token.is("(")) return false;
    is_at_start = token.is(";") || (is_at_start && token.is("("));
  }
  return true;
}

bool resembles_read_only_key(std::string_view key) {
  std::string letters = http::to_lower(key);
  std::erase_if(letters, [](char c) { return c < 'a' || c > 'z'; });
  return letters.ends_with("readonly") && !key.starts_with("highwater.console.cluster.");
}

}  // namespace

bool read_read_only(services::Settings& settings) {
  for (const auto& [key, value] : settings.all())
    if (key != read_only_key && resembles_read_only_key(key))
      settings.reject(key, fmt::format("it would have no effect; the key is {}", read_only_key));
  return settings.flag(read_only_key).value_or(false);
}

bool takes_statements(std::string_view path) { return path == "/ksql" || path == "/query" || path == "/query-stream"; }

Result<void> check_statements_only_read(const Json& body) {
  for (const auto& [key, value] : body.members()) {
    const bool is_script = http::equals_ignoring_case(key, "ksql") || http::equals_ignoring_case(key, "sql");
    if (is_script && !(value.is_string() && only_reads(value.text())))
      return failure(fmt::format("{} It runs only {}.", read_only_refusal, fmt::join(reading_verbs, ", ")));
  }
  if (!body.is_object()) return failure(std::string(read_only_refusal));
  return {};
}

}  // namespace highwater::console
