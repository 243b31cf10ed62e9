// A Schema has no type for Avro's UUIDs, local timestamps, and times finer than milliseconds.
#pragma once

#include <string_view>

namespace highwater::serde {

// The parameter that names such a logical type, as in "timestamp-micros". Only an Avro schema exports it.
inline constexpr std::string_view avro_logical_type_parameter = "highwater.avro.logical.type";

}  // namespace highwater::serde
