#include "mirror/connector/group_copier.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "client/internal/admin.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/io/linux/clock.h"

namespace highwater::connect::offset_mirror {
namespace {

using mirroring::GroupOffsets;
using mirroring::GroupOutcome;

constexpr std::size_t groups_per_step = 100;
constexpr Duration step_time = Duration::from_ms(500);

bool has_code(const kafka::Error& error, api::ErrorCode code) { return error.code == api::wire_code(code); }

kafka::Result<GroupOffsets> read_share_offsets(kafka::Admin& admin, const std::string& group) {
  const auto listed = admin.share_group_offsets(group);
  if (!listed && !has_code(listed.error(), api::ErrorCode::group_id_not_found)) return std::unexpected(listed.error());
  GroupOffsets offsets;
  if (!listed) return offsets;
  for (const auto& [partition, offset] : *listed)
    if (offset.start.value_or(-1) >= 0) offsets[partition].offset = *offset.start;
  return offsets;
}

GroupChecksums checksums_of(const GroupOffsets& offsets) {
  GroupChecksums checksums;
  for (const auto& [partition, entry] : offsets) {
    std::int64_t& checksum = checksums[partition.topic];
    checksum = crypto::crc32c(as_bytes(fmt::format("{}:{},", partition.index, entry.offset)),
                              static_cast<std::uint32_t>(checksum));
  }
  return checksums;
}

}  // namespace

TaskResult<> GroupCopier::list_groups() {
  const auto listed = clusters_->source.list_groups();
  if (!listed) return mirroring::cluster_error(mirroring::Side::source, listed.error());
  std::map<std::string, Group> known = std::exchange(groups_, {});
  for (const kafka::GroupName& name : *listed) {
    const bool is_share = name.protocol == "share";
    const bool has_offsets =
        is_share || name.protocol.empty() || name.protocol == "consumer" || name.protocol == "streams";
    if (!has_offsets || !filter_.matches(name.id)) continue;
    Group& group = groups_[name.id] = std::move(known[name.id]);
    group.is_share = is_share;
    due_.push_back(name.id);
  }
  std::erase_if(status_.skipped, [this](const auto& entry) { return !groups_.contains(entry.first); });
  std::erase_if(*checksums_, [this](const auto& entry) {
    if (groups_.contains(entry.first)) return false;
    if (!filter_.matches(entry.first)) return true;
    const auto probe = mirroring::read_group_offsets(clusters_->source, entry.first);
    if (probe || !mirroring::is_denied(probe.error())) return probe || !probe.error().is_transient();
    status_.skipped[entry.first] = "The mirror's user on the source no longer has the right DESCRIBE on it";
    return false;
  });
  // A broker leaves out the groups that the user may not describe, without an error.
  if (listed->empty()) {
    const auto probe = mirroring::read_group_offsets(clusters_->source, "highwater-mirror");
    if (!probe && mirroring::is_denied(probe.error()))
      status_.skipped["*"] = "The source lists no group. If it has any, its user needs the right DESCRIBE on them";
  }
  failure_.reset();
  left_out_.clear();
  return {};
}

TaskResult<bool> GroupCopier::step() {
  if (due_.empty()) HW_TRY(list_groups());
  std::vector<std::string> moved;
  for (const Instant deadline = io::read_monotonic() + step_time;
       !due_.empty() && moved.size() < groups_per_step && io::read_monotonic() < deadline; due_.pop_front()) {
    const std::string& name = due_.front();
    Group& group = groups_.at(name);
    auto offsets = read(name, group);
    if (!offsets) {
      skip(name, mirroring::Side::source, offsets.error());
      continue;
    }
    group.offsets = std::move(*offsets);
    if (group.offsets == group.committed) {
      status_.skipped.erase(name);
    } else {
      moved.push_back(name);
    }
  }
  const CopiedRanges ranges = moved.empty() ? CopiedRanges() : copies_.confirm();
  for (const std::string& name : moved) commit(name, groups_.at(name), ranges);
  if (!due_.empty()) return false;
  status_.copied = static_cast<std::size_t>(std::ranges::count_if(
      groups_, [this](const auto& entry) { return entry.second.is_copied && !status_.skipped.contains(entry.first); }));
  return true;
}

void GroupCopier::start_over() {
  due_.clear();
  for (auto& entry : groups_) entry.second.committed.clear();
}

void GroupCopier::catch_up(const CopiedRanges& ranges) {
  for (auto& [name, group] : groups_) {
    GroupOffsets behind;
    for (const auto& [partition, offset] : group.offsets) {
      const auto range = ranges.find(partition);
      const auto known = group.committed.find(partition);
      if (range != ranges.end() && (known == group.committed.end() || known->second.offset < offset.offset))
        behind[partition] = {std::min(offset.offset, range->second.end), offset.metadata};
    }
    if (!behind.empty()) apply(name, group, behind);
  }
}

void GroupCopier::limit_to(const CopiedRanges& ranges) {
  if (checksums_->empty()) return;
  kafka::Admin& target = clusters_->target;
  const auto listed = target.list_groups();
  if (!listed) return skip("*", mirroring::Side::target, listed.error());
  for (const kafka::GroupName& name : *listed) {
    const auto given = checksums_->find(name.id);
    if (given == checksums_->end() ||
        std::ranges::none_of(given->second, [&](const auto& topic) { return ranges.contains({topic.first, 0}); }))
      continue;
    const bool is_share = name.protocol == "share";
    const auto current =
        is_share ? read_share_offsets(target, name.id) : mirroring::read_group_offsets(target, name.id);
    // A failover must not wait for a coordinator once for each group.
    if (!current && current.error().is_transient()) return skip("*", mirroring::Side::target, current.error());
    GroupOffsets beyond;
    for (const auto& [partition, entry] : current.value_or(GroupOffsets()))
      if (const auto range = ranges.find(partition); range != ranges.end() && entry.offset > range->second.end)
        beyond[partition] = {range->second.end, entry.metadata};
    const auto outcome =
        is_share ? commit_share_offsets(name.id, beyond) : mirroring::commit_group_offsets(target, name.id, beyond);
    if (!current || !outcome) {
      skip(name.id, mirroring::Side::target, current ? outcome.error() : current.error());
    } else if (*outcome == GroupOutcome::has_members) {
      status_.skipped[name.id] = "It is beyond the end of a copy, and has members on the target";
    }
  }
}

kafka::Result<GroupOffsets> GroupCopier::read(const std::string& name, const Group& group) {
  auto offsets = group.is_share ? read_share_offsets(clusters_->source, name)
                                : mirroring::read_group_offsets(clusters_->source, name);
  if (offsets) std::erase_if(*offsets, [this](const auto& entry) { return !copies_.is_mirrored(entry.first); });
  return offsets;
}

void GroupCopier::commit(const std::string& name, Group& group, const CopiedRanges& ranges) {
  std::erase_if(group.committed, [&](const auto& entry) { return !group.offsets.contains(entry.first); });
  GroupOffsets clamped;
  for (const auto& [partition, offset] : group.offsets) {
    const auto range = ranges.find(partition);
    if (range == ranges.end()) {
      left_out_.insert(partition.topic);
      continue;
    }
    // Below the copy's start, a consumer would apply auto.offset.reset, and might skip to the end.
    const mirroring::GroupOffset wanted{std::min(std::max(offset.offset, range->second.start), range->second.end),
                                        offset.metadata};
    if (const auto known = group.committed.find(partition); known == group.committed.end() || known->second != wanted)
      clamped.emplace(partition, wanted);
  }
  if (clamped.empty()) {
    status_.skipped.erase(name);
  } else {
    apply(name, group, clamped);
  }
}

void GroupCopier::apply(const std::string& name, Group& group, const GroupOffsets& clamped) {
  kafka::Admin& target = clusters_->target;
  const auto current = group.is_share ? read_share_offsets(target, name) : mirroring::read_group_offsets(target, name);
  if (!current) return skip(name, mirroring::Side::target, current.error());
  const GroupChecksums found = checksums_of(*current);
  const auto is_as_given = [&](const std::string& topic) {
    const auto given = checksums_->find(name);
    return given != checksums_->end() && given->second.contains(topic) && given->second.at(topic) == found.at(topic);
  };
  GroupOffsets changes, reached;
  std::string kept;
  for (const auto& [partition, wanted] : clamped) {
    const auto own = current->find(partition);
    const std::int64_t original = group.offsets.at(partition).offset;
    const bool is_further = own != current->end() && own->second.offset > std::max(wanted.offset, original);
    if (is_further && !is_as_given(partition.topic)) {
      kept = fmt::format("It is at offset {} of {}-{} on the target, beyond its offset {} on the source",
                         own->second.offset, partition.topic, partition.index, original);
      continue;
    }
    if (is_further || own == current->end() || own->second.offset < wanted.offset) changes.emplace(partition, wanted);
    reached.emplace(partition, wanted);
  }
  const auto outcome =
      group.is_share ? commit_share_offsets(name, changes) : mirroring::commit_group_offsets(target, name, changes);
  if (!outcome) return skip(name, mirroring::Side::target, outcome.error());
  if (*outcome == GroupOutcome::has_members) {
    status_.skipped[name] = "It has members on the target";
    return;
  }
  status_.skipped.erase(name);
  if (!kept.empty()) status_.skipped[name] = std::move(kept);
  group.is_copied = true;
  for (const auto& [partition, offset] : reached) group.committed[partition] = offset;
  for (const auto& [topic, checksum] : checksums_of(group.committed)) (*checksums_)[name][topic] = checksum;
}

kafka::Result<GroupOutcome> GroupCopier::commit_share_offsets(const std::string& name, const GroupOffsets& offsets) {
  if (offsets.empty()) return GroupOutcome::unchanged;
  std::map<client::GroupPartition, Offset> starts;
  for (const auto& [partition, offset] : offsets) starts[kafka::from_program(partition)] = offset.offset;
  const kafka::AdminBody& body = kafka::AdminBody::of(clusters_->target);
  const std::string what = "Setting the offsets of share group '" + name + "'";
  const auto results = body.run(what, client::admin::alter_share_group_offsets(body.handle(), name, starts));
  if (!results && has_code(results.error(), api::ErrorCode::non_empty_group)) return GroupOutcome::has_members;
  if (!results) return std::unexpected(results.error());
  HW_TRY(kafka::first_error(body.convert_each(what + " for", *results)));
  return GroupOutcome::committed;
}

void GroupCopier::skip(const std::string& name, mirroring::Side side, const kafka::Error& error) {
  TaskError cause = mirroring::cluster_error(side, error).error();
  // The group has another type on the target.
  if (has_code(error, api::ErrorCode::group_id_not_found)) cause.kind = TaskError::Kind::fatal;
  status_.skipped[name] = cause.text;
  if (!failure_) failure_ = std::move(cause);
}

}  // namespace highwater::connect::offset_mirror
