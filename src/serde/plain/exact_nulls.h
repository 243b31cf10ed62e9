// Lets a reader and a writer agree to tell null from an empty value where the format has no way of its own.
#pragma once

#include <string_view>

namespace highwater::serde {

// In Protobuf, an array or map with this parameter may be null, and so may the array's items. In delimited text, a
// column with it has an empty value in quotes.
inline constexpr std::string_view exact_nulls_parameter = "__highwater.exact.nulls";

}  // namespace highwater::serde
