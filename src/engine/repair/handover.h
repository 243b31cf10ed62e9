// Makes a damaged leader give up its partition. A leader cannot remove itself from the ISR, but it can report the
// replica's directory as lost (AssignReplicasToDirs, KIP-858), and Kafka's controller then elects another one. The real
// directory is reported again at once, so the replica stays electable as a last resort.
#pragma once

#include <set>

#include "engine/membership/controller_channel.h"
#include "foundation/base/log.h"
#include "io/reactor.h"
#include "io/task.h"
#include "machines/metadata/image.h"

namespace highwater::engine {

class Handover {
 public:
  struct Deps {
    io::Reactor& reactor;
    ControllerChannel& controller;
    const metadata::ImageHandle& image;
    NodeId self;
    Logger logger;
  };
  explicit Handover(Deps deps) : deps_(std::move(deps)), tasks_(deps_.reactor.ready()) {}

  void set_broker_epoch(BrokerEpoch epoch) { broker_epoch_ = epoch; }
  // Returns false, doing nothing, unless this broker leads and another replica is in sync.
  bool begin(const TopicPartition& id, const std::string& name, const Uuid& directory);

 private:
  bool has_successor(const metadata::PartitionImage& partition) const;
  io::Task<void> run(TopicPartition id, Uuid directory);
  io::Task<bool> assign(TopicPartition id, Uuid directory);

  Deps deps_;
  BrokerEpoch broker_epoch_ = -1;
  std::set<TopicPartition> asking_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
