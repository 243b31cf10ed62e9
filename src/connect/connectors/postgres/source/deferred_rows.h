// A DEFERRABLE key is unique only when its transaction commits. In `UPDATE t SET id = id + 1`, a row takes a key before
// the row that has it leaves, whose delete would then remove it from a copy. So the events of rows that come to a key
// wait for the commit, and follow what the transaction does to those rows meanwhile. Needs whole old rows. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <unordered_map>
#include <vector>

#include "common/foundation/base/result.h"
#include "connect/api/record.h"

namespace highwater::connect::postgres_source {

// Of one table in one transaction.
class DeferredRows {
 public:
  // Takes those records of one change, from `first` on, that must wait. Beyond held_bytes_max(), it releases all rows,
  // and fails once for a later update or delete, whose records it leaves.
  Result<void> take(std::vector<Record>& records, std::size_t first);
  // When the key is unique: at the commit, and after ALTER TABLE.
  void release(std::vector<Record>& records);

 private:
  std::optional<Record> extract(const Record& change);
  void hold(Record record);

  std::vector<std::optional<Record>> held_;
  std::unordered_multimap<Value, std::size_t, serde::ValueHash> places_;  // by the new row
  std::size_t bytes_ = 0;
  bool has_overflowed_ = false;
  bool has_failed_ = false;
};

}  // namespace highwater::connect::postgres_source
