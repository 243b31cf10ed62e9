// What nodes of a cluster ask of its controller, on the listeners of controllers: the metadata log, and their own life
// in the cluster. Kafka: ControllerApis.
#pragma once

#include <span>

#include "broker/server/network/dispatch.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::server {

io::Task<messages::FetchResponse> fetch_metadata_log(const messages::FetchRequest& request, RequestContext& context);
io::Task<messages::FetchSnapshotResponse> fetch_snapshot(const messages::FetchSnapshotRequest& request,
                                                         RequestContext& context);
io::Task<messages::VoteResponse> vote(const messages::VoteRequest& request, RequestContext& context);
io::Task<messages::BeginQuorumEpochResponse> begin_quorum_epoch(const messages::BeginQuorumEpochRequest& request,
                                                                RequestContext& context);
io::Task<messages::EndQuorumEpochResponse> end_quorum_epoch(const messages::EndQuorumEpochRequest& request,
                                                            RequestContext& context);
io::Task<messages::AlterPartitionResponse> alter_partition(const messages::AlterPartitionRequest& request,
                                                           RequestContext& context);
io::Task<messages::EnvelopeResponse> envelope(const messages::EnvelopeRequest& request, RequestContext& context);
io::Task<messages::BrokerRegistrationResponse> broker_registration(const messages::BrokerRegistrationRequest& request,
                                                                   RequestContext& context);
io::Task<messages::BrokerHeartbeatResponse> broker_heartbeat(const messages::BrokerHeartbeatRequest& request,
                                                             RequestContext& context);
io::Task<messages::ControllerRegistrationResponse> controller_registration(
    const messages::ControllerRegistrationRequest& request, RequestContext& context);
// These two also from clients of a broker.
io::Task<messages::AddRaftVoterResponse> add_raft_voter(const messages::AddRaftVoterRequest& request,
                                                        RequestContext& context);
io::Task<messages::RemoveRaftVoterResponse> remove_raft_voter(const messages::RemoveRaftVoterRequest& request,
                                                              RequestContext& context);
io::Task<messages::UpdateRaftVoterResponse> update_raft_voter(const messages::UpdateRaftVoterRequest& request,
                                                              RequestContext& context);

std::span<const Handler> quorum_handlers();

}  // namespace highwater::server
