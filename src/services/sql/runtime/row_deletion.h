// Writes the tombstones of a DELETE. A tombstone deletes a row only with the same key bytes in the same partition, and
// other producers may use another partitioner, another schema id or other white space than INSERT does.
#pragma once

#include "services/sql/runtime/cluster.h"

namespace highwater::sql {

// Returns when the brokers have all tombstones. With `may_read`, it first samples the topic; if a key there is not as
// INSERT would write it, it reads the whole topic to find the rows. Otherwise the tombstones go where INSERT writes.
SqlResult<void> write_tombstones(const DeletedKeys& deleted, Clients& clients, const RegistryPtr& registry,
                                 bool may_read);

}  // namespace highwater::sql
