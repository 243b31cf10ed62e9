// Schemas as MySQL's column types, and values as its literals. Even in strict mode MySQL rounds and converts some
// values without a warning, so each literal is made for the type of its column, and checked against it here.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "connect/api/record.h"
#include "connect/connectors/jdbc/sink/options.h"

namespace highwater::connect::jdbc_sink::my {

struct Target {
  enum class Kind : std::uint8_t {
    text,
    enumeration,  // or a set
    json,
    binary,
    geometry,
    vector,
    exact,  // integers and decimals
    float32,
    float64,
    bit,
    year,
    date,
    time,
    datetime,
    timestamp,
  };

  // From a type as SHOW COLUMNS gives it.
  static Target of(std::string_view type);

  Kind kind = Kind::text;
  std::optional<int> scale;  // digits after the point
  std::string type;
  bool is_nullable = true;
  bool matches_null = false;  // of a key: null is a value like the others
  bool is_key = false;        // never rounded, which would merge rows
  bool is_generated = false;
  bool ignores_spelling = false;  // its collation takes some different strings as equal
  bool keeps_text = false;        // so a number does not take text such as 007
  bool is_own_value = false;      // the sink has defined it, and it is neither a key nor JSON
};

// Without a length for keys and without a character set. Structs, maps and arrays become json.
std::string column_type(const Schema& schema, const Options& options);

// As in logical_types.h.
bool keeps_encoding(const Schema& schema, const Target& target, const Options& options);

// The session's time zone must be UTC. Fails if the column would hold another value; the error does not quote it.
Result<void> append_literal(std::string& sql, const Value& value, const Schema& schema, const Target& target,
                            const Options& options);

}  // namespace highwater::connect::jdbc_sink::my
