#include "sql/syntax/token_cursor.h"

#include <algorithm>

#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "sql/syntax/parser.h"
#include "sql/syntax/postgres_dialect.h"
#include "sql/syntax/unsupported.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_shown_bytes = 60;

std::string keyword_hint(const Token& token, std::span<const std::string_view> candidates) {
  if (token.kind != TokenKind::word || token.text.size() < 4 || token.text.size() > max_shown_bytes) return {};
  const std::string word = upper_case(token.text);
  if (std::ranges::find(candidates, word) != candidates.end()) return {};
  NearestWord nearest(word);
  for (const std::string_view candidate : candidates) {
    if (candidate.size() > 2) nearest.offer(candidate);
  }
  if (nearest.found().empty()) return {};
  return " Did you mean " + std::string(nearest.found()) + " instead of " + word + "?";
}

// By the word at which the parser stops, or which it has taken for a name just before.
constexpr std::pair<std::string_view, std::string_view> unsupported_words[] = {
    {"MATCH_RECOGNIZE",
     " MATCH_RECOGNIZE is not supported. Compare a row with its neighbours by LAG and LEAD with OVER, or join the "
     "stream with itself."},
    {"QUALIFY",
     " QUALIFY is not supported. Name the function's result in a subquery, and filter it with WHERE in the outer "
     "query."},
    {"USING", " Write JOIN b USING (x), or ON a.x = b.x."},
    {"WATERMARK", " To declare the event time, write WITH (TIMESTAMP='column')."}};

// For syntax that other SQL dialects have, and for quotes from a word processor.
std::string_view dialect_hint(const Token& previous, const Token& token) {
  for (const auto& [word, hint] : unsupported_words)
    if (token.is(word) || previous.is(word)) return hint;
  for (const std::string_view quote : {"\u2018", "\u2019", "\u201c", "\u201d"})
    if (token.text.starts_with(quote)) return " Replace typographic quotes with straight ones (').";
  return {};
}

TokenList tokens_of(std::string_view text, Position start) {
  std::vector<Token> tokens;
  Lexer lexer(text, start);
  do {
    tokens.push_back(lexer.next());
  } while (tokens.back().kind != TokenKind::end);
  return {text, std::move(tokens)};
}

}  // namespace

TokenCursor::TokenCursor(std::string_view text, Position start)
    : tokens_(tokens_of(text.size() > max_statement_bytes ? std::string_view() : text, start)) {
  if (text.size() > max_statement_bytes)
    fail("The statement is longer than " + std::to_string(max_statement_bytes) + " bytes.", start);
}

TokenCursor::TokenCursor(TokenList tokens, PostgresDialect& dialect)
    : tokens_(without_operator_schemas(std::move(tokens))), postgres_(&dialect) {}

const Token& TokenCursor::take() {
  tried_.clear();
  return tokens_.take();
}

std::size_t TokenCursor::offset() const {
  return tokens_.at_end() ? tokens_.statement().size() : peek().offset_in(tokens_.statement());
}

std::size_t TokenCursor::end_offset() const {
  if (tokens_.position() == 0) return 0;
  return tokens_.behind().offset_in(tokens_.statement()) + tokens_.behind().text.size();
}

void TokenCursor::place_at(Position position) {
  std::vector<Token> placed(tokens_.all().begin(), tokens_.all().end());
  for (Token& token : placed) token.position = position;
  tokens_ = {tokens_.statement(), std::move(placed)};
}

bool TokenCursor::accept(std::string_view expected) {
  if (!peek().is(expected)) {
    tried_.push_back(expected);
    return false;
  }
  take();
  return true;
}

bool TokenCursor::accept(std::string_view first, std::string_view second) {
  if (!accept(first)) return false;
  expect(second);
  return true;
}

void TokenCursor::expect(std::string_view expected) {
  if (!accept(expected)) unexpected("'" + std::string(expected) + "'");
}

void TokenCursor::expect_end() {
  if (peek().kind != TokenKind::end) unexpected("the end of the statement");
}

bool TokenCursor::at_identifier() const {
  if (peek().kind == TokenKind::quoted_identifier) return peek().text.size() > 2;
  return peek().kind == TokenKind::word &&
         (!is_reserved(upper_case(peek().text)) || (postgres_ != nullptr && takes_any_word(tokens_)));
}

std::string TokenCursor::identifier() {
  if (!at_identifier()) {
    unexpected(peek().kind == TokenKind::word ? "a name (a reserved word needs backticks)" : "a name");
  }
  const Token& token = take();
  if (postgres_ != nullptr && !error_) return postgres_->name_of_last(tokens_);
  return token.kind == TokenKind::word ? upper_case(token.text) : token.unquoted();
}

std::string TokenCursor::string() {
  if (peek().kind != TokenKind::string) unexpected("a string in single quotes");
  return take().unquoted();
}

std::int64_t TokenCursor::integer() {
  const auto number = whole_number<std::int64_t>(peek().text);
  if (!number) unexpected("a whole number that fits in a BIGINT");
  take();
  return number.value_or(0);
}

std::string TokenCursor::hint() const {
  // What a client sends that has read a file in the wrong encoding.
  if (tokens_.all().front().text == "\u00ef" ||
      std::ranges::any_of(tokens_.all(), [](const Token& it) { return it.is({"\0", 1}); }))
    return " The text looks like UTF-16 or a byte order mark that was read in another encoding. Save it as plain "
           "UTF-8.";
  const std::string_view dialect = dialect_hint(tokens_.behind(), peek());
  if (!dialect.empty()) return std::string(dialect);
  std::string text = keyword_hint(peek(), tried_);
  if (!text.empty() || is_reserved(upper_case(tokens_.behind().text))) return text;
  // A misspelled clause is read as an alias, so the error appears one token later.
  static constexpr std::string_view clauses[] = {"FROM",      "WHERE", "GROUP", "WINDOW",
                                                 "PARTITION", "EMIT",  "JOIN",  "LIMIT"};
  return keyword_hint(tokens_.behind(), clauses);
}

void TokenCursor::unexpected(std::string_view wanted) {
  if (error_) return;
  const Token& token = peek();
  if (token.kind == TokenKind::unterminated) {
    fail(token.text[0] == '/' ? "This comment is never closed." : "This quote is never closed.", token.position);
    return;
  }
  if (std::optional<Error> named = find_unsupported(tokens_.all(), tokens_.position()))
    return unsupported(std::move(named->text), named->position);
  std::string text = "Syntax error: expected " + std::string(wanted);
  for (std::size_t i = 0; wanted.empty() && i < tried_.size(); ++i) {
    if (i > 0) text += i + 1 == tried_.size() ? " or " : ", ";
    text += tried_[i];
  }
  if (token.kind == TokenKind::end) return fail(text + ", but the statement ends." + hint(), token.position);
  const std::string quote = ", but found '" + printable(token.text.substr(0, max_shown_bytes)) + "'." + hint();
  error_ = Error{ErrorKind::syntax, text + quote, token.position, quote.size()};
  tokens_.seek_end();
}

void TokenCursor::unsupported(std::string text, Position where) {
  if (!error_)
    error_ =
        Error{.kind = ErrorKind::syntax, .text = std::move(text), .position = where, .cause = ErrorCause::unsupported};
  tokens_.seek_end();
}

void TokenCursor::fail(std::string text, Position where, ErrorKind kind) { fail(Error{kind, std::move(text), where}); }

void TokenCursor::fail(Error error) {
  if (!error_) error_ = std::move(error);
  tokens_.seek_end();
}

}  // namespace highwater::sql
