// The tokens of a statement and a position among them. The parser reads them through a TokenCursor; the statements of
// a PostgreSQL session, which have no syntax tree, are read directly.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "sql/syntax/lexer.h"

namespace highwater::sql {

class TokenList {
 public:
  // The last token is the end.
  TokenList(std::string_view statement, std::vector<Token> tokens)
      : statement_(statement), tokens_(std::move(tokens)) {}
  // Reads PostgreSQL's spelling. The error of a malformed token has its position. One for too many is
  // ErrorKind::too_large.
  static SqlResult<TokenList> read(std::string_view statement, std::size_t max_tokens);

  std::string_view statement() const { return statement_; }
  std::size_t size() const { return tokens_.size() - 1; }
  const Token& peek(std::size_t ahead = 0) const;
  // 1 for the token that was taken last. Before the first token, it returns the end.
  const Token& behind(std::size_t count = 1) const { return tokens_[count <= next_ ? next_ - count : size()]; }
  std::span<const Token> all() const { return tokens_; }
  const Token& take() { return at_end() ? peek() : tokens_[next_++]; }
  bool accept(std::string_view expected) { return accept_all({expected}); }
  // Takes all or none.
  bool accept_all(std::initializer_list<std::string_view> expected);
  bool at_end() const { return peek().kind == TokenKind::end; }
  std::size_t position() const { return next_; }
  void seek(std::size_t position) { next_ = position; }
  void seek_end() { next_ = size(); }

 private:
  std::string_view statement_;
  std::vector<Token> tokens_;
  std::size_t next_ = 0;
};

struct ScriptPart {
  std::string_view statement;  // without its semicolon; empty if there is none
  std::size_t offset = 0;
  std::size_t parameters = 0;  // the highest $n
};
ScriptPart first_statement(std::string_view script);

}  // namespace highwater::sql
