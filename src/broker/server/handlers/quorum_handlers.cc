#include "broker/server/handlers/quorum_handlers.h"

#include "broker/server/network/pipeline.h"
#include "common/protocol/messages/add_raft_voter_request.h"
#include "common/protocol/messages/add_raft_voter_response.h"
#include "common/protocol/messages/alter_partition_request.h"
#include "common/protocol/messages/alter_partition_response.h"
#include "common/protocol/messages/begin_quorum_epoch_request.h"
#include "common/protocol/messages/begin_quorum_epoch_response.h"
#include "common/protocol/messages/broker_heartbeat_request.h"
#include "common/protocol/messages/broker_heartbeat_response.h"
#include "common/protocol/messages/broker_registration_request.h"
#include "common/protocol/messages/broker_registration_response.h"
#include "common/protocol/messages/controller_registration_request.h"
#include "common/protocol/messages/controller_registration_response.h"
#include "common/protocol/messages/end_quorum_epoch_request.h"
#include "common/protocol/messages/end_quorum_epoch_response.h"
#include "common/protocol/messages/envelope_request.h"
#include "common/protocol/messages/envelope_response.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/messages/fetch_snapshot_request.h"
#include "common/protocol/messages/fetch_snapshot_response.h"
#include "common/protocol/messages/remove_raft_voter_request.h"
#include "common/protocol/messages/remove_raft_voter_response.h"
#include "common/protocol/messages/update_raft_voter_request.h"
#include "common/protocol/messages/update_raft_voter_response.h"
#include "common/protocol/messages/vote_request.h"
#include "common/protocol/messages/vote_response.h"

namespace highwater::server {
namespace {

using namespace messages;

constexpr ListenerReach controllers = ListenerReach::controllers;

constexpr Handler handler_table[] = {
    handler<FetchRequest, FetchResponse, fetch_metadata_log, rule::nodes_only>(controllers),
    handler<VoteRequest, VoteResponse, vote, rule::nodes_only>(controllers),
    handler<BeginQuorumEpochRequest, BeginQuorumEpochResponse, begin_quorum_epoch, rule::nodes_only>(controllers),
    handler<EndQuorumEpochRequest, EndQuorumEpochResponse, end_quorum_epoch, rule::nodes_only>(controllers),
    list_handler<AlterPartitionRequest, AlterPartitionResponse, alter_partition, rule::nodes_only>(controllers),
    handler<EnvelopeRequest, EnvelopeResponse, envelope, rule::nodes_only>(controllers),
    handler<FetchSnapshotRequest, FetchSnapshotResponse, fetch_snapshot, rule::nodes_only>(controllers),
    handler<BrokerRegistrationRequest, BrokerRegistrationResponse, broker_registration, rule::nodes_only>(controllers),
    handler<BrokerHeartbeatRequest, BrokerHeartbeatResponse, broker_heartbeat, rule::nodes_only>(controllers),
    handler<ControllerRegistrationRequest, ControllerRegistrationResponse, controller_registration, rule::nodes_only>(
        controllers),
    handler<AddRaftVoterRequest, AddRaftVoterResponse, add_raft_voter, rule::cluster(Operation::alter)>(
        ListenerReach::both),
    handler<RemoveRaftVoterRequest, RemoveRaftVoterResponse, remove_raft_voter, rule::cluster(Operation::alter)>(
        ListenerReach::both),
    handler<UpdateRaftVoterRequest, UpdateRaftVoterResponse, update_raft_voter, rule::nodes_only>(controllers),
};

}  // namespace

std::span<const Handler> quorum_handlers() { return handler_table; }

}  // namespace highwater::server
