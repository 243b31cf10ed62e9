// Copies the settings of groups, such as share.auto.offset.reset. Blocks.
#pragma once

#include "mirror/connector/group_copier.h"

namespace highwater::connect::offset_mirror {

// Also those of groups that do not exist yet. Returns the items, whose names are "GROUP KEY".
TaskResult<mirroring::Items> sync_group_settings(mirroring::Clusters& clusters, const mirroring::NameFilter& filter,
                                                 const GroupCopier& groups, const mirroring::TopicScope& scope,
                                                 const mirroring::Inventory& earlier);

}  // namespace highwater::connect::offset_mirror
