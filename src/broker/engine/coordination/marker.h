// The end of one transaction, as it is told to the partitions that the transaction has. Kafka: TxnMarkerEntry.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/machines/coordination/machine.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::engine {

struct Marker {
  ProducerId producer_id = no_producer_id;
  std::int16_t producer_epoch = -1;
  Epoch coordinator_epoch = no_epoch;
  coordination::TransactionEnd end = coordination::TransactionEnd::aborted;
  std::int16_t transaction_version = 0;
  Instant connection;  // that brought it, by the time at which it was accepted; zero: from this node
};

// The control batch that a partition's log gets.
std::vector<std::uint8_t> batch_of(const Marker& marker, std::int64_t now_ms);

}  // namespace highwater::engine
