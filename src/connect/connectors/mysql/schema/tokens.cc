#include "connect/connectors/mysql/schema/tokens.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "connect/connectors/mysql/schema/names.h"

namespace highwater::connect::mysql_schema {
namespace {

constexpr std::size_t max_name_bytes = 256;  // 64 characters

bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool is_blank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
char upper(char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c; }
bool is_word_char(char c) {
  return is_digit(c) || (upper(c) >= 'A' && upper(c) <= 'Z') || c == '_' || c == '$' ||
         static_cast<unsigned char>(c) >= 0x80;
}

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view first = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), first.size() + 1));
  return first;
}

bool matches(const Token& token, std::string_view alternatives) {
  if (token.kind != Token::Kind::word && token.kind != Token::Kind::symbol) return false;
  while (!alternatives.empty()) {
    if (std::ranges::equal(token.text, take_until(alternatives, '|'), {}, upper)) return true;
  }
  return false;
}

bool has_radix_prefix(std::string_view word, std::string_view prefix, std::string_view digits) {
  return word.size() > 2 && word.starts_with(prefix) && word.find_first_not_of(digits, 2) == std::string_view::npos;
}

void append_escaped(std::string& out, char c) {
  constexpr std::string_view letters = "0bnrtZ";
  constexpr std::string_view meanings("\0\b\n\r\t\x1a", 6);
  if (c == '%' || c == '_') out += '\\';
  const std::size_t index = letters.find(c);
  out += index == std::string_view::npos ? c : meanings[index];
}

}  // namespace

Tokens::Tokens(std::string_view statement, const Server& server, const Session& session)
    : statement_(statement), server_(&server), session_(&session) {
  advance();
}

void Tokens::enter_comment() {
  const bool for_mariadb = server_->mariadb && statement_.substr(position_).starts_with("/*M!");
  position_ += 2;
  if (for_mariadb || char_at(position_) == '!') {
    position_ += for_mariadb ? 2 : 1;
    std::size_t digits = 0;
    while (digits < 6 && is_digit(char_at(position_ + digits))) ++digits;
    if (digits == 6 && !server_->mariadb && !is_blank(char_at(position_ + 6))) digits = 5;
    if (digits < 5) digits = 0;
    const int since = whole_number<int>(statement_.substr(position_, digits)).value_or(0);
    const bool only_mysql = server_->mariadb && !for_mariadb && since >= 50700 && since <= 99999;
    if (since <= server_->version && !only_mysql) {
      position_ += digits;
      in_versioned_comment_ = true;
      return;
    }
  }
  const std::size_t end = statement_.find("*/", position_);
  if (end == std::string_view::npos) return fail("unterminated comment");
  position_ = end + 2;
}

void Tokens::skip_blanks() {
  while (position_ < statement_.size()) {
    const std::string_view ahead = statement_.substr(position_);
    if (is_blank(ahead[0])) {
      ++position_;
    } else if (ahead[0] == '#' ||
               (ahead.starts_with("--") && static_cast<unsigned char>(char_at(position_ + 2)) <= ' ')) {
      position_ = std::min(statement_.find('\n', position_), statement_.size());
    } else if (ahead.starts_with("/*")) {
      enter_comment();
    } else if (in_versioned_comment_ && ahead.starts_with("*/")) {
      in_versioned_comment_ = false;
      position_ += 2;
    } else {
      return;
    }
  }
}

void Tokens::read_quoted(Token::Kind kind) {
  const char quote = statement_[position_];
  const bool escapes = kind == Token::Kind::string && !has_mode(mode_no_backslash_escapes);
  const std::size_t start = ++position_;
  while (position_ < statement_.size()) {
    const char c = statement_[position_];
    if (c == quote && char_at(position_ + 1) != quote) {
      token_ = {kind, statement_.substr(start, position_++ - start), quote, token_.offset};
      return;
    }
    position_ += c == quote || (escapes && c == '\\') ? 2 : 1;
  }
  fail("unterminated quoted string");
}

// Names may begin with digits: 1st, and the second part of db.1e3.
bool Tokens::read_number() {
  const char before = position_ > 0 ? statement_[position_ - 1] : ' ';
  if (before == '.') return false;
  std::size_t end = position_;
  const auto skip_digits = [&] {
    while (is_digit(char_at(end))) ++end;
  };
  skip_digits();
  const std::size_t whole_end = end;
  if (end == position_ &&
      (char_at(end) != '.' || !is_digit(char_at(end + 1)) || is_word_char(before) || before == '`' || before == '"')) {
    return false;
  }
  if (char_at(end) == '.') {
    ++end;
    skip_digits();
  }
  const std::size_t exponent = end + (char_at(end + 1) == '-' || char_at(end + 1) == '+' ? 2 : 1);
  if (upper(char_at(end)) == 'E' && is_digit(char_at(exponent))) {
    end = exponent;
    skip_digits();
  }
  if (end == whole_end && is_word_char(char_at(end))) return false;
  token_.kind = Token::Kind::number;
  token_.text = statement_.substr(position_, end - position_);
  position_ = end;
  return true;
}

