// When a follower that has unsynced records sends its next fetch to one leader, and how long that fetch may wait there
// (docs/dev/decisions/0026). Pure.
//
// A fetch reports how far the logs are committed, and a parked one cannot be recalled. So the follower waits for a sync
// that it expects soon, and lets a fetch park only briefly while one is overdue.
#pragma once

#include <cstddef>
#include <map>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"
#include "common/foundation/base/vector_queue.h"

namespace highwater::replica {

class FetchPacer {
 public:
  // Of unsynced bytes. From the first on, only partitions without any get records; from the second on, none does. One
  // response may exceed them.
  static constexpr std::size_t shared_bytes_max = std::size_t{16} << 20;
  static constexpr std::size_t bytes_max = std::size_t{32} << 20;

  struct Write {
    Offset end = 0;
    std::size_t bytes = 0;
    Instant at;
  };
  // The unsynced writes of one partition. The caller keeps them, and calls forget() before it drops them.
  using Writes = VectorQueue<Write>;

  void on_request();
  void on_response(Instant now) { answered_at_ = now; }
  // A size limit has probably cut the response short.
  void on_more_available() { has_more_ = true; }
  // Records of the last response.
  void on_write(Writes& writes, Offset end, std::size_t bytes) { push(writes, {end, bytes, answered_at_}); }
  // Records that the log had before, as those of a former leader.
  void on_found_unsynced(Writes& writes, Offset end, Instant now) { push(writes, {end, 0, now}); }
  void on_committed(Writes& writes, Offset committed_end, Instant now);
  void forget(Writes& writes);

  bool has_unsynced() const { return !oldest_.empty(); }
  bool is_full() const { return bytes_ >= bytes_max; }
  bool may_read(const Writes& writes) const { return writes.empty() || bytes_ < shared_bytes_max; }
  // Ask again after each on_committed() and forget().
  Instant next_fetch(Instant now) const;
  Duration wait_max(Instant now, Duration configured) const;

 private:
  void push(Writes& writes, Write write);
  void pop(Writes& writes);
  // From then on, every partition with unsynced records is overdue.
  Instant overdue_at() const;

  std::map<Instant, std::size_t> oldest_;  // how many partitions have their oldest unsynced write at each time
  std::size_t bytes_ = 0;
  Instant answered_at_;
  Instant latest_write_at_;
  std::size_t latest_writes_ = 0;  // unsynced ones of that time
  Duration quick_sync_;            // falls to a shorter sync at once, and rises slowly
  bool has_more_ = false;
  bool has_report_ = false;
};

}  // namespace highwater::replica
