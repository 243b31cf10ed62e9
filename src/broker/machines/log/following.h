// What a follower decides about its log before it asks its leader for more. Pure. Kafka:
// AbstractFetcherThread.getOffsetTruncationState (KIP-101, KIP-279, KIP-595).
#pragma once

#include "broker/machines/log/epochs.h"
#include "common/foundation/base/ids.h"

namespace highwater::log {

// Whether a follower may ask for what comes behind its log, if its leader has only Kafka's Fetch. The offset that a
// follower asks for counts as an acknowledgement of everything before it, so that all of that must survive a power cut
// here: `committed_end` is how far it does. Below the leader's high watermark, as the leader told it in this epoch, the
// offset acknowledges nothing: the in-sync replicas have those records already, and a follower that asks for them is
// not in sync and does not become it. There a follower that catches up reads ahead of its disk.
constexpr bool may_ask_behind(Offset log_end, Offset committed_end, Offset leaders_high_watermark) {
  return committed_end >= log_end || log_end < leaders_high_watermark;
}

// Where a log of a follower has to end when its leader says that they differ: `leaders` is the leader's largest epoch
// that is not above the one that the follower named, and where it ends there. When the follower lacks that epoch, the
// cut is at the end of the one before, and the next answer of the leader tells more.
Offset shared_end(const EpochCache& ours, Offset log_end, EpochEnd leaders);

}  // namespace highwater::log
