// The public admin API: groups and their offsets.
#include <fmt/format.h>

#include "client/admin/groups.h"
#include "client/admin/offsets.h"
#include "client/admin/share_groups.h"
#include "client/admin/streams_groups.h"
#include "client/library/admin_body.h"

namespace highwater::kafka {
namespace {

std::string describing_group(const std::string& group) { return fmt::format("Describing group '{}'", group); }
std::string fetching_offsets(const std::string& group) {
  return fmt::format("Fetching the offsets of group '{}'", group);
}

Result<GroupFacts> group_facts(const AdminBody& body, const std::string& id,
                               admin::Result<admin::GroupDescription> described) {
  HW_ASSIGN(const auto group, body.convert(describing_group(id), std::move(described)));
  if (group.state == "Dead")
    return std::unexpected(refused(api::ErrorCode::group_id_not_found, body.label(describing_group(id))));
  GroupFacts facts{.id = id,
                   .type = group.type == admin::GroupType::consumer ? "Consumer" : "Classic",
                   .state = group.state,
                   .assignor = group.assignor,
                   .protocol = group.protocol,
                   .coordinator = group.coordinator};
  for (const admin::MemberDescription& member : group.members)
    facts.members.push_back({.id = member.id,
                             .instance_id = member.instance_id.value_or(""),
                             .client_id = member.client_id,
                             .host = member.host,
                             .partitions = to_program(member.assignment),
                             .uses_consumer_protocol = member.uses_consumer_protocol});
  return facts;
}

}  // namespace

Result<std::vector<GroupName>> Admin::list_groups() {
  const auto listed = body_->run("Listing groups", admin::list_groups(body_->handle()));
  if (!listed) return std::unexpected(listed.error());
  std::vector<GroupName> groups;
  for (const admin::ListedGroup& group : *listed) groups.push_back({group.id, group.type, group.state, group.protocol});
  return groups;
}

Result<GroupFacts> Admin::describe_group(const std::string& group) { return describe_groups({group}).at(group); }

Results<std::string, GroupFacts> Admin::describe_groups(const std::set<std::string>& groups) {
  Results<std::string, GroupFacts> results;
  for (auto& [id, group] : body_->wait(admin::describe_groups(body_->handle(), groups)))
    results.emplace(
        id, body_->denials().explain(group_facts(*body_, id, std::move(group)), {.on_group = "DESCRIBE", .group = id}));
  return results;
}

Result<void> Admin::delete_group(const std::string& group) {
  return body_->denials().explain(
      body_->run(fmt::format("Deleting group '{}'", group), admin::delete_group(body_->handle(), group)),
      {.on_group = "DELETE", .group = group});
}

Result<void> Admin::remove_group_member(const std::string& group, const std::string& member_id) {
  std::vector<admin::MemberDescription> members(1);
  members.front().id = member_id;
  Result<void> removed = body_->run(fmt::format("Removing a member of group '{}'", group),
                                    admin::remove_members(body_->handle(), group, members));
  if (removed || (removed.error().code != api::wire_code(api::ErrorCode::unknown_member_id) &&
                  removed.error().code != api::wire_code(api::ErrorCode::group_id_not_found)))
    return removed;
  return {};
}

Result<Offsets> Admin::group_offsets(const std::string& group, Pending pending) {
  HW_ASSIGN(const CommittedOffsets committed, group_offsets_with_metadata(group, pending));
  Offsets offsets;
  for (const auto& [partition, entry] : committed) offsets[partition] = entry.offset;
  return offsets;
}

Result<CommittedOffsets> Admin::group_offsets_with_metadata(const std::string& group, Pending pending) {
  const auto stability = pending == Pending::wait ? client::Stability::required : client::Stability::any;
  const auto committed =
      body_->run(fetching_offsets(group), admin::list_group_offsets(body_->handle(), group, stability));
  if (!committed)
    return std::unexpected(body_->denials().explain(committed.error(), {.on_group = "DESCRIBE", .group = group}));
  CommittedOffsets offsets;
  for (const auto& [partition, entry] : *committed) offsets[to_program(partition)] = {entry.offset, entry.metadata};
  return offsets;
}

Result<void> Admin::set_group_offsets(const std::string& group, const Offsets& offsets) {
  std::map<admin::Partition, std::int64_t> wanted;
  for (const auto& [partition, offset] : offsets) wanted[from_program(partition)] = offset;
  const auto results = body_->wait(admin::alter_group_offsets(body_->handle(), group, std::move(wanted)));
  return body_->denials().explain(
      first_error(body_->convert_each(fmt::format("Setting the offsets of group '{}' for", group), results)),
      {"READ", "", "READ", group});
}

Result<void> Admin::delete_group_offsets(const std::string& group, const Partitions& partitions) {
  const std::string what = fmt::format("Deleting offsets of group '{}'", group);
  const auto results = body_->run(what, admin::delete_group_offsets(body_->handle(), group, from_program(partitions)));
  if (!results)
    return std::unexpected(body_->denials().explain(results.error(), {.on_group = "DELETE", .group = group}));
  return body_->denials().explain(first_error(body_->convert_each(what + " for", *results)), {"READ"});
}

Result<ShareGroupFacts> Admin::describe_share_group(const std::string& group) {
  HW_ASSIGN(const auto found, body_->run(describing_group(group), admin::describe_share_group(body_->handle(), group)));
  ShareGroupFacts facts{
      .id = group, .state = found.state, .assignor = found.assignor, .coordinator = found.coordinator};
  for (const admin::ShareMemberDescription& member : found.members)
    facts.members.push_back({.id = member.id,
                             .client_id = member.client_id,
                             .host = member.host,
                             .partitions = to_program(member.assignment)});
  return facts;
}

Result<std::map<Partition, ShareOffset>> Admin::share_group_offsets(const std::string& group) {
  HW_ASSIGN(const auto found,
            body_->run(fetching_offsets(group), admin::list_share_group_offsets(body_->handle(), group)));
  std::map<Partition, ShareOffset> offsets;
  for (const auto& [partition, offset] : found) offsets[to_program(partition)] = {offset.start, offset.lag};
  return offsets;
}

Result<StreamsGroupFacts> Admin::describe_streams_group(const std::string& group) {
  HW_ASSIGN(const auto found,
            body_->run(describing_group(group), admin::describe_streams_group(body_->handle(), group)));
  StreamsGroupFacts facts{.id = group,
                          .state = found.state,
                          .coordinator = found.coordinator,
                          .topology_epoch = found.topology_epoch,
                          .assignor = found.assignor};
  for (const admin::Subtopology& one : found.subtopologies)
    facts.subtopologies.push_back(
        {one.id, one.sources, one.repartition_sources, one.repartition_sinks, one.changelogs});
  for (const admin::StreamsMemberDescription& member : found.members)
    facts.members.push_back({.id = member.id,
                             .client_id = member.client_id,
                             .host = member.host,
                             .process_id = member.process_id,
                             .active = member.assignment.active,
                             .standby = member.assignment.standby,
                             .warmup = member.assignment.warmup,
                             .partitions = to_program(found.input_partitions(member.assignment.active)),
                             .instance_id = member.instance_id.value_or(""),
                             .tags = member.tags});
  return facts;
}

}  // namespace highwater::kafka
