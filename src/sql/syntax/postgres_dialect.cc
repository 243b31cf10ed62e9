#include "sql/syntax/postgres_dialect.h"

#include <algorithm>

#include "common/foundation/base/utf8.h"

namespace highwater::sql {
namespace {

bool is_dotted(std::span<const Token> tokens) {
  return tokens.size() > 3 && tokens[0].is_name() && tokens[1].is(".") && tokens[2].is_name();
}

bool is_plain_name(const Token& token) {
  return token.kind == TokenKind::quoted_identifier ||
         (token.kind == TokenKind::word && !is_reserved(upper_case(token.text)) &&
          !token.is_any({"EMIT", "ORDER", "OFFSET", "UNION", "INTERSECT", "EXCEPT"}));
}

// ksqlDB's lexer takes @ for a letter, but not $ or letters beyond ASCII.
std::string command_spelling(const Token& token) {
  if (token.kind == TokenKind::string) return quote_string(token.unquoted());
  if (token.kind == TokenKind::symbol && token.text.contains('@')) return ' ' + std::string(token.text) + ' ';
  if (token.kind == TokenKind::word && Lexer(token.text).next().text != token.text)
    return quote_identifier(upper_case(token.text));
  return std::string(token.text);
}

// ksqlDB's comments do not nest.
bool is_blank(std::string_view gap) { return !gap.contains("/*") && Lexer(gap).next().kind == TokenKind::end; }

// The parentheses keep a literal from being read as the number of a column, or as a part of the text before it.
std::string constants_text(const std::vector<ExprPtr>& constants) {
  std::string text;
  for (const ExprPtr& constant : constants) {
    if (!text.empty()) text += ", ";
    text += is_literal(*constant) ? '(' + to_sql(*constant) + ')' : to_sql(*constant);
  }
  return text;
}

void append_counting(std::string& text, Position& end, std::string_view part) {
  text += part;
  if (const std::size_t last = part.rfind('\n'); last != std::string_view::npos) {
    end = {end.line + static_cast<std::uint32_t>(std::ranges::count(part, '\n')), 1};
    part.remove_prefix(last + 1);
  }
  end.column += static_cast<std::uint32_t>(count_characters(part));
}

}  // namespace

std::string PostgresDialect::name_of_last(const TokenList& in) {
  const Token& token = in.behind();
  if (token.kind == TokenKind::word) {
    const std::string name = upper_case(token.text);
    if (is_reserved(name)) spell(in, in.position() - 1, quote_identifier(name));
    return name;
  }
  if (keeps_case_ || !token.text.starts_with('"')) return token.unquoted();
  spell(in, in.position() - 1, swap_case(token.text));
  return swap_case(token.unquoted());
}

const PostgresDialect::Names& PostgresDialect::names(const TokenList& in) {
  if (names_) return *names_;
  Names& found = names_.emplace(Names{});
  for (std::span<const Token> rest = in.all(); !rest.empty(); rest = rest.subspan(1)) {
    found.has_with = found.has_with || rest[0].is("WITH");
    if (is_dotted(rest) && !rest[3].is(".")) found.qualified.emplace(rest[0].value(), rest[2].value());
  }
  return found;
}

std::size_t PostgresDialect::qualifier_tokens(const TokenList& in) {
  for (const std::size_t schema : {0U, 2U}) {
    const std::span<const Token> parts = in.all().subspan(in.position() + schema);
    if (!is_dotted(parts)) return 0;
    const std::string name = parts[0].value();
    const bool may_be_table = !parts[3].is_any({".", "("});
    // Without its schema, the name could be one that WITH defines.
    if (name == "public")
      return may_be_table && in.behind().is_any({"FROM", "JOIN", "ONLY", ",", "("}) && names(in).has_with ? 0
                                                                                                          : schema + 2;
    if (parts[3].is(".") && names(in).qualified.contains({name, parts[2].value()})) return schema + 2;
    // Only a system table keeps the schema of the system.
    if (name == "information_schema" && !may_be_table) return schema + 2;
    if (name == "pg_catalog" && !(may_be_table && parts[2].value().starts_with("pg_"))) return schema + 2;
  }
  return 0;
}

void PostgresDialect::skip_qualifiers(TokenList& in) {
  const std::size_t first = in.position();
  if (keeps_case_ || in.behind().is(".")) return;
  in.seek(first + qualifier_tokens(in));
  if (in.position() > first) spell(in, first, "");
}

void PostgresDialect::spell(const TokenList& in, std::size_t first, std::string text, std::vector<ExprPtr> constants) {
  spelled_.push_back({first, in.position(), std::move(text), std::move(constants)});
}

std::string PostgresDialect::command_text(const TokenList& in, TokenPlaces& places) const {
  const std::span<const Token> tokens = in.all();
  std::string text;
  Position end{1, 1};
  auto next = spelled_.begin();
  const char* copied = tokens[0].text.data();
  for (std::size_t i = 0; i < in.size();) {
    const bool is_spelled = next != spelled_.end() && next->first == i;
    const std::string part = is_spelled ? next->text + constants_text(next->constants) : command_spelling(tokens[i]);
    const std::string_view gap(copied, tokens[i].text.data());
    // A quoted name or a parameter may touch the word before it.
    const bool would_join = gap.empty() && is_spelled && i > 0 && tokens[i - 1].kind != TokenKind::symbol;
    append_counting(text, end, is_blank(gap) && !would_join ? gap : " ");
    places.emplace_back(end, tokens[i].position);
    append_counting(text, end, part);
    i = is_spelled ? (next++)->end : i + 1;
    copied = tokens[i - 1].text.data() + tokens[i - 1].text.size();
  }
  return text + ';';
}

TokenList without_operator_schemas(TokenList in) {
  if (std::ranges::none_of(in.all(), [](const Token& it) { return it.is("OPERATOR"); })) return in;
  std::vector<Token> kept;
  while (!in.at_end()) {
    const bool has_schema = in.peek(5).is(")") && in.accept_all({"OPERATOR", "(", "pg_catalog", "."});
    kept.push_back(in.take());
    if (has_schema) in.take();
  }
  kept.push_back(in.peek());
  return {in.statement(), std::move(kept)};
}

bool takes_any_word(const TokenList& in) {
  return in.behind().is(".") ||
         (in.behind().is("AS") && (in.peek(1).kind == TokenKind::end || in.peek(1).is_any({",", ")", "FROM"})));
}

void skip_qualifiers(TokenCursor& in) {
  if (in.postgres() != nullptr) in.postgres()->skip_qualifiers(in.tokens());
}

void skip_all(TokenCursor& in) {
  const Token& next = in.peek(1);
  if (in.peek().is("ALL") && (is_plain_name(next) || next.is_number() || next.kind == TokenKind::string ||
                              next.kind == TokenKind::parameter || next.is("*")))
    accept_spelled(in, "ALL", "");
}

void skip_only(TokenCursor& in) {
  if (in.peek().is("ONLY") && is_plain_name(in.peek(1))) accept_spelled(in, "ONLY", "");
}

bool accept_spelled(TokenCursor& in, std::string_view token, std::string text) {
  if (in.postgres() == nullptr || !in.peek().is(token)) return false;
  in.take();
  in.postgres()->spell(in.tokens(), in.tokens().position() - 1, std::move(text));
  return true;
}

bool at_doubled_subquery(const TokenCursor& in) {
  if (in.postgres() == nullptr || !in.peek().is("(") || !in.peek(1).is_any({"SELECT", "WITH"})) return false;
  std::size_t ahead = 1;
  for (std::size_t depth = 1; depth > 0; ++ahead) {
    if (depth > max_nesting || in.peek(ahead).kind == TokenKind::end) return false;
    if (in.peek(ahead).is("(")) ++depth;
    if (in.peek(ahead).is(")")) --depth;
  }
  return in.peek(ahead).is(")");
}

bool at_interval_cast(const TokenCursor& in) {
  return in.postgres() != nullptr && in.peek().kind == TokenKind::string && in.peek(1).is("::") &&
         in.peek(2).is("INTERVAL") && !in.peek(3).is("[") && !in.tokens().behind().is("ZONE") &&
         in.peek().unquoted().find_first_not_of(" +-.0123456789") != std::string::npos;
}

std::string read_text(TokenCursor& in) {
  return in.peek().kind == TokenKind::parameter ? in.postgres()->values().text(in) : in.string();
}

}  // namespace highwater::sql
