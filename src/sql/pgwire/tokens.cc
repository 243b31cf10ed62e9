#include "sql/pgwire/tokens.h"

#include <algorithm>
#include <charconv>

#include "common/foundation/base/text.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "sql/syntax/expression.h"

namespace highwater::sql::pg {
namespace {

bool is_decimal_digit(char c) { return c >= '0' && c <= '9'; }
bool starts_word(char c) { return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_' || (c & 0x80) != 0; }
bool continues_word(char c) { return starts_word(c) || is_decimal_digit(c); }

}  // namespace

bool PgToken::is_any(std::initializer_list<std::string_view> expected) const {
  return std::ranges::any_of(expected, [this](std::string_view one) { return is(one); });
}

std::size_t PgToken::parameter_index() const { return whole_number<std::size_t>(value).value_or(1) - 1; }

bool PgLexer::accept(std::string_view expected) {
  if (!text_.substr(next_).starts_with(expected)) return false;
  next_ += expected.size();
  return true;
}

bool PgLexer::skip_comment() {
  if (accept("--")) {
    next_ = std::min(text_.find_first_of("\r\n", next_), text_.size());
    return true;
  }
  const std::size_t start = next_;
  for (std::size_t depth = accept("/*") ? 1 : 0; depth > 0 && next_ < text_.size();) {
    if (accept("/*")) {
      ++depth;
    } else if (!accept("*/")) {
      ++next_;
    } else if (--depth == 0) {
      return true;
    }
  }
  next_ = start;
  return false;
}

PgToken PgLexer::next() {
  using enum PgToken::Kind;
  do {
    while (at(0) == ' ' || (at(0) >= '\t' && at(0) <= '\r')) ++next_;
  } while (accept("\xC2\xA0") || accept("\xEF\xBB\xBF") || skip_comment());
  PgToken token{.offset = next_};
  token.kind = read(token.value);
  if (token.kind == malformed) next_ = text_.size();
  token.text = text_.substr(token.offset, next_ - token.offset);
  if (token.kind == word || token.kind == symbol || token.kind == number) token.value = lower_case(token.text);
  return token;
}

PgToken::Kind PgLexer::read(std::string& value) {
  using enum PgToken::Kind;
  const char first = at(0);
  if (next_ == text_.size()) return end;
  if (accept("/*")) return malformed;
  if (first == '\'' || first == '"' || first == '`' || ((first | 0x20) == 'e' && at(1) == '\''))
    return read_quoted(value);
  if (first == '$') return read_dollar(value);
  if (is_decimal_digit(first) || (first == '.' && is_decimal_digit(at(1)))) {
    read_number();
    return number;
  }
  if (starts_word(first)) {
    while (continues_word(at(0)) || at(0) == '$') ++next_;
    return word;
  }
  for (const std::string_view longer : {"::", "<>", "!=", "<=", ">=", "||", "!~*", "!~", "~*", ":=", "@>"})
    if (first == longer[0] && accept(longer)) return symbol;
  // In STRUCT<@timestamp STRING>, the @ starts a name.
  if (!continues_word(at(2)) && accept("<@")) return symbol;
  ++next_;
  return symbol;
}

void PgLexer::read_number() {
  const auto skip_digits = [this] {
    while (is_decimal_digit(at(0))) ++next_;
  };
  skip_digits();
  if (accept(".")) skip_digits();
  const std::size_t exponent = at(1) == '+' || at(1) == '-' ? 2 : 1;
  if ((at(0) | 0x20) != 'e' || !is_decimal_digit(at(exponent))) return;
  next_ += exponent;
  skip_digits();
}

PgToken::Kind PgLexer::read_quoted(std::string& value) {
  using enum PgToken::Kind;
  const bool has_escapes = accept("e") || accept("E");
  const char quote = text_[next_++];
  while (next_ < text_.size()) {
    const char c = text_[next_++];
    if (c == '\\' && has_escapes) {
      if (!read_escape(value)) break;
    } else if (c != quote || accept({&quote, 1})) {
      value += c;
    } else {
      if (has_escapes && !is_utf8(value)) break;
      return quote == '\'' ? string : quoted_name;
    }
  }
  return malformed;
}

bool PgLexer::read_escape(std::string& value) {
  if (next_ == text_.size()) return false;
  std::uint32_t code = 0;
  const auto read_digits = [&](std::size_t most, int base) {
    const std::string_view digits = text_.substr(next_, most);
    const auto count =
        static_cast<std::size_t>(std::from_chars(digits.begin(), digits.end(), code, base).ptr - digits.begin());
    next_ += count;
    return count;
  };
  if (read_digits(3, 8) == 0) {
    const char letter = text_[next_++];
    if (letter == 'u' || letter == 'U') {
      const std::size_t count = letter == 'u' ? 4 : 8;
      if (read_digits(count, 16) != count || code > 0x10FFFF || (code >= 0xD800 && code < 0xE000)) return false;
      append_utf8(value, code);
      return code != 0;
    }
    const std::size_t control = std::string_view("bfnrt").find(letter);
    if (letter != 'x' || read_digits(2, 16) == 0)
      code = static_cast<unsigned char>(control == std::string_view::npos ? letter : "\b\f\n\r\t"[control]);
  }
  value += static_cast<char>(code);
  return value.back() != '\0';
}

PgToken::Kind PgLexer::read_dollar(std::string& value) {
  using enum PgToken::Kind;
  const std::size_t start = next_++;
  while (continues_word(at(0))) value += text_[next_++];
  if (is_decimal_digit(value[0])) return whole_number<std::uint16_t>(value) > 0 ? parameter : malformed;
  if (!accept("$")) return malformed;
  const std::string_view tag = text_.substr(start, next_ - start);
  const std::size_t close = text_.find(tag, next_);
  if (close == std::string_view::npos) return malformed;
  value = text_.substr(next_, close - next_);
  next_ = close + tag.size();
  return string;
}

PgResult<PgTokens> PgTokens::read(std::string_view statement, std::size_t max_tokens) {
  PgTokens all;
  all.statement_ = statement;
  for (PgLexer lexer(statement); all.tokens_.size() <= max_tokens;) {
    const PgToken& token = all.tokens_.emplace_back(lexer.next());
    if (token.kind == PgToken::Kind::end) return all;
    if (token.kind == PgToken::Kind::malformed)
      return pg_error(sqlstate::syntax_error, "This quote, comment or parameter is malformed or never closed.",
                      token.offset);
  }
  return pg_error(sqlstate::program_limit, "The statement has too many tokens.");
}

const PgToken& PgTokens::peek(std::size_t ahead) const { return tokens_[std::min(next_ + ahead, tokens_.size() - 1)]; }

const PgToken& PgTokens::take() { return at_end() ? peek() : tokens_[next_++]; }

bool PgTokens::accept_all(std::initializer_list<std::string_view> expected) {
  std::size_t count = 0;
  for (const std::string_view one : expected)
    if (!peek(count++).is(one)) return false;
  next_ += count;
  return true;
}

ScriptPart first_statement(std::string_view script) {
  PgLexer lexer(script);
  PgToken token = lexer.next();
  while (token.is(";")) token = lexer.next();
  ScriptPart part{.offset = token.offset};
  for (; token.kind != PgToken::Kind::end && !token.is(";"); token = lexer.next()) {
    part.statement = script.substr(part.offset, token.offset + token.text.size() - part.offset);
    if (token.kind == PgToken::Kind::parameter)
      part.parameters = std::max(part.parameters, token.parameter_index() + 1);
  }
  return part;
}

}  // namespace highwater::sql::pg
