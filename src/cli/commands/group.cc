#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "cli/commands/blocked_readers.h"
#include "cli/commands/cli.h"
#include "cli/commands/group_reset.h"
#include "client/admin/dead_letters.h"
#include "client/admin/share_groups.h"
#include "client/admin/streams_groups.h"
#include "common/foundation/base/try.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/shown.h"
#include "toolkit/queries/groups.h"
#include "toolkit/queries/offsets.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::array list_rules = {server_rule, config_rule, output_rule};
constexpr std::array one_rules = {ArgumentRule{"group", "", Takes::text, Need::required, "The group ID."}, server_rule,
                                  config_rule, output_rule};
constexpr std::array subcommands = {
    CommandRule{"list",
                "List all groups.\n"
                "highwater group list",
                list_rules},
    CommandRule{"show",
                "Show a group's offset, lag and consumer for each partition.\n"
                "highwater group show readers",
                one_rules},
    CommandRule{"describe",
                "The same as show.\n"
                "highwater group describe readers",
                one_rules},
    CommandRule{"reset",
                "Move the offsets of a group that has no members.\n"
                "highwater group reset readers --since 2h --dry-run",
                group_reset_rules},
    CommandRule{"delete",
                "Delete an empty group and its offsets.\n"
                "highwater group delete readers",
                one_rules},
};
constexpr ProgramRule program_rule{
    "highwater group", "Lists, shows, resets and deletes consumer, share and streams groups.", {}, subcommands};

Outcome<void> list(const Target& target) {
  const auto groups = list_groups(*target.session, {});
  if (!groups) return std::unexpected(groups.error());
  std::vector<Json> rows;
  for (const ListedGroup& group : *groups)
    rows.push_back(
        Json{{"group", group.id}, {"state", group.state}, {"type", group.type}, {"protocol", group.protocol}});
  if (rows.empty() && target.output == Output::table)
    write_out(is_secured(*target.session) ? "There are no groups that you may describe.\n"
                                          : "There are no groups yet: highwater consume TOPIC --group NAME\n");
  else
    write_out(rows_text(rows, target.output));
  return {};
}

// Refuses a name that nobody knows, with the nearest one.
Outcome<ListedGroup> find(const Target& target, const std::string& name) {
  const auto groups = list_groups(*target.session, {});
  if (!groups) return std::unexpected(groups.error());
  std::set<std::string> names;
  for (const ListedGroup& group : *groups) {
    if (group.id == name) return group;
    names.insert(group.id);
  }
  // A request by name would show a denial, but could also create the offsets topic.
  if (is_secured(*target.session))
    return terse(
        fmt::format("There is no group '{}' that you may describe.{}", shown(name), nearest_name(name, names)));
  return unknown_name("group", name, names);
}

struct GroupView {
  std::string state;
  std::size_t members = 0;
  std::vector<Json> rows;
  admin::DeadLetterSetup dead_letters = {};
};

struct Assignee {
  Json client;
  Json host;
};
using Assignees = std::map<PartitionName, Assignee>;

Outcome<std::vector<Json>> committed_rows(Session& session, const std::string& name, Assignees assignees) {
  HW_ASSIGN(const GroupOffsets committed, committed_offsets(session, name));
  for (const auto& [partition, offset] : committed) assignees.try_emplace(partition);
  PartitionNames partitions;
  for (const auto& [partition, assignee] : assignees) partitions.insert(partition);
  HW_ASSIGN(const Offsets ends, available_offsets(session, partitions, OffsetTime::latest));
  std::vector<Json> rows;
  for (const auto& [partition, assignee] : assignees) {
    const auto offset = committed.find(partition);
    const auto end = ends.find(partition);
    const Json read = offset == committed.end() ? Json() : Json(offset->second.offset);
    const Json next = end == ends.end() ? Json() : Json(end->second);
    const bool known = !read.is_null() && !next.is_null();
    rows.push_back(Json{{"topic", partition.topic},
                        {"partition", partition.index},
                        {"committed", read},
                        {"end", next},
                        {"lag", known ? Json(end->second - offset->second.offset) : Json()},
                        {"client", assignee.client},
                        {"host", assignee.host}});
  }
  return rows;
}

// Also for a group of Connect workers, which has members but no partitions.
Outcome<GroupView> view_consumer_group(Session& session, const std::string& name) {
  HW_ASSIGN(const auto group, session.call("describeConsumerGroups", admin::describe_group(session.admin(), name)));
  Assignees assignees;
  for (const MemberDescription& member : group.members)
    for (const PartitionName& partition : member.assignment) assignees[partition] = {member.client_id, member.host};
  HW_ASSIGN(auto rows, committed_rows(session, name, std::move(assignees)));
  return GroupView{group.state, group.members.size(), std::move(rows)};
}

