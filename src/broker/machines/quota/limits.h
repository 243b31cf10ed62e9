// The maxima of the quota machines.
#pragma once

#include <cstddef>

namespace highwater::quota {

// Addresses whose rate of new connections is remembered, when such a quota is set. An address that was quiet for the
// length of the window needs no memory; beyond this the one that was quiet longest is forgotten.
inline constexpr std::size_t rated_addresses_max = 8'192;

}  // namespace highwater::quota
