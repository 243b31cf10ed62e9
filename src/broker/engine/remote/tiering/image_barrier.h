// Waits until a core's metadata image has everything that was committed before the call. A broker needs that before it
// deletes objects on the grounds that a topic does not exist, or that it leads a partition.
//
// No request reads the metadata log linearizably, so this writes to it: it allocates a block of producer ids, as every
// broker may, and waits until the image shows that block.
#pragma once

#include "broker/engine/quorum/membership/controller_channel.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/io/reactor.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

struct ImageBarrier {
  io::Reactor& reactor;
  ControllerChannel& controller;
  const metadata::ImageHandle& image;
  NodeId broker = no_node;
  BrokerEpoch broker_epoch = -1;

  io::Task<Result<void>> wait() const;
};

}  // namespace highwater::engine
