// Splits SQL text into tokens, which point into the text. Whitespace and comments are skipped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "sql/syntax/error.h"

namespace highwater::sql {

enum class TokenKind : std::uint8_t {
  word,  // a keyword or an unquoted identifier
  quoted_identifier,
  string,
  integer,
  decimal,
  floating,
  variable,      // ${name}
  parameter,     // $1
  symbol,        // an operator, or any other character
  unterminated,  // a quote or a comment that is malformed or never closed. It takes the rest of the text
  end,
};

// In both, backticks quote names, and a name may have @ and begin with digits.
enum class Spelling : std::uint8_t {
  ksql,      // with variables
  postgres,  // with parameters, E'\n', $$text$$ and nested comments. A name may have $, and letters beyond ASCII
};

inline constexpr std::size_t max_parameters = 65'535;

struct Token {
  TokenKind kind = TokenKind::end;
  std::string_view text;
  Position position;

  // Whether this is the given symbol, or the keyword in any case.
  bool is(std::string_view expected) const;
  bool is_any(std::initializer_list<std::string_view> expected) const;
  bool is_name() const { return kind == TokenKind::word || kind == TokenKind::quoted_identifier; }
  bool is_number() const { return kind >= TokenKind::integer && kind <= TokenKind::floating; }
  // The content of a string or a quoted identifier.
  std::string unquoted() const;
  // As PostgreSQL reads it: that content, or else the text in lower case.
  std::string value() const;
  // 0 for $1. It is below max_parameters.
  std::size_t parameter_index() const;
  std::size_t offset_in(std::string_view whole) const { return static_cast<std::size_t>(text.data() - whole.data()); }
};

class Lexer {
 public:
  explicit Lexer(std::string_view text, Position start = {1, 1}) : rest_(text), position_(start) {}
  Lexer(std::string_view text, Spelling spelling) : rest_(text), is_postgres_(spelling == Spelling::postgres) {}

  Token next();

 private:
  char at(std::size_t offset) const { return offset < rest_.size() ? rest_[offset] : '\0'; }
  Token take(TokenKind kind, std::size_t size);
  void skip_blanks_and_comments();
  std::size_t end_of_comment() const;
  bool is_letter(std::size_t offset) const;
  std::size_t end_of_word(std::size_t offset) const;
  Token number();
  Token quoted();
  Token after_dollar();

  std::string_view rest_;
  Position position_ = {1, 1};
  bool is_postgres_ = false;
};

// Whether an upper-case word needs quotes to be an identifier.
bool is_reserved(std::string_view word);

}  // namespace highwater::sql
