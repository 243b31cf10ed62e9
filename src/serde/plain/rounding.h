// Lets a reader ask for rounded decimals. By default, a number that would lose digits is an error.
#pragma once

#include <string_view>

namespace highwater::serde {

// A decimal target with this parameter rounds halves away from zero.
inline constexpr std::string_view rounding_parameter = "__highwater.rounds";
// An integer target with this parameter refuses a fraction, also with CodecOptions::lenient. A decimal target
// then rounds only the noise of binary floating point, as in 59.969999.
inline constexpr std::string_view whole_parameter = "__highwater.whole";

}  // namespace highwater::serde
