#include "sql/syntax/token_list.h"

#include <algorithm>

namespace highwater::sql {

SqlResult<TokenList> TokenList::read(std::string_view statement, std::size_t max_tokens) {
  std::vector<Token> all;
  for (Lexer lexer(statement, Spelling::postgres); all.size() <= max_tokens;) {
    const Token& token = all.emplace_back(lexer.next());
    if (token.kind == TokenKind::end) return TokenList(statement, std::move(all));
    if (token.kind == TokenKind::unterminated)
      return std::unexpected(
          Error{ErrorKind::syntax, "This quote, comment or parameter is malformed or never closed.", token.position});
  }
  return std::unexpected(Error{ErrorKind::too_large, "The statement has too many tokens."});
}

const Token& TokenList::peek(std::size_t ahead) const { return tokens_[std::min(next_ + ahead, size())]; }

bool TokenList::accept_all(std::initializer_list<std::string_view> expected) {
  std::size_t count = 0;
  for (const std::string_view one : expected)
    if (!peek(count++).is(one)) return false;
  next_ += count;
  return true;
}

ScriptPart first_statement(std::string_view script) {
  Lexer lexer(script, Spelling::postgres);
  Token token = lexer.next();
  while (token.is(";")) token = lexer.next();
  ScriptPart part{.offset = token.offset_in(script)};
  for (; token.kind != TokenKind::end && !token.is(";"); token = lexer.next()) {
    part.statement = {script.begin() + part.offset, token.text.end()};
    if (token.kind == TokenKind::parameter) part.parameters = std::max(part.parameters, token.parameter_index() + 1);
  }
  return part;
}

}  // namespace highwater::sql
