// A function's signature, written as DESCRIBE FUNCTION shows it: "LPAD(TEXT, INTEGER, TEXT) TEXT".
//
// [X] is optional, and X... occurs any number of times. Besides SQL's types there are
//   T, K, PRIMITIVE, NUMBER, TEXT   type variables: the common type of their arguments; TEXT is STRING or BYTES
//   ANY                             any type, independently of other arguments
//   REGEX, PATTERN, ZONE            a STRING that is compiled, only once if it is constant
//   UNIT                            a keyword such as HOURS, passed in milliseconds
//   ORDERING                        the ORDER BY of an aggregate, as the parser has written it
//   FRACTION                        a constant DOUBLE from 0 to 1
//   POSIX_REGEX                     a REGEX in PostgreSQL's syntax
//   JSON, JSONB                     a STRING of that type, to which other text is converted
//   PATH                            an ARRAY<STRING>, or its text
//   INTERVAL                        a duration or a calendar interval, which is not converted
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "sql/types/postgres_time.h"

namespace highwater::sql {

class SystemFunctions;

struct Argument {
  Type type;
  const Value* constant = nullptr;
  bool is_unit = false;
};

struct SignatureMatch {
  std::vector<std::string_view> parameters;  // for each argument, without brackets and dots
  std::vector<Type> types;                   // to which the arguments must be converted
  Type result;
  TimeZone zone;                            // of the session, for PostgreSQL's functions
  const SystemFunctions* system = nullptr;  // if the function is one of these
  bool has_full_scales = false;             // see StateLayout
};

inline std::string_view function_name(std::string_view signature) { return signature.substr(0, signature.find('(')); }
inline std::string_view result_pattern(std::string_view signature) { return signature.substr(signature.find(')') + 2); }
std::vector<std::string_view> parameter_patterns(std::string_view signature);

std::optional<SignatureMatch> match_signature(std::string_view signature, std::span<const Argument> arguments);

}  // namespace highwater::sql
