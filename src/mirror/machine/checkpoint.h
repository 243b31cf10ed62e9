// What a mirror of either kind remembers of one partition. Times are wall-clock milliseconds; 0 is unknown.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "client/internal/batch_rewriter.h"
#include "common/foundation/json/json.h"

namespace highwater::mirror {

// In the source's offsets, also for MirrorMaker: `end` follows the last record that was copied.
using client::admin::CopyPoint;
using client::admin::offset_max;

struct Fault {
  enum class Kind : std::uint8_t {
    truncated,       // the source differs from the copy at `offset`
    overtaken,       // the source begins at `offset`, above the position
    tombstones,      // the source has deleted the key of the record at `offset`, and the copy lacks the tombstone
    corrupt,         // the source's batch at `offset`
    recreated,       // the source topic has another id
    deleted,         // the source lacks the topic or the partition
    target_changed,  // the target topic is gone, or no longer belongs to this mirror
  };
  Kind kind = Kind::truncated;
  Offset offset = no_offset;

  bool operator==(const Fault&) const = default;
  std::string_view name() const;
  // The evidence for these may disappear, so they outlast a restart.
  bool is_stored() const { return kind <= Kind::tombstones || kind == Kind::recreated; }
  // The cause of these may pass.
  bool is_checked_again() const { return kind >= Kind::recreated; }
  // A copy with the same offsets can go on after these.
  bool is_acceptable() const { return kind == Kind::overtaken || kind == Kind::tombstones; }
};

using OffsetRange = std::pair<Offset, Offset>;  // half-open

// Any older checkpoint of the same target topic is valid too.
struct Checkpoint {
  static constexpr std::size_t lost_ranges_max = 16;  // the oldest ones are merged

  std::optional<CopyPoint> point;  // committed in the target; nothing before the start has been chosen
  Offset source_end = no_offset;   // the high watermark
  std::int64_t source_end_ms = 0;
  std::int64_t complete_ms = 0;  // the copy has all that the source had then
  std::int64_t safe_ms = 0;      // the copy was complete or empty then
  bool needs_audit = false;      // the source may have removed tombstones that were not copied
  Offset audit_from = 0;         // a user has accepted missed tombstones of the copy's records below
  std::optional<Fault> fault;
  std::vector<OffsetRange> lost;         // that a user has accepted
  Offset purged_below = 0;               // the end of the last range that its application purged before it was copied
  std::optional<OffsetRange> set_aside;  // the target's own records, which were cut off before the copy began

  bool operator==(const Checkpoint&) const = default;
  // Whether the position has left the start of the source's topic.
  bool has_begun() const { return point && point->position > 0; }
  // An object of scalars, as Connect requires of an offset.
  Json to_json() const;
  static Checkpoint from_json(const Json& json);
};

}  // namespace highwater::mirror
