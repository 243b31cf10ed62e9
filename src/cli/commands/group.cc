#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <span>
#include <utility>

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
                "List all groups, with the number of records that each has not read.\n"
                "highwater group list",
                list_rules},
    CommandRule{"show",
                "Show the lag of each partition and of each member, in records and in time.\n"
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

Json unread_cell(const lag::Total& total) {
  if (total.is_complete) return total.unread;
  return total.unread > 0 ? fmt::format(">={}", total.unread) : "?";
}

// In the order of the groups. Names the first whose offsets cannot be read.
std::vector<lag::Total> read_totals(Session& session, const std::vector<ListedGroup>& groups) {
  constexpr std::size_t groups_per_reading = 500;
  admin::Client client = session.admin();
  client.options.call_timeout = std::min(client.options.call_timeout, Duration::from_seconds(5));
  const lag::LagOptions options{.depth = lag::LagOptions::Depth::counts, .leader_retries = 1};
  std::vector<lag::Total> totals;
  bool has_failed = false;
  while (totals.size() < groups.size()) {
    const auto part =
        std::span(groups).subspan(totals.size(), std::min(groups.size() - totals.size(), groups_per_reading));
    const auto lags = session.wait(lag::read_lags(client, {part.begin(), part.end()}, options));
    for (const ListedGroup& group : part) {
      const admin::Result<lag::GroupLag>& found = lags.at(group.id);
      totals.push_back(found ? lag::total_of(*found) : lag::Total{.is_complete = false});
      if (found || std::exchange(has_failed, true)) continue;
      complain("The lag of group '{}' is unknown: {}\n", shown(group.id),
               shown(session.refusal(found.error(), "listConsumerGroupOffsets").text));
    }
  }
  return totals;
}

Outcome<void> list(const Target& target) {
  HW_ASSIGN(const std::vector<ListedGroup> groups, list_groups(*target.session, {}));
  const std::vector<lag::Total> totals = read_totals(*target.session, groups);
  std::vector<Json> rows;
  for (const ListedGroup& group : groups) {
    const lag::Total& total = totals[rows.size()];
    Json row{{"group", group.id}, {"state", group.state}, {"type", group.type}, {"protocol", group.protocol}};
    if (target.output == Output::json) {
      row["lag"] = {{"unread", total.unread}, {"complete", total.is_complete}};
    } else {
      if (group.protocol.empty()) row["protocol"] = nullptr;  // or the lag would seem to be in that column
      row["unread"] = unread_cell(total);
    }
    rows.push_back(std::move(row));
  }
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

std::string member_table(const lag::GroupLag& group) {
  std::vector<Json> rows;
  for (const auto& [member, partitions, total] : lag::totals_by_member(group)) {
    Json age = total.has_all_ages ? Json() : Json("?");
    if (total.oldest) age = (total.has_all_ages ? "" : ">=") + lag::age_text(total.age_ms);
    rows.push_back({{"member", member.name},
                    {"host", member.host},
                    {"partitions", partitions.size()},
                    {"unread", unread_cell(total)},
                    {"age", age}});
  }
  return rows_text(rows, Output::table);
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
    if (group.kind != lag::GroupKind::share)
      row["member"] = partition.owners.empty() ? Json() : Json(partition.owners.back().name);
  }
  if (is_table) {
    say("{}, {} member{}{}\n", group.state, group.members.size(), group.members.size() == 1 ? "" : "s",
        total_text(lag::total_of(group)));
    if (!dead_letters.topic.empty()) say("Dead-letter topic: {}\n", shown(dead_letters.topic));
    write_out(rows_text(rows, target.output));
    if (group.members.size() > 1 && !rows.empty()) write_out('\n' + member_table(group));
    for (const std::string& note : lag::notes(group)) complain("{}\n", note);
    warn_of_open_transactions(session, partitions);
    return {};
  }
  Json json{{"group", listed.id},  {"state", group.state},
            {"type", listed.type}, {"members", group.members.size()},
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
