// A change of several partitions, which the cluster makes or refuses one by one.
#pragma once

#include <string_view>

#include "console/api.h"

namespace highwater::console {

// An empty object, or the first error. If only some partitions have changed, the error says how many, and its `parts`
// has a `name` for each partition and an `error` for those that failed. `done` is such as "were purged".
Reply changed_in_parts(const kafka::Results<kafka::Partition>& results, std::string_view done);

}  // namespace highwater::console
