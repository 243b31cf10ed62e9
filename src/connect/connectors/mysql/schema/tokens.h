// A cursor over the tokens of one statement. It reads on demand, so a large INSERT costs only its first words.
// Comments are skipped, and versioned comments are read as the server reads them.
//
// The first error is kept and moves the cursor to the end, so a parser checks error() once. Errors quote no string
// literal, which may be a password or a row's value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "connect/connectors/mysql/schema/catalog.h"

namespace highwater::connect::mysql_schema {

struct Token {
  enum class Kind : std::uint8_t { end, word, quoted_name, string, number, hex, bits, symbol };
  Kind kind = Kind::end;
  std::string_view text = {};  // without enclosing quotes and 0x, but with escapes
  char quote = 0;
  std::size_t offset = 0;
};

class Tokens {
 public:
  // All three must outlive the cursor.
  Tokens(std::string_view statement, const Server& server, const Session& session);

  const Server& server() const { return *server_; }
  const Session& session() const { return *session_; }
  bool has_mode(std::uint64_t mode) const { return (session_->sql_mode & mode) != 0; }

  const Token& peek() const { return token_; }
  bool at(Token::Kind kind) const { return token_.kind == kind; }
  bool at_end() const { return at(Token::Kind::end); }
  Token next();
  // The statement from the current token on.
  std::string_view rest() const { return statement_.substr(token_.offset); }

  // A pattern is upper-case keywords and symbols between spaces. `|` separates alternatives: "DROP INDEX|KEY".
  bool at(std::string_view pattern) const;
  bool accept(std::string_view pattern);
  void expect(std::string_view pattern);

  bool at_name() const { return at(Token::Kind::word) || at(Token::Kind::quoted_name); }
  std::string name();
  // A column's name without the table that may qualify it.
  std::string column_name();
  // With the session's database if it names none.
  TableId table_id();
  std::string database_name();
  // The content of a string literal, or a name.
  std::string text();
  // Saturates at the largest int. A fraction is dropped.
  int integer();
  // One token, or a group in parentheses.
  void skip();
  void skip_rest();

  void fail(std::string cause);
  void fail_expecting(std::string_view what);
  const std::string& error() const { return error_; }

 private:
  char char_at(std::size_t index) const { return index < statement_.size() ? statement_[index] : '\0'; }
  void advance();
  void skip_blanks();
  void enter_comment();
  void read_quoted(Token::Kind kind);
  bool read_number();
  std::string unquote(const Token& token) const;

  std::string_view statement_;
  const Server* server_;
  const Session* session_;
  std::size_t position_ = 0;
  bool in_versioned_comment_ = false;
  Token token_;
  std::string error_;
};

}  // namespace highwater::connect::mysql_schema
