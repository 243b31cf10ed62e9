#include <fmt/format.h>

#include <array>
#include <nlohmann/json.hpp>

#include "tools/cli/cli.h"
#include "tools/cli/target.h"
#include "tools/frame/console.h"
#include "tools/frame/endings.h"
#include "tools/frame/shown.h"
#include "tools/questions/groups.h"
#include "tools/questions/offsets.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::array list_rules = {server_rule, config_rule, output_rule};
constexpr std::array one_rules = {ArgumentRule{"group", "", Takes::text, Need::required, "The group ID."}, server_rule,
                                  config_rule, output_rule};
constexpr std::array subcommands = {
    CommandRule{"list", "List all groups.", list_rules},
    CommandRule{"show", "Show a group's offset, lag and consumer for each partition.", one_rules},
    CommandRule{"delete", "Delete an empty group and its offsets.", one_rules},
};
constexpr ProgramRule program_rule{"highwater group", "Lists, shows and deletes consumer groups.", {}, subcommands};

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
Outcome<void> find(const Target& target, const std::string& name) {
  const auto groups = list_groups(*target.session, {});
  if (!groups) return std::unexpected(groups.error());
  std::set<std::string> names;
  for (const ListedGroup& group : *groups) names.insert(group.id);
  if (names.contains(name)) return {};
  // A request by name would show a denial, but could also create the offsets topic.
  if (is_secured(*target.session))
    return terse(
        fmt::format("There is no group '{}' that you may describe.{}", shown(name), nearest_name(name, names)));
  return unknown_name("group", name, names);
}

Outcome<void> show(const Target& target, const std::string& name) {
  if (auto found = find(target, name); !found) return found;
  const auto group = describe_group(*target.session, name);
  if (!group) return std::unexpected(group.error());
  const auto committed = committed_offsets(*target.session, name);
  if (!committed) return std::unexpected(committed.error());
  std::map<PartitionName, const MemberDescription*> readers;
  for (const auto& [partition, offset] : *committed) readers[partition] = nullptr;
  for (const MemberDescription& member : group->members)
    for (const PartitionName& partition : member.assignment) readers[partition] = &member;
  PartitionNames partitions;
  for (const auto& [partition, member] : readers) partitions.insert(partition);
  const Outcome<Offsets> ends = available_offsets(*target.session, partitions, OffsetTime::latest);
  if (!ends) return std::unexpected(ends.error());
  std::vector<Json> rows;
  for (const auto& [partition, member] : readers) {
    const auto offset = committed->find(partition);
    const auto end = ends->find(partition);
    const Json read = offset == committed->end() ? Json() : Json(offset->second.offset);
    const Json next = end == ends->end() ? Json() : Json(end->second);
    const bool known = !read.is_null() && !next.is_null();
    rows.push_back(Json{{"topic", partition.topic},
                        {"partition", partition.index},
                        {"committed", read},
                        {"end", next},
                        {"lag", known ? Json(end->second - offset->second.offset) : Json()},
                        {"client", member == nullptr ? Json() : Json(member->client_id)},
                        {"host", member == nullptr ? Json() : Json(member->host)}});
  }
  if (target.output == Output::json) {
    write_out(json_line(Json{{"group", name}, {"state", group->state}, {"partitions", rows}}) + '\n');
    return {};
  }
  const std::size_t members = group->members.size();
  say("{}, {} member{}\n", group->state, members, members == 1 ? "" : "s");
  write_out(rows_text(rows, target.output));
  return {};
}

Outcome<void> work(const Arguments& arguments) {
  const Outcome<Target> target = open_target(arguments);
  if (!target) return std::unexpected(target.error());
  if (arguments.command() == "list") return list(*target);
  const std::string name = *arguments.text("group");
  if (arguments.command() == "show") return show(*target, name);
  if (auto found = find(*target, name); !found) return found;
  const Outcome<void> deleted = delete_group(*target->session, name);
  if (!deleted && deleted.error().code == api::ErrorCode::non_empty_group)
    return terse(
        fmt::format("Group '{0}' has active members: stop them first (highwater group show {0})", shown(name)));
  if (!deleted) return deleted;
  say("Deleted group '{}'.\n", shown(name));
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
