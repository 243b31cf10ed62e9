// Maxima of the transaction coordinator. Those that operators set are in settings.h.
#pragma once

#include <cstddef>

namespace highwater::txn {

// How many ids one tick() looks at, and how many transactions it aborts, before it lets others have their turn (rule
// L1).
inline constexpr std::size_t looked_at_per_slice = 1000;
inline constexpr std::size_t aborted_per_slice = 100;

}  // namespace highwater::txn
