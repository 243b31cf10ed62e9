// Copies the ACLs that mirror/inventory/acl_plan.h selects. Blocks. Both functions return the inventory's items.
#pragma once

#include "mirror/clusters/clusters.h"
#include "mirror/clusters/topics.h"
#include "mirror/connector/state.h"
#include "mirror/inventory/acl_plan.h"

namespace highwater::connect::offset_mirror {

// Also deletes those that the mirror has created and the source no longer has, but no others. Nothing if the
// state must be saved first. `refused` is set once the target has answered for every ACL, also if an error follows.
TaskResult<std::optional<mirroring::Items>> sync_acls(mirroring::Clusters& clusters, const mirroring::TopicScope& scope,
                                                      const mirroring::NameFilter& topics,
                                                      const mirroring::NameFilter& groups,
                                                      const mirroring::Items& earlier, StateStore& store,
                                                      std::optional<std::vector<mirroring::RefusedAcl>>& refused);
// For a mirror that copies none.
TaskResult<mirroring::Items> list_uncopied_acls(kafka::Admin& source, const mirroring::TopicScope& scope,
                                                const mirroring::NameFilter& topics,
                                                const mirroring::NameFilter& groups);

}  // namespace highwater::connect::offset_mirror
