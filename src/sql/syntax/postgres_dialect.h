// What the parser reads differently in a statement from a client of PostgreSQL.
//
// Commands are stored in ksqlDB's dialect alone. So wherever the parser reads tokens in a way that ksqlDB's dialect
// does not, it notes how a command spells them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sql/syntax/parser.h"
#include "sql/syntax/token_cursor.h"

namespace highwater::sql {

enum class Clause : std::uint8_t { other, where, row_count };
enum class ValuePlace : std::uint8_t { other, in_list };

// Turns parameters, and strings with a cast, into constants. It reports errors to the cursor.
class ClientValues {
 public:
  virtual ~ClientValues() = default;

  // At a parameter.
  virtual ExprPtr parameter(TokenCursor& in, Clause clause, ValuePlace place) = 0;
  // At a parameter, where the tree holds a text and not an expression.
  virtual std::string text(TokenCursor& in) = 0;
  // At a string. Takes nothing and returns null unless a cast follows that PostgreSQL's input syntax decides.
  virtual ExprPtr typed_string(TokenCursor& in, ValuePlace place) = 0;
  // After the parenthesis of ANY. Takes nothing and returns nothing unless the whole operand is a constant array.
  virtual std::optional<std::vector<ExprPtr>> elements(TokenCursor& in) = 0;
};

// The position of each token in a command's text, and in the client's.
using TokenPlaces = std::vector<std::pair<Position, Position>>;

struct ClientStatement {
  // The text of SELECT, INSERT ... VALUES and DELETE is the client's. Any other is a command's.
  Statement statement;
  TokenPlaces places = {};  // empty for the client's text
};
SqlResult<ClientStatement> parse_statement(TokenList tokens, ClientValues& values, const ViewLookup& views = {});

// The state of one statement.
class PostgresDialect {
 public:
  explicit PostgresDialect(ClientValues& values) : values_(values) {}

  ClientValues& values() const { return values_; }

  // From here on, quoted names are those of connectors, settings or topics, and keep their case.
  void keep_case() { keeps_case_ = true; }
  // The engine's name for the token that was taken last.
  std::string name_of_last(const TokenList& in);
  // Takes `[database.]public.` or the schema of the system, and the database and schema before the table of a column.
  void skip_qualifiers(TokenList& in);

  // A command has `text` and then the constants in the place of the tokens that were taken from `first` on.
  void spell(const TokenList& in, std::size_t first, std::string text, std::vector<ExprPtr> constants = {});
  std::string command_text(const TokenList& in, TokenPlaces& places) const;

 private:
  struct Spelled {
    std::size_t first = 0;
    std::size_t end = 0;
    std::string text;
    std::vector<ExprPtr> constants;
  };
  struct Names {
    bool has_with = false;
    std::set<std::pair<std::string, std::string>> qualified;  // the last two parts of each dotted name
  };

  std::size_t qualifier_tokens(const TokenList& in);
  const Names& names(const TokenList& in);

  ClientValues& values_;
  bool keeps_case_ = false;
  std::optional<Names> names_;
  std::vector<Spelled> spelled_;  // in order
};

// `OPERATOR(pg_catalog.=)` becomes `=`.
TokenList without_operator_schemas(TokenList in);
// After a dot, and as the alias of a column, PostgreSQL takes a reserved word for a name.
bool takes_any_word(const TokenList& in);

// In ksqlDB's dialect, the following functions take nothing.

void skip_qualifiers(TokenCursor& in);
// ALL before a selected value or an argument, and ONLY before a table, which change nothing.
void skip_all(TokenCursor& in);
void skip_only(TokenCursor& in);
// Takes that token, which a command spells as `text`.
bool accept_spelled(TokenCursor& in, std::string_view token, std::string text);
// After `IN (`, at a subquery in parentheses of its own. PostgreSQL does not take it for a list of one value.
bool at_doubled_subquery(const TokenCursor& in);
// At `'1 day'::interval`.
bool at_interval_cast(const TokenCursor& in);
// A string, or in PostgreSQL's dialect a parameter.
std::string read_text(TokenCursor& in);

}  // namespace highwater::sql
