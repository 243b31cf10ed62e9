#include "cli/kafka/share_groups/share_groups.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>

#include "cli/kafka/consumer_groups/group_commands.h"
#include "cli/kafka/consumer_groups/group_options.h"
#include "cli/kafka/consumer_groups/reset_offsets.h"
#include "cli/kafka/consumer_groups/reset_plan.h"
#include "cli/kafka/share_groups/describe_share_groups.h"
#include "client/admin/share_groups.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
    OptionRule{"timeout", Takes::long_integer, "ms", "The timeout of each operation, in ms (default: 30000)."},
    OptionRule{"list", Takes::nothing, "", "List the share groups."},
    OptionRule{"describe", Takes::nothing, "", "Show the offsets, the members or the state of groups."},
    OptionRule{"delete", Takes::nothing, "", "Delete groups that have no members."},
    OptionRule{"reset-offsets", Takes::nothing, "", "Set the start offsets of a group that has no members."},
    OptionRule{"delete-offsets", Takes::nothing, "",
               "Delete the offsets of the given topics from a group that has no members."},
    OptionRule{"group", Takes::text, "group", "The group. May be repeated with --describe and --delete."},
    OptionRule{"all-groups", Takes::nothing, "", "With --describe and --delete: all share groups."},
    OptionRule{"topic", Takes::text, "topic:0,1",
               "A topic, or with --reset-offsets some of its partitions. May be repeated."},
    OptionRule{"all-topics", Takes::nothing, "", "With --reset-offsets: all topics of the group."},
    OptionRule{"dry-run", Takes::nothing, "", "With --reset-offsets: show the new offsets without setting them."},
    OptionRule{"execute", Takes::nothing, "", "With --reset-offsets: set the offsets."},
    OptionRule{"export", Takes::nothing, "", "With --reset-offsets: print the offsets as CSV."},
    OptionRule{"to-offset", Takes::long_integer, "offset", "With --reset-offsets: to this offset."},
    OptionRule{"from-file", Takes::text, "file",
               "With --reset-offsets: to the offsets of a CSV file, such as a consumer group's export."},
    OptionRule{"to-current", Takes::nothing, "", "With --reset-offsets: to the group's start offsets."},
    OptionRule{"to-datetime", Takes::text, "2026-01-31T12:00:00.000",
               "With --reset-offsets: to the first record at or after this time."},
    OptionRule{"to-earliest", Takes::nothing, "", "With --reset-offsets: to the beginning."},
    OptionRule{"to-latest", Takes::nothing, "", "With --reset-offsets: to the end."},
    OptionRule{"members", Takes::nothing, "", "With --describe: the members of the group."},
    OptionRule{"offsets", Takes::nothing, "", "With --describe: start offsets and lags (the default)."},
    OptionRule{"state", Takes::text_or_nothing, "states",
               "With --describe: the state of the group. With --list: also show states, or list only groups in the "
               "given states."},
    OptionRule{"verbose", Takes::nothing, "", "With --describe: more columns."},
};

constexpr std::string_view purpose_text =
    "This tool lists, describes and deletes share groups, and resets their offsets.";
constexpr std::array<std::string_view, 3> states = {"Stable", "Dead", "Empty"};
constexpr GroupKind share_kind{"Share", states, "is not a share group"};

// Apache's tool refuses these command lines since 4.4. Scripts that have them keep working.
void warn_of_all_topics() { write_log(Weight::warning, "The option --all-topics has no effect here", "highwater"); }

