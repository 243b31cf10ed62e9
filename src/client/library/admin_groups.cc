// The public admin API: groups and their offsets.
#include <fmt/format.h>

#include "client/admin/groups.h"
#include "client/admin/offsets.h"
#include "client/library/admin_body.h"

namespace highwater::kafka {

Result<std::vector<GroupName>> Admin::list_groups() {
  const auto listed = body_->run("Listing groups", admin::list_groups(body_->handle()));
  if (!listed) return std::unexpected(listed.error());
  std::vector<GroupName> groups;
  for (const admin::ListedGroup& group : *listed) groups.push_back({group.id, group.type, group.state});
  return groups;
}

Result<GroupFacts> Admin::describe_group(const std::string& group) {
  const std::string what = fmt::format("Describing group '{}'", group);
  const auto found = body_->run(what, admin::describe_group(body_->handle(), group));
  if (!found) return std::unexpected(found.error());
  if (found->state == "Dead") return std::unexpected(refused(api::ErrorCode::group_id_not_found, what));
  GroupFacts facts{.id = group,
                   .type = found->type == admin::GroupType::consumer ? "Consumer" : "Classic",
                   .state = found->state,
                   .assignor = found->assignor};
  for (const admin::MemberDescription& member : found->members)
    facts.members.push_back({.id = member.id,
                             .instance_id = member.instance_id.value_or(""),
                             .client_id = member.client_id,
                             .host = member.host,
                             .partitions = to_program(member.assignment)});
  return facts;
}

Result<void> Admin::delete_group(const std::string& group) {
  return body_->run(fmt::format("Deleting group '{}'", group), admin::delete_group(body_->handle(), group));
}

Result<Offsets> Admin::group_offsets(const std::string& group) {
  const auto committed = body_->run(fmt::format("Fetching the offsets of group '{}'", group),
                                    admin::list_group_offsets(body_->handle(), group, client::Stability::required));
  if (!committed) return std::unexpected(committed.error());
  Offsets offsets;
  for (const auto& [partition, entry] : *committed) offsets[to_program(partition)] = entry.offset;
  return offsets;
}

Result<void> Admin::set_group_offsets(const std::string& group, const Offsets& offsets) {
  std::map<admin::Partition, std::int64_t> wanted;
  for (const auto& [partition, offset] : offsets) wanted[from_program(partition)] = offset;
  return all_succeeded(body_->wait(admin::alter_group_offsets(body_->handle(), group, std::move(wanted))),
                       fmt::format("Setting the offsets of group '{}' for", group));
}

Result<void> Admin::delete_group_offsets(const std::string& group, const Partitions& partitions) {
  const std::string what = fmt::format("Deleting offsets of group '{}'", group);
  const auto results = body_->run(what, admin::delete_group_offsets(body_->handle(), group, from_program(partitions)));
  if (!results) return std::unexpected(results.error());
  return all_succeeded(*results, what + " for");
}

}  // namespace highwater::kafka
