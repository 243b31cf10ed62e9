// The delivery state of one partition for one share group (KIP-932), on the partition's leader. The offsets from the
// start offset to the last delivered one are kept as ranges, so the cost depends on ranges, not on records.
//
//   available --acquire--> acquired --accept, reject, gap--> done
//       ^                     |
//       +--release, expiry----+   (done instead, at the delivery limit)
//
// With a dead-letter topic (KIP-1191), a record that is rejected or reaches the limit is `archiving` first. It holds
// the start offset back until its dead letter is written.
//
// Acquisitions are not stored. Every way out of `acquired` takes effect only when its write has finished; until then
// the range can be neither acquired nor acknowledged. Kafka: kafka.server.share.SharePartition.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "broker/machines/share/acknowledgements.h"
#include "broker/machines/share/dead_letters.h"
#include "broker/machines/share/settings.h"
#include "broker/machines/share_state/operations.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"
#include "common/protocol/api/error_code.h"

namespace highwater::share {

// Identifies the member that holds a lock. Chosen by the driver.
using Holder = std::uint64_t;

// Numbers as on the wire (KIP-1206).
enum class AcquireMode : std::int8_t { batch_optimized = 0, record_limit = 1 };

struct AcquireLimits {
  AcquireMode mode = AcquireMode::batch_optimized;
  std::int64_t max_records = 0;  // batch_optimized exceeds it to the end of a batch
  std::int64_t batch_size = 0;   // records per acquired range, rounded up to batches of the log
};

struct LogBatch {
  Offset first = 0;
  Offset last = 0;
  bool aborted = false;  // must not be delivered
};

struct Acquired {
  Offset first = 0;
  Offset last = 0;
  std::int16_t delivery_count = 0;

  bool operator==(const Acquired&) const = default;
};

struct AckResult {
  api::ErrorCode error = api::ErrorCode::none;
  std::string_view message = {};  // static text
  bool needs_write = false;       // confirm it only after the next write
};

struct DeadLetterUse {
  bool has_topic = false;
};

class SharePartition {
 public:
  // `stored` is what the share coordinator returned.
  SharePartition(Offset start, std::span<const share_state::Batch> stored, const GroupSettings& settings);

  void configure(const GroupSettings& settings) { settings_ = settings; }
  // Applies to records that are given up from now on.
  void set_dead_letters(DeadLetterUse use) { has_dead_letter_topic_ = use.has_topic; }

  // The offset to read from. Nothing while the in-flight limit is reached and no record awaits redelivery.
  std::optional<Offset> next_offset() const;
  // The offset up to which a read must reach to deliver `max_records`.
  Offset last_wanted(std::int64_t max_records) const;
  // `batches` are what the log holds from `read_from` on. Offsets between the two were removed by compaction.
  std::vector<Acquired> acquire(Holder holder, const AcquireLimits& limits, Offset read_from,
                                std::span<const LogBatch> batches, Instant now);

  // `batches` must be well-formed. Applies all of them or none.
  AckResult acknowledge(Holder holder, std::span<const AckBatch> batches, Instant now);
  void release_all(Holder holder);
  // Releases the records whose lock has expired, and returns their number.
  std::int64_t expire(Instant now);
  // No lock expires earlier.
  Instant next_expiry() const { return next_expiry_; }
  // Forgets the records below the log start offset, except those that may still need a dead letter.
  void move_start(Offset log_start);

  // One write at a time carries all changes since the last one. The caller sets its epochs.
  bool has_changes() const { return !changes_.empty(); }
  share_state::Write begin_write();
  void write_succeeded();
  // The records return to their holders; those whose lock has expired are released all the same.
  void write_failed(Instant now);

  bool has_due_dead_letters() const { return dead_letters_due_ > 0; }
  // The first `most` records that are stored as archiving and have no dead letter yet.
  std::vector<DeadLetters> due_dead_letters(std::int64_t most) const;
  // Their dead letters are durable, or no longer wanted.
  void archive(std::span<const DeadLetters> written);
  // The number of records that are stored as archiving, and the first of them or no_offset.
  std::int64_t records_archiving() const { return archiving_; }
  Offset first_archiving() const;
  // Whether `stored` continues this state. `archiving` was first_archiving() before it was read.
  bool is_stored_as(const share_state::Outcome& stored, Offset archiving) const;

  Offset start() const { return start_; }
  std::int64_t records_in_flight() const { return end_ - start_; }
  std::size_t range_count() const { return ranges_.size(); }

 private:
  enum class State : std::uint8_t { available, acquired, writing, archiving, done };
  struct Range {
    Offset last = 0;
    State state = State::available;
    std::int16_t delivery_count = 0;
    // The range in which these records were first delivered; redelivery keeps to it. Empty if there was none.
    Offset unit_first = 0;
    Offset unit_last = -1;
    Holder holder = 0;
    Instant lock_expiry = {};  // with has_dead_letter: when a failed write is repeated
    DeadLetterCause cause = DeadLetterCause::rejected;
    bool has_dead_letter = false;

    std::int64_t unit_size() const { return unit_last - unit_first + 1; }
  };
  using Ranges = std::map<Offset, Range>;  // by first offset; covers [start_, end_) without gaps
  struct Acquisition;

  // ranges.cc
  Ranges::const_iterator range_at(Offset offset) const;
  // Returns the range that begins at `offset`, splitting one if necessary.
  Ranges::iterator split_at(Offset offset);
  // Calls visit(first, range) for exactly the tracked part of [first, last].
  template <class Visit>
  void for_each_between(Offset first, Offset last, Visit visit) {
    const auto end = split_at(last + 1);
    for (auto at = split_at(first); at != end && first <= last; ++at) visit(at->first, at->second);
  }
  void extend(Offset last, State state);
  void merge_done(Offset first, Offset last);
  void advance_start();
  Offset first_available() const;

  // acquire.cc
  void skip(Offset first, Offset last);
  void acquire_new(Offset first, Offset limit, Acquisition& acquisition);
  void acquire_again(Offset first, Offset last, Acquisition& acquisition);
  void lock(Offset first, Offset last, Acquisition& acquisition);
  std::vector<Acquired> without_aborted(const Acquisition& acquisition);

  // archiving.cc
  void give_up(Offset first, Range& range, DeadLetterCause cause);
  void begin_archiving(Offset first, Range& range);

  // share_partition.cc
  AckResult check(Holder holder, const AckBatch& batch) const;
  void apply(Offset first, Offset last, AckType type, Instant now);
  void change(Offset first, Range& range, std::int8_t stored_state);
  bool is_at_limit(const Range& range) const { return range.delivery_count >= settings_.delivery_limit; }
  void release(Offset first, Range& range);
  void settle(Offset first, Range& range, std::int8_t stored_state);

  GroupSettings settings_;
  Offset start_;
  Offset end_;
  Ranges ranges_;
  mutable Offset available_from_;  // no record below it is available
  Instant next_expiry_ = Instant::never();
  bool has_dead_letter_topic_ = false;
  std::int64_t archiving_ = 0;         // records that are stored as archiving; none lies below start_
  std::int64_t dead_letters_due_ = 0;  // those of them without has_dead_letter
  std::vector<share_state::Batch> changes_;
  std::vector<share_state::Batch> being_written_;
};

}  // namespace highwater::share
