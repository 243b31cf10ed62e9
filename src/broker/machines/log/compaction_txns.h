// Transactions as one pass of compaction meets them, batch by batch: data of aborted ones goes at once, a marker when
// nothing of its transaction is left. Rules of CleanedTransactionMetadata.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <vector>

#include "broker/machines/log/batch_facts.h"
#include "broker/machines/log/producers.h"
#include "common/foundation/base/ids.h"

namespace highwater::log {

class CompactionTxns {
 public:
  // Aborted transactions that touch the batches to come, as the segments' indexes have them. One may be told again with
  // the next segment.
  void expect_aborted(std::vector<CompletedTxn> aborted);

  // True: the batch belongs to an aborted transaction.
  bool meet_data(const BatchFacts& batch);
  // True: nothing of its transaction was met, and the marker may go as a tombstone does.
  enum class Marker : std::uint8_t { present, emptied };
  bool meet_control(const BatchFacts& batch, Marker marker);

  // Aborted transactions whose marker was met and stays: they stay in the index.
  std::vector<CompletedTxn> take_kept();

 private:
  struct Aborted {
    CompletedTxn txn;
    bool has_data = false;
  };
  void begin_those_up_to(Offset offset);

  std::vector<CompletedTxn> expected_;  // the one that begins first is last
  absl::flat_hash_map<ProducerId, Aborted> aborted_;
  absl::flat_hash_set<ProducerId> committed_;
  std::vector<CompletedTxn> kept_;
};

}  // namespace highwater::log
