// What partitions hold and who writes to them.
#include "broker/server/handlers/handlers.h"
#include "broker/server/network/pipeline.h"
#include "common/protocol/messages/allocate_producer_ids_request.h"
#include "common/protocol/messages/allocate_producer_ids_response.h"
#include "common/protocol/messages/delete_records_request.h"
#include "common/protocol/messages/delete_records_response.h"
#include "common/protocol/messages/describe_producers_request.h"
#include "common/protocol/messages/describe_producers_response.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/messages/init_producer_id_request.h"
#include "common/protocol/messages/init_producer_id_response.h"
#include "common/protocol/messages/list_offsets_request.h"
#include "common/protocol/messages/list_offsets_response.h"
#include "common/protocol/messages/offset_for_leader_epoch_request.h"
#include "common/protocol/messages/offset_for_leader_epoch_response.h"
#include "common/protocol/messages/produce_request.h"

namespace highwater::server {
namespace {

using namespace messages;

constexpr Handler handler_table[] = {
    direct_handler<ProduceRequest, produce, rule::per_resource>(),
    handler<FetchRequest, FetchResponse, fetch, rule::per_resource>(),
    list_handler<ListOffsetsRequest, ListOffsetsResponse, list_offsets, rule::per_resource>(),
    list_handler<DeleteRecordsRequest, DeleteRecordsResponse, delete_records, rule::per_resource>(),
    handler<InitProducerIdRequest, InitProducerIdResponse, init_producer_id, rule::per_resource>(),
    list_handler<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, offset_for_leader_epoch,
                 rule::per_resource>(),
    list_handler<DescribeProducersRequest, DescribeProducersResponse, describe_producers, rule::per_resource>(),
    handler<AllocateProducerIdsRequest, AllocateProducerIdsResponse, allocate_producer_ids, rule::nodes_only>(
        ListenerReach::controllers),
};

}  // namespace

std::span<const Handler> log_handlers() { return handler_table; }

}  // namespace highwater::server
