// A feature in the registration of Highwater's brokers, which is never finalized. Its highest level is 1 if the static
// configuration has log.durability=fsync, else 0. The registration outlasts a crash, so it tells how the crashed
// process wrote.
#pragma once

#include <string_view>

namespace highwater::metadata {

inline constexpr std::string_view fsync_feature = "highwater.fsync";

}  // namespace highwater::metadata
