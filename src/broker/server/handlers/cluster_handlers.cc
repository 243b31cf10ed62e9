// Brokers, topics and where their partitions are.
#include "broker/server/handlers/handlers.h"
#include "broker/server/network/pipeline.h"
#include "common/protocol/messages/alter_partition_reassignments_request.h"
#include "common/protocol/messages/alter_partition_reassignments_response.h"
#include "common/protocol/messages/alter_replica_log_dirs_request.h"
#include "common/protocol/messages/alter_replica_log_dirs_response.h"
#include "common/protocol/messages/api_versions_request.h"
#include "common/protocol/messages/api_versions_response.h"
#include "common/protocol/messages/assign_replicas_to_dirs_request.h"
#include "common/protocol/messages/assign_replicas_to_dirs_response.h"
#include "common/protocol/messages/create_partitions_request.h"
#include "common/protocol/messages/create_partitions_response.h"
#include "common/protocol/messages/create_topics_request.h"
#include "common/protocol/messages/create_topics_response.h"
#include "common/protocol/messages/delete_topics_request.h"
#include "common/protocol/messages/delete_topics_response.h"
#include "common/protocol/messages/describe_cluster_request.h"
#include "common/protocol/messages/describe_cluster_response.h"
#include "common/protocol/messages/describe_log_dirs_request.h"
#include "common/protocol/messages/describe_log_dirs_response.h"
#include "common/protocol/messages/describe_quorum_request.h"
#include "common/protocol/messages/describe_quorum_response.h"
#include "common/protocol/messages/describe_topic_partitions_request.h"
#include "common/protocol/messages/describe_topic_partitions_response.h"
#include "common/protocol/messages/elect_leaders_request.h"
#include "common/protocol/messages/elect_leaders_response.h"
#include "common/protocol/messages/list_partition_reassignments_request.h"
#include "common/protocol/messages/list_partition_reassignments_response.h"
#include "common/protocol/messages/metadata_request.h"
#include "common/protocol/messages/metadata_response.h"
#include "common/protocol/messages/unregister_broker_request.h"
#include "common/protocol/messages/unregister_broker_response.h"
#include "common/protocol/messages/unregister_controller_request.h"
#include "common/protocol/messages/unregister_controller_response.h"

namespace highwater::server {
namespace {

using namespace messages;

constexpr Handler handler_table[] = {
    list_handler<MetadataRequest, MetadataResponse, metadata_of, rule::per_resource, too_many_topics>(),
    handler<ApiVersionsRequest, ApiVersionsResponse, api_versions, rule::anyone>(ListenerReach::both),
    list_handler<CreateTopicsRequest, CreateTopicsResponse, create_topics, rule::per_resource>(ListenerReach::both),
    list_handler<DeleteTopicsRequest, DeleteTopicsResponse, delete_topics, rule::per_resource>(ListenerReach::both),
    list_handler<AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, alter_replica_log_dirs, rule::per_resource>(),
    list_handler<DescribeLogDirsRequest, DescribeLogDirsResponse, describe_log_dirs,
                 rule::cluster(Operation::describe)>(),
    list_handler<CreatePartitionsRequest, CreatePartitionsResponse, create_partitions, rule::per_resource>(
        ListenerReach::both),
    list_handler<ElectLeadersRequest, ElectLeadersResponse, elect_leaders, rule::cluster(Operation::alter)>(
        ListenerReach::both),
    list_handler<AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, alter_partition_reassignments,
                 rule::cluster(Operation::alter)>(ListenerReach::both),
    list_handler<ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, list_partition_reassignments,
                 rule::cluster(Operation::describe)>(ListenerReach::both),
    list_handler<DescribeQuorumRequest, DescribeQuorumResponse, describe_quorum, rule::cluster(Operation::describe)>(
        ListenerReach::both),
    handler<DescribeClusterRequest, DescribeClusterResponse, describe_cluster, rule::per_resource>(ListenerReach::both),
    handler<UnregisterBrokerRequest, UnregisterBrokerResponse, unregister_broker, rule::cluster(Operation::alter)>(
        ListenerReach::both),
    list_handler<AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, assign_replicas_to_dirs, rule::nodes_only>(
        ListenerReach::controllers),
    list_handler<DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, describe_topic_partitions,
                 rule::per_resource>(),
    handler<UnregisterControllerRequest, UnregisterControllerResponse, unregister_controller,
            rule::cluster(Operation::alter)>(ListenerReach::both),
};

}  // namespace

std::span<const Handler> cluster_handlers() { return handler_table; }

}  // namespace highwater::server
