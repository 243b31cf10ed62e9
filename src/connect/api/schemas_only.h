// Marks a source's record that describes an empty table. The worker registers its schemas and creates its topic, but
// does not send it.
#pragma once

#include <string_view>

namespace highwater::connect {

inline constexpr std::string_view schemas_only_header = "__highwater.schemas.only";

}  // namespace highwater::connect
