// What the version of a request means, where a handler must know it. Handlers ask these and never compare numbers.
#pragma once

#include <cstdint>

#include "common/protocol/api/api_key.h"

namespace highwater::api {

// Headers. A request header is version 2 for flexible versions, else 1; a response header 1 or 0. ApiVersions always
// answers with response header 0, because the client cannot know yet what the server speaks (KIP-511).
std::int16_t request_header_version(ApiKey key, std::int16_t version);
std::int16_t response_header_version(ApiKey key, std::int16_t version);

// The lowest version that ApiVersions tells of. For Produce it is 0 although only 3 and above are spoken: older
// librdkafka would else switch compression off (KAFKA-18659).
std::int16_t advertised_lowest(ApiKey key);

// KIP-516: topics by id instead of by name.
constexpr bool produce_uses_topic_ids(std::int16_t version) { return version >= 13; }
constexpr bool fetch_uses_topic_ids(std::int16_t version) { return version >= 13; }
// Versions 10 and 11 have the field, but a request by id is INVALID_REQUEST in them.
constexpr bool metadata_accepts_topic_ids(std::int16_t version) { return version >= 12; }
// KIP-322: TOPIC_DELETION_DISABLED; before it INVALID_REQUEST said so.
constexpr bool delete_topics_knows_disabled(std::int16_t version) { return version >= 3; }
// KIP-1022: later versions answer for the request as a whole.
constexpr bool update_features_answers_each(std::int16_t version) { return version <= 1; }

// KIP-1142: every type of resource is listed, not the subscriptions of client metrics alone.
constexpr bool list_config_resources_has_types(std::int16_t version) { return version >= 1; }

// KIP-951: the answer may name the new leader and its endpoint.
constexpr bool produce_carries_leader_hint(std::int16_t version) { return version >= 10; }
constexpr bool fetch_carries_leader_hint(std::int16_t version) { return version >= 16; }
// KIP-110: older clients cannot read zstd.
constexpr bool produce_allows_zstd(std::int16_t version) { return version >= 7; }

// Transactions. KIP-890: the broker that is written to adds its partition to the transaction, and the end of a
// transaction raises the epoch. KIP-1050: TRANSACTION_ABORTABLE. KIP-360: PRODUCER_FENCED, which older clients know as
// INVALID_PRODUCER_EPOCH.
constexpr bool produce_joins_transaction(std::int16_t version) { return version >= 12; }
constexpr bool produce_knows_abortable(std::int16_t version) { return version >= 11; }
constexpr bool txn_offset_commit_joins_transaction(std::int16_t version) { return version >= 5; }
constexpr bool txn_offset_commit_knows_abortable(std::int16_t version) { return version >= 4; }
constexpr bool txn_offset_commit_knows_loading(std::int16_t version) { return version >= 2; }
// KIP-1319: topics by id; GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH, which older clients get as ILLEGAL_GENERATION.
constexpr bool txn_offset_commit_uses_topic_ids(std::int16_t version) { return version >= 6; }
constexpr bool txn_offset_commit_knows_group_errors(std::int16_t version) { return version >= 6; }
constexpr bool end_txn_raises_epoch(std::int16_t version) { return version >= 5; }
constexpr bool init_producer_id_knows_fenced(std::int16_t version) { return version >= 4; }
// Of AddPartitionsToTxn, AddOffsetsToTxn and EndTxn.
constexpr bool txn_request_knows_fenced(std::int16_t version) { return version >= 2; }
// Several transactions in one request, which comes from a broker.
constexpr bool add_partitions_to_txn_is_batched(std::int16_t version) { return version >= 4; }

// KIP-227: incremental fetch sessions; the answer has an error of its own.
constexpr bool fetch_has_sessions(std::int16_t version) { return version >= 7; }
// KIP-903: the replica tells its broker epoch in a struct of its own.
// Consumers may be sent to a follower, and read there (KIP-392).
constexpr bool fetch_knows_followers(std::int16_t version) { return version >= 11; }
constexpr bool fetch_has_replica_state(std::int16_t version) { return version >= 15; }
// Older clients take KAFKA_STORAGE_ERROR for fatal.
constexpr bool fetch_knows_storage_error(std::int16_t version) { return version >= 6; }

// Metadata version 0 asks for all topics by an empty list, later ones by null.
constexpr bool metadata_empty_list_means_all(std::int16_t version) { return version == 0; }
// Before version 4 a client could not forbid the creation of topics.
constexpr bool metadata_always_creates_topics(std::int16_t version) { return version < 4; }
// Version 0 leaves dead replicas out and reports an error when one is missing; later versions list all of them.
constexpr bool metadata_hides_dead_replicas(std::int16_t version) { return version == 0; }
constexpr bool metadata_knows_listener_not_found(std::int16_t version) { return version >= 6; }
// KIP-430, moved to DescribeCluster by KIP-700.
constexpr bool metadata_has_cluster_operations(std::int16_t version) { return version >= 8 && version <= 10; }
constexpr bool metadata_has_topic_operations(std::int16_t version) { return version >= 8; }

// KIP-734, 405, 1005, 1023: special timestamps and the versions that may ask for them.
constexpr bool list_offsets_knows_max_timestamp(std::int16_t version) { return version >= 7; }
constexpr bool list_offsets_knows_local_log(std::int16_t version) { return version >= 8; }
constexpr bool list_offsets_knows_tiered(std::int16_t version) { return version >= 9; }
constexpr bool list_offsets_knows_pending_upload(std::int16_t version) { return version >= 11; }
// KIP-207; older clients get LEADER_NOT_AVAILABLE.
constexpr bool list_offsets_knows_not_available(std::int16_t version) { return version >= 5; }
constexpr bool list_offsets_has_leader_epoch(std::int16_t version) { return version >= 4; }

// KIP-848: members of consumer groups commit, and a group that is missing has an error of its own.
constexpr bool offset_commit_knows_member_epochs(std::int16_t version) { return version >= 9; }
constexpr bool offset_commit_knows_group_not_found(std::int16_t version) { return version >= 9; }
// KIP-848, KIP-516: topics by id instead of by name.
constexpr bool offset_commit_uses_topic_ids(std::int16_t version) { return version >= 10; }
constexpr bool offset_fetch_uses_topic_ids(std::int16_t version) { return version >= 10; }
// KIP-709: several groups in one request.
constexpr bool offset_fetch_names_groups(std::int16_t version) { return version >= 8; }
// Version 1 answers an error of the whole request partition by partition.
constexpr bool offset_fetch_has_group_error(std::int16_t version) { return version >= 2; }
// KIP-699: several keys in one request.
constexpr bool find_coordinator_names_keys(std::int16_t version) { return version >= 4; }
// KIP-932.
constexpr bool find_coordinator_knows_share_groups(std::int16_t version) { return version >= 6; }
// Version 0 has one timeout for sessions and rebalances.
constexpr bool join_group_has_rebalance_timeout(std::int16_t version) { return version >= 1; }
// KIP-394: a new member is given its id first, and joins with it.
constexpr bool join_group_requires_member_id(std::int16_t version) { return version >= 4; }
// KIP-814: a leader can be told that there is nothing to assign.
constexpr bool join_group_can_skip_assignment(std::int16_t version) { return version >= 9; }
// Before it a protocol that is not chosen yet is "", from then on null.
constexpr bool join_group_protocol_is_nullable(std::int16_t version) { return version >= 7; }
// KIP-559: the member says which protocol it expects.
constexpr bool sync_group_names_protocol(std::int16_t version) { return version >= 5; }
// KIP-345: several members leave at once.
constexpr bool leave_group_names_members(std::int16_t version) { return version >= 3; }
// KIP-1082: members of consumer groups choose their ids themselves.
constexpr bool consumer_heartbeat_requires_member_id(std::int16_t version) { return version >= 1; }
// KIP-430.
constexpr bool describe_groups_has_operations(std::int16_t version) { return version >= 3; }
// KIP-1043: a group that is missing is an error and no longer called Dead alone.
constexpr bool describe_groups_knows_not_found(std::int16_t version) { return version >= 6; }
// KAFKA-20744: older members do not know the status MISSING_CLIENT_TAGS.
constexpr bool streams_heartbeat_knows_missing_client_tags(std::int16_t version) { return version >= 1; }
// The acceptable recovery lag is in a field of 64 bits.
constexpr bool streams_heartbeat_has_long_recovery_lag(std::int16_t version) { return version >= 1; }

// KIP-919; older clients do not know the codes for a wrong one either.
constexpr bool describe_cluster_knows_endpoint_types(std::int16_t version) { return version >= 1; }

// ApiVersions up to version 3 must not list supported features whose minimum is 0 (KAFKA-17492).
constexpr bool api_versions_lists_zero_minimum(std::int16_t version) { return version >= 4; }
// KIP-511: the client tells its software's name and version, which must look like one.
constexpr bool api_versions_names_software(std::int16_t version) { return version >= 3; }

}  // namespace highwater::api
