// Turns a statement from a client of PostgreSQL into text for the engine, which stores and forwards statements as text.
//
// Strings and quoted names are written again in the engine's quoting. A parameter is decoded by its type, and becomes
// one expression that is built from the value, so none of its bytes is read as SQL.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "sql/catalog/catalog.h"
#include "sql/expression/expression_rules.h"
#include "sql/pgwire/call.h"

namespace highwater::sql::pg {

struct Translation {
  std::string text;
  std::vector<std::pair<std::size_t, std::size_t>> offsets;  // of each token: here, and in the original
  // The expressions that stand for parameters and for literals with a cast, in order.
  struct Constant {
    Position start;
    Position end;
    std::string name;  // of a column that has only the original
  };
  std::vector<Constant> constants = {};
  // The calls of parameter_function, by their index.
  struct OpenParameter {
    std::size_t index = 0;  // 0 for $1
    Oid type = 0;
    bool keeps_type = false;
  };
  std::vector<OpenParameter> open = {};
  std::set<std::size_t> written = {};  // the parameters whose values the text depends on

  // With its SQLSTATE, and its place in the original.
  PgError error_of(const Error& error) const;
};

// A parameter without a value is NULL. An instant without an offset is in `zone`.
PgResult<Translation> translate(TokenList in, std::span<const Oid> types, std::span<const Parameter> values,
                                const TimeZone& zone = {});

// The same, but it leaves the parameters in WHERE open, so that one plan serves all their values.
PgResult<Translation> translate_for_reuse(TokenList in, std::span<const Oid> types, std::span<const Parameter> values,
                                          const TimeZone& zone);
// The constant that takes the place of an open parameter. Null for a value that only translate() can take, or refuse.
ExprPtr parameter_node(const Translation::OpenParameter& open, Oid declared, const Parameter& parameter,
                       const TimeZone& zone);

// For infer_parameter_types(): $1 becomes the column `$1`, or `$1[]` for the elements of an array. Sets the unspecified
// types that a cast or LIMIT decides.
PgResult<Translation> translate_with_placeholders(TokenList in, std::span<Oid> types);

// Gives each unspecified parameter the type of what it is compared with, computed with or inserted into, or else text.
// `statement` is parsed from the text with placeholders.
void infer_parameter_types(const Statement& statement, const Catalog& catalog, const ExpressionRules& rules,
                           std::span<Oid> types);

// With PostgreSQL's names for the items that have no alias.
std::vector<PgColumn> result_columns(const Query& query, const Columns& columns, const Translation& translation);

}  // namespace highwater::sql::pg
