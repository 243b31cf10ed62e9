// Decides when a fetch reads, waits and responds. Its partitions are grouped into sources, one for each core. The
// driver reads the sources that it is told to, and reports what changes on the others. Kafka: DelayedFetch.
//
// A fetch responds when
//   A. its sources have min_bytes (Kafka's case G);
//   B. a partition has an error, a diverging epoch or a preferred replica (A to E, and H). A new leader epoch or a
//      removed log is a change that needs a read, and that read finds the error;
//   C. its deadline has passed, or the driver has ended the wait;
//   D. its follower must learn a new high watermark or log start: at once, or, if that may be deferred, at
//      `update_deadline`.
// Two cases delay A, C and D:
//   E. while all its partitions are being loaded from remote storage, it waits until `remote_deadline`;
//   F. while its first batch lacks memory, it reads again. The driver makes that read wait for the memory.
// Kafka also responds when the offset is in an older segment (F). Here a read that a segment's end has stopped counts
// as full, and a roll needs a read.
//
// A waiting fetch holds no records. So a source that had some is read again before the response.
#pragma once

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "broker/machines/replica/follower_update.h"
#include "common/foundation/base/invariants.h"
#include "common/foundation/base/time.h"

namespace highwater::replica {

// How long a follower's fetch waits for records before a new high watermark alone completes it
// (docs/dev/decisions/0008).
inline constexpr Duration watermark_delay = Duration::from_ms(50);

class FetchWait {
 public:
  struct Terms {
    std::size_t min_bytes = 1;
    Instant deadline = {};
    Instant remote_deadline = {};
    Instant update_deadline = {};
  };
  // What a read of one source has found.
  struct Found {
    std::size_t bytes = 0;  // that count towards min_bytes; not 0 if it has records
    std::size_t partitions = 0;
    std::size_t loading_partitions = 0;  // case E
    Update update = Update::none;
    bool must_respond = false;  // case B
    bool lacks_memory = false;  // case F
    bool is_idle = false;       // every change will be reported, also of offsets, so a last read would add nothing
  };
  // Of one source, since its last read or report.
  struct Change {
    std::uint64_t bytes = 0;
    Update update = Update::none;
    bool needs_read = false;  // only a read can tell what it means

    bool is_empty() const { return bytes == 0 && update == Update::none && !needs_read; }
    void operator+=(const Change& other) {
      *this = {bytes + other.bytes, std::max(update, other.update), needs_read || other.needs_read};
    }
  };
  enum class Action : std::uint8_t { read, wait, respond };
  struct Step {
    Action action;
    Instant until = {};  // of a wait
  };

  explicit FetchWait(const Terms& terms) : terms_(terms) {}

  // Sources are numbered from 0. Only before the first step or during a wait; the next step reads the new source.
  std::size_t add_source();
  // Once for each source that is_reading().
  void on_read(std::size_t source, const Found& found);
  // Not for a source that is being read: that read sees the change, or the watch that follows it.
  void on_change(std::size_t source, const Change& change);
  void end_wait() { is_ended_ = true; }

  // Call after each of these events and at Step::until, but not while a source is being read, or after `respond`.
  Step next(Instant now);
  bool is_reading(std::size_t source) const { return sources_[source].is_reading; }
  bool is_reading() const { return reading_ != 0; }

  struct Before {
    Action last;
    Update update;
  };
  Before before_event() const { return {last_, update_}; }
  Violation find_violation(const Before& before) const;

 private:
  struct Source {
    Found found = {};
    Change change = {};  // the sum since `found`; empty while it is being read
    bool was_read = false;
    bool is_reading = false;
    bool holds_records = false;  // only if it was part of the last step, which was a read
  };

  Instant response_time() const;
  bool is_worth_reading() const;
  bool lacks_memory() const;
  Step begin_reads(Instant now);

  Terms terms_;
  // At the response, each was read, none lacks memory, and each that has found bytes holds its records.
  absl::InlinedVector<Source, 1> sources_;
  std::size_t reading_ = 0;     // the sources with is_reading; 0 unless `last_` is a read
  Action last_ = Action::wait;  // `respond` is final
  // Never falls: another core counts an update as sent when it is read, and does not report it again.
  Update update_ = Update::none;
  bool is_ended_ = false;
};

}  // namespace highwater::replica
