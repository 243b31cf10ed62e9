// AlterPartition: the leader of partitions proposes their in-sync replicas (KIP-497).
// v2 topic ids · v3 epochs of the brokers (KIP-903)
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "common/protocol/messages/alter_partition_request.h"
#include "common/protocol/messages/alter_partition_response.h"

namespace highwater::server {

using messages::AlterPartitionRequest;
using messages::AlterPartitionResponse;

io::Task<AlterPartitionResponse> alter_partition(const AlterPartitionRequest& request, RequestContext& context) {
  return hand_on<AlterPartitionResponse>(request, context, controller_caller(context));
}

}  // namespace highwater::server
