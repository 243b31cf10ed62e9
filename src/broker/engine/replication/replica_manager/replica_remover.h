// Removes replicas from a core. Serving stops and the folder is renamed at once; the files are deleted after
// file.delete.delay.ms. The folder of a tiered partition that lives on elsewhere is a stray until the RemoteGuard has
// seen other copies of its records. Kafka: LogManager.asyncDelete.
#pragma once

#include <optional>
#include <string>

#include "broker/engine/log/dirs/log_dir_health.h"
#include "broker/engine/log/dirs/log_folders.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/remote_guard.h"
#include "broker/engine/replication/replica_manager/read_processor.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class ReplicaRemover {
 public:
  // Recreates a replica that was assigned again during its removal.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void on_reassigned(Assignment assignment, configs::TopicSettings settings) = 0;
  };
  ReplicaRemover(io::Reactor& reactor, HostedPartitions& partitions, const LogDirHealth& health, LogFolders& folders,
                 ReadProcessor& reads, Listener& listener);

  void remove(const TopicPartition& id);
  // Starts removing a replica that is open or has failed to open.
  void begin(HostedPartition& hosted);
  // Erases the replica's entry and ends one of HostedPartitions::operations().
  void end(const TopicPartition& id);

 private:
  RemoteGuard* guard() const;
  std::optional<RemovedLog> describe_if_tiered(const Partition& partition) const;
  io::Task<void> retire(std::string path, std::string topic, std::int32_t index, Duration delay);
  io::Task<void> hold(std::string path, RemovedLog log, Duration delay);
  io::Task<void> remove_log(TopicPartition id);

  io::Reactor& reactor_;
  HostedPartitions& partitions_;
  const LogDirHealth& health_;
  LogFolders& folders_;
  ReadProcessor& reads_;
  Listener& listener_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
