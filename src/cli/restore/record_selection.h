// Decides which records of a partition's history are restored: those that a read_committed consumer could read at a
// given time. It sees every batch once, before anything is written. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "broker/machines/log/batch_facts.h"
#include "cli/restore/batch_records.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::tools::topic_restore {

// With KIP-890 each transaction has an epoch of its own, so this names it in all partitions.
using TransactionId = std::pair<ProducerId, std::int16_t>;

class RecordSelection {
 public:
  struct Transaction {
    TransactionId id;
    Offset first = 0;
    Offset last = 0;
    std::int64_t records = 0;
    bool spans_seam = false;
  };

  // The selection ends before the first record or marker whose timestamp is not below `until_ms`.
  explicit RecordSelection(std::int64_t until_ms = INT64_MAX) : until_ms_(until_ms) {}

  // The next sound batch. False if the selection has ended.
  bool add(const records::RawBatch& batch);
  // Once a marker may be missing, a later one says nothing about the transactions that are open.
  void interrupt(Interruption kind);
  // After the last batch. Returns the transactions that the time has cut short.
  std::set<TransactionId> finish();
  // After finish(), with its results for all partitions. Leaves those transactions out here too.
  void settle(const std::set<TransactionId>& cut_short);

  // The rest is valid after settle().
  // The bytes to restore for this batch: none, all, or a new batch of its first records, which `scratch` holds.
  ByteView select(const records::RawBatch& batch, std::vector<std::uint8_t>& scratch) const;
  Offset end() const { return end_; }  // INT64_MAX unless the time was reached
  Offset records_end() const { return records_end_; }
  std::int64_t records() const { return records_; }
  std::int64_t bytes() const { return bytes_; }  // with those of the transactions that are left out
  // Left out, although they may have been committed.
  const std::vector<Transaction>& undecided() const { return undecided_; }
  // The last offset of one that a gap has interrupted, so that its later records may be restored; or no_offset.
  Offset last_torn() const { return last_torn_; }

 private:
  void add_marker(const log::BatchFacts& marker);
  void note_missing_offsets();
  void give_up(const Transaction& transaction);
  void keep(Offset last, std::int64_t records);
  void leave_out(const Transaction& transaction);

  std::int64_t until_ms_;
  Offset end_ = INT64_MAX;
  Offset records_end_ = 0;
  Offset last_torn_ = no_offset;
  Offset next_ = 0;  // behind the last batch with records
  bool has_seam_ = false;
  std::int64_t records_ = 0;
  std::int64_t bytes_ = 0;
  std::map<ProducerId, Transaction> open_;
  std::map<ProducerId, Transaction> last_commits_;            // that have an epoch of their own; not counted yet
  std::map<std::pair<ProducerId, Offset>, Offset> left_out_;  // the first offset, by producer and last offset
  std::vector<Transaction> undecided_;
};

}  // namespace highwater::tools::topic_restore
