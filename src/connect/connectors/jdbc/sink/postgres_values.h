// Schemas as PostgreSQL types, and values as the text that PostgreSQL reads for them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "connect/api/record.h"
#include "connect/connectors/jdbc/sink/options.h"

namespace highwater::connect::jdbc_sink::pg {

// The type of a column, or of its elements, as far as it decides the text of a value.
struct Target {
  enum class Kind : std::uint8_t {
    other,
    text,
    json,
    bytea,
    bit,
    varbit,
    number,
    money,
    hstore,
    vector,
    sparse_vector,
    geometry
  };

  // By the name of the type's output function, which a domain shares with its base type.
  static Kind kind_of(std::string_view output_function);

  Kind kind = Kind::other;
  char decimal_point = '.';  // of money, in the server's lc_monetary
  bool is_array = false;
  bool is_generated = false;
  bool is_identity = false;       // GENERATED ALWAYS
  bool ignores_spelling = false;  // different strings may be equal, as in citext
  bool takes_any_text = false;    // a bytea that the sink has created, so that text is no input syntax for it
  bool is_nullable = false;
  bool is_own_value = false;  // the sink has defined it, and it is no key

  // Set by limit_digits().
  enum class Limit : std::uint8_t { none, padding, number, single, seconds, day };
  Limit limit = Limit::none;
  int fraction_digits = 0;
  Type time_type = Type::null;  // what a whole number of plain JSON means in it
  // A value is then refused if this type, as format_type() spells it, would round it.
  void limit_digits(std::string_view type);
};

// The types of extensions that the server has, and how SQL names them.
using ExtensionTypes = std::map<std::string, std::string>;

// Structs, maps and nested arrays become jsonb.
std::string column_type(const Schema& schema, const Options& options, const ExtensionTypes& extensions = {});
// As in logical_types.h.
bool keeps_encoding(const Schema& schema, const Target& target, const Options& options);
// The value is not null. Fails if it has no text for the target.
Result<void> append_column_text(std::string& out, const Value& value, const Schema& schema, Target target,
                                const Options& options);

}  // namespace highwater::connect::jdbc_sink::pg
