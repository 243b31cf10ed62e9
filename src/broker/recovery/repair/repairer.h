// Repairs the damaged segments of one core from other replicas, one at a time. Readers, the cleaner, the scrubber and
// the opening of a log only report suspects; this class confirms the damage, names the file, gives up leadership and
// retries with growing pauses until the segment is sound or gone. Destroy it before its ReplicaManager.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/recovery/repair/options.h"
#include "common/foundation/base/log.h"
#include "common/machines/metadata/image.h"

namespace highwater::io {
class Reactor;
}

namespace highwater::engine {

class ControllerChannel;
class ReplicaManager;

class Repairer {
 public:
  struct Deps {
    io::Reactor& reactor;
    ReplicaManager& host;  // of this core; no partition is assigned yet
    ControllerChannel& controller;
    const metadata::ImageHandle& image;  // the newest of this core
    Logger logger;
  };
  Repairer(const Deps& deps, const RepairOptions& options);
  ~Repairer();
  Repairer(const Repairer&) = delete;
  Repairer& operator=(const Repairer&) = delete;

  // Call when the broker has registered. Repairs wait until then.
  void begin(BrokerEpoch epoch);

  RepairCounters counters() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace highwater::engine
