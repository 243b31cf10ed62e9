#include "sql/syntax/lexer.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "common/foundation/base/text.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "sql/syntax/parser.h"

namespace highwater::sql {
namespace {

constexpr std::string_view reserved_words[] = {
    "AND",   "AS",     "BETWEEN", "BY",   "CASE", "CAST",  "CREATE", "DISTINCT", "DROP",  "ELSE",
    "END",   "EXISTS", "FALSE",   "FROM", "FULL", "GROUP", "HAVING", "IN",       "INNER", "INSERT",
    "INTO",  "IS",     "JOIN",    "LEFT", "LIKE", "LIMIT", "NOT",    "NULL",     "ON",    "OR",
    "OUTER", "RIGHT",  "SELECT",  "THEN", "TRUE", "WHEN",  "WHERE",  "WINDOW",   "WITH",  "WITHIN"};

constexpr std::string_view all_keywords[] = {
    "ADD",          "ADVANCE",   "ALL",       "ALTER",      "AND",       "ARRAY",       "AS",        "ASSERT",
    "BEGINNING",    "BETWEEN",   "BIGINT",    "BOOLEAN",    "BY",        "BYTES",       "CASE",      "CAST",
    "CHANGES",      "COLUMN",    "CONNECTOR", "CONNECTORS", "CREATE",    "CROSS",       "CURRENT",   "DATE",
    "DAYS",         "DECIMAL",   "DEFINE",    "DELETE",     "DESCRIBE",  "DISTINCT",    "DOUBLE",    "DROP",
    "ELSE",         "EMIT",      "END",       "ESCAPE",     "EXISTS",    "EXPLAIN",     "EXTENDED",  "FALSE",
    "FILTER",       "FINAL",     "FOLLOWING", "FROM",       "FULL",      "FUNCTION",    "FUNCTIONS", "GRACE",
    "GROUP",        "HAVING",    "HEADER",    "HEADERS",    "HOPPING",   "HOURS",       "IF",        "ILIKE",
    "IN",           "INNER",     "INSERT",    "INTEGER",    "INTERVAL",  "INTO",        "IS",        "JOIN",
    "KEY",          "LATERAL",   "LEFT",      "LIKE",       "LIMIT",     "LIST",        "MAP",       "MATERIALIZED",
    "MILLISECONDS", "MINUTES",   "NOT",       "NULL",       "OFFSET",    "ON",          "OR",        "OUTER",
    "OVER",         "PARTITION", "PAUSE",     "PERIOD",     "PLUGINS",   "PRECEDING",   "PRIMARY",   "PRINT",
    "PROPERTIES",   "QUERIES",   "RANGE",     "REPLACE",    "RESUME",    "RETENTION",   "RETURN",    "RETURNS",
    "RIGHT",        "ROWS",      "RUN",       "SAMPLE",     "SCHEMA",    "SCRIPT",      "SECONDS",   "SELECT",
    "SESSION",      "SET",       "SHOW",      "SINK",       "SIZE",      "SOURCE",      "SOURCES",   "STREAM",
    "STREAMS",      "STRING",    "STRUCT",    "SUBJECT",    "SYSTEM",    "SYSTEM_TIME", "TABLE",     "TABLES",
    "TERMINATE",    "THEN",      "TIME",      "TIMEOUT",    "TIMESTAMP", "TOPIC",       "TOPICS",    "TRUE",
    "TUMBLING",     "TYPE",      "TYPES",     "UNBOUNDED",  "UNDEFINE",  "UNION",       "UNNEST",    "UNSET",
    "VALUES",       "VARCHAR",   "VARIABLES", "VIEW",       "WHEN",      "WHERE",       "WINDOW",    "WITH",
    "WITHIN"};

constexpr std::string_view no_break_space = "\xC2\xA0";  // as pasted from a web page

bool is_digit(char c) { return c >= '0' && c <= '9'; }
char to_upper(char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; }
bool continues_utf8(char c) { return (static_cast<unsigned char>(c) & 0xC0U) == 0x80U; }

// Takes what follows a backslash in E'...'. Returns false if that is malformed, or a zero byte.
bool take_escape(std::string_view& rest, std::string& content) {
  if (rest.empty()) return false;
  std::uint32_t code = 0;
  const auto take_digits = [&](std::size_t most, int base) {
    const std::string_view digits = rest.substr(0, most);
    const auto count =
        static_cast<std::size_t>(std::from_chars(digits.begin(), digits.end(), code, base).ptr - digits.begin());
    rest.remove_prefix(count);
    return count;
  };
  if (take_digits(3, 8) == 0) {
    const char letter = rest.front();
    rest.remove_prefix(1);
    if (letter == 'u' || letter == 'U') {
      const std::size_t count = letter == 'u' ? 4 : 8;
      if (take_digits(count, 16) != count || code > 0x10FFFF || (code >= 0xD800 && code < 0xE000)) return false;
      append_utf8(content, code);
      return code != 0;
    }
    const std::size_t control = std::string_view("bfnrt").find(letter);
    if (letter != 'x' || take_digits(2, 16) == 0)
      code = static_cast<unsigned char>(control == std::string_view::npos ? letter : "\b\f\n\r\t"[control]);
  }
  content += static_cast<char>(code);
  return content.back() != '\0';
}

// Takes E'...', and returns its content. Returns nothing if it is malformed.
std::optional<std::string> take_escaped_string(std::string_view& rest) {
  std::string content;
  for (rest.remove_prefix(2); !rest.empty();) {
    const char c = rest.front();
    const bool is_doubled = rest.starts_with("''");
    rest.remove_prefix(is_doubled ? 2 : 1);
    if (c == '\'' && !is_doubled) return is_utf8(content) ? std::optional(content) : std::nullopt;
    if (c != '\\') {
      content += c;
    } else if (!take_escape(rest, content)) {
      break;
    }
  }
  return std::nullopt;
}

}  // namespace

std::span<const std::string_view> keywords() { return all_keywords; }

bool is_reserved(std::string_view word) { return std::ranges::binary_search(reserved_words, word); }

std::string upper_case(std::string_view text) {
  std::string result(text);
  for (char& c : result) c = to_upper(c);
  return result;
}

std::string swap_case(std::string_view name) {
  const std::string lower = lower_case(name);
  const std::string upper = upper_case(name);
  if (name == lower) return upper;
  return name == upper ? lower : std::string(name);
}

bool Token::is(std::string_view expected) const {
  if (text.size() != expected.size()) return false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (to_upper(text[i]) != to_upper(expected[i])) return false;
  }
  return true;
}

