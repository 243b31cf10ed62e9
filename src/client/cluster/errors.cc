#include "client/cluster/errors.h"

#include <algorithm>
#include <array>

namespace highwater::client {

namespace {

using api::ErrorCode;

// These are returned before the append. After any other code, NOT_LEADER_OR_FOLLOWER too, the batch may be in the log.
constexpr std::array rejected_before_append = {
    ErrorCode::leader_not_available,
    ErrorCode::not_enough_replicas,
    ErrorCode::unknown_topic_or_partition,
    ErrorCode::unknown_topic_id,
    ErrorCode::inconsistent_topic_id,
    ErrorCode::corrupt_message,
    ErrorCode::throttling_quota_exceeded,
    ErrorCode::concurrent_transactions,
    ErrorCode::message_too_large,
    ErrorCode::record_list_too_large,
    ErrorCode::invalid_record,
    ErrorCode::invalid_timestamp,
    ErrorCode::invalid_required_acks,
    ErrorCode::invalid_request,
    ErrorCode::unsupported_version,
    ErrorCode::unsupported_for_message_format,
    ErrorCode::unsupported_compression_type,
    ErrorCode::topic_authorization_failed,
    ErrorCode::cluster_authorization_failed,
    ErrorCode::transactional_id_authorization_failed,
    ErrorCode::invalid_topic_exception,
    ErrorCode::out_of_order_sequence_number,
    ErrorCode::invalid_producer_epoch,
    ErrorCode::unknown_producer_id,
    ErrorCode::producer_fenced,
    ErrorCode::invalid_txn_state,
    ErrorCode::invalid_producer_id_mapping,
    ErrorCode::transaction_abortable,
    ErrorCode::operation_not_attempted,
};

}  // namespace

Certainty certainty_of_write(const ClientError& error) {
  if (error.origin == ClientError::Origin::link) {
    using enum link::LinkError;
    const bool unsent = error.link == unreachable || error.link == busy || error.link == unsupported;
    return unsent ? Certainty::not_written : Certainty::unknown;
  }
  if (classify(api::ApiKey::produce, error.code) == ErrorAction::none) return Certainty::written;
  return std::ranges::count(rejected_before_append, error.code) > 0 ? Certainty::not_written : Certainty::unknown;
}

ErrorCode code_of(const ClientError& error) {
  if (error.origin == ClientError::Origin::broker) return error.code;
  if (error.link == link::LinkError::unsupported) return ErrorCode::unsupported_version;
  return error.link == link::LinkError::timed_out ? ErrorCode::request_timed_out : ErrorCode::network_exception;
}

}  // namespace highwater::client
