#include "broker/engine/log/storage/transactions/txn_outcomes.h"

#include <algorithm>

namespace highwater::engine {

void TxnOutcomes::add_open(ProducerId producer, Offset first_offset) {
  if (producers_.try_emplace(producer, Producer{first_offset}).second) first_offsets_.insert(first_offset);
}

void TxnOutcomes::add(const log::BatchFacts& batch) {
  cover(batch.last_offset + 1);
  if (batch.kind == log::BatchKind::data && batch.scope == log::BatchScope::transactional) {
    Producer& producer = producers_[batch.producer_id];
    if (producer.first_offset == no_offset) producer.first_offset = *first_offsets_.insert(batch.base_offset).first;
  }
  if (!batch.marker.has_value()) return;
  Producer& producer = producers_[batch.producer_id];
  first_offsets_.erase(producer.first_offset);
  if (batch.marker->outcome == log::TxnOutcome::abort) {
    const Offset first = producer.first_offset == no_offset ? batch.last_offset : producer.first_offset;
    aborts_.push_back({{batch.producer_id, first, batch.last_offset, decided_end()}, producer.last_marker});
  }
  producer = {.last_marker = batch.last_offset};
}

void TxnOutcomes::cover(Offset end) { end_ = std::max(end_, end); }

std::vector<AbortedTxn> TxnOutcomes::aborted() const {
  std::vector<AbortedTxn> txns;
  for (const Abort& abort : aborts_)
    if (abort.has_data()) txns.push_back(abort.txn);
  return txns;
}

// A transaction may have begun before the run, or have lost its first batches to compaction. Its entry may therefore
// begin earlier than the batches show, but not before the previous marker of its producer.
bool TxnOutcomes::agrees_with(std::span<const TxnIndex* const> indexes, Offset first) const {
  first = std::max(first, begin_);
  auto next = std::ranges::lower_bound(aborts_, first, {}, [](const Abort& abort) { return abort.txn.last_offset; });
  for (const TxnIndex* index : indexes) {
    for (const AbortedTxn& entry : index->entries()) {
      if (entry.last_offset < first || (entry.first_offset >= end_ && entry.last_offset >= end_)) continue;
      if (entry.last_offset >= end_) {
        const auto producer = producers_.find(entry.producer_id);
        if (producer != producers_.end() && entry.first_offset <= producer->second.last_marker) return false;
        continue;
      }
      while (next != aborts_.end() && next->txn.last_offset < entry.last_offset && !next->has_data()) ++next;
      if (next == aborts_.end()) return false;
      const Abort& abort = *next++;
      const bool is_same = entry.producer_id == abort.txn.producer_id && entry.last_offset == abort.txn.last_offset;
      const bool covers = entry.first_offset <= abort.txn.first_offset && entry.first_offset > abort.previous_marker;
      if (!is_same || !covers || entry.last_stable_offset > abort.txn.last_stable_offset) return false;
    }
  }
  return std::none_of(next, aborts_.end(), [](const Abort& abort) { return abort.has_data(); });
}

}  // namespace highwater::engine