void Tokens::advance() {
  skip_blanks();
  token_ = {.offset = position_};
  if (position_ == statement_.size() || statement_[position_] == ';') return;
  const char c = statement_[position_];
  if (c == '`' || (c == '"' && has_mode(mode_ansi_quotes))) return read_quoted(Token::Kind::quoted_name);
  if (c == '\'' || c == '"') return read_quoted(Token::Kind::string);
  if (char_at(position_ + 1) == '\'' && std::string_view("XBN").contains(upper(c))) {
    ++position_;
    return read_quoted(upper(c) == 'X' ? Token::Kind::hex : upper(c) == 'B' ? Token::Kind::bits : Token::Kind::string);
  }
  if (read_number()) return;
  ++position_;
  while (is_word_char(c) && is_word_char(char_at(position_))) ++position_;
  token_.kind = is_word_char(c) ? Token::Kind::word : Token::Kind::symbol;
  token_.text = statement_.substr(token_.offset, position_ - token_.offset);
  if (token_.offset > 0 && statement_[token_.offset - 1] == '.') return;
  if (has_radix_prefix(token_.text, "0x", "0123456789abcdefABCDEF")) token_.kind = Token::Kind::hex;
  if (has_radix_prefix(token_.text, "0b", "01")) token_.kind = Token::Kind::bits;
  if (at(Token::Kind::hex) || at(Token::Kind::bits)) token_.text.remove_prefix(2);
}

Token Tokens::next() {
  const Token current = token_;
  if (!at_end()) advance();
  return current;
}

bool Tokens::at(std::string_view pattern) const { return !at_end() && Tokens(*this).accept(pattern); }

bool Tokens::accept(std::string_view pattern) {
  if (!matches(token_, take_until(pattern, ' '))) return false;
  Tokens ahead = *this;
  ahead.advance();
  while (!pattern.empty()) {
    if (!matches(ahead.next(), take_until(pattern, ' '))) return false;
  }
  *this = std::move(ahead);
  return true;
}

void Tokens::expect(std::string_view pattern) {
  if (!accept(pattern)) fail_expecting(pattern);
}

std::string Tokens::unquote(const Token& token) const {
  if (token.quote == 0) return std::string(token.text);
  const bool escapes = token.kind == Token::Kind::string && !has_mode(mode_no_backslash_escapes);
  std::string content;
  for (std::size_t i = 0; i < token.text.size(); ++i) {
    if (escapes && token.text[i] == '\\') {
      append_escaped(content, token.text[++i]);
    } else {
      content += token.text[i];
      if (token.text[i] == token.quote) ++i;
    }
  }
  return content;
}

std::string Tokens::name() {
  if (!at_name() || token_.text.size() > max_name_bytes) fail_expecting("a name");
  return unquote(next());
}

std::string Tokens::column_name() {
  accept(".");
  std::string last = name();
  while (accept(".")) last = name();
  return last;
}

std::string Tokens::database_name() { return server_->lower_case_table_names == 1 ? lower_case(name()) : name(); }

TableId Tokens::table_id() {
  accept(".");
  TableId id{session_->database, name()};
  if (!at(". *") && accept(".")) id.database = std::exchange(id.table, name());
  if (server_->lower_case_table_names == 1) return {lower_case(id.database), lower_case(id.table)};
  return id;
}

std::string Tokens::text() { return at(Token::Kind::string) ? unquote(next()) : name(); }

int Tokens::integer() {
  if (!at(Token::Kind::number)) fail_expecting("a number");
  const std::string_view number = next().text;
  const std::string_view digits = number.substr(0, number.find_first_not_of("0123456789"));
  return digits.empty() ? 0 : whole_number<int>(digits).value_or(std::numeric_limits<int>::max());
}

void Tokens::skip() {
  std::size_t depth = 0;
  do {
    if (depth > 0 && at_end()) return fail_expecting(")");
    const Token token = next();
    if (matches(token, "(")) ++depth;
    if (matches(token, ")") && depth > 0) --depth;
  } while (depth > 0);
}

void Tokens::skip_rest() {
  position_ = statement_.size();
  token_ = {.offset = position_};
}

void Tokens::fail(std::string cause) {
  if (error_.empty()) error_ = std::move(cause);
  skip_rest();
}

void Tokens::fail_expecting(std::string_view what) {
  const std::string found = at_end()                               ? "the end"
                            : at_name() || at(Token::Kind::symbol) ? "'" + printable(token_.text.substr(0, 64)) + "'"
                                                                   : "a literal";
  fail("expected " + std::string(what) + " at byte " + std::to_string(token_.offset) + " of the statement, but found " +
       found);
}

}  // namespace highwater::connect::mysql_schema
