#include "cli/kafka/streams_groups/describe_streams_group.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/kafka/consumer_groups/group_commands.h"
#include "client/admin/group_batches.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"
#include "toolkit/queries/offsets.h"

namespace highwater::tools {
namespace {

// "ACTIVE: 0:[0,1]; 1:[2]; STANDBY: 0:[2]; "
std::string tasks_text(const admin::StreamsAssignment& assignment, std::string_view prefix) {
  std::string text;
  for (const auto& [role, tasks] : {std::pair("ACTIVE", &assignment.active), std::pair("STANDBY", &assignment.standby),
                                    std::pair("WARMUP", &assignment.warmup)}) {
    if (!tasks->empty()) text += fmt::format("{}{}: ", prefix, role);
    for (const auto& [subtopology, partitions] : *tasks)
      text += fmt::format("{}:[{}]; ", subtopology, fmt::join(partitions, ","));
  }
  return text;
}

void print_streams_members(const std::string& id, const admin::StreamsGroupDescription& group, bool verbose) {
  if (!verbose) {
    std::vector<TableRow> rows = {{"GROUP", "MEMBER", "PROCESS", "CLIENT-ID", "ASSIGNMENTS"}};
    for (const auto& member : group.members)
      rows.push_back({id, member.id, member.process_id, member.client_id, tasks_text(member.assignment, "")});
    return print_columns(std::move(rows), {{15}, {15}, {15}, {15}});
  }
  std::vector<TableRow> rows = {{"GROUP", "TARGET-ASSIGNMENT-EPOCH", "TOPOLOGY-EPOCH", "MEMBER", "MEMBER-PROTOCOL",
                                 "MEMBER-EPOCH", "PROCESS", "CLIENT-ID", "ASSIGNMENTS"}};
  for (const auto& member : group.members)
    rows.push_back({id, std::to_string(group.target_epoch), std::to_string(group.topology_epoch), member.id,
                    member.is_classic ? "classic" : "streams", std::to_string(member.epoch), member.process_id,
                    member.client_id, tasks_text(member.assignment, "") + tasks_text(member.target, "TARGET-")});
  print_columns(std::move(rows), {{15}, {25}, {15, ""}, {15}, {15}, {15}, {15}, {15}});
}

void print_streams_state(const Catalog& catalog, const std::string& id, const admin::StreamsGroupDescription& group,
                         bool verbose) {
  if (group.state == "Dead") say("\nError: Streams group '{}' does not exist.\n", shown(id));
  if (group.state == "Empty") say("\nError: Streams group '{}' has no active members.\n", shown(id));
  const std::string coordinator =
      fmt::format("{} ({})", coordinator_address(catalog, group.coordinator), group.coordinator);
  const std::string members = std::to_string(group.members.size());
  if (verbose) {
    print_columns(
        {{"GROUP", "COORDINATOR (ID)", "ASSIGNOR", "STATE", "GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH", "#MEMBERS"},
         {id, coordinator, group.assignor, group.state, std::to_string(group.epoch), std::to_string(group.target_epoch),
          members}},
        {{15}, {25}, {15}, {25}, {15}, {25}});
  } else {
    print_columns({{"GROUP", "COORDINATOR (ID)", "ASSIGNOR", "STATE", "#MEMBERS"},
                   {id, coordinator, group.assignor, group.state, members}},
                  {{15}, {25}, {15}, {25}});
  }
}

PartitionNames active_input(const admin::StreamsGroupDescription& group) {
  PartitionNames partitions;
  for (const auto& member : group.members) partitions.merge(group.input_partitions(member.assignment.active));
  return partitions;
}

// Of all groups that have members.
struct InputOffsets {
  admin::Results<PartitionName, Offset> starts;
  admin::Results<PartitionName, Offset> ends;
  ByGroup<GroupOffsets> committed;
};

InputOffsets ask_input_offsets(Session& session, const ByGroup<admin::StreamsGroupDescription>& described) {
  PartitionNames partitions;
  std::vector<std::string> ids;
  for (const auto& [id, group] : described) {
    if (!group || group->members.empty()) continue;
    ids.push_back(id);
    partitions.merge(active_input(*group));
  }
  const auto at = [&](OffsetTime time) {
    return session.wait(
        admin::list_offsets(session.admin(), partitions, std::to_underlying(time), admin::Leaderless::wait));
  };
  return {at(OffsetTime::earliest), at(OffsetTime::latest), committed_offsets_of_each(session, ids)};
}

Outcome<void> print_streams_offsets(const Session& session, const InputOffsets& offsets, const std::string& id,
                                    const admin::StreamsGroupDescription& group, bool verbose) {
  const PartitionNames partitions = active_input(group);
  for (const auto* const found : {&offsets.starts, &offsets.ends})
    for (const PartitionName& partition : partitions)
      if (const auto& offset = found->at(partition); !offset)
        return std::unexpected(in_execution(session.refusal(offset.error(), "listOffsets", partition.topic)));
  Outcome<GroupOffsets> committed = offsets.committed.at(id);
  if (!committed) return std::unexpected(at_run_time(in_execution(committed.error())));

  std::vector<TableRow> rows = {
      {"GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "LEADER-EPOCH", "LOG-END-OFFSET", "OFFSET-LAG"}};
  const auto or_dash = [](std::int64_t number) { return number < 0 ? "-" : std::to_string(number); };
  for (const PartitionName& partition : partitions) {
    const Offset end = *offsets.ends.at(partition);
    const client::CommittedOffset& current = (*committed)[partition];
    const Offset lag = end - (current.offset == no_offset ? *offsets.starts.at(partition) : current.offset);
    rows.push_back({id, partition.topic, std::to_string(partition.index), or_dash(current.offset),
                    or_dash(current.leader_epoch), std::to_string(end), std::to_string(lag)});
  }
  std::vector<Column> columns = {{15}, {15}, {10}};
  if (verbose) {
    columns.resize(rows.front().size(), {15});
  } else {
    for (TableRow& row : rows) row.erase(row.begin() + 3, row.end() - 1);
  }
  print_columns(std::move(rows), std::move(columns));
  return {};
}

}  // namespace

Outcome<admin::StreamsGroupDescription> describe_streams_group(Session& session, const std::string& id) {
  return session.call("describeStreamsGroups", admin::describe_streams_group(session.admin(), id));
}

Outcome<void> print_streams_groups(Session& session, const Options& options, const std::vector<std::string>& ids) {
  const auto described = call_for_groups(session, "describeStreamsGroups",
                                         admin::describe_streams_groups(session.admin(), {ids.begin(), ids.end()}));
  const bool verbose = options.has("verbose"), shows_state = options.has("state"),
             shows_members = options.has("members");
  const bool has_group = std::ranges::any_of(described, [](const auto& each) { return each.second.has_value(); });
  const Outcome<Catalog> catalog = shows_state && has_group ? ask_brokers(session) : Catalog();
  if (!catalog) return std::unexpected(in_execution(catalog.error()));
  const InputOffsets offsets = shows_state || shows_members ? InputOffsets() : ask_input_offsets(session, described);
  for (const std::string& id : ids) {
    const auto& group = described.at(id);
    if (!group) return std::unexpected(in_execution(group.error()));
    if (shows_state) print_streams_state(*catalog, id, *group, verbose);
    if (shows_state || group->members.empty()) continue;
    if (shows_members) {
      print_streams_members(id, *group, verbose);
    } else if (auto printed = print_streams_offsets(session, offsets, id, *group, verbose); !printed) {
      return printed;
    }
  }
  return {};
}

}  // namespace highwater::tools
