#include "broker/machines/log/compaction_txns.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace highwater::log {

void CompactionTxns::expect_aborted(std::vector<CompletedTxn> aborted) {
  std::ranges::move(aborted, std::back_inserter(expected_));
  std::ranges::sort(expected_, std::ranges::greater{}, &CompletedTxn::first_offset);
}

void CompactionTxns::begin_those_up_to(Offset offset) {
  while (!expected_.empty() && expected_.back().first_offset <= offset) {
    const CompletedTxn& txn = expected_.back();
    aborted_.try_emplace(txn.producer_id, Aborted{txn});
    expected_.pop_back();
  }
}

bool CompactionTxns::meet_data(const BatchFacts& batch) {
  begin_those_up_to(batch.last_offset);
  if (batch.scope != BatchScope::transactional) return false;
  const auto aborted = aborted_.find(batch.producer_id);
  if (aborted != aborted_.end()) {
    aborted->second.has_data = true;
    return true;
  }
  committed_.insert(batch.producer_id);
  return false;
}

bool CompactionTxns::meet_control(const BatchFacts& batch, Marker marker) {
  begin_those_up_to(batch.last_offset);
  if (marker == Marker::emptied) return true;
  if (!batch.marker.has_value()) return false;
  switch (batch.marker->outcome) {
    case TxnOutcome::abort: {
      const auto aborted = aborted_.find(batch.producer_id);
      if (aborted == aborted_.end()) return true;
      const Aborted ended = aborted->second;
      aborted_.erase(aborted);
      if (ended.has_data) kept_.push_back(ended.txn);
      return !ended.has_data;
    }
    case TxnOutcome::commit:
      return committed_.erase(batch.producer_id) == 0;
  }
  return false;
}

std::vector<CompletedTxn> CompactionTxns::take_kept() { return std::exchange(kept_, {}); }

}  // namespace highwater::log
