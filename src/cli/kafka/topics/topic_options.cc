#include "cli/kafka/topics/topic_options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
    OptionRule{"list", Takes::nothing, "", "List the topics."},
    OptionRule{"create", Takes::nothing, "", "Create a topic."},
    OptionRule{"delete", Takes::nothing, "", "Delete topics."},
    OptionRule{"alter", Takes::nothing, "", "Increase the number of partitions of topics."},
    OptionRule{"describe", Takes::nothing, "", "Show partitions, leaders and replicas."},
    OptionRule{"topic", Takes::text, "name", "The topic name. Except with --create, it may be a regular expression."},
    OptionRule{"topic-id", Takes::text, "id", "With --describe: the topic that has this id."},
    OptionRule{"config", Takes::text, "name=value",
               "With --create: a topic configuration. May be repeated. To change it later, use kafka-configs."},
    OptionRule{"delete-config", Takes::text, "name", "Has no effect: use kafka-configs to delete configurations."},
    OptionRule{"partitions", Takes::integer, "number",
               "The number of partitions. Adding partitions changes the mapping of keys to partitions."},
    OptionRule{"replication-factor", Takes::integer, "number", "The number of replicas of each partition."},
    OptionRule{"replica-assignment", Takes::text, "1:2,2:3",
               "The brokers of each partition: partitions separated by commas, brokers by colons."},
    OptionRule{"under-replicated-partitions", Takes::nothing, "", "With --describe: only under-replicated partitions."},
    OptionRule{"unavailable-partitions", Takes::nothing, "", "With --describe: only partitions without a leader."},
    OptionRule{"under-min-isr-partitions", Takes::nothing, "",
               "With --describe: only partitions with fewer replicas in sync than min.insync.replicas."},
    OptionRule{"at-min-isr-partitions", Takes::nothing, "",
               "With --describe: only partitions with exactly min.insync.replicas replicas in sync."},
    OptionRule{"topics-with-overrides", Takes::nothing, "",
               "With --describe: only topics with configuration overrides."},
    OptionRule{"if-exists", Takes::nothing, "", "Do not fail if the topic does not exist."},
    OptionRule{"if-not-exists", Takes::nothing, "", "With --create: do not fail if the topic already exists."},
    OptionRule{"exclude-internal", Takes::nothing, "", "Exclude internal topics."},
    OptionRule{"partition-size-limit-per-response", Takes::integer, "number",
               "With --describe: the maximum number of partitions in one response."},
};

constexpr std::string_view alter_configs_elsewhere =
    " (To alter topic configurations, the kafka-configs tool can be used.)";

Outcome<void> check_needed(const Options& options) {
  if (!options.has("bootstrap-server"))
    return thrown("java.lang.IllegalArgumentException", "--bootstrap-server must be specified");
  if (options.has("describe") && options.has("if-exists")) {
    if (options.count({"topic", "topic-id"}) == 0)
      return misused("--topic or --topic-id is required to describe a topic");
    if (options.count({"topic", "topic-id"}) == 2)
      say("Only topic id will be used when both --topic and --topic-id are specified and topicId is not "
          "Uuid.ZERO_UUID\n");
  }
  if (!options.has("list") && !options.has("describe"))
    if (auto given = need(options, {"topic"}); !given) return given;
  if (!options.has("alter")) return {};
  if (options.has("config"))
    return misused(
        fmt::format("Option combination \"[[bootstrap-server], [config]]\" can't be used with option \"[alter]\"{}",
                    alter_configs_elsewhere));
  return need(options, {"partitions"});
}

// Each option, and the ones that it does not go with.
struct Exclusion {
  std::string_view option;
  std::array<std::string_view, 8> others;
};
constexpr std::array<Exclusion, 12> exclusions = {{
    {"config", {"describe", "list", "delete"}},
    {"partitions", {"describe", "list", "delete"}},
    {"replication-factor", {"alter", "describe", "list", "delete"}},
    {"replica-assignment", {"describe", "list", "delete"}},
    {"under-replicated-partitions", {"alter", "create", "list", "delete", "topics-with-overrides"}},
    {"under-min-isr-partitions", {"alter", "create", "list", "delete", "topics-with-overrides"}},
    {"at-min-isr-partitions", {"alter", "create", "list", "delete", "topics-with-overrides"}},
    {"unavailable-partitions", {"alter", "create", "list", "delete", "topics-with-overrides"}},
    {"topics-with-overrides",
     {"alter", "create", "list", "delete", "under-replicated-partitions", "under-min-isr-partitions",
      "at-min-isr-partitions", "unavailable-partitions"}},
    {"if-exists", {"create", "list"}},
    {"if-not-exists", {"alter", "describe", "list", "delete"}},
    {"exclude-internal", {"alter", "create", "delete"}},
}};

}  // namespace

OptionRules topic_rules() { return option_rules; }

Outcome<void> check_topic_options(const Options& options) {
  if (options.count({"create", "list", "alter", "describe", "delete"}) != 1)
    return misused("Command must include exactly one action: --list, --describe, --create, --alter or --delete");
  if (options.has("delete-config"))
    complain(
        "delete-config option is no longer supported and deprecated since version 4.0. The config will be fully "
        "removed in future releases.\n");
  if (auto needed = check_needed(options); !needed) return needed;
  if (options.has("create"))
    if (auto alone = exclude(options, "replica-assignment", {"partitions", "replication-factor"}); !alone) return alone;
  for (const Exclusion& each : exclusions)
    for (const std::string_view other : each.others)
      if (!other.empty())
        if (auto alone = exclude(options, each.option, {other}); !alone) return alone;
  return {};
}

Outcome<Assignments> parse_assignments(std::string_view text) {
  Assignments assignments;
  for (const std::string_view partition : split(text, ',')) {
    std::vector<std::int32_t>& replicas = assignments.emplace_back();
    std::vector<std::int32_t> twice;
    for (const std::string_view word : split(partition, ':')) {
      const std::optional<std::int32_t> broker = whole_number<std::int32_t>(trimmed(word));
      if (!broker)
        return thrown("java.lang.NumberFormatException", fmt::format("For input string: \"{}\"", trimmed(word)));
      if (holds(replicas, *broker) && !holds(twice, *broker)) twice.push_back(*broker);
      replicas.push_back(*broker);
    }
    if (!twice.empty())
      return thrown(
          "org.apache.kafka.tools.AdminCommandFailedException",
          fmt::format("Partition replica lists may not contain duplicate entries: {}", fmt::join(twice, ",")));
    if (replicas.size() != assignments.front().size())
      return thrown("org.apache.kafka.tools.AdminOperationException",
                    fmt::format("Partition {} has different replication factor: [{}]", assignments.size() - 1,
                                fmt::join(replicas, ", ")));
  }
  return assignments;
}

}  // namespace highwater::tools
