// Decides whether the copy of a partition may go on, for both kinds of mirror: after a truncation, a recreation, a
// deletion of records or a compaction on the source. Drivers tell it what they see, and do what it says. See
// docs/dev/decisions/0013-mirrors-that-keep-offsets.md.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "mirror/machine/checkpoint.h"
#include "mirror/machine/log_comparer.h"
#include "mirror/machine/source_topic.h"

namespace highwater::mirror {

struct SourceFacts {
  bool has_id = true;  // false before Kafka 2.8
  bool is_repartition = false;
  std::optional<Compaction> compaction;
  bool can_audit = true;  // the copy has the source's keys
};

// For a copy with the same offsets. A driver reads the ends, and then adds what check() asks for.
struct CheckEvidence {
  Offset source_start = 0, source_end = 0;
  Epoch leader_epoch = no_epoch;  // of the source
  Offset first_offset = 0;        // at which a new copy is to start
  Offset copy_start = 0, copy_end = 0;
  bool is_settled = false;  // the source has answered like this for some seconds

  std::optional<Offset> epoch_end;  // INT64_MAX if the source cannot tell
  std::optional<std::pair<ComparedRange, Comparison>> compared;
  std::optional<Offset> consumed;  // by the application that purges the topic; no_offset without one
};

struct CheckStep {
  enum class Kind : std::uint8_t { find_epoch_end, compare, find_consumed, wait, copy, stop };
  Kind kind = Kind::wait;
  Epoch epoch = no_epoch;
  ComparedRange range = {};
};

enum class Content : std::uint8_t { empty, records };

struct FetchedOffsets {
  bool has_records = false;
  bool lacks_records = false;  // compaction may have removed some
};

// Each event that returns a bool returns whether the copy may go on. If not, state().fault says why.
class PartitionMachine {
 public:
  PartitionMachine() = default;
  explicit PartitionMachine(Checkpoint stored) : state_(std::move(stored)), has_records_(state_.point.has_value()) {}

  const Checkpoint& state() const { return state_; }
  const SourceFacts& source() const { return source_; }
  void set_source(const SourceFacts& source) { source_ = source; }

  // -- Is it still the log that was copied?

  // Puts the next events to the evidence. Only `copy` and `stop` change the state; on_started() follows `copy`.
  CheckStep check(const CheckEvidence& evidence, std::int64_t now_ms);
  // The topic has another id, on the source or on the target. To go on, the driver calls start_over().
  [[nodiscard]] bool on_other_source();
  [[nodiscard]] bool on_other_copy(Offset copy_end);
  // The source has kept only what lies below that offset.
  [[nodiscard]] bool on_divergence(Offset offset);
  // Of the last records that were copied.
  [[nodiscard]] bool on_compared(const Comparison& comparison, std::int64_t now_ms);
  // If so, on_source_start() needs the offset that the topic's application has committed.
  bool may_be_purge(Offset source_start) const;
  [[nodiscard]] bool on_source_start(Offset start, Offset consumed);
  // Below which source offset the copy's records may be deleted. `needed` is where the application would resume on the
  // target.
  Offset purge_limit(Offset source_start, Offset consumed, std::optional<Offset> needed) const;

  // -- Progress

  void on_started(Offset copy_end, Content copy);
  // Before the position passes them.
  [[nodiscard]] bool on_fetched(FetchedOffsets fetched, std::int64_t now_ms);
  void on_copied(CopyPoint point);
  // The source's high watermark at that time, from a fetch or from a request of its own.
  void on_high_watermark(Offset end, std::int64_t now_ms);
  void on_source_end(Offset end, std::int64_t asked_ms);
  // Reaching that end will make the copy complete as of that time.
  void await_end(Offset end, std::int64_t asked_ms);
  bool has_records() const { return has_records_; }

  // -- Missed tombstones

  bool may_miss_tombstones(std::int64_t now_ms) const;
  // Only once the copy has caught up does each of its records have its successor.
  bool is_audit_due() const { return state_.needs_audit && state_.complete_ms > audit_after_ms_; }
  void begin_audit() { has_later_gap_ = false; }
  [[nodiscard]] bool on_audited(std::optional<Offset> stale_offset);

  // -- Faults

  // For those that only a driver can see.
  void stop(Fault fault) { state_.fault = fault; }
  // If its cause remains, the events will show it again.
  void forget_fault() { state_.fault.reset(); }
  // A user's decision. Missed tombstones are accepted for the copy's records below `copy_end`.
  void accept_fault(Offset copy_end, std::int64_t now_ms);
  // Retention goes on while a user decides, so the next on_source_start() adds to that loss instead of failing.
  void extend_accepted_loss() { extends_loss_ = true; }
  // The source is copied from its start, or from `position`, behind the records that the copy has.
  void start_over(std::optional<Offset> position = {});
  // The target has refused the record at `position`.
  void rewind(Offset position);

 private:
  struct AwaitedEnd {
    Offset end = 0;
    std::int64_t asked_ms = 0;
  };

  bool fail(Fault::Kind kind, Offset offset);
  CheckStep run_check(const CheckEvidence& evidence, std::int64_t now_ms);
  // Nothing if the source has the copy's last records.
  std::optional<CheckStep> check_copied(const CheckEvidence& evidence, std::int64_t now_ms);
  std::optional<CheckStep> check_last_records(const CheckEvidence& evidence, Offset from, std::int64_t now_ms);
  void request_audit(std::int64_t now_ms);
  void reach_awaited_ends();

  Checkpoint state_;
  SourceFacts source_;
  bool has_records_ = false;         // in the copy, or on their way to it
  std::vector<AwaitedEnd> awaited_;  // above the position, oldest first
  std::int64_t audit_after_ms_ = 0;  // the copy must have been complete since
  bool extends_loss_ = false;
  bool has_later_gap_ = false;  // since begin_audit()
};

}  // namespace highwater::mirror
