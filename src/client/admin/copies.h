// Admin calls for programs that copy a cluster's state: whole batches, and committed offsets with their metadata.
#pragma once

#include <cstdint>

#include "client/admin/client.h"
#include "client/consumer/group_coordinator.h"
#include "common/foundation/base/slice.h"

namespace highwater::client::admin {

// From the leader, beginning with the batch that holds `from`, below the high watermark. The last batch may be cut, but
// not the first. Empty at the end of the log, and while a quota delays the client.
io::Task<Result<Slice>> fetch_batches(Client client, Partition partition, Uuid topic_id, Offset from,
                                      std::int32_t max_bytes);

// Waits for all in-sync replicas. A retry may append the batch twice.
io::Task<Status> append_batch(Client client, Partition partition, Uuid topic_id, Slice batch);

// Fails while the group has members.
io::Task<Status> commit_group_offsets(Client client, std::string group, OffsetsToCommit offsets);

}  // namespace highwater::client::admin
