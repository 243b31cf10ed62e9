// Tells the controller where the log of a replica ends, so that it can elect the longest (decision 0007).
#pragma once

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/queries.h"

namespace highwater::engine {

// `hosted` is null if the replica takes no requests. An epoch above all others gives the epoch of the last record and
// the log end offset. A log that was refused gives CORRUPT_MESSAGE and an offset below which it had committed records.
// The error is never NOT_LEADER_OR_FOLLOWER, by which the controller recognizes a broker that does not support this.
EpochResult answer_recovery_query(const HostedPartition* hosted, const EpochQuery& query);

}  // namespace highwater::engine