bool Token::is_any(std::initializer_list<std::string_view> expected) const {
  return std::ranges::any_of(expected, [this](std::string_view one) { return is(one); });
}

std::string Token::value() const {
  return kind == TokenKind::string || kind == TokenKind::quoted_identifier ? unquoted() : lower_case(text);
}

std::size_t Token::parameter_index() const {
  return kind == TokenKind::parameter ? whole_number<std::size_t>(text.substr(1)).value_or(1) - 1 : 0;
}

std::string Token::unquoted() const {
  if (kind == TokenKind::string && text.starts_with('$')) {
    const std::size_t tag = text.find('$', 1) + 1;
    return std::string(text.substr(tag, text.size() - (2 * tag)));
  }
  if (std::string_view rest = text; kind == TokenKind::string && !text.starts_with('\''))
    return take_escaped_string(rest).value_or("");
  std::string result;
  for (std::size_t i = 1; i + 1 < text.size(); ++i) {
    result += text[i];
    if (text[i] == text[0]) ++i;
  }
  return result;
}

Token Lexer::take(TokenKind kind, std::size_t size) {
  const Token token{kind, rest_.substr(0, size), position_};
  for (const char c : token.text) {
    if (c == '\n') {
      position_ = {position_.line + 1, 1};
    } else if (!continues_utf8(c)) {
      ++position_.column;
    }
  }
  rest_.remove_prefix(token.text.size());
  return token;
}

void Lexer::skip_blanks_and_comments() {
  while (true) {
    std::size_t size = 0;
    if (at(0) == ' ' || (at(0) >= '\t' && at(0) <= '\r')) {
      size = 1;
    } else if (rest_.starts_with(no_break_space)) {
      size = 2;
    } else if (rest_.starts_with("\xEF\xBB\xBF")) {
      size = 3;
    } else if (rest_.starts_with("--")) {
      size = rest_.find_first_of("\r\n");
    } else if (rest_.starts_with("/*")) {
      size = end_of_comment();
    }
    if (size == 0) return;
    take(TokenKind::symbol, size);
  }
}

// 0 if it is never closed.
std::size_t Lexer::end_of_comment() const {
  for (std::size_t offset = 2, depth = 1; offset < rest_.size(); ++offset) {
    if (is_postgres_ && at(offset) == '/' && at(offset + 1) == '*') {
      ++depth;
      ++offset;
    } else if (at(offset) == '*' && at(offset + 1) == '/') {
      if (--depth == 0) return offset + 2;
      ++offset;
    }
  }
  return 0;
}

