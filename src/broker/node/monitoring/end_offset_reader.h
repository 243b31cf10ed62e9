// Finds the ends of the logs that consumer lag needs. A group's coordinator rarely leads the partitions that the group
// reads, so it sends ListOffsets to their leaders, which may be Apache Kafka brokers.
#pragma once

#include "broker/node/monitoring/core_caller.h"
#include "broker/node/monitoring/snapshot.h"
#include "common/link/peers.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node::monitoring {

class EndOffsetReader {
 public:
  // Create and close it on `reactor`. Close `caller` first.
  EndOffsetReader(io::Reactor& reactor, CoreCaller& caller, const configs::BrokerSettings& settings,
                  const link::Security& security);
  void close();
  // Blocks; waits at most two seconds for other brokers.
  EndOffsets read(const Snapshot& snapshot);

 private:
  struct Round;
  io::Task<void> query(std::shared_ptr<Round> round, NodeId leader);
  io::Task<bool> list_offsets(Round& round, NodeId leader, std::int64_t timestamp);

  io::Reactor& reactor_;
  CoreCaller& caller_;
  const configs::BrokerSettings& settings_;
  std::optional<link::Peers> peers_;
  std::optional<io::TaskGroup> tasks_;
};

}  // namespace highwater::node::monitoring
