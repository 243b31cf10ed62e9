#include "broker/server/handlers/share_partition_handlers.h"

#include "broker/server/handlers/share_call.h"
#include "broker/server/network/pipeline.h"
#include "common/protocol/messages/share_acknowledge_request.h"
#include "common/protocol/messages/share_acknowledge_response.h"
#include "common/protocol/messages/share_fetch_request.h"
#include "common/protocol/messages/share_fetch_response.h"

namespace highwater::server {
namespace {

constexpr Handler share_partition_table[] = {
    handler<messages::ShareFetchRequest, messages::ShareFetchResponse, share_fetch, rule::per_resource>(),
    handler<messages::ShareAcknowledgeRequest, messages::ShareAcknowledgeResponse, share_acknowledge,
            rule::per_resource>(),
};

}  // namespace

std::span<const Handler> share_partition_handlers() { return share_partition_table; }

}  // namespace highwater::server
