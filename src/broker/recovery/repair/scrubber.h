// Reads every segment of one core's logs, the active ones too, at a limited rate, and reports those that fail the
// checks of batch_rules.h. It also compares transaction indexes that were read from files with the markers. A pass
// begins once per interval, or when the previous one ends if that took longer.
#pragma once

#include "broker/engine/log/storage/transactions/txn_outcomes.h"
#include "broker/recovery/repair/options.h"
#include "broker/recovery/repair/segment_target.h"
#include "common/foundation/base/log.h"

namespace highwater::engine {

class Scrubber final : private ScanObserver {
 public:
  Scrubber(io::Reactor& reactor, Logger logger, SegmentTargets& targets, RepairCounters& counters,
           ScrubOptions options);

 private:
  io::Task<void> run();
  io::Task<void> scrub_all();
  io::Task<void> scrub_log(TopicPartition id);
  // Whether the segment is known to be sound.
  io::Task<bool> scrub_segment(SegmentTarget target);
  void on_sound_batch(const log::BatchFacts& batch, std::uint64_t position) override;
  io::Task<bool> after_window(std::uint64_t bytes) override;
  io::Task<void> pay_for(std::uint64_t bytes);

  io::Reactor& reactor_;
  Logger logger_;
  SegmentTargets& targets_;
  RepairCounters& counters_;
  ScrubOptions options_;
  const SegmentTarget* current_ = nullptr;
  TxnOutcomes outcomes_{0};  // of the current log, below outcomes_end_
  Offset outcomes_end_ = 0;
  Duration owed_;  // pauses that are not taken yet
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
