// A broker's probes of all other unfenced brokers, on the inter-broker listener. Each costs one connection and five
// small requests a second. Used on core 0.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "engine/liveness/peer_probe.h"
#include "foundation/base/log.h"
#include "machines/liveness/report.h"
#include "machines/metadata/image.h"

namespace highwater::engine {

class BrokerWatch {
 public:
  // `options` must outlive this.
  BrokerWatch(io::Reactor& reactor, const LivenessOptions& options, Logger log);

  void set_brokers(const metadata::MetadataImage& image, NodeId self);
  void tick();

  // As of the last tick.
  const std::vector<liveness::BrokerId>& silent() const { return silent_; }
  void add_metrics(LivenessMetrics& metrics) const;

 private:
  struct Watched {
    BrokerEpoch epoch = -1;
    std::unique_ptr<PeerProbe> probe;
    bool logged_silent = false;
  };
  void start_probe(const metadata::BrokerImage& broker);
  void log_change(NodeId id, Watched& watched);

  io::Reactor& reactor_;
  const LivenessOptions& options_;
  Logger log_;
  liveness::FailureDetector detector_;
  std::map<NodeId, Watched> watched_;
  std::vector<liveness::BrokerId> silent_;
  replica::ProbeResults published_;
  std::uint64_t silences_ = 0;
};

}  // namespace highwater::engine
