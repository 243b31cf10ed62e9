// Periodically removes the state of idle producers from the partitions of one core. Kafka:
// ProducerStateManager.removeExpiredProducers.
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class ProducerExpiry {
 public:
  struct Options {
    std::int64_t expiration_ms = 0;
    Duration check_interval;
  };
  ProducerExpiry(io::Reactor& reactor, HostedPartitions& partitions, Options options);

  std::uint64_t producers_expired() const { return producers_expired_; }

 private:
  io::Task<void> expire_producers();
  std::size_t expire_some(const TopicPartition& id, ProducerId& last);

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  Options options_;
  std::uint64_t producers_expired_ = 0;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
