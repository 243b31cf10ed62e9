// Converts and compares values of SQL's types, with Java's results.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"
#include "sql/types/type.h"

namespace highwater::sql {

bool can_cast(const Type& from, const Type& to);
// Whether a value may be stored in a column without a CAST.
bool can_assign(const Type& from, const Type& to);

enum class Conversion : std::uint8_t {
  cast,      // integers wrap around, decimals are rounded, and every string is a boolean
  implicit,  // these fail instead
};
// Requires can_cast().
Result<Value> convert(const Value& value, const Type& from, const Type& to, Conversion conversion);

// An INTEGER or BIGINT from the low bits.
inline Value wrap_integer(TypeKind kind, std::uint64_t bits) {
  return kind == TypeKind::integer ? Value::int32(static_cast<std::int32_t>(bits))
                                   : Value::int64(static_cast<std::int64_t>(bits));
}
// Java's (long): NaN is 0, and the result saturates.
std::int64_t truncate_double(double number);
// Java's String.trim().
std::string_view trim_controls(std::string_view text);

// CAST(value AS STRING). BYTES are in base64, and NULL is "null".
std::string value_text(const Value& value, const Type& type);

// For values of one type. Strings compare by UTF-16 units, and BYTES as signed numbers.
std::strong_ordering compare_values(const Value& left, const Value& right);

}  // namespace highwater::sql
