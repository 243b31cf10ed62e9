// The parts of DescribeCluster that report client activity, log lines and metrics (docs/dev/formats/wire.md).
#pragma once

#include "broker/server/network/request_context.h"
#include "common/io/task.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::server {

// Adds what the request asks for. An error refuses the whole request.
io::Task<api::ErrorCode> describe_diagnostics(const messages::DescribeClusterRequest& request, RequestContext& context,
                                              messages::DescribeClusterResponse& response);

}  // namespace highwater::server
