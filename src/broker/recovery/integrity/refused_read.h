// Serves the sound batches of a log that was refused as damaged, so that replicas which are each damaged elsewhere can
// repair one another. Nothing of such a log is loaded: each read lists its files and scans one of them.
#pragma once

#include <string>
#include <vector>

#include "broker/engine/replication/partition/hosted_partitions.h"

namespace highwater::engine {

// The base offsets of the segment files in a directory, ascending.
io::Task<io::IoResult<std::vector<Offset>>> list_segments(io::FileSystem& files, std::string directory);

bool is_refused(const HostedPartition& hosted);

// Returns consecutive batches from `part.offset` on, also above the stored high watermark, which the outcome reports.
// The log must be refused. The caller keeps it from being reopened (HostedPartition::users).
io::Task<ReadOutcome> read_refused_log(io::Reactor& reactor, const HostedPartition& hosted, ReadPart part);

}  // namespace highwater::engine
