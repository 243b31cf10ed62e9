// The batches that consecutive reads of a log returned for one share fetch. Only their headers are looked at.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "broker/engine/replication/partition/outcomes.h"
#include "broker/engine/share/requests.h"

namespace highwater::engine {

class FetchedBatches {
 public:
  FetchedBatches(Offset from, const ShareBudget& budget)
      : next_offset_(from), max_bytes_(budget.max_bytes), first_may_exceed_(budget.is_untouched) {}

  // Adds a read from next_offset(). Returns false if it was empty or the byte limit is reached.
  bool add(const ReadOutcome& read);

  std::span<const share::LogBatch> batches() const { return batches_; }
  Offset next_offset() const { return next_offset_; }
  std::size_t bytes() const { return bytes_; }
  std::size_t needs_bytes() const { return needs_bytes_; }  // as in the last ReadOutcome
  std::size_t bytes_left() const { return bytes_ < max_bytes_ ? max_bytes_ - bytes_ : 0; }

  // Sets the outcome's records to the batches that hold its acquired ranges.
  void fill(ShareFetchOutcome& outcome) const;

 private:
  struct Place {
    std::size_t slice = 0;
    std::size_t position = 0;
    std::size_t size = 0;
  };

  Offset next_offset_;
  std::size_t max_bytes_;
  bool first_may_exceed_;
  std::size_t bytes_ = 0;
  std::size_t needs_bytes_ = 0;
  std::vector<Slice> slices_;
  std::vector<share::LogBatch> batches_;
  std::vector<Place> places_;  // of batches_
};

}  // namespace highwater::engine
