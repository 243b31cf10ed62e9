// Splits SQL text into tokens, which point into the text. Whitespace and comments are skipped.
#pragma once

#include <cstddef>
#include <cstdint>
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
  symbol,        // an operator, or any other character
  unterminated,  // a quote or a comment that runs to the end of the text
  end,
};

struct Token {
  TokenKind kind = TokenKind::end;
  std::string_view text;
  Position position;

  // Whether this is the given symbol or upper-case keyword.
  bool is(std::string_view expected) const;
  // The content of a string or a quoted identifier.
  std::string unquoted() const;
};

class Lexer {
 public:
  explicit Lexer(std::string_view text, Position start = {1, 1}) : rest_(text), position_(start) {}

  Token next();

 private:
  char at(std::size_t offset) const { return offset < rest_.size() ? rest_[offset] : '\0'; }
  Token take(TokenKind kind, std::size_t size);
  void skip_blanks_and_comments();
  std::size_t end_of_word(std::size_t offset) const;
  Token number();
  Token quoted();

  std::string_view rest_;
  Position position_;
};

// Whether an upper-case word needs quotes to be an identifier.
bool is_reserved(std::string_view word);

}  // namespace highwater::sql
