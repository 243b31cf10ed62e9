// The error codes after which the same request may succeed. Kafka: the subclasses of RetriableException.
#pragma once

#include <algorithm>
#include <array>

#include "common/protocol/api/error_code.h"

namespace highwater::api {

constexpr bool is_stale_coordinator(ErrorCode code) {
  return code == ErrorCode::coordinator_not_available || code == ErrorCode::not_coordinator;
}

// InvalidMetadataException
constexpr bool is_stale_metadata(ErrorCode code) {
  using enum ErrorCode;
  constexpr std::array codes{unknown_topic_or_partition,
                             leader_not_available,
                             not_leader_or_follower,
                             replica_not_available,
                             network_exception,
                             kafka_storage_error,
                             listener_not_found,
                             fenced_leader_epoch,
                             preferred_leader_not_available,
                             eligible_leaders_not_available,
                             election_not_needed,
                             unknown_topic_id,
                             inconsistent_topic_id};
  return std::ranges::find(codes, code) != codes.end();
}

constexpr bool is_retriable(ErrorCode code) {
  using enum ErrorCode;
  constexpr std::array others{corrupt_message,
                              request_timed_out,
                              coordinator_load_in_progress,
                              not_enough_replicas,
                              not_enough_replicas_after_append,
                              not_controller,
                              concurrent_transactions,
                              fetch_session_id_not_found,
                              invalid_fetch_session_epoch,
                              unknown_leader_epoch,
                              offset_not_available,
                              unstable_offset_commit,
                              throttling_quota_exceeded,
                              fetch_session_topic_id_error,
                              share_session_not_found,
                              invalid_share_session_epoch,
                              share_session_limit_reached};
  return is_stale_coordinator(code) || is_stale_metadata(code) || std::ranges::find(others, code) != others.end();
}

}  // namespace highwater::api
