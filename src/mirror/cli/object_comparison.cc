#include "mirror/cli/object_comparison.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "common/foundation/base/whole_number.h"
#include "mirror/inventory/connector_plan.h"

namespace highwater::mirror_cli {
namespace {

using mirroring::GroupOffsets;
using tools::comparison::Part;
using tools::comparison::Verdict;

void add_lag(Part& part, std::int64_t lag) { part.lag = part.lag.value_or(0) + std::max<std::int64_t>(0, lag); }

GroupOffsets offsets_in(const GroupOffsets& offsets, const std::string& topic) {
  return {offsets.lower_bound({topic, 0}), offsets.upper_bound({topic, INT32_MAX})};
}

// Empty if there is no difference.
std::string compare_group_topic(const ComparedGroup& group, const std::string& topic,
                                const mirroring::CopiedRanges& ranges, Ending ending, Part& part) {
  const GroupOffsets source = offsets_in(group.source, topic), target = offsets_in(group.target, topic);
  const GroupOffsets wanted = mirroring::clamp_offsets(source, ranges);
  const Json checksums = Json::parse(group.item != nullptr ? group.item->version : "").value_or(Json());
  const std::optional<std::int64_t> given = checksums[topic].as_int();
  const bool is_current =
      given == mirroring::checksums_of(wanted)[topic] || given == mirroring::checksums_of(source)[topic];
  bool is_within_copy = true;
  for (const auto& [partition, entry] : wanted) {
    const std::int64_t start = ranges.at(partition).start, original = source.at(partition).offset;
    const bool is_missing = !target.contains(partition);
    const std::int64_t own = is_missing ? start : std::max(start, target.at(partition).offset);
    const std::int64_t done = group.done.contains(partition) ? group.done.at(partition) : 0;
    const bool is_behind = is_missing || own < entry.offset;
    const bool may_lag =
        ending == Ending::none ? !is_current : ending == Ending::failed_over && !is_missing && !is_current;
    if (is_behind ? !may_lag : ending == Ending::none && own > std::max({entry.offset, original, done}))
      return fmt::format("{} is at offset {} of {}-{} on the source, and {} on the target", group.name, original, topic,
                         partition.index, is_missing ? "has none" : fmt::format("at {}", target.at(partition).offset));
    if (is_behind) add_lag(part, original - own);
    is_within_copy &= original >= start;
  }
  if (ending == Ending::promoted && given && !is_current && is_within_copy)
    return fmt::format("{} has committed offsets of {} on the source since the promotion", group.name, topic);
  if (ending != Ending::none || !group.done.empty()) return "";
  for (const auto& [partition, own] : target)
    if (!source.contains(partition) && ranges.contains(partition))
      return fmt::format("{} has no offset of {}-{} on the source, and is at {} on the target", group.name, topic,
                         partition.index, own.offset);
  return "";
}

}  // namespace

void compare_group(const ComparedGroup& group, const mirroring::CopiedRanges& ranges,
                   const std::map<std::string, Ending>& endings, Part& part) {
  std::set<std::string> topics;
  for (const auto& entry : group.source) topics.insert(entry.first.topic);
  std::erase_if(topics, [&](const std::string& topic) { return !endings.contains(topic); });
  if (topics.empty() && group.item == nullptr) return;
  for (const auto& entry : group.target)
    if (endings.contains(entry.first.topic)) topics.insert(entry.first.topic);
  if (!topics.empty()) ++part.checked;
  add_lag(part, 0);
  for (const std::string& topic : topics) {
    if (endings.at(topic) == Ending::reversed) continue;
    if (std::string finding = compare_group_topic(group, topic, ranges, endings.at(topic), part); !finding.empty())
      part.add(Verdict::different, std::move(finding));
  }
}

void compare_connector(const std::string& name, const mirroring::ConnectorOffsets& source,
                       const mirroring::ConnectorOffsets& target, const mirroring::Item* item, Ending ending,
                       Part& part) {
  ++part.checked;
  add_lag(part, 0);
  const bool is_current = item != nullptr && item->version == mirroring::offsets_checksum(source);
  if ((source == target && (ending != Ending::promoted || item == nullptr)) || ending == Ending::reversed) return;
  if (ending == Ending::none ? is_current : target.empty())
    return part.add(Verdict::different,
                    fmt::format("{} has {} offsets on the target", name, target.empty() ? "no" : "different"));
  if (is_current) return;
  if (ending != Ending::promoted) return add_lag(part, 1);
  part.add(Verdict::different, fmt::format("{} has committed new offsets on the source since the promotion", name));
}

bool compare_version(const mirroring::VersionKey& key, const mirroring::SchemaVersion* source,
                     const mirroring::SchemaVersion* target, const mirroring::Item* item, Ending ending, Part& part) {
  const auto differs = [&](const std::string& how) {
    part.add(Verdict::different, fmt::format("{} version {} {}", key.first, key.second, how));
    return false;
  };
  if (source == nullptr) return ending == Ending::none && !target->is_deleted && differs("is only on the target");
  ++part.checked;
  add_lag(part, 0);
  const bool is_new = item == nullptr || key.second > whole_number<std::int64_t>(item->version).value_or(0);
  if (target == nullptr) {
    if (!is_new || (ending != Ending::none && ending != Ending::reversed)) return differs("is only on the source");
    add_lag(part, 1);
    return false;
  }
  if (source->id != target->id)
    return differs(fmt::format("is schema {} on the source, and schema {} on the target", source->id, target->id));
  if (source->is_deleted != target->is_deleted && !(is_new && ending == Ending::none))
    return differs(source->is_deleted ? "is deleted only on the source" : "is deleted only on the target");
  return source->hash != target->hash;
}

void compare_value(const std::string& name, const std::optional<std::string>& source,
                   const std::optional<std::string>& target, Part& part) {
  ++part.checked;
  if (source == target) return;
  part.add(Verdict::different, fmt::format("{} is {} on the source, and {} on the target", name,
                                           source.value_or("not set"), target.value_or("not set")));
}

}  // namespace highwater::mirror_cli
