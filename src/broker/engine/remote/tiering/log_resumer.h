// Carries out Partition::EndCheck for one core, so that no leader gives out an offset that the bucket has
// (docs/dev/decisions/0028-one-recovery-plan.md).
//
//   first append ─► running ── the bucket ends at or before the log, or does not answer ──► done
//                      │ it reaches further                                                  ▲
//   resume note,       ▼                                                                     │
//   or a recorded ─► resuming ──────────────── Resumption is carried out ────────────────────┤
//   segment ahead      └─► blocked: it waits for the operator, or keeps failing ─────────────┘
#pragma once

#include <cstdint>
#include <set>

#include "broker/engine/remote/tiering/resume_attempt.h"
#include "broker/engine/remote/tiering/tiered_partition.h"
#include "broker/recovery/bucket/stored_log.h"

namespace highwater::engine {

class LogResumer {
 public:
  explicit LogResumer(TieringShared& shared);

  // See RemoteGuard::check_end().
  void start(const TopicPartition& id);
  // Also begins a check if a recorded segment lies behind the end of the log. Takes logarithmic time.
  void poll(const TopicPartition& id);
  // The replica is elected, and takes no appends until its log is compared with the bucket.
  bool is_behind(const TopicPartition& id) const;

 private:
  io::Task<void> run(TopicPartition id);
  io::Task<void> lead_when_stuck(TopicPartition id);
  io::Task<void> wait_for_operator(TopicPartition id);
  io::Task<Result<void, ResumeFailure>> check_untiered(TopicPartition id);
  io::Task<void> look_ahead(TopicPartition id);
  io::Task<Result<Offset>> ask_end(const HostedPartition& hosted);
  io::Task<void> find_end(StoredLog& stored, Offset from, io::Promise<Result<Offset>>& found);

  TieringShared& shared_;
  WorkSlots slots_;
  WorkSlots looks_;
  std::uint64_t resumptions_ = 0;  // that have succeeded
  // The looks that the store has answered, from the first on that found a log behind it: the node is an old copy then.
  std::uint64_t telling_looks_ = 0;
  std::set<TopicPartition> running_;
  Instant next_warning_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
