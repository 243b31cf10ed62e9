// What a group's offsets on the source mean for the target, and whether it still uses the source. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "mirror/clusters/groups.h"
#include "mirror/inventory/inventory.h"

namespace highwater::connect::mirroring {

struct CopiedRange {
  std::int64_t start = 0, end = 0;
};
using CopiedRanges = std::map<kafka::Partition, CopiedRange>;

// By topic; see docs/dev/formats/mirror.md.
using OffsetChecksums = std::map<std::string, std::int64_t>;
OffsetChecksums checksums_of(const GroupOffsets& offsets);
// Item::version of a group.
std::string checksums_text(const OffsetChecksums& checksums);

// Only those that have a range. Below a copy's start, a consumer would apply auto.offset.reset, and might skip to the
// end.
GroupOffsets clamp_offsets(const GroupOffsets& offsets, const CopiedRanges& ranges);

// For offsets that have waited: a group that was reset meanwhile must not return to them.
void lower_offsets(GroupOffsets& offsets, const GroupOffsets& later);

struct GroupEvidence {
  GroupOffsets source, target;
  OffsetChecksums given;    // of what the mirror has left on the target
  bool is_complete = true;  // the source has no offset that `source` lacks
};

// A group follows the source backwards, or loses offsets, only where it still has those that the mirror gave it.
// Partitions without a range stay as they are.
struct GroupPlan {
  GroupOffsets commits;
  kafka::Partitions removals;
  std::string conflict;
  OffsetChecksums given;  // afterwards
};
GroupPlan plan_group(const GroupEvidence& group, const CopiedRanges& ranges);

// A group with members on the source that read some of the partitions of `ranges`.
struct SourceReader {
  std::string members;                     // their client ids and hosts
  std::optional<kafka::Partition> behind;  // where it can still commit more
};
std::optional<SourceReader> find_source_reader(const std::vector<kafka::MemberFacts>& members,
                                               const GroupOffsets& offsets, const CopiedRanges& ranges);

// For a setting of a group or a subject; nothing is a default. The target's value is removed only if it was copied.
enum class SettingStep : std::uint8_t { none, keep, set, remove, conflict };
SettingStep plan_setting(const std::optional<std::string>& source, const std::optional<std::string>& target,
                         const Item* earlier);

}  // namespace highwater::connect::mirroring
