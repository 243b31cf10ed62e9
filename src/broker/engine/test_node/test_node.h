// For tests: the storage side of a broker, on simulated or Linux reactors.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/cleaner/cleaner_slots.h"
#include "broker/engine/log/dirs/log_dirs.h"
#include "broker/engine/log/journal/journal_group.h"
#include "broker/engine/replication/replica_manager/partition_owner.h"
#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/routing/cores.h"
#include "common/io/task.h"
#include "common/protocol/records/batch_builder.h"

namespace highwater::engine {

inline constexpr NodeId test_node_id = 1;
inline constexpr Uuid test_directory_id = Uuid::from_halves(5, 5);
inline constexpr Uuid other_directory_id = Uuid::from_halves(6, 6);
inline constexpr const char* other_directory = "/other";  // empty unless a test moves a log there

inline TopicPartition test_partition(std::int32_t index = 0) { return {Uuid::from_halves(0xABCD, 0x1234), index}; }

inline Slice test_batch(const std::vector<std::string>& values, std::int64_t timestamp = 1000,
                        records::BatchOptions options = {}) {
  records::BatchBuilder builder(options);
  for (const std::string& value : values) {
    records::NewRecord record;
    record.timestamp = timestamp;
    record.value = records::Nullable::of(as_bytes(value));
    builder.append(record);
  }
  return Slice::copy_of(builder.finish());
}

inline Slice one_record(std::string value, std::int64_t timestamp = 1000) {
  return test_batch({std::move(value)}, timestamp);
}

inline Slice idempotent_batch(const std::string& value, std::int32_t sequence, ProducerId producer = 77) {
  records::BatchOptions options;
  options.producer_id = producer;
  options.producer_epoch = 0;
  options.base_sequence = sequence;
  return test_batch({value}, 1000, options);
}

// Returns the values of all records of a read, in order.
std::vector<std::string> values_in(const ReadOutcome& outcome);

class TestNode {
 public:
  TestNode(std::vector<io::Reactor*> reactors, std::string root, configs::TopicSettings settings = {},
           NodeId id = test_node_id);

  // Scans the log directories and passes the logs to the replica managers.
  io::Task<void> open_directories();
  // Opens the directories and becomes leader of `partitions` partitions.
  io::Task<void> start(std::int32_t partitions, Epoch epoch);
  io::Task<void> stop();

  io::Task<AppendOutcome> append(Slice records, Acks acks = Acks::all, std::int32_t index = 0);
  io::Task<ReadOutcome> read(Offset from, std::int32_t index = 0, std::size_t max_bytes = 1 << 20);
  io::Task<OffsetResult> find(std::int64_t timestamp, std::int32_t index = 0);

  PartitionRouter& router(CoreIndex core = 0) { return *routers_[core]; }
  ReplicaManager& host(CoreIndex core = 0) { return *hosts_[core]; }
  ReplicaManager& host_of(std::int32_t index) { return host_of(test_partition(index)); }
  ReplicaManager& host_of(const TopicPartition& partition) { return *hosts_[owner_of(cores_, *image_, partition)]; }
  LogDirs& directories() { return *directories_; }
  io::Reactor& reactor() { return cores_.reactor(0); }
  Cores& cores() { return cores_; }
  std::optional<PreviousRegistration> previous;  // for open_directories()
  BrokerEpoch broker_epoch = 42;                 // for stop()
  bool started = false;
  bool stopped = false;
  bool moving = false;

 private:
  std::string root_;
  configs::TopicSettings settings_;
  Cores cores_;
  metadata::ImageHandle image_ =
      std::make_shared<const metadata::MetadataImage>();  // empty, so partitions are placed by hash
  std::unique_ptr<LogDirs> directories_;
  CleanerSlots cleaner_slots_;
  JournalGroups journal_groups_;
  std::vector<std::unique_ptr<ReplicaManager>> hosts_;
  std::vector<std::unique_ptr<PartitionRouter>> routers_;

 public:
  io::TaskGroup tasks;  // last, so that the test's tasks are destroyed first
};

}  // namespace highwater::engine
