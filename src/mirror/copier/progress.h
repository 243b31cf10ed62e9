// What a mirror knows of one partition, and what follows from it. Times are wall-clock milliseconds; 0 is unknown.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/json/json.h"
#include "mirror/copier/batch_rewriter.h"

namespace highwater::mirror {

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
  bool is_stored() const { return kind <= Kind::tombstones; }
  // The cause of these may pass.
  bool is_checked_again() const { return kind >= Kind::recreated; }
  bool is_acceptable() const { return kind == Kind::overtaken || kind == Kind::tombstones; }
};

// The durable part. Any older checkpoint of the same target topic is valid too.
struct Checkpoint {
  static constexpr std::size_t lost_ranges_max = 16;  // the oldest ones are merged

  std::optional<CopyPoint> point;  // committed in the target; nothing before the start has been chosen
  Offset source_end = no_offset;   // the high watermark
  std::int64_t source_end_ms = 0;
  std::int64_t complete_ms = 0;  // the copy has all that the source had then
  std::int64_t safe_ms = 0;      // the copy was complete or empty then
  bool needs_audit = false;      // the source may have removed tombstones that were not copied
  Offset audit_from = 0;         // a user has accepted missed tombstones of the records below
  std::optional<Fault> fault;
  std::vector<std::pair<Offset, Offset>> lost;  // half-open ranges that a user has accepted

  bool operator==(const Checkpoint&) const = default;
  // An object of scalars, as Connect requires of an offset.
  Json to_json() const;
  static Checkpoint from_json(const Json& json);
  // Continues behind an acceptable fault.
  void accept_fault();
};

struct Progress : Checkpoint {
  enum class State : std::uint8_t { waiting, copying, paused, failed, ended };

  State state = State::waiting;
  std::string obstacle;  // why it waits
  Offset log_start = 0;  // of the copy
  std::int64_t last_timestamp = records::no_timestamp;

  // Nothing while the source's end is not known.
  std::optional<std::int64_t> lag(std::int64_t now_ms) const;
  std::optional<std::int64_t> lag_ms(std::int64_t now_ms) const;
};

// An entry of mirror.accept.loss.
std::string acceptance_of(std::string_view topic, std::int32_t partition, const Fault& fault);
// The cause and the ways to go on.
std::string describe_fault(std::string_view topic, std::int32_t partition, const Checkpoint& checkpoint);

}  // namespace highwater::mirror
