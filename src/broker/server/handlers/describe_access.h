// Highwater's own fields of DescribeCluster: the client's login, the authorizer's settings, and what the directory says
// about users and groups (docs/dev/formats/wire.md).
#pragma once

#include "broker/server/network/request_context.h"
#include "common/io/task.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::server {

// Adds those that the request asks for. All but the login need DESCRIBE on the cluster, as the list of ACLs does.
io::Task<api::ErrorCode> describe_access(const messages::DescribeClusterRequest& request, RequestContext& context,
                                         messages::DescribeClusterResponse& response);

}  // namespace highwater::server
