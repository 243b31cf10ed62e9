// Finds the transactions that keep read_committed consumers from advancing. Works with Apache Kafka 3.8 and later.
#pragma once

#include <string_view>

#include "client/admin/client.h"
#include "common/foundation/json/json.h"

namespace highwater::client::health {

inline constexpr std::string_view blocked_readers_text = "An open transaction blocks read_committed consumers";

struct BlockedPartition {
  admin::Partition partition;
  Offset last_stable = no_offset;
  Offset high_watermark = no_offset;
};

struct OpenTransaction {
  std::string id;  // empty if no coordinator knows it, or the caller may not describe it
  ProducerId producer = -1;
  std::int64_t age_ms = 0;                   // without an id, that of its last record's timestamp
  Offset first_offset = no_offset;           // only without an id
  bool is_ending = false;                    // its outcome is decided
  std::vector<BlockedPartition> partitions;  // never empty
};

using ByLeader = std::map<NodeId, std::vector<admin::Partition>>;

// Oldest first, and at most 200 with an id and 50 without. Fails if that takes longer than `timeout`.
io::Task<admin::Result<std::vector<OpenTransaction>>> find_open_transactions_at(admin::Client client, ByLeader led,
                                                                                Duration age_min, Duration timeout);
// The same within five seconds, for partitions whose leaders are not known yet.
io::Task<admin::Result<std::vector<OpenTransaction>>> find_open_transactions(admin::Client client,
                                                                             admin::Partitions partitions,
                                                                             Duration age_min);

// "'pay-1' for 42 s, at orders-0 from offset 7 (100 behind)", safe for a terminal.
std::string describe(const OpenTransaction& transaction);
Json to_json(const OpenTransaction& transaction);

}  // namespace highwater::client::health
