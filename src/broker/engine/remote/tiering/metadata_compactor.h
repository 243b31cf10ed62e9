// Bounds the partitions of `__remote_log_metadata` that one core leads: when at most half of a partition's records are
// still needed, it appends those again and raises the log start (machines/tiering/metadata_compaction.h). One partition
// at a time. An interruption leaves duplicates, which every reader ignores.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "broker/engine/remote/tiering/tiered_partition.h"
#include "broker/machines/tiering/metadata_compaction.h"

namespace highwater::engine {

class MetadataCompactor final : private tiering::KnownTopics {
 public:
  explicit MetadataCompactor(TieringShared& shared);

 private:
  struct Target {
    TopicPartition id;
    Epoch leader_epoch = no_epoch;

    bool operator==(const Target&) const = default;
  };
  struct Schedule {
    Offset next_end = 0;  // the log is read when it has reached this offset
    Instant next_attempt;
    bool has_failed = false;
  };

  bool exists(const Uuid& topic_id) const override { return shared_.barrier.image->find_topic(topic_id) != nullptr; }
  // Nothing unless this broker leads it, and it may be compacted now.
  std::optional<Target> find_target(std::int32_t index) const;
  io::Task<void> run();
  // Returns the next Schedule::next_end.
  io::Task<Result<Offset>> compact(Target target, Offset cut);
  io::Task<Result<void>> read_to(Target target, Offset end, tiering::MetadataCompaction& compaction);
  io::Task<Result<Offset>> append(Target target, std::vector<tiering::MetadataRecord> records);
  io::Task<Result<void>> copy_needed(Target target, tiering::MetadataCompaction& compaction);
  io::Task<Result<void>> remove_below(Target target, Offset cut);

  TieringShared& shared_;
  std::map<TopicPartition, Schedule> schedules_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
