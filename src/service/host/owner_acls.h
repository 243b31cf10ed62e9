// The ACLs by which a service judges the owner of a connector or query.
#pragma once

#include "client/internal/access.h"
#include "common/machines/access/acl_decision.h"

namespace highwater::services {

// For decisions with the host "*". The address under which the brokers see the service is unknown. So an ALLOW counts
// for every host, and a DENY only if it names none, or all of a family, as 0.0.0.0/0 does.
metadata::AclIndex owner_acls(const client::admin::AclBindings& bindings);

}  // namespace highwater::services
