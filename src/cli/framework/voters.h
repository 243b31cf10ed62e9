// Adds a voter to the metadata quorum, for `grow` and `add-controller`.
#pragma once

#include <vector>

#include "cli/framework/session.h"
#include "client/admin/nodes.h"

namespace highwater::tools {

// The leader responds with a timeout while the node starts or lags, and if the change takes it two seconds to commit.
// This retries such responses until the session's call timeout.
Outcome<void> add_voter_with_retries(Session& session, NodeId id, Uuid directory,
                                     const std::vector<admin::Endpoint>& endpoints);

}  // namespace highwater::tools
