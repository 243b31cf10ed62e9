// Copies the ACLs of mirrored topics, of the groups whose offsets are copied, and of transactional ids. Blocks.
#pragma once

#include "mirror/clusters/clusters.h"
#include "mirror/clusters/filters.h"
#include "mirror/connector/state.h"

namespace highwater::connect::offset_mirror {

// Also deletes those that the mirror has created and the source no longer has, but no others.
TaskResult<> sync_acls(mirroring::Clusters& clusters, const mirroring::NameFilter& groups, StateStore& store);

}  // namespace highwater::connect::offset_mirror
