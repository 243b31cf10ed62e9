#include "mirror/clusters/groups.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "client/internal/admin.h"
#include "common/protocol/api/error_code.h"

namespace highwater::connect::mirroring {
namespace {

bool means_members(const kafka::Error& error) {
  using enum api::ErrorCode;
  constexpr api::ErrorCode codes[] = {unknown_member_id,  illegal_generation, rebalance_in_progress,
                                      stale_member_epoch, non_empty_group,    group_subscribed_to_topic};
  return std::ranges::count(codes, error.code, [](api::ErrorCode code) { return api::wire_code(code); }) > 0;
}

kafka::Result<GroupOutcome> outcome_of_change(const kafka::Result<void>& done) {
  if (done) return GroupOutcome::committed;
  if (means_members(done.error())) return GroupOutcome::has_members;
  return std::unexpected(done.error());
}

kafka::Result<void> alter_share_offsets(kafka::Admin& admin, const std::string& group, const GroupOffsets& offsets) {
  std::map<client::GroupPartition, Offset> starts;
  for (const auto& [partition, offset] : offsets) starts[kafka::from_program(partition)] = offset.offset;
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  const std::string what = fmt::format("Setting the offsets of share group '{}'", group);
  HW_ASSIGN(const auto results, body.run(what, client::admin::alter_share_group_offsets(body.handle(), group, starts)));
  return kafka::first_error(body.convert_each(what + " for", results));
}

kafka::Result<void> delete_share_offsets(kafka::Admin& admin, const std::string& group,
                                         const kafka::Partitions& partitions) {
  std::set<std::string> topics;
  for (const kafka::Partition& partition : partitions) topics.insert(partition.topic);
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  const std::string what = fmt::format("Deleting offsets of share group '{}'", group);
  HW_ASSIGN(const auto results,
            body.run(what, client::admin::delete_share_group_offsets(body.handle(), group, topics)));
  for (const auto& entry : results) HW_TRY(body.convert(what, entry.second));
  return {};
}

kafka::Result<std::vector<kafka::MemberFacts>> members_by_protocol(kafka::Admin& admin, const kafka::GroupName& group) {
  if (is_share_group(group)) {
    HW_ASSIGN(kafka::ShareGroupFacts facts, admin.describe_share_group(group.id));
    return std::move(facts.members);
  }
  HW_ASSIGN(const kafka::StreamsGroupFacts facts, admin.describe_streams_group(group.id));
  std::vector<kafka::MemberFacts> members;
  for (const auto& member : facts.members)
    members.push_back({member.id, member.instance_id, member.client_id, member.host, member.partitions});
  return members;
}

}  // namespace

kafka::Result<std::vector<std::string>> find_groups(kafka::Admin& admin, const NameFilter& filter) {
  HW_ASSIGN(std::vector<kafka::GroupName> groups, admin.list_groups());
  std::vector<std::string> names;
  for (kafka::GroupName& group : groups)
    if (has_offsets(group) && !is_share_group(group) && filter.matches(group.id)) names.push_back(std::move(group.id));
  return names;
}

kafka::Result<GroupOffsets> read_group_offsets(kafka::Admin& admin, const std::string& group) {
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  HW_ASSIGN(const auto committed,
            body.run(fmt::format("Fetching the offsets of group '{}'", group),
                     client::admin::list_group_offsets(body.handle(), group, client::Stability::any)));
  GroupOffsets offsets;
  for (const auto& [partition, entry] : committed)
    offsets[kafka::to_program(partition)] = {entry.offset, entry.metadata};
  return offsets;
}

kafka::Result<GroupOutcome> commit_group_offsets(kafka::Admin& admin, const std::string& group,
                                                 const GroupOffsets& offsets) {
  if (offsets.empty()) return GroupOutcome::unchanged;
  client::OffsetsToCommit commit;
  for (const auto& [partition, entry] : offsets)
    commit[kafka::from_program(partition)] = {entry.offset, entry.metadata};
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  const auto results = body.wait(client::admin::commit_each_offset(body.handle(), group, std::move(commit)));
  return outcome_of_change(
      kafka::first_error(body.convert_each(fmt::format("Setting the offsets of group '{}' for", group), results)));
}

kafka::Result<GroupOutcome> advance_group(kafka::Admin& admin, const std::string& group, GroupOffsets offsets) {
  if (offsets.empty()) return GroupOutcome::unchanged;
  HW_ASSIGN(const GroupOffsets current, read_group_offsets(admin, group));
  std::erase_if(offsets, [&](const auto& entry) {
    const auto found = current.find(entry.first);
    return found != current.end() && found->second.offset >= entry.second.offset;
  });
  return commit_group_offsets(admin, group, offsets);
}

bool has_offsets(const kafka::GroupName& group) {
  return group.protocol.empty() || group.protocol == "consumer" || group.protocol == "streams" || is_share_group(group);
}

kafka::Result<ShareOffsets> read_share_offsets(kafka::Admin& admin, const std::string& group) {
  auto offsets = admin.share_group_offsets(group);
  if (!offsets && offsets.error().code == api::wire_code(api::ErrorCode::group_id_not_found)) return ShareOffsets();
  if (offsets) std::erase_if(*offsets, [](const auto& entry) { return entry.second.start.value_or(-1) < 0; });
  return offsets;
}

GroupOffsets share_positions(const ShareOffsets& offsets, const kafka::Offsets& earlier_ends) {
  GroupOffsets positions;
  for (const auto& [partition, offset] : offsets) {
    const auto end = earlier_ends.find(partition);
    const bool is_done = offset.lag == 0 && end != earlier_ends.end();
    positions[partition].offset = std::max<std::int64_t>(offset.start.value_or(0), is_done ? end->second : 0);
  }
  return positions;
}

kafka::Result<GroupOffsets> read_positions(kafka::Admin& admin, const kafka::GroupName& group,
                                           const kafka::Offsets& earlier_ends) {
  if (!is_share_group(group)) return read_group_offsets(admin, group.id);
  HW_ASSIGN(const ShareOffsets offsets, read_share_offsets(admin, group.id));
  return share_positions(offsets, earlier_ends);
}

kafka::Result<GroupOffsets> read_positions(kafka::Admin& admin, const kafka::GroupName& group) {
  if (!is_share_group(group)) return read_group_offsets(admin, group.id);
  HW_ASSIGN(const ShareOffsets known, read_share_offsets(admin, group.id));
  kafka::Partitions partitions;
  for (const auto& entry : known) partitions.insert(entry.first);
  if (partitions.empty()) return GroupOffsets();
  // In this order, neither new records nor retention can feign acknowledgements.
  kafka::Admin impatient = admin.with({.waits_for_leaders = false});
  const auto ends = impatient.list_offsets(partitions, kafka::latest);
  HW_ASSIGN(const ShareOffsets offsets, read_share_offsets(admin, group.id));
  const auto starts = impatient.list_offsets(partitions, kafka::earliest);
  GroupOffsets positions = share_positions(offsets, {});
  for (const auto& [partition, offset] : offsets) {
    if (!offset.lag || !partitions.contains(partition) || !ends.at(partition) || !starts.at(partition)) continue;
    std::int64_t& position = positions[partition].offset;
    if (const std::int64_t done = *ends.at(partition) - *offset.lag; done > std::max(position, *starts.at(partition)))
      position = done;
  }
  return positions;
}

std::string describe_share_repeats(const ShareOffsets& offsets, const kafka::Offsets& ends) {
  std::int64_t count = 0;
  for (const auto& [partition, offset] : offsets)
    if (offset.lag > 0 && ends.contains(partition))
      count += std::max<std::int64_t>(0, ends.at(partition) - *offset.lag - offset.start.value_or(0));
  if (count == 0) return "";
  return fmt::format("The target will redeliver up to {} acknowledged records, unless the group first reads to the end",
                     count);
}

kafka::Result<GroupOutcome> commit_positions(kafka::Admin& admin, const kafka::GroupName& group,
                                             const GroupOffsets& offsets) {
  if (offsets.empty() || !is_share_group(group)) return commit_group_offsets(admin, group.id, offsets);
  return outcome_of_change(alter_share_offsets(admin, group.id, offsets));
}

kafka::Result<GroupOutcome> remove_positions(kafka::Admin& admin, const kafka::GroupName& group,
                                             const kafka::Partitions& partitions) {
  if (partitions.empty()) return GroupOutcome::unchanged;
  return outcome_of_change(is_share_group(group) ? delete_share_offsets(admin, group.id, partitions)
                                                 : admin.delete_group_offsets(group.id, partitions));
}

kafka::Result<GroupMembers> find_members(kafka::Admin& admin, const std::vector<kafka::GroupName>& groups) {
  kafka::Results<std::string, std::vector<kafka::MemberFacts>> described;
  std::set<std::string> of_consumers;
  for (const kafka::GroupName& group : groups) {
    if (!has_offsets(group) || group.state == "Empty" || group.state == "Dead") continue;
    if (is_share_group(group) || group.protocol == "streams") {
      described.emplace(group.id, members_by_protocol(admin, group));
    } else {
      of_consumers.insert(group.id);
    }
  }
  if (!of_consumers.empty())
    for (auto& [name, facts] : admin.describe_groups(of_consumers))
      described[name] = facts ? decltype(described)::mapped_type(facts->members) : std::unexpected(facts.error());
  GroupMembers found;
  for (auto& [name, members] : described) {
    if (!members && may_pass(members.error()) &&
        members.error().code != api::wire_code(api::ErrorCode::group_id_not_found))
      return std::unexpected(members.error());
    if (members && !members->empty()) found[name] = std::move(*members);
  }
  return found;
}

kafka::Result<std::set<std::string>> find_groups_with_settings(kafka::Admin& admin,
                                                               const std::vector<kafka::GroupName>& groups) {
  const auto owners = admin.list_setting_owners(kafka::Owner::group);
  if (owners) return std::set<std::string>(owners->begin(), owners->end());
  if (may_pass(owners.error())) return std::unexpected(owners.error());
  std::set<std::string> names;
  for (const kafka::GroupName& group : groups)
    if (!group.type.empty() && group.type != "Classic" && group.type != "classic") names.insert(group.id);
  return names;
}

kafka::Results<std::string, kafka::Config> read_group_settings(kafka::Admin& admin,
                                                               const std::set<std::string>& groups) {
  kafka::Results<std::string, kafka::Config> found;
  if (groups.empty()) return found;
  for (const auto& [name, settings] : admin.describe_settings_of(kafka::Owner::group, groups)) {
    kafka::Result<kafka::Config>& own = found[name];
    if (!settings) {
      own = std::unexpected(settings.error());
      continue;
    }
    for (const auto& [key, setting] : *settings)
      if (setting.source == kafka::SettingSource::group && setting.value) (*own)[key] = *setting.value;
  }
  return found;
}

}  // namespace highwater::connect::mirroring
