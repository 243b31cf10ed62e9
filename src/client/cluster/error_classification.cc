#include <algorithm>
#include <initializer_list>
#include <optional>

#include "client/cluster/errors.h"
#include "common/protocol/api/retriable_errors.h"

namespace highwater::client {
namespace {

using api::ApiKey;
using api::ErrorCode;
using Rule = std::optional<ErrorAction>;  // empty: the general rule applies

template <class T>
bool is_among(T value, std::initializer_list<T> values) {
  return std::ranges::find(values, value) != values.end();
}

bool is_transaction_api(ApiKey key) {
  using enum ApiKey;
  return is_among(key, {init_producer_id, add_partitions_to_txn, add_offsets_to_txn, txn_offset_commit, end_txn});
}

bool is_membership_api(ApiKey key) {
  using enum ApiKey;
  return is_among(key, {join_group, sync_group, heartbeat, consumer_group_heartbeat, share_group_heartbeat});
}

bool goes_to_coordinator(ApiKey key) {
  using enum ApiKey;
  return is_transaction_api(key) || is_membership_api(key) ||
         is_among(key, {leave_group, offset_commit, offset_fetch, offset_delete, describe_groups, delete_groups,
                        consumer_group_describe, describe_transactions, share_group_describe, streams_group_describe,
                        describe_share_group_offsets, alter_share_group_offsets, delete_share_group_offsets});
}

Rule produce_rule(ErrorCode code) {
  using enum ErrorCode;
  if (code == duplicate_sequence_number) return ErrorAction::none;
  if (code == message_too_large) return ErrorAction::split_batch;
  if (is_among(code, {out_of_order_sequence_number, unknown_producer_id})) return ErrorAction::reset_sequence;
  if (is_among(code, {invalid_producer_epoch, invalid_txn_state, transaction_abortable})) return ErrorAction::abort;
  if (is_among(code, {producer_fenced, cluster_authorization_failed, transactional_id_authorization_failed}))
    return ErrorAction::fatal;
  // Fatal in Java. Here the abort obtains a new producer id, so an expired transactional id is survived.
  if (code == invalid_producer_id_mapping) return ErrorAction::abort;
  return std::nullopt;
}

Rule transaction_rule(ApiKey key, ErrorCode code) {
  using enum ErrorCode;
  if (key == ApiKey::txn_offset_commit && code == request_timed_out) return ErrorAction::find_coordinator;
  if (is_retriable(classify(code))) return std::nullopt;
  if (is_among(code, {producer_fenced, invalid_producer_epoch})) return ErrorAction::fatal;
  // The call may be repeated once the ACL exists.
  if (key == ApiKey::init_producer_id &&
      is_among(code, {cluster_authorization_failed, transactional_id_authorization_failed}))
    return ErrorAction::fail;
  // The last two are fatal in Java. Here the abort re-initializes the producer, which fails if it was fenced.
  if (is_among(code, {transaction_abortable, unknown_producer_id, topic_authorization_failed,
                      group_authorization_failed, fenced_instance_id, unknown_member_id, illegal_generation,
                      invalid_producer_id_mapping, invalid_txn_state}))
    return ErrorAction::abort;
  if (key == ApiKey::add_partitions_to_txn && code != transactional_id_authorization_failed) return ErrorAction::abort;
  return ErrorAction::fatal;
}

Rule fetch_rule(ErrorCode code) {
  using enum ErrorCode;
  if (code == offset_out_of_range) return ErrorAction::reset_offset;
  if (code == corrupt_message) return ErrorAction::fail;
  if (code == unknown_server_error) return ErrorAction::retry;
  if (is_among(code, {offset_not_available, fetch_session_topic_id_error})) return ErrorAction::refresh_metadata;
  return std::nullopt;
}

Rule share_fetch_rule(ErrorCode code) {
  using enum ErrorCode;
  // The last one comes from the share coordinator while the group's offsets are being altered.
  if (is_among(code, {unknown_server_error, offset_not_available, fenced_state_epoch})) return ErrorAction::retry;
  return code == corrupt_message ? Rule(ErrorAction::fail) : std::nullopt;
}

Rule membership_rule(ErrorCode code) {
  using enum ErrorCode;
  if (is_among(code,
               {rebalance_in_progress, unknown_member_id, illegal_generation, member_id_required, fenced_member_epoch}))
    return ErrorAction::rejoin;
  // A member goes on once it has the permission or valid credentials.
  if (is_retriable(classify(code)) ||
      is_among(code, {group_authorization_failed, topic_authorization_failed, sasl_authentication_failed}))
    return std::nullopt;
  return ErrorAction::fatal;
}

Rule committed_offsets_rule(ErrorCode code) {
  using enum ErrorCode;
  if (code == request_timed_out) return ErrorAction::find_coordinator;
  if (code == fenced_instance_id) return ErrorAction::fatal;
  if (is_among(code,
               {rebalance_in_progress, unknown_member_id, illegal_generation, fenced_member_epoch, stale_member_epoch}))
    return ErrorAction::rejoin;
  return std::nullopt;
}

Rule api_rule(ApiKey key, ErrorCode code) {
  if (key == ApiKey::produce) return produce_rule(code);
  if (key == ApiKey::fetch) return fetch_rule(code);
  if (key == ApiKey::share_fetch) return share_fetch_rule(code);
  if (is_transaction_api(key)) return transaction_rule(key, code);
  if (is_membership_api(key)) return membership_rule(code);
  if (key == ApiKey::offset_commit || key == ApiKey::offset_fetch) return committed_offsets_rule(code);
  if (key == ApiKey::metadata && code == ErrorCode::rebootstrap_required) return ErrorAction::refresh_metadata;
  // Automatic topic creation gives this while too few brokers are up; Java keeps waiting too.
  if (key == ApiKey::metadata && code == ErrorCode::invalid_replication_factor) return ErrorAction::retry;
  if (code == ErrorCode::not_controller) return ErrorAction::refresh_metadata;
  // These do not go to a partition's leader, so an unknown topic or an impossible election is their final result.
  using enum ApiKey;
  if (classify(code) == ErrorAction::refresh_metadata &&
      is_among(key, {create_topics, delete_topics, create_partitions, describe_configs, alter_configs,
                     incremental_alter_configs, elect_leaders, alter_partition_reassignments,
                     list_partition_reassignments, alter_replica_log_dirs, describe_log_dirs, offset_delete,
                     alter_share_group_offsets, delete_share_group_offsets}))
    return ErrorAction::fail;
  // The broker has already waited, and the change may still take effect: a retry would report a false conflict.
  if (code == ErrorCode::request_timed_out &&
      is_among(key, {create_topics, delete_topics, create_partitions, add_raft_voter, remove_raft_voter}))
    return ErrorAction::fail;
  return std::nullopt;
}

}  // namespace

ErrorAction classify(ErrorCode code) {
  if (code == ErrorCode::none) return ErrorAction::none;
  if (api::is_stale_coordinator(code)) return ErrorAction::find_coordinator;
  if (api::is_stale_metadata(code)) return ErrorAction::refresh_metadata;
  return api::is_retriable(code) ? ErrorAction::retry : ErrorAction::fail;
}

ErrorAction classify(ApiKey api, ErrorCode code) {
  if (code == ErrorCode::none) return ErrorAction::none;
  return api_rule(api, code).value_or(classify(code));
}

ErrorAction classify(ApiKey api, const ClientError& error) {
  if (error.origin == ClientError::Origin::broker) return classify(api, error.code);
  switch (error.link) {
    case link::LinkError::unreachable:
    case link::LinkError::disconnected:
    case link::LinkError::timed_out:
      return goes_to_coordinator(api) ? ErrorAction::find_coordinator : ErrorAction::refresh_metadata;
    case link::LinkError::busy:
      return ErrorAction::retry;
    case link::LinkError::malformed:
    case link::LinkError::unsupported:
    case link::LinkError::authentication:
      break;
  }
  return ErrorAction::fail;
}

}  // namespace highwater::client
