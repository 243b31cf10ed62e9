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
  constexpr api::ErrorCode codes[] = {unknown_member_id, illegal_generation, rebalance_in_progress, stale_member_epoch};
  return std::ranges::count(codes, error.code, [](api::ErrorCode code) { return api::wire_code(code); }) > 0;
}

}  // namespace

kafka::Result<std::vector<std::string>> find_groups(kafka::Admin& admin, const NameFilter& filter) {
  HW_ASSIGN(std::vector<kafka::GroupName> groups, admin.list_groups());
  std::vector<std::string> names;
  for (kafka::GroupName& group : groups)
    if ((group.protocol.empty() || group.protocol == "consumer" || group.protocol == "streams") &&
        filter.matches(group.id))
      names.push_back(std::move(group.id));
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
  const auto done =
      kafka::first_error(body.convert_each(fmt::format("Setting the offsets of group '{}' for", group), results));
  if (done) return GroupOutcome::committed;
  if (means_members(done.error())) return GroupOutcome::has_members;
  return std::unexpected(done.error());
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

}  // namespace highwater::connect::mirroring
