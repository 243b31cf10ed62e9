// Collects the reports of brokers during one term of the active controller, and moves the leaderships of those that
// machines/liveness finds unreachable. With early replacement, also fences those that it finds silent. Used on core 0.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "broker/engine/quorum/liveness/liveness_options.h"
#include "broker/machines/liveness/lease_grants.h"
#include "broker/machines/liveness/silence_agreement.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

class ControllerEventQueue;

class SilenceFencer {
 public:
  struct Deps {
    io::Reactor& reactor;
    ControllerEventQueue& events;
    std::uint64_t& fenced_count;
    Logger log;
    liveness::LeaseGrants& leases;
    Epoch epoch;  // of this term
  };
  SilenceFencer(Deps deps, NodeId self, const LivenessOptions& options);

  void set_brokers(const metadata::MetadataImage& image);
  liveness::SilenceAgreement& agreement() { return agreement_; }
  void tick();

 private:
  io::Task<void> fence(liveness::SilenceAgreement::Verdict verdict);
  io::Task<void> demote(std::vector<NodeId> unreachable);
  std::vector<Uuid> begin_demoting(const std::vector<NodeId>& unreachable);

  Deps deps_;
  Duration floor_;
  bool replaces_brokers_;
  liveness::SilenceAgreement agreement_;
  std::set<NodeId> in_progress_;
  std::vector<NodeId> unreachable_;  // as the controller knows them
  std::map<NodeId, Instant> unreachable_since_;
  bool is_demoting_ = false;
  Instant next_demotion_;
  io::TaskGroup tasks_;  // last, so that the coroutines are destroyed before the members they use
};

}  // namespace highwater::engine
