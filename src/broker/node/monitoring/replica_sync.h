// Whether a broker's replicas have caught up, so that a rolling restart may go on to the next broker.
#pragma once

#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/machines/metadata/image.h"

namespace highwater::node::monitoring {

// Two kinds of replicas do not count. One that a reassignment adds was never needed for availability. One without a
// leader has nothing to catch up with, and would keep the healthy brokers of an offline partition unready.
// The failure has a count and no topic name, because the probes need no token.
Result<void> check_replicas_in_sync(const metadata::MetadataImage& image, NodeId broker);

}  // namespace highwater::node::monitoring
