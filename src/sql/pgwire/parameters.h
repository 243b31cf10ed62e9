// Parses a statement together with its parameters. A parameter is decoded by its type and becomes a constant of the
// syntax tree, so none of its bytes is read as SQL.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "sql/catalog/catalog.h"
#include "sql/expression/expression_rules.h"
#include "sql/pgwire/call.h"
#include "sql/syntax/postgres_dialect.h"

namespace highwater::sql::pg {

// A parameter without a value is NULL. An instant without an offset is in `zone`.
struct Binding {
  std::vector<Oid> types;
  std::vector<Parameter> values = {};
  TimeZone zone = {};
};

enum class Parameters : std::uint8_t {
  bound,
  open,  // those in WHERE become calls of parameter_function, so that one plan serves all their values
  // For infer_parameter_types(): an unspecified $1 becomes the column `$1`, or `$1[]` for the elements of an array.
  placeholders,
};

struct OpenParameter {
  std::size_t index = 0;  // 0 for $1
  Oid type = 0;
  bool keeps_type = false;
};

struct ParsedStatement {
  Statement statement;
  TokenPlaces places = {};
  std::vector<Oid> types = {};           // with those that a cast or LIMIT decides
  std::vector<OpenParameter> open = {};  // by the index in the call of parameter_function
  std::set<std::size_t> bound = {};      // the parameters whose values the tree depends on
};

struct ParseOptions {
  Parameters parameters = Parameters::bound;
  ViewLookup views = {};
  std::function<SqlResult<void>(std::size_t bytes)> reserve = {};  // memory for constants
};

PgResult<ParsedStatement> parse(TokenList tokens, const Binding& binding, const ParseOptions& options = {});

// The constants that take the place of open parameters. Returns nothing for a value that only parse() can take, or
// refuse.
std::optional<std::vector<ExprPtr>> constants_for(std::span<const OpenParameter> open, const Binding& binding);

// Gives each unspecified parameter the type of what it is compared with, computed with or inserted into, or else text.
// `statement` has placeholders.
void infer_parameter_types(const Statement& statement, const Catalog& catalog, const ExpressionRules& rules,
                           std::span<Oid> types);

}  // namespace highwater::sql::pg
