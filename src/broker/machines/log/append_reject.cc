#include "broker/machines/log/append_reject.h"

#include "common/foundation/base/check.h"

namespace highwater::log {

api::ErrorCode kafka_error(AppendReject reject) {
  switch (reject) {
    case AppendReject::stale_producer_epoch:
      return api::ErrorCode::invalid_producer_epoch;
    case AppendReject::out_of_order_sequence:
      return api::ErrorCode::out_of_order_sequence_number;
    case AppendReject::invalid_transaction_state:
      return api::ErrorCode::invalid_txn_state;
    case AppendReject::stale_coordinator_epoch:
      return api::ErrorCode::transaction_coordinator_fenced;
    case AppendReject::larger_than_segment:
      return api::ErrorCode::record_list_too_large;
    case AppendReject::too_many_producers:
      return api::ErrorCode::not_enough_replicas;
    case AppendReject::late_marker:
      return api::ErrorCode::network_exception;
  }
  HW_CHECK(false);
}

std::string_view explain(AppendReject reject) {
  switch (reject) {
    case AppendReject::stale_producer_epoch:
      return "the partition has a newer epoch of this producer";
    case AppendReject::out_of_order_sequence:
      return "the sequence number does not follow the producer's last one in this partition";
    case AppendReject::invalid_transaction_state:
      return "the write is invalid in the current state of the producer's transaction";
    case AppendReject::stale_coordinator_epoch:
      return "a newer transaction coordinator has written to this partition";
    case AppendReject::larger_than_segment:
      return "the batch is larger than segment.bytes";
    case AppendReject::too_many_producers:
      return "this partition has state for too many producers; retry after idle producers have expired";
    case AppendReject::late_marker:
      return "the transaction marker arrived on an old connection, and the open transaction may be a later one";
  }
  HW_CHECK(false);
}

}  // namespace highwater::log
