// Writes the tombstones of a DELETE. A tombstone deletes a row only with the same key bytes in the same partition, and
// other producers may use another partitioner, another schema id or other white space than INSERT does.
#pragma once

#include <cstdint>

#include "services/sql/runtime/cluster.h"

namespace highwater::sql {

enum class TombstonePlacement : std::uint8_t {
  as_insert,
  // Samples the topic, which needs READ. If a key there is not as INSERT would write it, reads all of it for the rows.
  searched,
};

// Returns when the brokers have all tombstones.
SqlResult<void> write_tombstones(const DeletedKeys& deleted, Clients& clients, const RegistryPtr& registry,
                                 TombstonePlacement placement);

}  // namespace highwater::sql
