#include "common/protocol/api/error_code.h"

#include <cstddef>
#include <iterator>

namespace highwater::api {
namespace {

struct Description {
  std::string_view name;
  std::string_view text;
};

// By code, from lowest_error_code on. Those that stand in answers are Kafka's own: tools print them.
constexpr Description descriptions[] = {
    {"UNKNOWN_SERVER_ERROR", "the server had an unexpected error"},
    {"NONE", ""},
    {"OFFSET_OUT_OF_RANGE", "the offset is outside the range of the log"},
    {"CORRUPT_MESSAGE", "a record has a wrong checksum or is otherwise invalid"},
    {"UNKNOWN_TOPIC_OR_PARTITION", "This server does not host this topic-partition."},
    {"INVALID_FETCH_SIZE", "the fetch size is invalid"},
    {"LEADER_NOT_AVAILABLE", "the partition has no leader at the moment"},
    {"NOT_LEADER_OR_FOLLOWER",
     "For requests intended only for the leader, this error indicates that the broker is not the current leader. "
     "For requests intended for any replica, this error indicates that the broker is not a replica of the topic "
     "partition."},
    {"REQUEST_TIMED_OUT", "the request timed out"},
    {"BROKER_NOT_AVAILABLE", "the broker is not available"},
    {"REPLICA_NOT_AVAILABLE", "the replica is not available"},
    {"MESSAGE_TOO_LARGE", "a record batch is larger than the topic allows"},
    {"STALE_CONTROLLER_EPOCH", "another controller has taken over"},
    {"OFFSET_METADATA_TOO_LARGE", "the metadata text of a committed offset is too long"},
    {"NETWORK_EXCEPTION", "the connection closed before a response was received"},
    {"COORDINATOR_LOAD_IN_PROGRESS", "the coordinator is still loading its state"},
    {"COORDINATOR_NOT_AVAILABLE", "The coordinator is not available."},
    {"NOT_COORDINATOR", "this broker is not the coordinator"},
    {"INVALID_TOPIC_EXCEPTION", "the topic name or the operation on this topic is not allowed"},
    {"RECORD_LIST_TOO_LARGE", "the record batches are larger than a segment"},
    {"NOT_ENOUGH_REPLICAS", "too few replicas are in sync to accept records"},
    {"NOT_ENOUGH_REPLICAS_AFTER_APPEND", "the records were written, but too few replicas are in sync"},
    {"INVALID_REQUIRED_ACKS", "acks must be 0, 1 or -1"},
    {"ILLEGAL_GENERATION", "the group generation id is not the current one"},
    {"INCONSISTENT_GROUP_PROTOCOL", "the member has no protocol in common with the group"},
    {"INVALID_GROUP_ID", "the group id is invalid"},
    {"UNKNOWN_MEMBER_ID", "the group has no such member"},
    {"INVALID_SESSION_TIMEOUT", "the session timeout is outside of the broker's bounds"},
    {"REBALANCE_IN_PROGRESS", "the group is rebalancing; the member must rejoin"},
    {"INVALID_COMMIT_OFFSET_SIZE", "the offsets to commit are too large"},
    {"TOPIC_AUTHORIZATION_FAILED", "Topic authorization failed."},
    {"GROUP_AUTHORIZATION_FAILED", "Group authorization failed."},
    {"CLUSTER_AUTHORIZATION_FAILED", "Cluster authorization failed."},
    {"INVALID_TIMESTAMP", "a record's timestamp is outside of the allowed range"},
    {"UNSUPPORTED_SASL_MECHANISM", "the SASL mechanism is not enabled here"},
    {"ILLEGAL_SASL_STATE", "the request is not valid in the current SASL state"},
    {"UNSUPPORTED_VERSION", "the version of this API is not supported"},
    {"TOPIC_ALREADY_EXISTS", "a topic with this name already exists"},
    {"INVALID_PARTITIONS", "the number of partitions is invalid"},
    {"INVALID_REPLICATION_FACTOR", "the replication factor is below 1 or above the number of usable brokers"},
    {"INVALID_REPLICA_ASSIGNMENT", "the replica assignment is invalid"},
    {"INVALID_CONFIG", "a configuration value is invalid"},
    {"NOT_CONTROLLER", "this node is not the active controller"},
    {"INVALID_REQUEST",
     "This most likely occurs because of a request being malformed by the client library or the message was sent to an "
     "incompatible broker. See the broker logs for more details."},
    {"UNSUPPORTED_FOR_MESSAGE_FORMAT", "the stored record format cannot serve this request"},
    {"POLICY_VIOLATION", "the request violates a policy of the broker"},
    {"OUT_OF_ORDER_SEQUENCE_NUMBER", "the producer's sequence number is out of order"},
    {"DUPLICATE_SEQUENCE_NUMBER", "the producer's sequence number is a duplicate"},
    {"INVALID_PRODUCER_EPOCH", "the producer's epoch is outdated"},
    {"INVALID_TXN_STATE", "the operation is invalid in the current state of the transaction"},
    {"INVALID_PRODUCER_ID_MAPPING", "the producer id does not belong to this transactional id"},
    {"INVALID_TRANSACTION_TIMEOUT", "the transaction timeout is above the broker's maximum"},
    {"CONCURRENT_TRANSACTIONS", "another operation on this transaction is still in progress"},
    {"TRANSACTION_COORDINATOR_FENCED", "a newer transaction coordinator has taken over"},
    {"TRANSACTIONAL_ID_AUTHORIZATION_FAILED", "transactional id authorization failed"},
    {"SECURITY_DISABLED", "security features are disabled"},
    {"OPERATION_NOT_ATTEMPTED", "the operation was not attempted, because another operation of the request failed"},
    {"KAFKA_STORAGE_ERROR", "Disk error when trying to access log file on the disk."},
    {"LOG_DIR_NOT_FOUND", "the broker has no such log directory"},
    {"SASL_AUTHENTICATION_FAILED", "the credentials were refused"},
    {"UNKNOWN_PRODUCER_ID", "the producer id is unknown"},
    {"REASSIGNMENT_IN_PROGRESS", "the partition is being reassigned"},
    {"DELEGATION_TOKEN_AUTH_DISABLED", "delegation tokens are not enabled"},
    {"DELEGATION_TOKEN_NOT_FOUND", "no such delegation token"},
    {"DELEGATION_TOKEN_OWNER_MISMATCH", "the principal neither owns nor may renew this token"},
    {"DELEGATION_TOKEN_REQUEST_NOT_ALLOWED", "token requests are not allowed on this kind of connection"},
    {"DELEGATION_TOKEN_AUTHORIZATION_FAILED", "delegation token authorization failed"},
    {"DELEGATION_TOKEN_EXPIRED", "the delegation token has expired"},
    {"INVALID_PRINCIPAL_TYPE", "the principal type is not supported"},
    {"NON_EMPTY_GROUP", "the group still has members"},
    {"GROUP_ID_NOT_FOUND", "no such group"},
    {"FETCH_SESSION_ID_NOT_FOUND", "no such fetch session"},
    {"INVALID_FETCH_SESSION_EPOCH", "the fetch session epoch is invalid"},
    {"LISTENER_NOT_FOUND", "the leader has no listener with the name of the one that received the request"},
    {"TOPIC_DELETION_DISABLED", "topic deletion is disabled"},
    {"FENCED_LEADER_EPOCH", "the request's leader epoch is older than the broker's"},
    {"UNKNOWN_LEADER_EPOCH", "the request's leader epoch is newer than the broker's"},
    {"UNSUPPORTED_COMPRESSION_TYPE", "the client's version cannot read the batch's compression"},
    {"STALE_BROKER_EPOCH", "the broker epoch is stale"},
    {"OFFSET_NOT_AVAILABLE", "the new leader's high watermark has not caught up yet"},
    {"MEMBER_ID_REQUIRED", "the member must rejoin with the member id that it was given"},
    {"PREFERRED_LEADER_NOT_AVAILABLE", "the preferred leader is not available"},
    {"GROUP_MAX_SIZE_REACHED", "the group has reached its maximum size"},
    {"FENCED_INSTANCE_ID", "another member took over this instance id"},
    {"ELIGIBLE_LEADERS_NOT_AVAILABLE", "no replica is eligible to become leader"},
    {"ELECTION_NOT_NEEDED", "the partition does not need a leader election"},
    {"NO_REASSIGNMENT_IN_PROGRESS", "the partition is not being reassigned"},
    {"GROUP_SUBSCRIBED_TO_TOPIC", "the offsets cannot be deleted while the group is subscribed to the topic"},
    {"INVALID_RECORD", "a record breaks a rule of the topic, such as the need for a key or a registered schema"},
    {"UNSTABLE_OFFSET_COMMIT", "an open transaction has offsets pending"},
    {"THROTTLING_QUOTA_EXCEEDED", "the throttling quota is exceeded"},
    {"PRODUCER_FENCED", "a newer producer uses this transactional id"},
    {"RESOURCE_NOT_FOUND", "no such resource"},
    {"DUPLICATE_RESOURCE", "the request names a resource twice"},
    {"UNACCEPTABLE_CREDENTIAL", "the credential does not meet the requirements"},
    {"INCONSISTENT_VOTER_SET", "sender or receiver is not among the expected voters"},
    {"INVALID_UPDATE_VERSION",
     "the update has an invalid version, such as a stale partition epoch or an unsupported feature level"},
    {"FEATURE_UPDATE_FAILED", "the features could not be updated"},
    {"PRINCIPAL_DESERIALIZATION_FAILURE", "the forwarded principal cannot be read"},
    {"SNAPSHOT_NOT_FOUND", "no such snapshot"},
    {"POSITION_OUT_OF_RANGE", "the position is outside of the snapshot"},
    {"UNKNOWN_TOPIC_ID", "this broker has no topic with this id"},
    {"DUPLICATE_BROKER_REGISTRATION", "a live broker is already registered with this id"},
    {"BROKER_ID_NOT_REGISTERED", "no broker with this id is registered"},
    {"INCONSISTENT_TOPIC_ID", "the log belongs to another topic id"},
    {"INCONSISTENT_CLUSTER_ID", "the request is meant for another cluster"},
    {"TRANSACTIONAL_ID_NOT_FOUND", "no such transactional id"},
    {"FETCH_SESSION_TOPIC_ID_ERROR", "the fetch session mixes topic ids and names"},
    {"INELIGIBLE_REPLICA", "a replica in the proposed ISR is not eligible"},
    {"NEW_LEADER_ELECTED", "the change was made, and the partition has a new leader"},
    {"OFFSET_MOVED_TO_TIERED_STORAGE", "the offset is in remote storage only"},
    {"FENCED_MEMBER_EPOCH", "the member epoch is fenced; the member must give up its partitions and rejoin"},
    {"UNRELEASED_INSTANCE_ID", "another member still holds this instance id"},
    {"UNSUPPORTED_ASSIGNOR", "the group does not support this assignor"},
    {"STALE_MEMBER_EPOCH", "the member epoch is stale; the member must retry with its new epoch"},
    {"MISMATCHED_ENDPOINT_TYPE", "the request was sent to the wrong type of endpoint"},
    {"UNSUPPORTED_ENDPOINT_TYPE", "this kind of endpoint is not supported"},
    {"UNKNOWN_CONTROLLER_ID", "the controller id is unknown"},
    {"UNKNOWN_SUBSCRIPTION_ID", "the telemetry subscription is unknown or outdated"},
    {"TELEMETRY_TOO_LARGE", "the telemetry payload is larger than the broker accepts"},
    {"INVALID_REGISTRATION", "the controller rejected the registration"},
    {"TRANSACTION_ABORTABLE", "the transaction must be aborted; the producer can then continue"},
    {"INVALID_RECORD_STATE", "the record is not in a state that can be acknowledged"},
    {"SHARE_SESSION_NOT_FOUND", "no such share session"},
    {"INVALID_SHARE_SESSION_EPOCH", "the share session epoch is invalid"},
    {"FENCED_STATE_EPOCH", "the state epoch does not match the coordinator's"},
    {"INVALID_VOTER_KEY", "the voter key does not match the receiving replica"},
    {"DUPLICATE_VOTER", "the voter is already in the voter set"},
    {"VOTER_NOT_FOUND", "the voter is not in the voter set"},
    {"INVALID_REGULAR_EXPRESSION", "the regular expression is invalid"},
    {"REBOOTSTRAP_REQUIRED", "the client's metadata is stale; it must reconnect to its bootstrap servers"},
    {"STREAMS_INVALID_TOPOLOGY", "the streams topology is invalid"},
    {"STREAMS_INVALID_TOPOLOGY_EPOCH", "the streams topology epoch is invalid"},
    {"STREAMS_TOPOLOGY_FENCED", "the streams topology epoch is outdated"},
    {"SHARE_SESSION_LIMIT_REACHED", "the broker has reached its limit of share sessions"},
    {"GROUP_DELETION_FAILED", "the group could not be deleted"},
    {"STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED", "the description of the streams topology could not be stored"},
    {"CONTROLLER_ID_NOT_REGISTERED", "no controller with this id is registered"},
};
static_assert(std::size(descriptions) == highest_error_code - lowest_error_code + 1);

const Description& describe(ErrorCode code) {
  return descriptions[static_cast<std::size_t>(wire_code(error_from_wire(wire_code(code))) - lowest_error_code)];
}

}  // namespace

ErrorCode error_from_wire(std::int16_t code) {
  if (code < lowest_error_code || code > highest_error_code) return ErrorCode::unknown_server_error;
  return static_cast<ErrorCode>(code);
}

std::string_view error_name(ErrorCode code) { return describe(code).name; }

std::string_view error_text(ErrorCode code) { return describe(code).text; }

}  // namespace highwater::api