Outcome<void> check_reset_options(const Options& options) {
  if (options.count({"dry-run", "execute"}) == 2)
    return misused("Option [reset-offsets] only accepts one of [execute] and [dry-run]");
  if (options.count({"dry-run", "execute"}) == 0)
    return misused("Option [reset-offsets] takes the option: [execute] or [dry-run]");
  if (!options.has("group")) return misused("Option [reset-offsets] takes the option: [group]");
  if (options.count({"topic", "all-topics", "from-file"}) == 0)
    return misused("Option [reset-offsets] takes one of these options: [all-topics], [from-file], [topic]");
  for (const std::string_view scope : {"topic", "all-topics"})
    if (auto alone = exclude(options, scope, {"from-file"}); !alone) return alone;
  if (options.count({"topic", "all-topics"}) == 2) warn_of_all_topics();
  if (options.count({"to-offset", "to-datetime", "to-earliest", "to-latest", "to-current", "from-file"}) == 0)
    return misused(
        "Option [reset-offsets] takes one of these options: [from-file], [to-current], [to-datetime], [to-earliest], "
        "[to-latest], [to-offset]");
  return check_one_scenario(options);
}

Outcome<void> check_delete_options(const Options& options) {
  const std::size_t scopes = options.count({"group", "all-groups"});
  if (scopes == 0) return misused("Option [delete] takes the options [group] or [all-groups].");
  if (scopes == 2) return misused("Option [delete] takes either [group] or [all-groups], not both.");
  if (options.has("topic")) return misused("Option [delete] does not take the options [topic] or [all-topics].");
  if (options.has("all-topics")) warn_of_all_topics();
  return {};
}

Outcome<void> check_options(const Options& options) {
  Outcome<void> checked = need(options, {"bootstrap-server"});
  if (checked && options.has("describe")) checked = check_describe(options);
  if (checked && options.has("delete")) checked = check_delete_options(options);
  if (checked && options.has("delete-offsets") && options.count({"group", "topic"}) != 2)
    return misused("Option [delete-offsets] takes the following options: [group], [topic]");
  if (checked && options.has("reset-offsets")) checked = check_reset_options(options);
  if (checked) checked = exclude(options, "group", {"all-groups", "list"});
  if (checked) checked = exclude(options, "topic", {"list", "describe"});
  if (checked && options.count({"list", "describe", "delete", "reset-offsets", "delete-offsets"}) != 1)
    return misused(
        "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets.");
  return checked;
}

Outcome<void> delete_share_offsets(Session& session, const std::string& group, const std::vector<std::string>& names) {
  constexpr std::string_view call = "deleteShareGroupOffsets";
  const std::set<std::string> topics(names.begin(), names.end());
  const auto deleted = session.call(call, admin::delete_share_group_offsets(session.admin(), group, topics));
  std::vector<TableRow> rows = {{"TOPIC", "STATUS"}};
  for (const std::string& topic : topics) {
    Outcome<void> result;
    if (!deleted) {
      result = std::unexpected(deleted.error());
    } else if (const admin::Status& status = deleted->at(topic); !status) {
      result = std::unexpected(session.refusal(status.error(), call));
    }
    rows.push_back({topic, result ? "Successful" : "Error: " + result.error().text});
  }
  using enum api::ErrorCode;
  constexpr std::array of_group = {invalid_group_id, group_id_not_found, group_authorization_failed, non_empty_group};
  if (!deleted && holds(of_group, deleted.error().code)) {
    say("\nError: {}\n", deleted.error().text);
  } else if (!deleted) {
    say("\nError: Encounter some unknown error: {}\n", deleted.error().as_thrown());
  }
  say("\n");
  print_columns(std::move(rows), {{15}});
  return {};
}

Outcome<ResetPlan> plan_share_reset(Session& session, const Options& options, const std::string& group) {
  const Outcome<OffsetsFile> file = read_offsets_file(options, {group});
  if (!file) return std::unexpected(file.error());
  if (options.has("from-file")) return plan_reset(session, options, group, *file, {});
  Outcome<PartitionNames> partitions = parse_partitions(session, options.values("topic"));
  if (!partitions) return std::unexpected(partitions.error());
  ResetPlan starts;
  if (!options.has("topic") || options.has("to-current")) {
    const auto offsets =
        session.call("describeShareGroupOffsets", admin::list_share_group_offsets(session.admin(), group));
    if (!offsets) return std::unexpected(offsets.error());
    for (const auto& [partition, offset] : *offsets) {
      if (!options.has("topic")) partitions->insert(partition);
      if (offset.start) starts[partition] = *offset.start;
    }
  }
  if (const auto checked = check_partitions(session, *partitions); !checked) return std::unexpected(checked.error());
  return options.has("to-current") ? plan_current(session, *partitions, starts)
                                   : plan_reset(session, options, group, *file, *partitions);
}

