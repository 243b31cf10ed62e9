// Reads a compacted partition and its copy for a mirror::TombstoneAudit, beside the task's own work.
#pragma once

#include <cstdint>
#include <optional>

#include "mirror/machine/tombstone_audit.h"
#include "mirror/mirror_maker/connectors/tasks.h"

namespace highwater::connect::mirror_maker {

class DeletionAudit {
 public:
  struct Subject {
    kafka::Partition original, copy;
    mirror::Compaction compaction;
    std::int64_t position = 0;  // of the task, in the original
    std::int64_t from = 0;      // in the copy
  };
  enum class Progress : std::uint8_t { waiting, busy, done };

  // `clusters` outlives the object.
  static TaskResult<DeletionAudit> open(const Config& config, KafkaSourceContext& context,
                                        mirroring::Clusters& clusters, Subject subject);

  // Reads what has arrived. After `waiting`, the task's poll is woken.
  TaskResult<Progress> advance();
  // The audit waits until the task has stored this position, so that the copy has all records before it.
  std::optional<std::int64_t> awaited_position() const { return awaited_; }
  void on_stored(std::int64_t position);

  // Once it is done: the first such record of the copy, and up to where the copy was read.
  std::optional<std::int64_t> stale_offset() const { return audit_.stale_offset(); }
  std::int64_t copy_end() const { return copy_.end; }

 private:
  // A pass collects the source's keys, then the copy's others, and drops those that either side has got since.
  enum class Step : std::uint8_t { source, copy, source_rest, copy_rest };

  struct Log {
    Side side;
    kafka::Admin* admin;
    kafka::Partition partition;
    kafka::Consumer consumer;
    std::int64_t start = 0, end = 0;

    TaskResult<std::int64_t> offset_at(std::int64_t timestamp) const;
  };

  DeletionAudit(Log source, Log copy, Subject subject);
  TaskResult<> begin_step(Log& log);
  void take(const kafka::Received& record);
  // Returns whether the audit is done.
  TaskResult<bool> end_step();

  Log source_, copy_;
  Subject subject_;
  std::optional<std::int64_t> awaited_;
  Step step_ = Step::source;
  bool has_begun_ = false;
  mirror::TombstoneAudit audit_{mirror::TombstoneAudit::Limits{}};
};

// Whether compaction has removed records in [from, to). Markers and aborted records do not count. Blocks.
TaskResult<bool> was_compacted(kafka::Admin& source, const kafka::Partition& partition, std::int64_t from,
                               std::int64_t to);

}  // namespace highwater::connect::mirror_maker
