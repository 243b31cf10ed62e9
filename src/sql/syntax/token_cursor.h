// The parser's view of the tokens. The first error is kept and moves the cursor to the end, where nothing matches, so
// the grammar's functions need not check for errors.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/syntax/token_list.h"

namespace highwater::sql {

class PostgresDialect;

class TokenCursor {
 public:
  explicit TokenCursor(std::string_view text, Position start = {1, 1});
  TokenCursor(TokenList tokens, PostgresDialect& dialect);

  // Null in ksqlDB's dialect.
  PostgresDialect* postgres() const { return postgres_; }
  // What is taken from the list itself is never listed in an error.
  TokenList& tokens() { return tokens_; }
  const TokenList& tokens() const { return tokens_; }

  const Token& peek(std::size_t ahead = 0) const { return tokens_.peek(ahead); }
  Position position() const { return peek().position; }
  const Token& take();
  // In the text: where the next token begins, and where the last one that was taken ends.
  std::size_t offset() const;
  std::size_t end_offset() const;
  // For a text that the user has not written here, so that errors point at what stands for it.
  void place_at(Position position);

  // Keywords and symbols that were tried at a token are what an error there lists as expected.
  bool accept(std::string_view expected);
  bool accept(std::string_view first, std::string_view second);
  void expect(std::string_view expected);
  void expect_end();

  bool at_identifier() const;
  std::string identifier();
  std::string string();
  std::int64_t integer();

  // `wanted` describes what may stand here; if empty, what was tried is listed.
  void unexpected(std::string_view wanted = {});
  void fail(std::string text, Position where, ErrorKind kind = ErrorKind::syntax);
  // For valid PostgreSQL. The text names the construct.
  void unsupported(std::string text, Position where);
  void fail(Error error);
  const std::optional<Error>& error() const { return error_; }

 private:
  std::string hint() const;

  TokenList tokens_;
  PostgresDialect* postgres_ = nullptr;
  std::vector<std::string_view> tried_;
  std::optional<Error> error_;
};

}  // namespace highwater::sql
