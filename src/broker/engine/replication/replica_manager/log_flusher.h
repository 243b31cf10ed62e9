// Syncs the logs of one core that have much unsynced data, so that recovery points advance and recovery after a crash
// stays short. Kafka: LogManager.flushDirtyLogs.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class LogFlusher final : private WrittenBytes::Listener {
 public:
  LogFlusher(io::Reactor& reactor, HostedPartitions& partitions, WrittenBytes& written);

  // Replies once `bytes` more have been written since the last reply and the busiest logs are synced.
  void when_written(std::uint64_t bytes, Reply<io::Done> reply);

 private:
  void on_written() override;
  io::Task<void> sync_logs(Reply<io::Done> reply);

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  WrittenBytes& written_;
  std::optional<Reply<io::Done>> reply_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
