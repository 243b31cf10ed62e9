// Abseil's hash map on the counting allocator.
#pragma once

#include <absl/container/flat_hash_map.h>

#include "common/foundation/base/counted.h"

namespace highwater {

template <StateKind kind, class Key, class Value, class Hash = typename absl::flat_hash_map<Key, Value>::hasher>
using CountedHashMap = absl::flat_hash_map<Key, Value, Hash, typename absl::flat_hash_map<Key, Value, Hash>::key_equal,
                                           Counted<std::pair<const Key, Value>, kind>>;

}  // namespace highwater
