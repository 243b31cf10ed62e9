// What open transactions keep from `consume`, which reads committed records only up to the first of them.
#pragma once

#include "client/consumer/consumer.h"
#include "toolkit/queries/offsets.h"

namespace highwater::tools {

// The high watermarks of the partitions whose last stable offset is lower. One without a leader is left out.
Offsets find_held_partitions(Session& session, const PartitionNames& partitions);

struct HeldRecords {
  PartitionNames open;        // they end in an open transaction
  PartitionNames incomplete;  // those of them in which committed records may follow its start
};

// Waits up to 5 seconds for the transactions that committed records below `high_watermarks` may follow.
Outcome<HeldRecords> await_held_records(Session& session, Offsets high_watermarks, client::ConsumerOptions options);

}  // namespace highwater::tools
