// Schemas as PostgreSQL types, and values as the text that PostgreSQL reads for them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "services/connect/api/record.h"
#include "services/connectors/jdbc_sink/options.h"

namespace highwater::connect::jdbc_sink::pg {

// The type of a column, or of its elements, as far as it decides the text of a value.
struct Target {
  enum class Kind : std::uint8_t { other, text, json, bytea, bit, varbit, number, money, hstore };

  // By the name of the type's output function, which a domain shares with its base type.
  static Kind kind_of(std::string_view output_function);

  Kind kind = Kind::other;
  char decimal_point = '.';  // of money, in the server's lc_monetary
  bool is_array = false;
};

// Structs, maps and nested arrays become jsonb.
std::string column_type(const Schema& schema, const Options& options);
// The value is not null. Fails if it has no text for the target.
Result<void> append_column_text(std::string& out, const Value& value, const Schema& schema, Target target,
                                const Options& options);

}  // namespace highwater::connect::jdbc_sink::pg
