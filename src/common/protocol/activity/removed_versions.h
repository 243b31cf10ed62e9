// A request of a version that Kafka 4.0 removed (KIP-896) gets no response, and so has no error code.
#pragma once

#include <string_view>

namespace highwater::activity {

// Begins its name in Client::errors, as in "REMOVED_VERSION Produce 2".
inline constexpr std::string_view removed_version_prefix = "REMOVED_VERSION ";

inline constexpr std::string_view removed_version_remedy =
    "Upgrade its library, or the protocol version that it is set to use, to Kafka 2.1 or later";

}  // namespace highwater::activity
