#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "cli/commands/blocked_readers.h"
#include "cli/commands/cli.h"
#include "cli/commands/group_reset.h"
#include "client/admin/dead_letters.h"
#include "client/lag/lag_report.h"
#include "client/lag/read_lag.h"
#include "common/foundation/base/try.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/question.h"
#include "toolkit/framework/shown.h"
#include "toolkit/queries/groups.h"

namespace highwater::tools {
namespace {

namespace lag = client::lag;
using Json = nlohmann::ordered_json;

constexpr std::array list_rules = {server_rule, config_rule, output_rule};
constexpr ArgumentRule group_id_rule{"group", "", Takes::text, Need::required, "The group ID."};
constexpr std::array one_rules = {group_id_rule, server_rule, config_rule, output_rule};
constexpr std::array group_delete_rules = {group_id_rule, no_question_rule, server_rule, config_rule, output_rule};
constexpr std::array subcommands = {
    CommandRule{"list",
                "List all groups.\n"
                "highwater group list",
                list_rules},
    CommandRule{"show",
                "Show each partition's offset, lag, consumer, and the age of its oldest unread record.\n"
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
                "highwater group delete readers --yes",
                group_delete_rules},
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

// The call whose right on the group is enough for the command, since READ and DELETE include DESCRIBE.
std::string_view main_call(const Arguments& arguments) {
  if (arguments.command() == "delete") return "deleteConsumerGroups";
  const bool commits = arguments.command() == "reset" && !arguments.has("--dry-run");
  return commits ? "alterConsumerGroupOffsets" : "describeConsumerGroups";
}

// Refuses a name that nobody knows, with the nearest one.
Outcome<ListedGroup> find(const Target& target, const std::string& name, std::string_view call) {
  const auto groups = list_groups(*target.session, {});
  if (!groups) return std::unexpected(groups.error());
  std::set<std::string> names;
  for (const ListedGroup& group : *groups) {
    if (group.id == name) return group;
    names.insert(group.id);
  }
  if (!is_secured(*target.session)) return unknown_name("group", name, names);
  // A request by name would show a denial, but could also create the offsets topic.
  Refusal unlisted = terse(fmt::format("There is no group '{}' that you may describe.", shown(name))).error();
  unlisted.code = api::ErrorCode::group_authorization_failed;
  return terse(fmt::format("{}, if it exists.{}", target.session->explain(std::move(unlisted), call).text,
                           nearest_name(name, names)));
}

Json json_or_null(std::optional<std::int64_t> number) { return number ? Json(*number) : Json(); }

// A share partition has a start offset instead of a committed one, and any number of consumers.
Json partition_row(const PartitionName& name, const lag::PartitionLag& partition, lag::GroupKind kind) {
  const bool is_shared = kind == lag::GroupKind::share;
  Json row{{"topic", name.topic},
           {"partition", name.index},
           {is_shared ? "start" : "committed", json_or_null(partition.offset)},
           {"end", json_or_null(partition.end)},
           {"lag", json_or_null(partition.lag)}};
  if (is_shared) {
    row["clients"] = Json::array();
    for (const lag::Owner& owner : partition.owners) row["clients"].push_back(owner.client_id);
  } else {
    row["client"] = partition.owners.empty() ? Json() : Json(partition.owners.back().client_id);
    row["host"] = partition.owners.empty() ? Json() : Json(partition.owners.back().host);
  }
  return row;
}

Json age_cell(const lag::PartitionLag& partition) {
  if (const auto ms = partition.age.known_ms()) return lag::age_text(*ms);
  if (partition.age.state == lag::Age::State::only_markers) return "markers";
  return partition.unread == 0 ? Json() : Json("?");
}

// Empty if the group has read everything.
std::string total_text(const lag::Total& total) {
  if (total.is_complete && total.unread == 0) return {};
  std::string text = fmt::format("{}{} unread", total.is_complete ? "" : "at least ", total.unread);
  if (total.oldest)
    text += fmt::format(", the oldest {}{} old in {}", total.has_all_ages ? "" : "at least ",
                        lag::age_text(total.age_ms), shown(total.oldest->text()));
  return fmt::format(" ({})", text);
}

// Also for a group of Connect workers, which has members but no partitions.
Outcome<lag::GroupLag> read_group(Session& session, const ListedGroup& listed) {
  HW_ASSIGN(auto group, session.call("describeConsumerGroups", lag::read_lag(session.admin(), listed)));
  if (group.members_error) return std::unexpected(session.refusal(*group.members_error, "describeConsumerGroups"));
  const auto is_unreachable = [](const auto& entry) {
    return !entry.second.end && entry.second.log_error && !entry.second.log_error->from_broker();
  };
  if (!group.partitions.empty() && std::ranges::all_of(group.partitions, is_unreachable))
    return std::unexpected(session.refusal(*group.partitions.begin()->second.log_error, "listOffsets"));
  return group;
}

// Scripts parse both forms. So `partitions` has only what Apache Kafka's tool lists, and new columns come last.
Outcome<void> show(const Target& target, const ListedGroup& listed) {
  Session& session = *target.session;
  HW_ASSIGN(const lag::GroupLag group, read_group(session, listed));
  admin::DeadLetterSetup dead_letters;
  // The right to describe a group does not include its settings.
  if (group.kind == lag::GroupKind::share)
    dead_letters = session.wait(admin::describe_dead_letters(session.admin(), listed.id)).value_or(dead_letters);
  if (const std::string problem = dead_letters.problem(); !problem.empty())
    complain("Cannot write to the dead-letter topic: {}\n", shown(problem));
  const bool is_table = target.output == Output::table;
  std::vector<Json> rows;
  PartitionNames partitions;
  for (const auto& [name, partition] : group.partitions) {
    if (!partition.is_stored_or_assigned() && !(is_table && partition.unread > 0)) continue;
    if (partition.end) partitions.insert(name);
    Json& row = rows.emplace_back(partition_row(name, partition, group.kind));
    if (is_table) row.update({{"unread", json_or_null(partition.unread)}, {"age", age_cell(partition)}});
  }
  if (is_table) {
    say("{}, {} member{}{}\n", group.state, group.members, group.members == 1 ? "" : "s",
        total_text(lag::total_of(group)));
    if (!dead_letters.topic.empty()) say("Dead-letter topic: {}\n", shown(dead_letters.topic));
    write_out(rows_text(rows, target.output));
    for (const std::string& note : lag::notes(group)) complain("{}\n", note);
    warn_of_open_transactions(session, partitions);
    return {};
  }
  Json json{{"group", listed.id},  {"state", group.state},
            {"type", listed.type}, {"members", group.members},
            {"partitions", rows},  {"lag", Json::parse(lag::to_json(group).dump(), nullptr, false)}};
  if (!dead_letters.topic.empty()) json["dead_letter_topic"] = dead_letters.topic;
  add_open_transactions(session, partitions, json);
  write_out(json_line(json) + '\n');
  if (std::ranges::any_of(group.partitions, [](const auto& entry) { return entry.second.log_error.has_value(); }))
    for (const std::string& note : lag::omissions(group)) complain("{}\n", note);
  return {};
}

Outcome<void> remove_group(const Target& target, const Arguments& arguments, const ListedGroup& group) {
  // With --yes, the coordinator decides: a listing may be older than the departure of the last member.
  if (!arguments.has("--yes") && has_members(group)) return active_group(group.id);
  HW_TRY(require_consent(
      arguments,
      fmt::format("Group '{}' will lose its offsets, so its consumers will skip or repeat records if they start again.",
                  group.id)));
  const Outcome<void> deleted = delete_group(*target.session, group.id);
  if (!deleted && deleted.error().code == api::ErrorCode::non_empty_group) return active_group(group.id);
  HW_TRY(deleted);
  tell_done(target, "Deleted", "group", group.id);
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
  HW_ASSIGN(const ListedGroup group, find(*target, name, main_call(arguments)));
  if (arguments.command() == "reset") return reset_group(*target, arguments, group);
  return arguments.command() == "delete" ? remove_group(*target, arguments, group) : show(*target, group);
}

}  // namespace

int run_group(std::span<const std::string> words) {
  const auto arguments = Arguments::read(program_rule, with_command(words));
  if (!arguments) return tell_person(program_rule, arguments.error());
  const Outcome<void> done = work(*arguments);
  return done ? end_well() : tell_person(done.error());
}

}  // namespace highwater::tools