Outcome<GroupView> view_streams_group(Session& session, const std::string& name) {
  HW_ASSIGN(const auto group,
            session.call("describeStreamsGroups", admin::describe_streams_group(session.admin(), name)));
  Assignees assignees;
  for (const admin::StreamsMemberDescription& member : group.members)
    for (const PartitionName& partition : group.input_partitions(member.assignment.active))
      assignees[partition] = {member.client_id, member.host};
  HW_ASSIGN(auto rows, committed_rows(session, name, std::move(assignees)));
  return GroupView{group.state, group.members.size(), std::move(rows)};
}

// A share partition has a start offset instead of a committed one, and any number of consumers.
Outcome<GroupView> view_share_group(Session& session, const std::string& name) {
  HW_ASSIGN(const auto group, session.call("describeShareGroups", admin::describe_share_group(session.admin(), name)));
  HW_ASSIGN(auto offsets,
            session.call("describeShareGroupOffsets", admin::list_share_group_offsets(session.admin(), name)));
  std::map<PartitionName, std::vector<std::string>> clients;
  for (const admin::ShareMemberDescription& member : group.members)
    for (const PartitionName& partition : member.assignment) {
      clients[partition].push_back(member.client_id);
      offsets.try_emplace(partition);
    }
  PartitionNames partitions;
  for (const auto& [partition, offset] : offsets) partitions.insert(partition);
  HW_ASSIGN(const Offsets ends, available_offsets(session, partitions, OffsetTime::latest));
  GroupView view{group.state, group.members.size(), {}};
  for (const auto& [partition, offset] : offsets)
    view.rows.push_back(Json{{"topic", partition.topic},
                             {"partition", partition.index},
                             {"start", offset.start ? Json(*offset.start) : Json()},
                             {"end", ends.contains(partition) ? Json(ends.at(partition)) : Json()},
                             {"lag", offset.lag ? Json(*offset.lag) : Json()},
                             {"clients", clients[partition]}});
  // The right to describe a group does not include its settings.
  if (auto setup = session.wait(admin::describe_dead_letters(session.admin(), name)))
    view.dead_letters = std::move(*setup);
  return view;
}

Outcome<void> show(const Target& target, const ListedGroup& group) {
  auto* describe = view_consumer_group;
  if (group.type == "Share") describe = view_share_group;
  if (group.type == "Streams") describe = view_streams_group;
  HW_ASSIGN(const GroupView view, describe(*target.session, group.id));
  const std::string& dead_letter_topic = view.dead_letters.topic;
  if (const std::string problem = view.dead_letters.problem(); !problem.empty())
    complain("Cannot write to the dead-letter topic: {}\n", shown(problem));
  PartitionNames partitions;
  for (const Json& row : view.rows)
    if (!row["end"].is_null())
      partitions.insert({row["topic"].get<std::string>(), row["partition"].get<std::int32_t>()});
  if (target.output == Output::json) {
    Json json{{"group", group.id},
              {"state", view.state},
              {"type", group.type},
              {"members", view.members},
              {"partitions", view.rows}};
    if (!dead_letter_topic.empty()) json["dead_letter_topic"] = dead_letter_topic;
    add_open_transactions(*target.session, partitions, json);
    write_out(json_line(json) + '\n');
    return {};
  }
  say("{}, {} member{}\n", view.state, view.members, view.members == 1 ? "" : "s");
  if (!dead_letter_topic.empty()) say("Dead-letter topic: {}\n", shown(dead_letter_topic));
  write_out(rows_text(view.rows, target.output));
  warn_of_open_transactions(*target.session, partitions);
  return {};
}

Outcome<void> work(const Arguments& arguments) {
  const Outcome<Target> target = open_target(arguments);
  if (!target) return std::unexpected(target.error());
  if (arguments.command() == "list") return list(*target);
  const std::string name = *arguments.text("group");
  if (arguments.has("--topic") && !name.empty()) {
    HW_ASSIGN(const auto groups, list_groups(*target->session, {}));
    if (std::ranges::count(groups, name, &ListedGroup::id) == 0) return reset_group(*target, arguments, {.id = name});
  }
  HW_ASSIGN(const ListedGroup group, find(*target, name));
  if (arguments.command() == "reset") return reset_group(*target, arguments, group);
  if (arguments.command() != "delete") return show(*target, group);
  const Outcome<void> deleted = delete_group(*target->session, name);
  if (!deleted && deleted.error().code == api::ErrorCode::non_empty_group)
    return terse(
        fmt::format("Group '{0}' has active members: stop them first (highwater group show {0})", shown(name)));
  if (!deleted) return deleted;
  tell_done(*target, "Deleted", "group", name);
  return {};
}

}  // namespace

int run_group(std::span<const std::string> words) {
  const auto arguments = Arguments::read(program_rule, with_command(words));
  if (!arguments) return tell_person(program_rule, arguments.error());
  const Outcome<void> done = work(*arguments);
  return done ? end_well() : tell_person(done.error());
}

}  // namespace highwater::tools
