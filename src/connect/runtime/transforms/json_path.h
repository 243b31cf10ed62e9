// The part of JsonPath that selects one field, optionally with a final filter: $.a['b'][0][?(@.n > 1 && @.s =~ /x.*/)].
// It reads structs, maps and arrays. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/foundation/regex/regex.h"
#include "connect/api/record.h"

namespace highwater::connect {

struct JsonPath {
  using Steps = std::vector<std::variant<std::string, std::size_t>>;  // names and indexes
  struct Condition {
    std::string symbol;               // ||, &&, !, a comparison, =~, in or nin; empty if the field only has to exist
    std::vector<Condition> operands;  // of the first three
    Steps field;
    std::vector<Value> literals;
    std::optional<Regex> pattern;
  };
  enum class Match : std::uint8_t { no, yes, missing };

  // At most 10,000 bytes and 32 levels. Other syntax, such as wildcards and functions, is a failure.
  static Result<JsonPath> parse(std::string_view text);

  // Without the filter. Null if there is no such field.
  TypedValue select(const TypedValue& root) const;
  // The filter holds for the selected value, or for one element if that is an array. `missing`: a field that decides
  // is absent or null, and is not compared with null. Comparing different types is a failure.
  Result<Match> test(const TypedValue& root) const;

  Steps steps;
  std::optional<Condition> filter;
};

}  // namespace highwater::connect
