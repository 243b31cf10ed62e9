#include "toolkit/framework/kafka_options.h"

#include <algorithm>
#include <string>

#include "common/foundation/base/text.h"

namespace highwater::tools {
namespace {

constexpr OptionAlias option_aliases[] = {
    {"topic show,topic describe,topic create,topic alter,topic delete,produce,consume", "--topic", "topic"},
    {"topic list,group list,acl list", "--list"},
    {"topic list", "--exclude-internal", {}, {}, "--all"},
    {"topic create", "--replication-factor", "--replicas"},
    {"topic alter", "--delete-config", "--unset"},
    {"produce,consume", "--broker-list", "--bootstrap-server"},
    {"produce", "--producer.config", "--command-config"},
    {"consume", "--consumer.config", "--command-config"},
    {"consume", "--from-beginning", {}, {}, "--new,--offset,--since,--last"},
    {"consume", "--max-messages", "--count"},
    {"group show,group describe,group delete", "--group", "group"},
    {"group reset", "--group", "group", {}, {}, true},
    {"group show,group describe", "--offsets"},
    {"group reset", "--execute", "--yes", {}, "--dry-run"},
    {"group reset", "--all-topics", {}, {}, "--topic", true},
    {"group reset", "--to-earliest", "--to", "earliest", {}, true},
    {"group reset", "--to-latest", "--to", "latest", {}, true},
    {"group reset", "--to-offset", "--to", {}, {}, true},
    {"group reset", "--to-datetime", "--since", {}, {}, true},
    {"acl delete", "--force", "--yes"},
};

struct OptionEquivalent {
  std::string_view commands;
  std::string_view names;  // comma-separated
  std::string_view advice;
};

// The first that matches applies.
constexpr OptionEquivalent option_equivalents[] = {
    {"topic,group,acl,produce,consume", "--version", "use highwater --version"},
    {"schema,connector,sql", "-b,--bootstrap-server",
     "this command talks to a service: use --url URL or --profile NAME"},

    {"topic", "--list,--exclude-internal", "use highwater topic list"},
    {"topic", "--create,--replication-factor", "use highwater topic create NAME"},
    {"topic", "--describe,--topic", "use highwater topic show NAME"},
    {"topic", "--alter", "use highwater topic alter NAME"},
    {"topic", "--delete", "use highwater topic delete NAME"},
    {"topic show,topic describe", "--all", "use highwater configs --describe --all --topic NAME"},
    {"topic", "--add-config", "use highwater topic alter NAME --config KEY=VALUE KEY=VALUE"},
    {"topic", "--delete-config", "use highwater topic alter NAME --unset KEY"},
    {"topic", "--entity-type,--entity-name",
     "use highwater topic show NAME or highwater topic alter NAME, and highwater configs for other entities"},
    {"topic",
     "--topic-id,--replica-assignment,--if-exists,--under-replicated-partitions,--unavailable-partitions,"
     "--under-min-isr-partitions,--at-min-isr-partitions,--topics-with-overrides,--partition-size-limit-per-response",
     "use highwater topics, which has the options of kafka-topics"},
    {"topic",
     "--add-config-file,--entity-default,--bootstrap-controller,--client,--client-defaults,--user,--user-defaults,"
     "--broker,--broker-defaults,--broker-logger,--ip,--ip-defaults,--group,--client-metrics",
     "use highwater configs, which has the options of kafka-configs"},

    {"produce,consume", "--command-property,--producer-property,--consumer-property",
     "put the setting into the file of --command-config"},
    {"produce", "--property,--reader-property,--reader-config,--line-reader",
     "use --keys SEPARATOR, --header NAME=VALUE, --tombstones or --schema"},
    {"produce", "--compression-codec", "set compression.type in the file of --command-config"},
    {"produce", "--request-required-acks", "set acks in the file of --command-config"},
    {"produce", "--batch-size,--max-partition-memory-bytes", "set batch.size in the file of --command-config"},
    {"produce", "--timeout", "set linger.ms in the file of --command-config"},
    {"produce", "--message-send-max-retries", "set retries in the file of --command-config"},
    {"produce", "--retry-backoff-ms", "set retry.backoff.ms in the file of --command-config"},
    {"produce", "--request-timeout-ms", "set request.timeout.ms in the file of --command-config"},
    {"produce", "--metadata-expiry-ms", "set metadata.max.age.ms in the file of --command-config"},
    {"produce", "--max-block-ms", "set max.block.ms in the file of --command-config"},
    {"produce", "--max-memory-bytes", "set buffer.memory in the file of --command-config"},
    {"produce", "--sync,--socket-buffer-size",
     "use highwater console-producer, which has the options of kafka-console-producer"},

    {"consume", "--property,--formatter-property,--formatter-config,--formatter",
     "use --keys SEPARATOR for keys, --json for every field, or --schema"},
    {"consume", "--isolation-level", "use --uncommitted for read_uncommitted; committed records are the default"},
    {"consume", "--timeout-ms", "use --end to stop at the end of the topic"},
    {"consume", "--include,--key-deserializer,--value-deserializer,--skip-message-on-error,--enable-systest-events",
     "use highwater console-consumer, which has the options of kafka-console-consumer"},

    {"group", "--list", "use highwater group list"},
    {"group", "--describe,--group,--offsets,--members,--state", "use highwater group show NAME"},
    {"group", "--type", "use highwater group list, which shows each group's type"},
    {"group", "--delete", "use highwater group delete NAME"},
    {"group", "--reset-offsets,--execute,--all-topics,--to-earliest,--to-latest,--to-offset",
     "use highwater group reset NAME --to earliest|latest|OFFSET, which commits unless you add --dry-run"},
    {"group", "--to-datetime,--by-duration",
     "use highwater group reset NAME --since TIME or --since 2h, which commits unless you add --dry-run"},
    {"group", "--timeout", "set default.api.timeout.ms in the file of --command-config"},
    {"group", "--all-groups,--delete-offsets,--export,--from-file,--to-current,--verbose,--validate-regex",
     "use highwater consumer-groups, which has the options of kafka-consumer-groups"},

    {"acl", "--list", "use highwater acl list"},
    {"acl", "--add", "use highwater acl allow or highwater acl deny"},
    {"acl", "--remove,--force", "use highwater acl delete"},
    {"acl delete", "--deny-principal", "use --user together with --deny"},
    {"acl delete", "--deny-host", "use --host together with --deny"},
    {"acl", "--deny-principal", "use highwater acl deny --user NAME"},
    {"acl", "--deny-host", "use highwater acl deny --host ADDRESS"},
    {"acl deny", "--allow-principal", "use highwater acl allow --user NAME"},
    {"acl deny", "--allow-host", "use highwater acl allow --host ADDRESS"},
    {"acl", "--principal,--allow-principal", "use --user with highwater acl list, allow or delete"},
    {"acl", "--allow-host", "use --host with highwater acl allow or delete"},
    {"acl", "--resource-pattern-type", "use --prefixed for prefixes"},
    {"acl", "--delegation-token,--user-principal,--idempotent,--bootstrap-controller",
     "use highwater acls, which has the options of kafka-acls"},
};

bool names_command(std::string_view commands, std::string_view command) {
  const std::string whole = std::string(command) + ' ';
  return std::ranges::any_of(list_items(commands),
                             [&](const std::string& each) { return whole.starts_with("highwater " + each + ' '); });
}

}  // namespace

const OptionAlias* find_option_alias(std::string_view command, std::string_view name) {
  for (const OptionAlias& alias : option_aliases)
    if (alias.name == name && names_command(alias.commands, command)) return &alias;
  return nullptr;
}

std::string_view equivalent_of(std::string_view command, std::string_view name) {
  for (const OptionEquivalent& each : option_equivalents)
    if (names_command(each.commands, command) && std::ranges::count(list_items(each.names), name) > 0)
      return each.advice;
  return {};
}

}  // namespace highwater::tools
