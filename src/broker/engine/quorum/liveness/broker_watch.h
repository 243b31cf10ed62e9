// A broker's probes of all other unfenced brokers, on the inter-broker listener. Each costs one connection and five
// small requests a second. Used on core 0.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "broker/engine/quorum/liveness/peer_probe.h"
#include "broker/machines/liveness/lease.h"
#include "broker/machines/liveness/report.h"
#include "common/foundation/base/log.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

class BrokerWatch {
 public:
  // `options` must outlive this.
  BrokerWatch(io::Reactor& reactor, const LivenessOptions& options, Logger log);

  void set_brokers(const metadata::MetadataImage& image, NodeId self);
  // `applied` is this node's metadata offset.
  void tick(Offset applied);

  // As of the last tick.
  const std::vector<liveness::BrokerId>& silent() const { return silent_; }
  // Nothing while it knows no other broker.
  std::optional<liveness::Reach> reach() const;
  std::vector<liveness::Lease::Contact> lease_contacts() const;
  void add_metrics(LivenessMetrics& metrics) const;

 private:
  // A peer confirms the lease once this node has applied the metadata that the peer had when it responded.
  struct Confirmation {
    Instant until;
    Offset metadata_offset = no_offset;
  };
  struct Watched {
    BrokerEpoch epoch = -1;
    std::unique_ptr<PeerProbe> probe;
    bool logged_silent = false;
    bool is_fenced = false;
    std::optional<Confirmation> pending;
    Instant confirmed_until;
    std::optional<replica::DiskState> disks = replica::DiskState::unchecked;  // empty: it does not tell
  };
  void start_probe(const metadata::BrokerImage& broker);
  static void on_response(Watched& watched, Instant sent, ByteView body);
  void publish_disks();
  void log_change(NodeId id, Watched& watched);

  io::Reactor& reactor_;
  const LivenessOptions& options_;
  Logger log_;
  liveness::FailureDetector detector_;
  std::map<NodeId, Watched> watched_;
  std::vector<liveness::BrokerId> peers_;  // all other registered brokers, watched or not
  std::vector<liveness::BrokerId> silent_;
  replica::ProbeResults published_;
  replica::PeerDisks published_disks_;
  std::uint64_t silences_ = 0;
};

}  // namespace highwater::engine
