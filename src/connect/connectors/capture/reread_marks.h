// The headers by which sinks recognize the records of a repair, and the bounds of a read that replaces a table's rows.
// See docs/dev/formats/connectors.md. Pure.
//
// A replacement begins with a truncate event, so a consumer that knows only Debezium's events ends with the right rows.
// Its end needs a record that is harmless to such a consumer: the table's latest event, if need be a second time.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "connect/connectors/capture/signals.h"

namespace highwater::connect::capture {

// For the records of a chunk of this request.
void mark_repair(const SnapshotRequest& request, std::span<Record> records);

// Marks the truncate event that begins a replacement, and returns its id. `now_us` differs for those of one table.
std::string mark_begin(Record& truncate, std::int64_t now_us);
void mark_end(Record& event, std::string_view id);

// Of the queue's first request. The order of calls is begin(), observe() with each batch, end().
class RereadMarks {
 public:
  // The queue and the options outlive it.
  RereadMarks(SnapshotQueue& queue, const Options& options) : queue_(queue), options_(options) {}

  // Whether begin() must precede the rows. Call it only once the table has proved readable, and send only rows that
  // are read after all earlier events of the table have become visible.
  bool is_due() const { return queue_.has_work() && queue_.requests.front().replaces && queue_.replacement.empty(); }
  // `truncate` is the table's truncate event, and is sent next. Resets the queue's progress.
  void begin(Record& truncate, std::int64_t now_us);
  // With every batch that is sent, after its last record was added. Does nothing outside a replacement.
  void observe(std::span<const Record> records);
  // After the last chunk was added to the batch, before observe(). True if the request is finished, as it always is
  // outside a replacement. False if no event of the table is at hand, as after a restart. Then, if this chunk was also
  // the first, the table is empty: append its truncate event and call this again. Otherwise reset the queue's progress.
  bool end(std::vector<Record>& records);

 private:
  bool is_open() const { return !queue_.requests.empty() && !queue_.replacement.empty(); }
  std::optional<std::size_t> find_last_event(std::span<const Record> records) const;

  SnapshotQueue& queue_;
  const Options& options_;
  std::optional<Record> last_event_;
  std::string observed_;  // the replacement that last_event_ belongs to
};

}  // namespace highwater::connect::capture
