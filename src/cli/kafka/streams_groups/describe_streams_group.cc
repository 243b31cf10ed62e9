#include "cli/kafka/streams_groups/describe_streams_group.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/kafka/consumer_groups/group_commands.h"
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

Outcome<void> print_streams_state(Session& session, const std::string& id, const admin::StreamsGroupDescription& group,
                                  bool verbose) {
  const Outcome<std::string> address = coordinator_address(session, group.coordinator);
  if (!address) return std::unexpected(address.error());
  if (group.state == "Dead") say("\nError: Streams group '{}' does not exist.\n", shown(id));
  if (group.state == "Empty") say("\nError: Streams group '{}' has no active members.\n", shown(id));
  const std::string coordinator = fmt::format("{} ({})", *address, group.coordinator);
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
  return {};
}

Outcome<void> print_streams_offsets(Session& session, const std::string& id,
                                    const admin::StreamsGroupDescription& group, bool verbose) {
  PartitionNames partitions;
  for (const auto& member : group.members) partitions.merge(group.input_partitions(member.assignment.active));
  const Outcome<Offsets> starts = ask_all_offsets(session, partitions, OffsetTime::earliest);
  if (!starts) return std::unexpected(in_execution(starts.error()));
  const Outcome<Offsets> ends = ask_all_offsets(session, partitions, OffsetTime::latest);
  if (!ends) return std::unexpected(in_execution(ends.error()));
  Outcome<GroupOffsets> committed = committed_offsets(session, id);
  if (!committed) return std::unexpected(at_run_time(in_execution(committed.error())));

  std::vector<TableRow> rows = {
      {"GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "LEADER-EPOCH", "LOG-END-OFFSET", "OFFSET-LAG"}};
  const auto or_dash = [](std::int64_t number) { return number < 0 ? "-" : std::to_string(number); };
  for (const auto& [partition, end] : *ends) {
    const client::CommittedOffset& current = (*committed)[partition];
    const Offset lag = end - (current.offset == no_offset ? starts->at(partition) : current.offset);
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

Outcome<void> print_streams_group(Session& session, const Options& options, const std::string& id) {
  const auto group = describe_streams_group(session, id);
  if (!group) return std::unexpected(in_execution(group.error()));
  const bool verbose = options.has("verbose");
  if (options.has("state")) return print_streams_state(session, id, *group, verbose);
  if (group->members.empty()) return {};
  if (!options.has("members")) return print_streams_offsets(session, id, *group, verbose);
  print_streams_members(id, *group, verbose);
  return {};
}

}  // namespace highwater::tools
