// The APIs of groups and committed offsets. Handlers check names and rights and know the versions; the machine of the
// group answers (engine/coordination/group_door.h).
#pragma once

#include <span>

#include "broker/server/network/dispatch.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::server {

io::Task<messages::OffsetCommitResponse> offset_commit(const messages::OffsetCommitRequest& request,
                                                       RequestContext& context);
io::Task<messages::OffsetFetchResponse> offset_fetch(const messages::OffsetFetchRequest& request,
                                                     RequestContext& context);
io::Task<messages::FindCoordinatorResponse> find_coordinator(const messages::FindCoordinatorRequest& request,
                                                             RequestContext& context);
io::Task<messages::JoinGroupResponse> join_group(const messages::JoinGroupRequest& request, RequestContext& context);
io::Task<messages::HeartbeatResponse> heartbeat(const messages::HeartbeatRequest& request, RequestContext& context);
io::Task<messages::LeaveGroupResponse> leave_group(const messages::LeaveGroupRequest& request, RequestContext& context);
io::Task<messages::SyncGroupResponse> sync_group(const messages::SyncGroupRequest& request, RequestContext& context);
io::Task<messages::DescribeGroupsResponse> describe_groups(const messages::DescribeGroupsRequest& request,
                                                           RequestContext& context);
io::Task<messages::ListGroupsResponse> list_groups(const messages::ListGroupsRequest& request, RequestContext& context);
io::Task<messages::DeleteGroupsResponse> delete_groups(const messages::DeleteGroupsRequest& request,
                                                       RequestContext& context);
io::Task<messages::OffsetDeleteResponse> offset_delete(const messages::OffsetDeleteRequest& request,
                                                       RequestContext& context);
io::Task<messages::ConsumerGroupHeartbeatResponse> consumer_group_heartbeat(
    const messages::ConsumerGroupHeartbeatRequest& request, RequestContext& context);
io::Task<messages::ConsumerGroupDescribeResponse> consumer_group_describe(
    const messages::ConsumerGroupDescribeRequest& request, RequestContext& context);
io::Task<messages::ShareGroupHeartbeatResponse> share_group_heartbeat(
    const messages::ShareGroupHeartbeatRequest& request, RequestContext& context);
io::Task<messages::ShareGroupDescribeResponse> share_group_describe(const messages::ShareGroupDescribeRequest& request,
                                                                    RequestContext& context);
io::Task<messages::StreamsGroupHeartbeatResponse> streams_group_heartbeat(
    const messages::StreamsGroupHeartbeatRequest& request, RequestContext& context);
io::Task<messages::StreamsGroupDescribeResponse> streams_group_describe(
    const messages::StreamsGroupDescribeRequest& request, RequestContext& context);
io::Task<messages::StreamsGroupTopologyDescriptionUpdateResponse> streams_group_topology_description_update(
    const messages::StreamsGroupTopologyDescriptionUpdateRequest& request, RequestContext& context);
io::Task<messages::DescribeShareGroupOffsetsResponse> describe_share_group_offsets(
    const messages::DescribeShareGroupOffsetsRequest& request, RequestContext& context);
io::Task<messages::AlterShareGroupOffsetsResponse> alter_share_group_offsets(
    const messages::AlterShareGroupOffsetsRequest& request, RequestContext& context);
io::Task<messages::DeleteShareGroupOffsetsResponse> delete_share_group_offsets(
    const messages::DeleteShareGroupOffsetsRequest& request, RequestContext& context);

std::span<const Handler> group_handlers();

}  // namespace highwater::server
