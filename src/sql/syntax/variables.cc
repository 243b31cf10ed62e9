#include "common/foundation/base/nearest_word.h"
#include "sql/syntax/grammar.h"

namespace highwater::sql {
namespace {

bool is_name_or_literal(std::string_view value) {
  Lexer lexer(value);
  Token token = lexer.next();
  if (token.is("-")) {
    token = lexer.next();
    return token.text.size() + 1 == value.size() && token.kind >= TokenKind::integer &&
           token.kind <= TokenKind::floating;
  }
  if (token.text.size() != value.size() || token.kind > TokenKind::floating) return false;
  return !is_reserved(upper_case(value)) || token.is("TRUE") || token.is("FALSE") || token.is("NULL");
}

// Unknown references stay, because connector settings such as ${topic} use the same notation.
void substitute_in_quotes(std::string_view text, const Variables& variables, std::string& out) {
  const char quote = text[0];
  while (!text.empty() && out.size() <= max_statement_bytes) {
    if (text.starts_with("$${")) {
      text.remove_prefix(1);
    } else if (text.starts_with("${")) {
      const std::size_t close = text.find_first_of("$}", 2);
      const auto found = variables.find(upper_case(text.substr(2, close - 2)));
      if (close != std::string_view::npos && text[close] == '}' && found != variables.end()) {
        for (const char c : found->second) out.append(c == quote ? 2 : 1, c);
        text.remove_prefix(close + 1);
        continue;
      }
    }
    out += text[0];
    text.remove_prefix(1);
  }
}

SqlResult<std::string> variable_value(const Token& token, const Variables& variables) {
  const std::string name = upper_case(token.text.substr(2, token.text.size() - 3));
  const auto found = variables.find(name);
  if (found == variables.end()) {
    NearestWord nearest(name);
    for (const auto& variable : variables) nearest.offer(variable.first);
    return invalid("Variable " + name + " is not defined." + did_you_mean(nearest.found()), token.position);
  }
  if (!is_name_or_literal(found->second)) {
    return invalid("Outside quotes, variable " + name + " must hold one name or literal.", token.position);
  }
  // After a minus sign, a negative number would start a comment.
  return found->second.starts_with('-') ? " " + found->second : found->second;
}

}  // namespace

SqlResult<std::string> substitute_variables(const StatementText& source, const Variables& variables) {
  if (!source.text.contains("${")) return std::string(source.text);
  Variables by_name;
  for (const auto& [name, value] : variables) by_name[upper_case(name)] = value;
  std::string out;
  Lexer lexer(source.text, source.start);
  const char* copied = source.text.begin();
  for (Token token = lexer.next(); token.kind != TokenKind::end; token = lexer.next()) {
    out.append(copied, token.text.begin());
    copied = token.text.end();
    if (token.kind == TokenKind::variable) {
      HW_ASSIGN(const std::string value, variable_value(token, by_name));
      out += value;
    } else if (token.kind == TokenKind::string || token.kind == TokenKind::quoted_identifier) {
      substitute_in_quotes(token.text, by_name, out);
    } else {
      out += token.text;
    }
    if (out.size() > max_statement_bytes) break;  // the parser refuses it
  }
  return out;
}

}  // namespace highwater::sql
