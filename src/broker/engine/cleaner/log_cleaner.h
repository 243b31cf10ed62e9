// Compacts the logs of one core whose cleanup.policy includes `compact`. The dirtiest eligible log goes first
// (machines/log/compaction_choice.h), as soon as a slot is free (cleaner_slots.h). When no log is eligible, the cleaner
// sleeps for log.cleaner.backoff.ms. Each replica compacts independently. Kafka: LogCleaner, LogCleanerManager.
//
// A pass aborts when another task waits for exclusive access to the log. A corrupt log is reported once and skipped
// until it is repaired or reopened.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "broker/engine/cleaner/cleaner_slots.h"
#include "broker/engine/cleaner/compaction_settings.h"
#include "broker/engine/log/dirs/log_dirs_proxy.h"
#include "broker/engine/log/storage/compaction/compaction_pass.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/machines/replica/compaction_hold.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class LogCleaner final : private CompactionGuide {
 public:
  LogCleaner(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, LogDirsProxy& log_dirs,
             CleanerSlotsProxy slots, const replica::Brokers& brokers);

  // Takes effect immediately, even during a backoff or a pass.
  void configure(const CompactionSettings& settings);

  // While this is true, the log's segment files may be replaced.
  bool is_compacting(const TopicPartition& id) const { return current_ == id; }
  // Ready when the running pass ends, or immediately if there is none.
  io::Future<io::Done> pass_ended() { return pass_.ended(reactor_); }
  std::uint64_t compactions() const { return compactions_; }

  struct Stats {
    Instant last_search;         // for a log to compact
    double dirty_ratio_max = 0;  // that it found
    Duration last_pass;
  };
  const Stats& stats() const { return stats_; }
  bool is_uncleanable(const Partition& partition) const { return partition.is_uncleanable || is_over_limit(partition); }

 private:
  struct Choice {
    TopicPartition id;
    log::DirtyPart dirty;
  };

  // After a pass that ran out of space, another one would only keep producers and followers refused for as long.
  struct Postponed {
    std::int64_t free_bytes = 0;  // it is tried again once more is free,
    Instant until;                // or at this time, since the log may have become easier to compact
  };

  // After a pass that met a record above max.decompressed.message.bytes.
  struct OverLimit {
    std::int32_t limit = 0;  // it is tried again once the limit is higher,
    Instant until;           // or at this time, since the record may have been deleted
  };

  io::Task<void> run(std::uint64_t generation);
  io::Task<std::optional<Choice>> choose();
  // Returns the range that a pass would compact now, or nothing if the log is busy or not eligible.
  io::Task<std::optional<log::DirtyPart>> evaluate(TopicPartition id);
  io::Task<std::optional<log::DirtyPart>> find_due(Partition& partition);
  io::Task<void> compact_with_slot(Choice choice);
  io::Task<void> compact(Choice choice);
  io::Task<void> record_result(Partition& partition, Offset begin, CompactionPass::Report report, Duration took);
  io::Task<bool> after(std::uint64_t bytes) override;
  bool may_continue() const;
  io::Task<bool> has_space();
  bool is_postponed(const Partition& partition) const;
  bool waits_for_copy(const Partition& partition, const log::DirtyPart& dirty);
  bool is_over_limit(const Partition& partition) const;

  io::Reactor& reactor_;
  Logger logger_;
  HostedPartitions& partitions_;
  LogDirsProxy& log_dirs_;
  CleanerSlotsProxy slots_;
  const replica::Brokers& brokers_;
  CompactionSettings settings_;
  std::optional<TopicPartition> current_;  // the log of the running pass
  io::WaitGroup pass_;
  std::uint64_t compactions_ = 0;  // completed passes
  Instant next_bytes_;             // when the I/O throttle allows more bytes
  std::uint64_t generation_ = 0;   // of the active run(); older ones exit when they wake up
  bool pausing_ = false;
  bool lacks_space_ = false;          // has ended the running pass
  std::set<TopicPartition> skipped_;  // logs whose last pass was aborted; cleared at the next backoff
  std::map<TopicPartition, Postponed> postponed_;
  std::map<TopicPartition, OverLimit> over_limit_;
  std::map<TopicPartition, replica::CompactionHold> holds_;
  Stats stats_{.last_search = reactor_.now()};
  double dirty_ratio_max_ = 0;  // of the running search
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
