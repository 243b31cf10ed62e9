// One source partition of a MirrorMaker task. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "mirror/machine/partition_machine.h"
#include "mirror/mirror_maker/connectors/copies.h"
#include "mirror/mirror_maker/connectors/formats.h"
#include "mirror/mirror_maker/connectors/translation.h"

namespace highwater::connect::mirror_maker {

// After the target has refused a record, the partition goes on in small steps, each of which must be acknowledged.
// Otherwise the records behind the refused one would be written again with every attempt.
struct SlowStart {
  static constexpr std::size_t window_max = 4096;  // beyond it, the partition runs freely again

  std::int64_t from = 0;  // earlier records are not held back
  std::string reason;     // empty once a step has succeeded
  std::int64_t at_ms = 0;
  std::size_t window = 1;
  std::size_t sent = 0;  // in the step that is under way
};

struct Stream {
  kafka::Partition partition;
  std::string copy;
  mirror::PartitionMachine machine;  // follows the records that poll() has returned
  std::string topic_id, copy_id;     // of the position; empty if unknown
  std::optional<CopyPosition::LastRecord> last_record;
  ReadyTopic topic;   // when it was last assigned or stopped
  std::string fault;  // why it has stopped
  bool is_assigned = false;
  bool is_new = false;        // it has no stored offset, so auto.offset.reset applies
  bool is_verifying = false;  // it is read from last_record, which must be unchanged
  bool is_verified = false;   // that record was found
  bool is_changed = false;    // the position, since the last poll()
  bool is_held = false;       // by slow_start: it is paused, and the consumer's position is not its own
  std::optional<SlowStart> slow_start;
  std::int64_t unmarked = 0;  // records until the next one that gets a receipt
  SyncSchedule syncs;
  std::int64_t stored_safe_ms = 0;
  std::int64_t audit_at_ms = 0;
  std::string audit_error;
  std::vector<OffsetPair> purge_points;  // of a repartition topic: about one a second, oldest first
  std::int64_t purge_point_ms = 0;

  std::string name() const;
  std::optional<std::int64_t> next() const;
  CopyPosition position() const;
  // `unknown_safe_ms` stands in for the field that Apache's MirrorMaker does not store.
  void restore(const CopyPosition& position, std::int64_t unknown_safe_ms);
  void start_over();

  void add_purge_point(OffsetPair copied, std::int64_t time_ms);
  // The offset of the copy below which all records stem from source offsets below `limit`; 0 if none is known.
  std::int64_t copy_offset_of(std::int64_t limit) const;
};

}  // namespace highwater::connect::mirror_maker
