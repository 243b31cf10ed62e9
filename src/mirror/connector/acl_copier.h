// Copies the ACLs of mirrored topics, of the groups whose offsets are copied, and of transactional ids. Blocks.
#pragma once

#include "services/connectors/mirroring/clusters.h"
#include "services/connectors/mirroring/filters.h"
#include "services/connectors/offset_mirror/state.h"

namespace highwater::connect::offset_mirror {

// Also deletes those that the mirror has created and the source no longer has, but no others.
TaskResult<> sync_acls(mirroring::Clusters& clusters, const mirroring::NameFilter& groups, StateStore& store);

}  // namespace highwater::connect::offset_mirror
