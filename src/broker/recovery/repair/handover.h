// Makes a replica leave its leadership and the ISR. A leader cannot remove itself from the ISR, but it can report the
// replica's directory as lost (AssignReplicasToDirs, KIP-858), and Kafka's controller then elects another one. The real
// directory is reported again at once, so the replica stays electable as a last resort.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/quorum/membership/controller_channel.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

class HostedPartitions;

class Handover {
 public:
  struct Deps {
    io::Reactor& reactor;
    ControllerChannel& controller;
    const metadata::ImageHandle& image;
    NodeId self;
    Logger logger;
    HostedPartitions& partitions;
  };
  enum class Outcome : std::uint8_t {
    accepted,
    unsupported,  // by the metadata.version
    unknown,      // the request may still take effect
  };
  static constexpr std::size_t partitions_max = 2000;  // of one request

  explicit Handover(Deps deps) : deps_(std::move(deps)), tasks_(deps_.reactor.ready()) {}

  void set_broker_epoch(BrokerEpoch epoch) { broker_epoch_ = epoch; }
  // An eligible replica outside the ISR has every committed record too, but may lack many with acks=1.
  enum class Successors : std::uint8_t { in_sync, eligible };
  // For a damaged log. Returns false, doing nothing, unless this broker leads and another replica is in sync.
  bool begin(const TopicPartition& id, const std::string& name, const Uuid& directory, Successors successors);
  // For at most partitions_max leaders and followers. The caller has made sure that each has a successor.
  io::Task<Outcome> give_up(std::vector<TopicPartition> ids, Uuid directory);
  // Whether this member of the ISR could lead instead of this broker.
  bool is_successor(const metadata::PartitionImage& partition, NodeId node) const;

 private:
  struct Watched {
    Uuid directory;
    Instant until;
    bool is_restored = false;
    // If the successor failed at the same moment, only a request after the directory is restored elects this replica.
    bool may_be_leaderless = true;
  };
  io::Task<void> give_up_one(TopicPartition id, Uuid directory);
  io::Task<void> watch();
  std::map<Uuid, std::vector<TopicPartition>> take_due();
  io::Task<Outcome> assign(std::vector<TopicPartition> ids, Uuid directory);

  Deps deps_;
  BrokerEpoch broker_epoch_ = -1;
  std::set<TopicPartition> asking_;
  std::map<TopicPartition, Watched> watched_;  // until the controller has their real directory
  bool is_watching_ = false;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
