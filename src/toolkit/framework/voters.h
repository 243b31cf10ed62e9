// Changes the voters of the metadata quorum, for `grow`, `add-controller` and `remove-controller`.
#pragma once

#include <vector>

#include "client/admin/nodes.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

// The leader responds with a timeout while the node starts or lags, and if the change takes it two seconds to commit.
// These retry such responses until the session's call timeout, and succeed if an earlier attempt has taken effect.
Outcome<void> add_voter_with_retries(Session& session, NodeId id, Uuid directory,
                                     const std::vector<admin::Endpoint>& endpoints);
Outcome<void> remove_voter_with_retries(Session& session, NodeId id, Uuid directory);

}  // namespace highwater::tools
