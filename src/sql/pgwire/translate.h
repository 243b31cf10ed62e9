// Turns a statement from a client of PostgreSQL into text for the engine, which stores and forwards statements as text.
//
// Strings and quoted names are written again in the engine's quoting. A parameter is decoded by its type, and becomes
// one expression that is built from the value, so none of its bytes is read as SQL.
#pragma once

#include <cstddef>
#include <optional>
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

  // With its SQLSTATE, and its place in the original.
  PgError error_of(const Error& error) const;
};

// A parameter without a value is NULL. An instant without an offset is in `zone`.
PgResult<Translation> translate(PgTokens in, std::span<const Oid> types, std::span<const Parameter> values,
                                const TimeZone& zone = {});

// For infer_parameter_types(): $1 becomes the column `$1`, or `$1[]` for the elements of an array. Sets the unspecified
// types that a cast or LIMIT decides.
PgResult<Translation> translate_with_placeholders(PgTokens in, std::span<Oid> types);

// Gives each unspecified parameter the type of what it is compared with, computed with or inserted into, or else text.
// `statement` is parsed from the text with placeholders.
void infer_parameter_types(const Statement& statement, const Catalog& catalog, const ExpressionRules& rules,
                           std::span<Oid> types);

// With PostgreSQL's names for the items that have no alias.
std::vector<PgColumn> result_columns(const Query& query, const Columns& columns, const Translation& translation);

}  // namespace highwater::sql::pg
