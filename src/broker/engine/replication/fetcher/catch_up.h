// Decides whether a follower may append batches that lack offsets, because the leader has compacted them.
//
// The leader removes a tombstone or a transaction marker delete.retention.ms after the records that it ends. A follower
// that has those records and skips it keeps a deleted key, or an open transaction, for good. A gap does not show what
// it held, so the follower passes one only on this evidence:
//
// - Its log is empty.
// - It was in the ISR (in_sync_points.h), caught up or empty within half of delete.retention.ms, and the metadata log
//   shows that this setting and cleanup.policy have not changed since. Timestamps do not count: producers choose them.
// - It saw the same gap before it began the present copy. What the gap had ended was gone by then.
//
// Otherwise the log is copied again. If a copy was too slow, the rest of the leader's log is first surveyed: fetched
// without appending, to learn its gaps. The next copy then succeeds however long it takes, unless the leader compacts
// again. Pure; one per partition and leader. Apache Kafka has no such check.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "broker/engine/replication/fetcher/offset_gaps.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::engine {

// At `time`, no tombstone or marker behind the log end had taken effect on the log's records.
struct Completeness {
  static constexpr std::int64_t not_compacted = INT64_MAX;

  WallTime time;
  Offset metadata_offset = no_offset;  // that was applied then
  std::int64_t retention_ms = 0;       // delete.retention.ms then, or not_compacted

  // Whether the leader still has all of them, unless the metadata has changed the settings.
  bool is_recent(WallTime now, std::int64_t present_retention_ms) const;
};

// Tells whether a node's metadata is current. One that was cut off may reach a leader before it reaches the controller.
class MetadataAge {
 public:
  static constexpr std::int64_t current_ms = 1'000;
  static constexpr std::int64_t wait_ms_max = 30'000;

  enum class Verdict : std::uint8_t { current, wait, outdated };
  // `image` is the timestamp of the last applied record. If the controller's clock is behind, callers only wait more.
  Verdict check(WallTime now, WallTime image);

 private:
  WallTime asked_;                     // the last check
  std::optional<WallTime> awaited_;    // the image must reach this time
  std::optional<WallTime> confirmed_;  // when it had reached the one before
};

class CatchUp {
 public:
  // With a shorter delete.retention.ms, a copy begins with a survey.
  static constexpr std::int64_t short_retention_ms = 600'000;

  // When the log that ends there was last caught up with this leader, or empty.
  std::optional<Completeness> completeness(Offset log_end) const;
  // Where to fetch instead of `log_end`. Always below a high watermark of this leader, so the fetch commits nothing and
  // does not add the follower to the ISR.
  std::optional<Offset> survey_offset(Offset log_end) const;
  // The leader has a new epoch, or no longer has that offset.
  void stop_survey() { survey_.reset(); }

  struct Response {
    FetchedRange range;  // valid batches only, if they have a gap
    Offset log_end = 0;
    bool has_records = false;  // the log has some at or above the leader's log start offset
    Offset high_watermark = 0;
    Completeness asked;  // as of the request: the response may have waited while this process was stopped
    bool is_recently_complete = false;  // needed only for a gap
  };
  enum class Action : std::uint8_t {
    append,      // the first `bytes`
    fetch,       // again, at survey_offset() or the log end
    too_slow,    // the same; the copy will have to be repeated
    wait,        // the response is too short to tell
    copy_again,  // empty the log
  };
  struct Decision {
    Action action = Action::append;
    std::size_t bytes = 0;
  };
  Decision on_response(const Response& response);
  // Until the last record is of the leader's epoch, its high watermark may lie below what it compacted.
  enum class LastRecord : std::uint8_t { of_earlier_epoch, of_leaders_epoch };
  void on_appended(Offset log_end, LastRecord last);
  // All records of the log have come from this leader.
  bool is_copying() const { return copy_.has_value(); }
  // The number of this copy's attempts that were too slow.
  std::uint32_t failed_attempts() const { return copy_.has_value() ? copy_->failed_attempts : 0; }
  // The log was emptied, and begins at `start`. Returns the pause before the next fetch.
  Duration on_restarted(Offset start);

 private:
  // From an empty log until it has caught up.
  struct Copy {
    OffsetGaps known = {};  // seen before its first fetch
    OffsetGaps seen = {};   // in this attempt
    Offset furthest = 0;    // the highest log end of the earlier attempts
    std::uint32_t failed_attempts = 0;
    std::uint32_t setbacks = 0;  // attempts in a row that did not pass it
    std::uint32_t waits = 0;     // in a row
    bool was_surveyed = false;
    bool is_given_up = false;  // and surveyed to the end
  };
  Decision judge_gap(const Response& response);
  Decision survey(const Response& response);

  // Of the last response.
  Offset log_end_ = no_offset;
  Offset high_watermark_ = 0;
  Completeness asked_;
  std::optional<Completeness> complete_;
  std::optional<Copy> copy_;
  std::optional<Offset> survey_;  // only during a copy; above log_end_ and below high_watermark_
};

}  // namespace highwater::engine
