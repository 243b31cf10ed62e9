// How dates, timestamps and Debezium's decimals are written, which depends on the index. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/api/record.h"
#include "serde/cdc/types.h"

namespace highwater::connect::elasticsearch {

inline constexpr std::int64_t day_ms = 86'400'000;
inline constexpr std::int64_t millisecond_ns = 1'000'000;

// Nested as a schema. An array has the form of its elements.
struct FieldForm {
  enum class Kind : std::uint8_t {
    unchanged,
    milliseconds,  // of days
    safe_number,   // milliseconds, or ISO 8601 where the server would misread the number
    time_text,     // ISO 8601
    number,        // of a VariableScaleDecimal
    fraction,      // the same with a point, so that dynamic mapping does not choose an integer type
  };

  Kind kind = Kind::unchanged;
  std::vector<FieldForm> members = {};  // of a struct, or a map's key and value; may be empty

  const FieldForm& member(std::size_t index) const;
};

// The types of Debezium and Avro that belong in a date field. A time of day and a duration do not.
std::optional<cdc::TimeType> point_in_time_of(const Schema& schema);

// As JSON. Returns false, and appends nothing, if the value is to be written unchanged.
bool append_converted(std::string& out, const Value& value, const Schema& schema, FieldForm::Kind kind);
// Whether append_converted() may have made this text of a number.
bool is_own_time_text(std::string_view text);

}  // namespace highwater::connect::elasticsearch
