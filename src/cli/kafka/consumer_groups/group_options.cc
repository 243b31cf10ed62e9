#include "cli/kafka/consumer_groups/group_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "toolkit/framework/console.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port",
               "The brokers to connect to. REQUIRED except with --validate-regex."},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
    OptionRule{"timeout", Takes::long_integer, "ms", "The timeout of each operation, in ms (default: 30000)."},
    OptionRule{"list", Takes::nothing, "", "List the groups."},
    OptionRule{"describe", Takes::nothing, "", "Show the offsets and lag of groups."},
    OptionRule{"delete", Takes::nothing, "", "Delete groups that have no members, and their offsets."},
    OptionRule{"reset-offsets", Takes::nothing, "", "Set the offsets of a group that has no members."},
    OptionRule{"delete-offsets", Takes::nothing, "", "Delete the offsets of topics that the group does not read."},
    OptionRule{"group", Takes::text, "group", "The group. May be repeated."},
    OptionRule{"all-groups", Takes::nothing, "", "All groups."},
    OptionRule{"topic", Takes::text, "topic:0,1", "A topic, or some of its partitions. May be repeated."},
    OptionRule{"all-topics", Takes::nothing, "", "With --reset-offsets: all topics for which the group has offsets."},
    OptionRule{"dry-run", Takes::nothing, "",
               "With --reset-offsets: show the new offsets without setting them (the default)."},
    OptionRule{"execute", Takes::nothing, "", "With --reset-offsets: set the offsets."},
    OptionRule{"export", Takes::nothing, "", "With --reset-offsets: print the offsets as CSV."},
    OptionRule{"to-offset", Takes::long_integer, "offset", "With --reset-offsets: to this offset."},
    OptionRule{"from-file", Takes::text, "file", "With --reset-offsets: to the offsets of a CSV file."},
    OptionRule{"to-datetime", Takes::text, "2026-01-31T12:00:00.000",
               "With --reset-offsets: to the first record at or after this time."},
    OptionRule{"by-duration", Takes::text, "PnDTnHnMnS",
               "With --reset-offsets: to the first record within this duration before now."},
    OptionRule{"to-earliest", Takes::nothing, "", "With --reset-offsets: to the beginning."},
    OptionRule{"to-latest", Takes::nothing, "", "With --reset-offsets: to the end."},
    OptionRule{"to-current", Takes::nothing, "", "With --reset-offsets: to the group's current offsets."},
    OptionRule{"shift-by", Takes::long_integer, "number",
               "With --reset-offsets: shift by this many records, backwards if negative."},
    OptionRule{"members", Takes::nothing, "", "With --describe: the members of the group."},
    OptionRule{"offsets", Takes::nothing, "", "With --describe: the offsets of the group (the default)."},
    OptionRule{"state", Takes::text_or_nothing, "states",
               "With --describe: the state of the group. With --list: also show states, or list only groups in the "
               "given states."},
    OptionRule{"type", Takes::text_or_nothing, "types",
               "With --list: also show types, or list only groups of the given types."},
    OptionRule{"verbose", Takes::nothing, "", "With --describe: more columns."},
    OptionRule{"validate-regex", Takes::text, "expression",
               "Check whether this regular expression is valid for a subscription."},
};

constexpr std::array<std::string_view, 8> scenarios = {"to-earliest", "to-current", "to-latest", "by-duration",
                                                       "to-datetime", "from-file",  "shift-by",  "to-offset"};

Outcome<void> check_reset(const Options& options) {
  if (options.has("dry-run") && options.has("execute"))
    return misused("Option [reset-offsets] only accepts one of [execute] and [dry-run]");
  if (!options.has("dry-run") && !options.has("execute"))
    complain(
        "WARN: No action will be performed as the --execute option is missing. In version 5.0, this command will "
        "require either --dry-run or --execute to be specified. You should add the --dry-run option explicitly if you "
        "are scripting this command and want to keep the current default behavior without prompting.\n");
  if (options.count({"group", "all-groups"}) == 0)
    return misused("Option [reset-offsets] takes one of these options: [all-groups], [group]");
  return check_one_scenario(options);
}

}  // namespace

Outcome<void> check_describe(const Options& options) {
  if (options.count({"group", "all-groups"}) == 0)
    return misused("Option [describe] takes one of these options: [all-groups], [group]");
  if (options.count({"members", "offsets", "state", "topology"}) > 1) {
    const bool has_topology = std::ranges::count(options.rules(), "topology", &OptionRule::name) > 0;
    return misused(std::string("Option [describe] takes at most one of these options: [members], [offsets], [state]") +
                   (has_topology ? ", [topology]" : ""));
  }
  if (!options.values("state").empty()) return misused("Option [describe] does not take a value for [state]");
  return {};
}

Outcome<void> check_one_scenario(const Options& options) {
  for (const std::string_view one :
       {"to-offset", "to-datetime", "by-duration", "to-earliest", "to-latest", "to-current", "shift-by", "from-file"})
    for (const std::string_view other : scenarios)
      if (other != one)
        if (auto alone = exclude(options, one, {other}); !alone) return alone;
  return {};
}

OptionRules group_rules() { return option_rules; }

Outcome<void> check_group_options(const Options& options) {
  if (!options.has("validate-regex"))
    if (auto given = need(options, {"bootstrap-server"}); !given) return given;
  if (options.has("describe"))
    if (auto checked = check_describe(options); !checked) return checked;
  if (options.has("delete")) {
    if (options.count({"group", "all-groups"}) == 0)
      return misused("Option [delete] takes one of these options: [all-groups], [group]");
    if (options.has("topic"))
      return misused("The consumer does not support topic-specific offset deletion from a consumer group.");
  }
  if (options.has("delete-offsets") && options.count({"group", "topic"}) != 2)
    return misused("Option [delete-offsets] takes the following options: [topic], [group]");
  if (options.has("reset-offsets"))
    if (auto checked = check_reset(options); !checked) return checked;
  if (auto alone = exclude(options, "group", {"all-groups", "list"}); !alone) return alone;
  if (auto alone = exclude(options, "topic", {"list", "describe"}); !alone) return alone;
  if (options.count({"list", "describe", "delete", "reset-offsets", "delete-offsets", "validate-regex"}) != 1)
    return misused(
        "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets, "
        "--validate-regex");
  return {};
}

}  // namespace highwater::tools
