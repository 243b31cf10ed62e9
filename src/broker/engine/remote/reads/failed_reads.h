// Remembers the remote reads that have failed, so that `highwater status` shows them. Each is repeated until it
// succeeds or its offset is no longer remote, because the consumer may have given up.
#pragma once

#include <cstdint>
#include <map>
#include <tuple>

#include "broker/engine/remote/reads/remote_log.h"

namespace highwater::engine {

class FailedReads {
 public:
  FailedReads(io::Reactor& reactor, const HostedPartitions& partitions, RemoteLog& log)
      : reactor_(reactor), partitions_(partitions), log_(log), tasks_(reactor.ready()) {}

  // Keeps the first few of each partition.
  void add(const RangeRequest& request);
  void remove(const RangeRequest& request);
  bool has_any(const TopicPartition& partition) const;

 private:
  using Key = std::tuple<TopicPartition, Offset, Isolation>;
  struct Failed {
    RangeRequest request;
    Instant next_attempt;
    std::int32_t attempts = 0;
  };
  static Key key_of(const RangeRequest& request) { return {request.partition, request.from, request.isolation}; }
  // Null if the request is obsolete.
  const Partition* find_remote(const RangeRequest& request) const;
  io::Task<void> repeat_all();
  io::Task<void> repeat(RangeRequest request);

  io::Reactor& reactor_;
  const HostedPartitions& partitions_;
  RemoteLog& log_;
  std::map<Key, Failed> failed_;
  io::TaskGroup tasks_;  // has repeat_all() while failed_ is not empty
};

}  // namespace highwater::engine
