#include "cli/kafka/streams_groups/streams_options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>

#include "cli/kafka/consumer_groups/group_options.h"

namespace highwater::tools {
namespace {

constexpr std::array streams_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
    OptionRule{"timeout", Takes::long_integer, "ms", "The timeout of each operation, in ms (default: 30000)."},
    OptionRule{"list", Takes::nothing, "", "List the streams groups."},
    OptionRule{"describe", Takes::nothing, "", "Show the lags, the members or the state of groups."},
    OptionRule{"delete", Takes::nothing, "", "Delete groups that have no members, and their offsets."},
    OptionRule{"reset-offsets", Takes::nothing, "", "Set the offsets of groups that have no members."},
    OptionRule{"delete-offsets", Takes::nothing, "", "Delete the offsets of input topics."},
    OptionRule{"group", Takes::text, "group", "The group. May be repeated."},
    OptionRule{"all-groups", Takes::nothing, "", "All streams groups."},
    OptionRule{"input-topic", Takes::text, "topic:0,1", "An input topic, or some of its partitions. May be repeated."},
    OptionRule{"all-input-topics", Takes::nothing, "", "All source topics of the group's topology."},
    OptionRule{"delete-internal-topic", Takes::text, "topic", "With --reset-offsets --execute: delete this topic too."},
    OptionRule{"delete-all-internal-topics", Takes::nothing, "",
               "With --delete or --reset-offsets --execute: delete the changelog and repartition topics too."},
    OptionRule{"dry-run", Takes::nothing, "", "With --reset-offsets: show the new offsets without setting them."},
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
    OptionRule{"members", Takes::nothing, "", "With --describe: the members and their tasks."},
    OptionRule{"offsets", Takes::nothing, "", "With --describe: the lags of the active tasks (the default)."},
    OptionRule{"state", Takes::text_or_nothing, "states",
               "With --describe: the state of the group. With --list: also show states, or list only groups in the "
               "given states."},
    OptionRule{"topology", Takes::nothing, "",
               "With --describe: the processor topology, if the brokers store its description."},
    OptionRule{"verbose", Takes::nothing, "", "With --describe: more columns."},
};

Outcome<void> check_deletions(const Options& options) {
  const bool has_topics = options.count({"input-topic", "all-input-topics"}) > 0;
  if (options.has("delete") && options.count({"group", "all-groups"}) == 0)
    return misused("Option [delete] takes one of these options: [all-groups], [group]");
  if (options.has("delete") && has_topics)
    return misused("Kafka Streams does not support topic-specific offset deletion from a streams group.");
  if (!options.has("delete-offsets")) return {};
  if (!has_topics || !options.has("group"))
    return misused(
        "Option [delete-offsets] takes the [group] and one of these options: [all-input-topics], [input-topic]");
  if (const std::vector<std::string> groups = options.values("group"); groups.size() > 1)
    return misused(fmt::format("Option [delete-offsets] supports only one [group] at a time, but found: [{}]",
                               fmt::join(groups, ", ")));
  return {};
}

Outcome<void> check_streams_reset(const Options& options) {
  if (options.count({"dry-run", "execute"}) == 2)
    return misused("Option [reset-offsets] only accepts one of [execute] and [dry-run]");
  if (options.count({"dry-run", "execute"}) == 0)
    return misused("Option [reset-offsets] takes the option: [execute] or [dry-run]");
  if (options.count({"group", "all-groups"}) == 0)
    return misused("Option [reset-offsets] takes one of these options: [all-groups], [group]");
  return check_one_scenario(options);
}

Outcome<void> check_internal_topics(const Options& options) {
  if (options.has("delete-all-internal-topics")) {
    if (options.count({"reset-offsets", "delete"}) == 0)
      return misused("Option [delete-all-internal-topics] takes one of these options: [delete], [reset-offsets]");
    if (options.has("reset-offsets") && !options.has("execute"))
      return misused("Option [delete-all-internal-topics] takes [execute] when [reset-offsets] is used.");
  } else if (options.has("delete-internal-topic") && options.count({"reset-offsets", "execute"}) != 2) {
    return misused("Option [delete-internal-topic] takes [reset-offsets] when [execute] is used.");
  }
  return {};
}

}  // namespace

OptionRules streams_group_rules() { return streams_rules; }

Outcome<void> check_streams_options(const Options& options) {
  Outcome<void> checked = need(options, {"bootstrap-server"});
  if (checked && options.has("describe")) checked = check_describe(options);
  if (checked) checked = check_deletions(options);
  if (checked && options.has("reset-offsets")) checked = check_streams_reset(options);
  if (checked) checked = check_internal_topics(options);
  if (checked && options.count({"dry-run", "execute"}) > 0 && !options.has("reset-offsets"))
    return misused("Only Option [reset-offsets] accepts [execute] or [dry-run]");
  if (checked) checked = exclude(options, "list", {"members", "offsets"});
  if (checked) checked = exclude(options, "group", {"all-groups", "list"});
  if (checked) checked = exclude(options, "input-topic", {"list", "describe", "delete"});
  if (checked && options.count({"list", "describe", "delete", "reset-offsets", "delete-offsets"}) != 1)
    return misused(
        "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, or --delete-offsets.");
  return checked;
}

}  // namespace highwater::tools
