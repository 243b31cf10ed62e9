#include "broker/server/network/request_class.h"

#include <algorithm>
#include <string_view>

#include "broker/server/network/request_context.h"

namespace highwater::server {
namespace {

constexpr std::size_t small_write_bytes_max = 64 << 10;

// Removes `prefix` and the digits behind it from `text`. False if either is missing.
bool skip_numbered(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  const std::size_t end = std::min(text.find_first_not_of("0123456789", prefix.size()), text.size());
  text.remove_prefix(end);
  return end > prefix.size();
}

// broker-N-fetcher-M, as in Apache Kafka, or broker-N-repair.
bool is_replica_client_id(std::string_view id) {
  return skip_numbered(id, "broker-") && (id == "-repair" || (skip_numbered(id, "-fetcher-") && id.empty()));
}

// The replica id is at the end of a Fetch. Until the first one is served, only the client id tells a follower.
bool is_from_replica(const RequestHeader& header, const Peer& peer) {
  return peer.is_follower || peer.listener->kind == ListenerKind::controller ||
         (peer.listener->is_inter_broker && is_replica_client_id(header.client_id.value_or("")));
}

}  // namespace

RequestClass classify(const RequestHeader& header, std::size_t frame_bytes, const Peer& peer) {
  using enum api::ApiKey;
  if (header.api == nullptr) return RequestClass::other;
  const auto is_one_of = [key = header.api->key](auto... keys) { return ((key == keys) || ...); };
  if (is_one_of(produce, offset_commit, txn_offset_commit))
    return frame_bytes <= small_write_bytes_max ? RequestClass::small_write : RequestClass::large_write;
  if (is_one_of(fetch, list_offsets, offset_for_leader_epoch))
    return is_from_replica(header, peer) ? RequestClass::replication : RequestClass::other;
  if (is_one_of(vote, begin_quorum_epoch, end_quorum_epoch, fetch_snapshot, broker_registration, broker_heartbeat,
                alter_partition))
    return peer.listener->kind == ListenerKind::controller ? RequestClass::replication : RequestClass::other;
  if (is_one_of(sasl_handshake, sasl_authenticate)) return RequestClass::login;
  if (is_one_of(add_partitions_to_txn, write_txn_markers, initialize_share_group_state, read_share_group_state,
                write_share_group_state, delete_share_group_state))
    return RequestClass::coordination;
  return RequestClass::other;
}

}  // namespace highwater::server