bool Lexer::is_letter(std::size_t offset) const {
  const char c = at(offset);
  if ((to_upper(c) >= 'A' && to_upper(c) <= 'Z') || c == '_') return true;
  if (c == '@') return !is_postgres_ || at(offset + 1) != '>';
  return is_postgres_ && (c & 0x80) != 0 && !rest_.substr(offset).starts_with(no_break_space);
}

std::size_t Lexer::end_of_word(std::size_t offset) const {
  while (is_letter(offset) || is_digit(at(offset)) || (is_postgres_ && at(offset) == '$')) ++offset;
  return offset;
}

Token Lexer::number() {
  std::size_t size = 0;
  const auto skip_digits = [&] {
    while (is_digit(at(size))) ++size;
  };
  TokenKind kind = TokenKind::integer;
  skip_digits();
  if (at(size) == '.') {
    kind = TokenKind::decimal;
    ++size;
    skip_digits();
  }
  const std::size_t exponent = size + (at(size + 1) == '+' || at(size + 1) == '-' ? 2 : 1);
  if (to_upper(at(size)) == 'E' && is_digit(at(exponent))) {
    kind = TokenKind::floating;
    size = exponent;
    skip_digits();
  }
  if (kind == TokenKind::integer && is_letter(size)) return take(TokenKind::word, end_of_word(size));
  return take(kind, size);
}

Token Lexer::quoted() {
  const char quote = at(0);
  std::size_t close = rest_.find(quote, 1);
  while (close != std::string_view::npos && at(close + 1) == quote) close = rest_.find(quote, close + 2);
  if (close == std::string_view::npos) return take(TokenKind::unterminated, rest_.size());
  return take(quote == '\'' ? TokenKind::string : TokenKind::quoted_identifier, close + 1);
}

Token Lexer::after_dollar() {
  std::size_t size = 1;
  while (is_letter(size) || is_digit(at(size))) ++size;
  if (is_digit(at(1))) {
    if (whole_number<std::uint16_t>(rest_.substr(1, size - 1)) > 0) return take(TokenKind::parameter, size);
  } else if (at(size) == '$') {
    const std::string_view tag = rest_.substr(0, size + 1);
    if (const std::size_t close = rest_.find(tag, tag.size()); close != std::string_view::npos)
      return take(TokenKind::string, close + tag.size());
  }
  return take(TokenKind::unterminated, rest_.size());
}

Token Lexer::next() {
  skip_blanks_and_comments();
  if (rest_.empty()) return take(TokenKind::end, 0);
  const char first = at(0);
  if (is_postgres_ && first == '$') return after_dollar();
  if (std::string_view after = rest_; is_postgres_ && to_upper(first) == 'E' && at(1) == '\'')
    return take_escaped_string(after) ? take(TokenKind::string, rest_.size() - after.size())
                                      : take(TokenKind::unterminated, rest_.size());
  // A name may start with @.
  if (rest_.starts_with("@>") || (rest_.starts_with("<@") && (is_postgres_ || (!is_letter(2) && !is_digit(at(2))))))
    return take(TokenKind::symbol, 2);
  if (is_letter(0)) return take(TokenKind::word, end_of_word(0));
  if (is_digit(first) || (first == '.' && is_digit(at(1)))) return number();
  if (first == '\'' || first == '"' || first == '`') return quoted();
  if (rest_.starts_with("/*")) return take(TokenKind::unterminated, rest_.size());
  if (rest_.starts_with("${") && at(end_of_word(2)) == '}') return take(TokenKind::variable, end_of_word(2) + 1);
  for (const std::string_view symbol : {"<>", "!=", "<=", ">=", "||", "->>", "->", "=>", ":=", "::", "!~*", "!~", "~*",
                                        "#>>", "#>", "#-", "?|", "?&", "&&"}) {
    if (first == symbol[0] && rest_.starts_with(symbol)) return take(TokenKind::symbol, symbol.size());
  }
  std::size_t size = 1;
  while (continues_utf8(at(size))) ++size;
  return take(TokenKind::symbol, size);
}

std::vector<StatementText> split_statements(std::string_view script) {
  std::vector<StatementText> statements;
  Lexer lexer(script);
  for (Token first = lexer.next(); first.kind != TokenKind::end; first = lexer.next()) {
    if (first.is(";")) continue;
    Token last = first;
    while (!last.is(";")) {
      const Token token = lexer.next();
      if (token.kind == TokenKind::end) break;
      last = token;
    }
    statements.push_back({{first.text.begin(), last.text.end()}, first.position, last.is(";")});
  }
  return statements;
}

}  // namespace highwater::sql
