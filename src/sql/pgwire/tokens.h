// Splits text into tokens by PostgreSQL's rules, with which drivers quote their values. Backticks quote names too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "sql/pgwire/error.h"
#include "sql/types/postgres_output.h"  // IWYU pragma: export

namespace highwater::sql::pg {

inline constexpr std::size_t max_parameters = 65'535;

struct PgToken {
  enum class Kind : std::uint8_t { word, quoted_name, string, number, parameter, symbol, malformed, end };

  Kind kind = Kind::end;
  std::string_view text;  // as written
  std::string value;      // a word in lower case; the content of quotes
  std::size_t offset = 0;

  // Whether it is that symbol or lower-case word.
  bool is(std::string_view expected) const { return (kind == Kind::word || kind == Kind::symbol) && value == expected; }
  bool is_any(std::initializer_list<std::string_view> expected) const;
  bool is_name() const { return kind == Kind::word || kind == Kind::quoted_name; }
  // 0 for $1. It is below max_parameters.
  std::size_t parameter_index() const;
};

class PgLexer {
 public:
  explicit PgLexer(std::string_view text) : text_(text) {}

  // A malformed token takes the rest of the text.
  PgToken next();

 private:
  char at(std::size_t ahead) const { return next_ + ahead < text_.size() ? text_[next_ + ahead] : '\0'; }
  bool accept(std::string_view expected);
  bool skip_comment();
  PgToken::Kind read(std::string& value);
  PgToken::Kind read_quoted(std::string& value);
  bool read_escape(std::string& value);
  PgToken::Kind read_dollar(std::string& value);
  void read_number();

  std::string_view text_;
  std::size_t next_ = 0;
};

// The tokens of one statement, and a position among them.
class PgTokens {
 public:
  static PgResult<PgTokens> read(std::string_view statement, std::size_t max_tokens);

  std::string_view statement() const { return statement_; }
  const PgToken& peek(std::size_t ahead = 0) const;
  const PgToken& take();
  bool accept(std::string_view expected) { return accept_all({expected}); }
  // Takes all or none.
  bool accept_all(std::initializer_list<std::string_view> expected);
  bool at_end() const { return peek().kind == PgToken::Kind::end; }
  std::size_t position() const { return next_; }
  void seek(std::size_t position) { next_ = position; }
  void seek_end() { next_ = tokens_.size() - 1; }

 private:
  std::string_view statement_;
  std::vector<PgToken> tokens_;  // the last one is the end
  std::size_t next_ = 0;
};

struct ScriptPart {
  std::string_view statement;  // without its semicolon; empty if there is none
  std::size_t offset = 0;
  std::size_t parameters = 0;  // the highest $n
};
ScriptPart first_statement(std::string_view script);

}  // namespace highwater::sql::pg
