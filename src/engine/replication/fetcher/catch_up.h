// Decides whether a follower of a compacted log may keep its records when the leader's next batches lack offsets.
//
// The leader removes a tombstone or a transaction marker delete.retention.ms after it first compacted it. A follower
// that skips one keeps the deleted value, or an open transaction, for good. The gap does not show what it held, so time
// decides: all that follows the log end was written after the log's last record, and compacted after the follower was
// last caught up. Only half of delete.retention.ms counts as recent, because the times come from several clocks.
//
// A copy that began with an empty log and one leader has no records that this leader had already deleted, so it goes
// on. Pure; one per partition and leader. Apache Kafka has no such check.
#pragma once

#include <cstdint>
#include <optional>

#include "foundation/base/bytes.h"
#include "foundation/base/ids.h"
#include "foundation/base/time.h"

namespace highwater::engine {

// Whether the batches, fetched from `from`, lack a record at any offset.
bool has_compaction_gap(ByteView batches, Offset from);

class CatchUp {
 public:
  struct Response {
    Offset log_end = 0;
    bool has_records = false;  // the log has some at or above the leader's log start offset
    WallTime now;
    std::int64_t delete_retention_ms = 0;
  };
  // Call before the batches of a response are appended. The other methods refer to that response.
  void on_response(const Response& response);
  bool may_skip_gap() const;
  void on_last_timestamp(WallTime timestamp) { complete_at_ = timestamp; }
  // True once for a copy that has taken so long that it may have skipped a tombstone.
  bool take_overdue();

  // in_epoch: the last record is of the leader's epoch. Until then its high watermark may lie below what it compacted.
  enum class Reached : std::uint8_t { behind, high_watermark, high_watermark_in_epoch };
  void on_appended(Offset log_end, Reached reached);
  // The log was emptied, and begins at `start`.
  void on_restarted(Offset start);

 private:
  struct Copy {
    WallTime began;
    bool is_repeated = false;
    bool was_overdue = false;
  };
  bool is_recent(WallTime time) const;

  Response last_{.log_end = no_offset};
  std::optional<WallTime> complete_at_;  // nothing behind the log end was compacted before
  std::optional<Copy> copy_;             // from an empty log, until it has caught up
  Offset restarted_from_ = no_offset;    // the next restart needs a higher log end, so there is no loop
};

}  // namespace highwater::engine
