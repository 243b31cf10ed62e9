#include "broker/server/handlers/group_handlers.h"

#include "broker/server/network/pipeline.h"
#include "common/protocol/messages/alter_share_group_offsets_request.h"
#include "common/protocol/messages/alter_share_group_offsets_response.h"
#include "common/protocol/messages/consumer_group_describe_request.h"
#include "common/protocol/messages/consumer_group_describe_response.h"
#include "common/protocol/messages/consumer_group_heartbeat_request.h"
#include "common/protocol/messages/consumer_group_heartbeat_response.h"
#include "common/protocol/messages/delete_groups_request.h"
#include "common/protocol/messages/delete_groups_response.h"
#include "common/protocol/messages/delete_share_group_offsets_request.h"
#include "common/protocol/messages/delete_share_group_offsets_response.h"
#include "common/protocol/messages/describe_groups_request.h"
#include "common/protocol/messages/describe_groups_response.h"
#include "common/protocol/messages/describe_share_group_offsets_request.h"
#include "common/protocol/messages/describe_share_group_offsets_response.h"
#include "common/protocol/messages/find_coordinator_request.h"
#include "common/protocol/messages/find_coordinator_response.h"
#include "common/protocol/messages/heartbeat_request.h"
#include "common/protocol/messages/heartbeat_response.h"
#include "common/protocol/messages/join_group_request.h"
#include "common/protocol/messages/join_group_response.h"
#include "common/protocol/messages/leave_group_request.h"
#include "common/protocol/messages/leave_group_response.h"
#include "common/protocol/messages/list_groups_request.h"
#include "common/protocol/messages/list_groups_response.h"
#include "common/protocol/messages/offset_commit_request.h"
#include "common/protocol/messages/offset_commit_response.h"
#include "common/protocol/messages/offset_delete_request.h"
#include "common/protocol/messages/offset_delete_response.h"
#include "common/protocol/messages/offset_fetch_request.h"
#include "common/protocol/messages/offset_fetch_response.h"
#include "common/protocol/messages/share_group_describe_request.h"
#include "common/protocol/messages/share_group_describe_response.h"
#include "common/protocol/messages/share_group_heartbeat_request.h"
#include "common/protocol/messages/share_group_heartbeat_response.h"
#include "common/protocol/messages/streams_group_describe_request.h"
#include "common/protocol/messages/streams_group_describe_response.h"
#include "common/protocol/messages/streams_group_heartbeat_request.h"
#include "common/protocol/messages/streams_group_heartbeat_response.h"
#include "common/protocol/messages/streams_group_topology_description_update_request.h"
#include "common/protocol/messages/streams_group_topology_description_update_response.h"
#include "common/protocol/messages/sync_group_request.h"
#include "common/protocol/messages/sync_group_response.h"

namespace highwater::server {
namespace {

using namespace messages;

constexpr Handler handler_table[] = {
    list_handler<OffsetCommitRequest, OffsetCommitResponse, offset_commit, rule::per_resource>(),
    list_handler<OffsetFetchRequest, OffsetFetchResponse, offset_fetch, rule::per_resource>(),
    list_handler<FindCoordinatorRequest, FindCoordinatorResponse, find_coordinator, rule::per_resource>(),
    list_handler<JoinGroupRequest, JoinGroupResponse, join_group, rule::per_resource>(),
    handler<HeartbeatRequest, HeartbeatResponse, heartbeat, rule::per_resource>(),
    list_handler<LeaveGroupRequest, LeaveGroupResponse, leave_group, rule::per_resource>(),
    list_handler<SyncGroupRequest, SyncGroupResponse, sync_group, rule::per_resource>(),
    list_handler<DescribeGroupsRequest, DescribeGroupsResponse, describe_groups, rule::per_resource>(),
    list_handler<ListGroupsRequest, ListGroupsResponse, list_groups, rule::per_resource>(),
    list_handler<DeleteGroupsRequest, DeleteGroupsResponse, delete_groups, rule::per_resource>(),
    list_handler<OffsetDeleteRequest, OffsetDeleteResponse, offset_delete, rule::per_resource>(),
    list_handler<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, consumer_group_heartbeat,
                 rule::per_resource>(),
    list_handler<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, consumer_group_describe,
                 rule::per_resource>(),
    list_handler<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, share_group_heartbeat, rule::per_resource>(),
    list_handler<ShareGroupDescribeRequest, ShareGroupDescribeResponse, share_group_describe, rule::per_resource>(),
    list_handler<StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, streams_group_heartbeat,
                 rule::per_resource>(),
    list_handler<StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, streams_group_describe,
                 rule::per_resource>(),
    list_handler<StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse,
                 streams_group_topology_description_update, rule::per_resource>(),
    list_handler<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, describe_share_group_offsets,
                 rule::per_resource>(),
    list_handler<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, alter_share_group_offsets,
                 rule::per_resource>(),
    list_handler<DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse, delete_share_group_offsets,
                 rule::per_resource>(),
};

}  // namespace

std::span<const Handler> group_handlers() { return handler_table; }

}  // namespace highwater::server
