// Which ACLs of the source belong to a mirror. Pure.
#pragma once

#include <highwater/admin.h>

#include <string>
#include <vector>

#include "mirror/clusters/filters.h"
#include "mirror/inventory/inventory.h"

namespace highwater::connect::mirroring {

// The name of its item, as "ALLOW User:anna READ on topic orders".
std::string acl_name(const kafka::Acl& acl);

// Those of the topics, of the groups that match, and of transactional ids.
bool acl_applies(const kafka::Acl& acl, const TopicNames& topics, const NameFilter& groups);

// `applying` is the item of each ACL that applies to the mirrored topics. Those for further topics that `topics` would
// select are listed as left out.
Items list_acls(const std::vector<kafka::Acl>& source, const TopicScope& scope, const NameFilter& topics,
                const NameFilter& groups, const Item& applying, const Items& earlier);
// Adds those that only the target has: denials as conflicts, and permissions on topics and groups as remarks, because
// the target's own services need some.
void list_target_acls(const std::vector<kafka::Acl>& target, const TopicScope& scope, const NameFilter& groups,
                      Items& items);

}  // namespace highwater::connect::mirroring
