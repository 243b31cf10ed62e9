#include "sql/migration/statements.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <vector>

#include "sql/syntax/lexer.h"

namespace highwater::sql {
namespace {

class Rewriter {
 public:
  explicit Rewriter(std::string_view text) : text_(text) {
    Lexer lexer(text);
    for (Token token = lexer.next(); token.kind != TokenKind::end; token = lexer.next()) tokens_.push_back(token);
  }

  std::string with_earlier_meaning() {
    for (std::size_t i = 1; i + 1 < tokens_.size(); ++i) {
      if (is_arrow(tokens_[i])) enclose_member(i);
      if (tokens_[i - 1].is("INTERVAL")) quote_unit(i);
    }
    return edited();
  }

  std::string without_time_precisions() {
    for (std::size_t i = 0; i + 3 < tokens_.size(); ++i)
      if ((tokens_[i].is("TIMESTAMP") || tokens_[i].is("TIMESTAMPTZ") || tokens_[i].is("TIMESTAMP_LTZ")) &&
          tokens_[i + 1].is("(") && tokens_[i + 2].kind == TokenKind::integer && tokens_[i + 2].text != "3" &&
          tokens_[i + 3].is(")"))
        edits_[end_of(i)] = {" ", end_of(i + 3) - end_of(i)};
    return edited();
  }

 private:
  std::string edited() const {
    std::string result;
    std::size_t copied = 0;
    for (const auto& [offset, edit] : edits_) {
      result.append(text_.substr(copied, offset - copied)).append(edit.inserted);
      copied = offset + edit.removed;
    }
    return result.append(text_.substr(copied));
  }

  struct Edit {
    std::string inserted;
    std::size_t removed = 0;
  };

  static bool is_arrow(const Token& token) { return token.is("->") || token.is("->>"); }
  static bool is_name(const Token& token) {
    constexpr std::string_view operators[] = {"AND",  "BY",     "ELSE",    "HAVING", "NOT",   "ON",
                                              "OR",   "SELECT", "THEN",    "WHEN",   "WHERE", "DISTINCT",
                                              "CASE", "RETURN", "BETWEEN", "LIKE"};
    return token.kind == TokenKind::quoted_identifier ||
           (token.kind == TokenKind::word && std::ranges::none_of(operators, [&](auto it) { return token.is(it); }));
  }
  std::size_t start_of(std::size_t token) const {
    return static_cast<std::size_t>(tokens_[token].text.data() - text_.data());
  }
  std::size_t end_of(std::size_t token) const { return start_of(token) + tokens_[token].text.size(); }

  // The first token of the operand that ends with the given one.
  std::size_t operand_start(std::size_t at) const {
    for (std::size_t depth = 0; at > 0; --at) {
      const Token& token = tokens_[at];
      const Token& before = tokens_[at - 1];
      if (token.is(")") || token.is("]")) ++depth;
      if (depth > 0 && (token.is("(") || token.is("["))) --depth;
      if (depth > 0 || token.is("[") || (token.is("(") && is_name(before))) continue;
      if (at < 2 || !(is_arrow(before) || before.is(".") || before.is("::"))) break;
      --at;
    }
    return at;
  }

  void enclose_member(std::size_t arrow) {
    const TokenKind key = tokens_[arrow + 1].kind;
    if ((key != TokenKind::string && key != TokenKind::integer) || arrow + 2 >= tokens_.size() ||
        !tokens_[arrow + 2].is("::"))
      return;
    edits_[start_of(operand_start(arrow - 1))].inserted += '(';
    edits_[end_of(arrow + 1)].inserted += ')';
  }

  void quote_unit(std::size_t number) {
    const std::string_view text = tokens_[number].text;
    const Token& unit = tokens_[number + 1];
    if (tokens_[number].kind != TokenKind::string || !text.contains('.') || unit.kind != TokenKind::word ||
        text.find_first_not_of("' +-.0123456789") != std::string_view::npos)
      return;
    const bool has_digits = number + 4 < tokens_.size() && tokens_[number + 2].is("(");
    const std::size_t quote = end_of(number) - 1;
    edits_[quote] = {" " + std::string(unit.text) + "'", end_of(number + (has_digits ? 4 : 1)) - quote};
  }

  std::string_view text_;
  std::vector<Token> tokens_;
  std::map<std::size_t, Edit> edits_;  // by their offset
};

}  // namespace

std::string with_earlier_meaning(std::string_view statement) { return Rewriter(statement).with_earlier_meaning(); }

std::string without_time_precisions(std::string_view statement) {
  return Rewriter(statement).without_time_precisions();
}

}  // namespace highwater::sql
