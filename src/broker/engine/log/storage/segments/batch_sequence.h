// Checks the batches of one segment in order, whichever copy they come from. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "broker/engine/log/storage/segments/batch_rules.h"

namespace highwater::engine {

class BatchSequence {
 public:
  struct Accepted {
    log::BatchFacts facts;
    std::uint64_t position = 0;
    Offset next_before = 0;
    Epoch epoch_before = no_epoch;
  };

  // The rules must outlive the checker.
  explicit BatchSequence(const BatchRules& rules) : rules_(&rules), next_(rules.base) {}

  // `batch` is nothing where no whole one begins. A fault changes nothing.
  std::optional<Fault> add(const std::optional<records::RawBatch>& batch, std::uint64_t position) {
    if (!batch.has_value()) return Fault::framing;
    if (const auto fault = fault_of(*batch, next_, *rules_)) return fault;
    accept(*batch, position);
    return std::nullopt;
  }
  // For a batch that has passed fault_of().
  void accept(const records::RawBatch& batch, std::uint64_t position) {
    last_ = Accepted{log::facts_of(batch), position, next_, epoch_};
    next_ = std::min<Offset>(last_->facts.last_offset, INT64_MAX - 1) + 1;
    epoch_ = last_->facts.leader_epoch;
  }

  // The last batch follows a gap. Its base offset may have been damaged upwards, which shows if the next one overlaps
  // it.
  bool is_in_doubt() const { return last_.has_value() && last_->facts.base_offset > last_->next_before; }
  // Takes that batch back, and returns its position.
  std::uint64_t retract() {
    next_ = last_->next_before;
    epoch_ = last_->epoch_before;
    return std::exchange(last_, std::nullopt)->position;
  }
  // Continues behind bytes that were not added.
  void resume_at(Offset next) {
    next_ = next;
    last_.reset();
  }

  const std::optional<Accepted>& last() const { return last_; }
  Offset next() const { return next_; }
  Epoch epoch() const { return epoch_; }

 private:
  const BatchRules* rules_;
  Offset next_;
  Epoch epoch_ = no_epoch;
  std::optional<Accepted> last_;
};

}  // namespace highwater::engine
