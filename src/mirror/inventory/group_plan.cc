#include "mirror/inventory/group_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "common/foundation/crypto/crc32c.h"

namespace highwater::connect::mirroring {
namespace {

constexpr std::size_t members_named = 3;

}  // namespace

OffsetChecksums checksums_of(const GroupOffsets& offsets) {
  OffsetChecksums checksums;
  for (const auto& [partition, entry] : offsets) {
    std::int64_t& checksum = checksums[partition.topic];
    checksum = crypto::crc32c(as_bytes(fmt::format("{}:{},", partition.index, entry.offset)),
                              static_cast<std::uint32_t>(checksum));
  }
  return checksums;
}

std::string checksums_text(const OffsetChecksums& checksums) {
  Json json = Json::object();
  for (const auto& [topic, checksum] : checksums) json.add(topic, checksum);
  return json.dump();
}

GroupOffsets clamp_offsets(const GroupOffsets& offsets, const CopiedRanges& ranges) {
  GroupOffsets clamped;
  for (const auto& [partition, entry] : offsets)
    if (const auto range = ranges.find(partition); range != ranges.end())
      clamped[partition] = {std::min(std::max(entry.offset, range->second.start), range->second.end), entry.metadata};
  return clamped;
}

void lower_offsets(GroupOffsets& offsets, const GroupOffsets& later) {
  for (auto& [partition, entry] : offsets)
    if (const auto found = later.find(partition); found != later.end() && found->second.offset < entry.offset)
      entry = found->second;
}

GroupPlan plan_group(const GroupEvidence& group, const CopiedRanges& ranges) {
  GroupPlan plan{.given = group.given};
  const OffsetChecksums found = checksums_of(group.target);
  const auto is_as_given = [&](const std::string& topic) {
    return group.given.contains(topic) && group.given.at(topic) == found.at(topic);
  };
  GroupOffsets after = group.target;
  TopicNames planned, foreign;
  for (const auto& [partition, wanted] : clamp_offsets(group.source, ranges)) {
    planned.insert(partition.topic);
    const auto own = group.target.find(partition);
    const std::int64_t original = group.source.at(partition).offset;
    const bool is_further = own != group.target.end() && own->second.offset > std::max(wanted.offset, original);
    if (is_further && !is_as_given(partition.topic)) {
      plan.conflict = fmt::format("It is at offset {} of {}-{} on the target, beyond its offset {} on the source",
                                  own->second.offset, partition.topic, partition.index, original);
      foreign.insert(partition.topic);
    } else if (is_further || own == group.target.end() ||
               (own->second.offset <= wanted.offset && own->second != wanted)) {
      plan.commits[partition] = after[partition] = wanted;
    }
  }
  for (const auto& [partition, own] : group.target) {
    if (!group.is_complete || !ranges.contains(partition) || group.source.contains(partition)) continue;
    planned.insert(partition.topic);
    if (is_as_given(partition.topic)) {
      plan.removals.insert(partition);
      after.erase(partition);
    } else if (!group.source.empty()) {
      plan.conflict =
          fmt::format("It is at offset {} of {}-{} on the target, and has no offset for that partition on the source",
                      own.offset, partition.topic, partition.index);
    }
    if (after.contains(partition)) foreign.insert(partition.topic);
  }
  const OffsetChecksums left = checksums_of(after);
  std::erase_if(plan.given,
                [&](const auto& entry) { return !left.contains(entry.first) || foreign.contains(entry.first); });
  for (const std::string& topic : planned)
    if (left.contains(topic) && !foreign.contains(topic)) plan.given[topic] = left.at(topic);
  return plan;
}

std::optional<SourceReader> find_source_reader(const std::vector<kafka::MemberFacts>& members,
                                               const GroupOffsets& offsets, const CopiedRanges& ranges) {
  kafka::Partitions read;
  std::set<std::string> names;
  for (const kafka::MemberFacts& member : members) {
    read.insert(member.partitions.begin(), member.partitions.end());
    const std::string_view host = std::string_view(member.host).substr(member.host.starts_with('/') ? 1 : 0);
    names.insert(fmt::format("{} at {}", member.client_id.empty() ? "a client" : member.client_id, host));
  }
  // During a rebalance, no member has partitions.
  if (read.empty() && !members.empty())
    for (const auto& entry : offsets) read.insert(entry.first);
  std::erase_if(read, [&](const kafka::Partition& partition) { return !ranges.contains(partition); });
  if (read.empty()) return std::nullopt;
  const std::size_t more = names.size() - std::min(names.size(), members_named);
  while (names.size() > members_named) names.erase(std::prev(names.end()));
  SourceReader reader{fmt::format("{}{}", fmt::join(names, ", "), more > 0 ? fmt::format(" and {} more", more) : ""),
                      {}};
  for (const kafka::Partition& partition : read)
    if (const auto own = offsets.find(partition);
        !reader.behind && own != offsets.end() && own->second.offset < ranges.at(partition).end)
      reader.behind = partition;
  return reader;
}

SettingStep plan_setting(const std::optional<std::string>& source, const std::optional<std::string>& target,
                         const Item* earlier) {
  if (source == target) return source ? SettingStep::keep : SettingStep::none;
  if (source) return SettingStep::set;
  return earlier != nullptr && earlier->version == target ? SettingStep::remove : SettingStep::conflict;
}

}  // namespace highwater::connect::mirroring
