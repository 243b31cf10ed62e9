#include "broker/engine/share/fetched_batches.h"

#include <algorithm>
#include <set>

#include "broker/machines/log/batch_facts.h"

namespace highwater::engine {
namespace {

// Tells for each batch, in log order, whether it belongs to an aborted transaction, as a read_committed consumer does.
class AbortTracker {
 public:
  explicit AbortTracker(std::vector<AbortedTransaction> aborted) : upcoming_(std::move(aborted)) {
    std::ranges::sort(upcoming_, std::ranges::greater(), &AbortedTransaction::first_offset);
  }

  bool is_aborted(const log::BatchFacts& batch) {
    if (batch.scope != log::BatchScope::transactional) return false;
    for (; !upcoming_.empty() && upcoming_.back().first_offset <= batch.last_offset; upcoming_.pop_back())
      producers_.insert(upcoming_.back().producer_id);
    if (batch.marker && batch.marker->outcome == log::TxnOutcome::abort) producers_.erase(batch.producer_id);
    return producers_.contains(batch.producer_id);
  }

 private:
  std::vector<AbortedTransaction> upcoming_;
  std::set<ProducerId> producers_;
};

}  // namespace

bool FetchedBatches::add(const ReadOutcome& read) {
  const std::size_t before = batches_.size();
  needs_bytes_ = read.needs_bytes;
  AbortTracker aborts(read.aborted);
  for (const Slice& slice : read.records) {
    slices_.push_back(slice);
    records::BatchScanner scanner(slice.view());
    while (const auto batch = scanner.next()) {
      const std::size_t size = batch->bytes.size();
      if (size > bytes_left() && !(batches_.empty() && first_may_exceed_)) return false;
      const log::BatchFacts facts = log::facts_of(*batch);
      if (facts.last_offset < next_offset_) continue;
      // The formats before magic 2 do not state their first offset.
      const Offset first = batch->is_current() ? facts.base_offset : next_offset_;
      batches_.push_back({first, facts.last_offset, aborts.is_aborted(facts)});
      places_.push_back({slices_.size() - 1, batch->position, size});
      bytes_ += size;
      next_offset_ = facts.last_offset + 1;
    }
  }
  return batches_.size() > before && bytes_left() > 0;
}

void FetchedBatches::fill(ShareFetchOutcome& outcome) const {
  Place run;
  const auto end_run = [&] {
    if (run.size > 0) outcome.records.push_back(slices_[run.slice].part(run.position, run.size));
    outcome.bytes += run.size;
  };
  auto range = outcome.acquired.begin();
  for (std::size_t i = 0; i < batches_.size(); ++i) {
    while (range != outcome.acquired.end() && range->last < batches_[i].first) ++range;
    if (range == outcome.acquired.end()) break;
    if (range->first > batches_[i].last) continue;
    const Place& place = places_[i];
    if (place.slice == run.slice && place.position == run.position + run.size) {
      run.size += place.size;
    } else {
      end_run();
      run = place;
    }
  }
  end_run();
}

}  // namespace highwater::engine
