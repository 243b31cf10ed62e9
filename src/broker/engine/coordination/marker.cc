#include "broker/engine/coordination/marker.h"

#include "common/protocol/records/control_records.h"

namespace highwater::engine {

std::vector<std::uint8_t> batch_of(const Marker& marker, std::int64_t now_ms) {
  records::BatchOptions options;
  options.producer_id = marker.producer_id;
  options.producer_epoch = marker.producer_epoch;
  const bool commits = marker.end == coordination::TransactionEnd::committed;
  return records::end_txn_batch(options, commits ? records::ControlType::commit : records::ControlType::abort,
                                marker.coordinator_epoch, now_ms);
}

}  // namespace highwater::engine
