// Updates that lack a TOAST value and found no row to take it from. That is normal when records are delivered again
// after the row was deleted: the delete then follows once more. So such an update waits for a change that replaces its
// row, and is a bad record only if none comes. Offsets are not committed beyond it meanwhile. No clock, no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "services/connectors/jdbc_sink/statement.h"

namespace highwater::connect::jdbc_sink {

class MissingRows {
 public:
  static constexpr std::size_t max_bytes = std::size_t{64} << 20;  // beyond it, the oldest are due at once

  // These take the changes in the order in which they were committed.
  void on_unmatched(const Change& change, std::int64_t deadline_ms);
  void on_applied(const Change& change);

  bool empty() const { return waiting_.empty(); }
  // Neither may be called while empty(). The record has only its origin.
  std::int64_t oldest_deadline_ms() const { return bytes_ > max_bytes ? 0 : waiting_.front().deadline_ms; }
  const Record& oldest() const { return waiting_.front().record; }
  void drop_oldest() { erase(waiting_.begin()); }

  void hold_back(kafka::Offsets& offsets) const;
  // Forgets those of the partition, and returns their records.
  std::vector<Record> take(const kafka::Partition& partition);

 private:
  using RowId = std::pair<std::string, std::vector<Value>>;  // table and key

  struct Waiting {
    RowId row;
    Record record;
    std::int64_t deadline_ms = 0;
    std::size_t bytes = 0;
  };
  using Place = std::list<Waiting>::iterator;

  static RowId row_of(const Change& change);
  void erase(Place place);

  std::list<Waiting> waiting_;          // oldest first
  std::multimap<RowId, Place> by_row_;  // one entry for each of waiting_
  std::size_t bytes_ = 0;               // their sum
};

}  // namespace highwater::connect::jdbc_sink
