// Finds out from the last events of a captured table which types its columns have in the database.
#pragma once

#include "sql/runtime/cluster.h"

namespace highwater::sql {

// The source's own columns if no event can be read. Blocks.
SqlResult<Columns> sample_captured_columns(Clients& clients, const Source& source, const TopicExtent& extent,
                                           const RegistryPtr& registry);

}  // namespace highwater::sql
