#include "cli/kafka/share_groups/describe_share_groups.h"

#include <fmt/format.h>

#include "cli/kafka/consumer_groups/describe_groups.h"
#include "cli/kafka/consumer_groups/group_commands.h"
#include "client/admin/group_batches.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"
#include "toolkit/queries/groups.h"

namespace highwater::tools {
namespace {

template <class Number>
std::string number_or_dash(const std::optional<Number>& number) {
  return number ? std::to_string(*number) : "-";
}

// Without --verbose, the columns from `first` to `last` are left out.
void print_share_table(std::vector<TableRow> rows, std::vector<Column> columns, const Options& options,
                       std::ptrdiff_t first, std::ptrdiff_t last) {
  if (!options.has("verbose")) {
    for (TableRow& row : rows) row.erase(row.begin() + first, row.begin() + last + 1);
    columns.erase(columns.begin() + first, columns.begin() + last + 1);
  }
  say("\n");
  print_columns(std::move(rows), std::move(columns));
}

void warn_if_inactive(const std::string& id, const admin::ShareGroupDescription& group) {
  if (group.state == "Dead") say("\nError: Share group '{}' does not exist.\n", shown(id));
  if (group.state == "Empty") complain("\nShare group '{}' has no active members.\n", shown(id));
}

void print_share_members(const Options& options, const std::string& id, const admin::ShareGroupDescription& group) {
  warn_if_inactive(id, group);
  if (group.members.empty()) return;
  std::vector<TableRow> rows = {
      {"GROUP", "CONSUMER-ID", "HOST", "CLIENT-ID", "#PARTITIONS", "MEMBER-EPOCH", "ASSIGNMENT"}};
  for (const admin::ShareMemberDescription& member : group.members)
    rows.push_back({id, member.id, member.host, member.client_id, std::to_string(member.assignment.size()),
                    std::to_string(member.epoch), member.assignment.empty() ? "" : assignment_text(member.assignment)});
  print_share_table(std::move(rows), {{15}, {15}, {15}, {15}, {12}, {13}}, options, 5, 5);
}

void print_share_state(const Catalog& catalog, const Options& options, const std::string& id,
                       const admin::ShareGroupDescription& group) {
  warn_if_inactive(id, group);
  print_share_table(
      {{"GROUP", "COORDINATOR (ID)", "STATE", "GROUP-EPOCH", "ASSIGNMENT-EPOCH", "#MEMBERS"},
       {id, fmt::format("{}  ({})", coordinator_address(catalog, group.coordinator), group.coordinator), group.state,
        std::to_string(group.epoch), std::to_string(group.target_epoch), std::to_string(group.members.size())}},
      {{15}, {25}, {15}, {12}, {17}}, options, 3, 4);
}

void print_share_offsets(const Options& options, const std::string& id, const admin::ShareGroupOffsets& offsets) {
  if (offsets.empty()) return say("\nShare group '{}' has no offset information.\n", shown(id));
  std::vector<TableRow> rows = {{"GROUP", "TOPIC", "PARTITION", "LEADER-EPOCH", "START-OFFSET", "LAG"}};
  for (const auto& [partition, offset] : offsets)
    rows.push_back({id, partition.topic, std::to_string(partition.index), number_or_dash(offset.leader_epoch),
                    number_or_dash(offset.start), number_or_dash(offset.lag)});
  print_share_table(std::move(rows), {{15}, {15}, {10}, {13}, {13}}, options, 3, 3);
}

}  // namespace

Outcome<void> describe_share_groups(Session& session, const Options& options, const std::vector<std::string>& groups) {
  const std::set<std::string> ids(groups.begin(), groups.end());
  const auto described =
      call_for_groups(session, "describeShareGroups", admin::describe_share_groups(session.admin(), ids));
  for (const std::string& id : groups)
    if (const auto& group = described.at(id); !group) return std::unexpected(in_execution(group.error()));
  if (options.has("members")) {
    for (const auto& [id, group] : described) print_share_members(options, id, *group);
    return {};
  }
  if (options.has("state")) {
    const Outcome<Catalog> catalog = ask_brokers(session);
    if (!catalog) return std::unexpected(in_execution(catalog.error()));
    for (const auto& [id, group] : described) print_share_state(*catalog, options, id, *group);
    return {};
  }
  for (const auto& [id, offsets] : call_for_groups(session, "describeShareGroupOffsets",
                                                   admin::list_offsets_of_share_groups(session.admin(), ids))) {
    if (!offsets) return std::unexpected(offsets.error());
    print_share_offsets(options, id, *offsets);
  }
  return {};
}

}  // namespace highwater::tools
