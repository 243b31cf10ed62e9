// Derives the aborted transactions from a run of batches, and compares the transaction indexes with them. Pure.
#pragma once

#include <map>
#include <set>
#include <span>
#include <vector>

#include "broker/engine/log/storage/transactions/txn_index.h"
#include "broker/machines/log/batch_facts.h"

namespace highwater::engine {

class TxnOutcomes {
 public:
  explicit TxnOutcomes(Offset begin) : begin_(begin), end_(begin) {}

  // Before the first batch: a transaction that began below `begin`.
  void add_open(ProducerId producer, Offset first_offset);
  // Every batch from `begin` on, in order.
  void add(const log::BatchFacts& batch);
  // No batch follows below `end`.
  void cover(Offset end);

  Offset end() const { return end_; }
  // The marker of every transactional batch below this offset was seen.
  Offset decided_end() const { return first_offsets_.empty() ? end_ : *first_offsets_.begin(); }
  // Complete only if the run begins with the log.
  std::vector<AbortedTxn> aborted() const;
  // Whether these indexes, those of all segments from offset `first` on, hide exactly the aborted batches of the run.
  bool agrees_with(std::span<const TxnIndex* const> indexes, Offset first) const;

 private:
  struct Producer {
    Offset first_offset = no_offset;  // of its open transaction
    Offset last_marker = no_offset;
  };
  struct Abort {
    AbortedTxn txn;  // without data, its first offset is that of the marker
    Offset previous_marker = no_offset;
    bool has_data() const { return txn.first_offset < txn.last_offset; }
  };

  Offset begin_;
  Offset end_;
  std::map<ProducerId, Producer> producers_;
  std::set<Offset> first_offsets_;  // of the open transactions
  std::vector<Abort> aborts_;       // in the order of their markers
};

}  // namespace highwater::engine
