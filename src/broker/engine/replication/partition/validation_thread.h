// Validates the zstd and gzip batches of one core on another thread while they arrive faster than the loop should
// decompress them. The core's worker is not used, because appends would wait there for compaction and uploads.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/memory_gauge.h"
#include "common/foundation/base/slice.h"
#include "common/io/memory_pool.h"
#include "common/io/reactor.h"
#include "common/protocol/records/batch_validation.h"

namespace highwater::engine {

// Runs jobs one at a time outside the loop. A job may outlive the task that awaits it.
using RunOnThread = std::function<io::Task<void>(io::Reactor&, std::move_only_function<void()>)>;

// Belongs to the thread until the validation has ended.
struct OffloadedBatch {
  Slice records;
  records::TopicRules rules;
  std::string partition;
  records::ProduceTerms terms;
  // Stays empty if the batch expands so much that it would delay the others. The loop then validates it in slices.
  std::optional<records::Verdict> verdict = {};
  ByteView batch = {};  // inside `records`, unless it is rejected
};

// Destroying it skips a validation that has not begun.
struct OffloadedValidation {
  std::shared_ptr<OffloadedBatch> result;
  io::Future<io::Done> ended;
};

class ValidationThread final : private io::TurnEndHook {
 public:
  // Without `run`, as in the simulator, the core's worker stands in for the thread.
  ValidationThread(io::Reactor& reactor, RunOnThread run, const MemoryGauge& memory = MemoryGauge::unlimited());
  ~ValidationThread();

  // False if the loop should validate these records, which then count against its budget.
  bool should_offload(ByteView records, const records::TopicRules& rules);
  OffloadedValidation start(OffloadedBatch batch);

  // For the validations that stay on the loop, whose slices interleave: the pool of their codecs' windows.
  io::MemoryPool& windows() { return windows_; }
  // That of the process.
  const MemoryGauge& memory() const { return memory_; }

 private:
  struct Group;

  void at_turn_end() override;
  io::Task<void> validate(std::shared_ptr<Group> group, std::vector<io::Promise<io::Done>> waiters);

  io::Reactor& reactor_;
  RunOnThread run_;
  const MemoryGauge& memory_;
  io::MemoryPool windows_;
  std::shared_ptr<compress::ContextShelf> contexts_;  // used by the thread alone
  Instant budget_renewed_;
  std::size_t loop_bytes_ = 0;  // since then
  // The batches of a turn share one wake-up of the thread.
  std::vector<std::weak_ptr<OffloadedBatch>> collected_;
  std::vector<io::Promise<io::Done>> waiters_;
  std::size_t collected_bytes_ = 0;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
