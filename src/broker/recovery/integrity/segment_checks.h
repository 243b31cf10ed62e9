// What a segment of an open log is checked against.
#pragma once

#include "broker/engine/log/storage/segments/batch_rules.h"
#include "broker/engine/replication/partition/hosted_partitions.h"

namespace highwater::engine {

// The rules for one segment of an open log.
BatchRules batch_rules_of(const HostedPartition& hosted, const Segment& segment);

// Afterwards Segment::origin tells whether the segment is the log's own. The replica may have gone by then.
io::Task<void> check_origin(HostedPartition& hosted, Offset base);

}  // namespace highwater::engine