Outcome<void> alter_share_offsets(Session& session, const std::string& group, const ResetPlan& plan) {
  const auto results =
      session.call("alterShareGroupOffsets", admin::alter_share_group_offsets(session.admin(), group, plan));
  if (!results) return std::unexpected(results.error());
  const admin::Status status = admin::first_error(*results);
  if (status) return {};
  std::vector<std::string> failures;
  for (const auto& [partition, result] : *results)
    if (!result) failures.push_back(partition.text());
  return std::unexpected(refused_by_broker(
      client::code_of(status.error().cause),
      fmt::format("Failed altering group offsets for the following partitions: [{}]", fmt::join(failures, ", "))));
}

Outcome<void> reset_share_offsets(Session& session, const Options& options, const std::string& group) {
  const auto described = session.call("describeShareGroups", admin::describe_share_group(session.admin(), group));
  if (!described && described.error().code != api::ErrorCode::group_id_not_found) return terse(described.error().text);
  if (described && described->state != "Empty" && described->state != "Dead")
    return terse(fmt::format("Share group '{}' is not empty.", group));
  const Outcome<ResetPlan> plan = plan_share_reset(session, options, group);
  if (!plan) return std::unexpected(plan.error());
  if (options.has("execute"))
    if (auto altered = alter_share_offsets(session, group, *plan); !altered) return altered;
  const ResetPlans plans = plan->empty() ? ResetPlans{} : ResetPlans{{group, *plan}};
  if (options.has("export")) {
    print_reset_csv(plans, options);
  } else {
    print_reset_table(plans);
  }
  return {};
}

Outcome<void> run_action(Session& session, const Options& options) {
  if (options.has("list")) return print_groups_of_kind(session, options, share_kind);
  if (options.count({"reset-offsets", "delete-offsets"}) > 0) {
    const auto group = options.text("group");
    if (!group) return std::unexpected(group.error());
    return options.has("reset-offsets") ? reset_share_offsets(session, options, **group)
                                        : delete_share_offsets(session, **group, options.values("topic"));
  }
  const auto groups = selected_groups(session, options, share_kind);
  if (!groups) return std::unexpected(groups.error());
  if (options.has("describe")) return describe_share_groups(session, options, *groups);
  Outcome<RefusedGroups> refused = undeletable_groups(session, *groups, share_kind);
  if (!refused) return std::unexpected(refused.error());
  delete_groups_of_kind(session, *groups, std::move(*refused), share_kind);
  return {};
}

}  // namespace

int run_share_groups(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  const Outcome<void> parsed = options ? check_describe_only(*options) : std::unexpected(options.error());
  if (!parsed) {
    complain("Exception in thread \"main\" {}\n", parsed.error().as_thrown());
    return failed;
  }
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  if (const Outcome<void> checked = check_options(*options); !checked)
    return tell_refusal(option_rules, checked.error());
  const auto session = open_group_session(*options);
  const Outcome<void> done = session ? run_action(**session, *options) : std::unexpected(session.error());
  if (done) return success;
  const Refusal& refusal = done.error();
  if (refusal.type.empty() || refusal.type == terse_type) return tell_refusal(option_rules, refusal);
  say("\nError: Executing share group command failed due to {}\n", refusal.text);
  complain("{}\n", refusal.as_thrown());
  return success;  // as Apache's tool
}

}  // namespace highwater::tools
