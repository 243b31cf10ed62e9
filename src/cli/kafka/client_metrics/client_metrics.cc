#include "cli/kafka/client_metrics/client_metrics.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>

#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/resource_configs.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
    OptionRule{"alter", Takes::nothing, "",
               "Set --interval, --match and --metrics; an empty value restores the default."},
    OptionRule{"delete", Takes::nothing, "", "Delete a subscription."},
    OptionRule{"describe", Takes::nothing, "", "Print the settings of one subscription, or of all."},
    OptionRule{"list", Takes::nothing, "", "Print the names of all subscriptions."},
    OptionRule{"name", Takes::text, "name", "The name of the subscription."},
    OptionRule{"generate-name", Takes::nothing, "", "Generate a name for a new subscription."},
    OptionRule{"interval", Takes::text, "ms", "The interval at which clients push metrics, in ms."},
    OptionRule{"match", Takes::text, "k1=v1,k2=v2",
               "Selectors of the clients: client_id, client_instance_id, client_software_name, "
               "client_software_version, client_source_address, client_source_port."},
    OptionRule{"metrics", Takes::text, "m1,m2", "Name prefixes of the metrics to collect."},
};

constexpr std::string_view purpose_text = "This tool helps to manipulate and describe client metrics configurations.";

std::unexpected<Refusal> refused(std::string text) {
  return thrown("java.lang.IllegalArgumentException", std::move(text));
}

Outcome<void> check_options(const Options& options) {
  if (options.count({"alter", "delete", "describe", "list"}) != 1)
    return misused("Command must include exactly one action: --alter, --delete, --describe or --list.");
  if (!options.has("bootstrap-server")) return refused("--bootstrap-server must be specified.");
  for (const std::string_view action : {"delete", "describe"})
    if (auto alone = exclude(options, action, {"generate-name", "interval", "match", "metrics"}); !alone) return alone;
  if (auto alone = exclude(options, "list", {"name", "generate-name", "interval", "match", "metrics"}); !alone)
    return alone;
  const bool named = options.has("name");
  if (options.has("alter") && named == options.has("generate-name"))
    return refused("One of --name or --generate-name must be specified with --alter.");
  const auto interval = options.text("interval");
  if (!interval) return std::unexpected(interval.error());
  if (*interval && !(*interval)->empty() && !whole_number<std::int32_t>(**interval))
    return refused("Invalid interval value. Enter an integer, or leave empty to reset.");
  if (options.has("delete") && !named)
    return refused("A client metrics resource name must be specified with --delete.");
  return {};
}

// An id as Kafka writes ids. None begins like an option, so that the next command line can name it.
std::string new_name(Random& random) {
  std::string name;
  do {
    const std::uint64_t high = random.next();
    name = Uuid::from_halves(high, random.next()).to_text();
  } while (name.starts_with('-'));
  return name;
}

Outcome<void> alter(Session& session, const Options& options, const std::string& name) {
  std::vector<ConfigChange> changes;
  for (const auto& [option, key] : {std::pair<std::string_view, std::string_view>{"interval", "interval.ms"},
                                    {"metrics", "metrics"},
                                    {"match", "match"}}) {
    if (!options.has(option)) continue;
    const std::string value = fmt::format("{}", fmt::join(options.values(option), ","));
    changes.push_back({std::string(key), value.empty() ? std::nullopt : std::optional(value)});
  }
  if (auto changed = change_resource(session, {ConfigKind::client_metrics, name}, changes); !changed) return changed;
  say("Altered client metrics config for {}.\n", name);
  return {};
}

Outcome<void> remove(Session& session, const std::string& name) {
  const ConfigResource resource{ConfigKind::client_metrics, name};
  const auto configs = describe_resource(session, resource);
  if (!configs) return std::unexpected(configs.error());
  std::vector<ConfigChange> changes;
  for (const ConfigEntry& config : *configs) changes.push_back({config.name, std::nullopt});
  if (auto changed = change_resource(session, resource, changes); !changed) return changed;
  say("Deleted client metrics config for {}.\n", name);
  return {};
}

Outcome<void> describe(Session& session, const std::optional<std::string>& name) {
  auto names = list_resources(session, ConfigKind::client_metrics);
  if (!names) return std::unexpected(names.error());
  if (name && !holds(*names, *name)) {
    say("The client metric resource {} doesn't exist and doesn't have dynamic config.\n", *name);
    return {};
  }
  if (name) *names = {*name};
  for (const std::string& each : *names) {
    say("Client metrics configs for {} are:\n", each);
    const auto configs = describe_resource(session, {ConfigKind::client_metrics, each});
    if (!configs) return std::unexpected(configs.error());
    for (const ConfigEntry& config : *configs) say("  {}={}\n", config.name, shown(config.value.value_or("null")));
  }
  return {};
}

Outcome<void> list(Session& session) {
  const auto names = list_resources(session, ConfigKind::client_metrics);
  if (!names) return std::unexpected(names.error());
  say("{}\n", fmt::join(*names, "\n"));
  return {};
}

Outcome<void> work(Session& session, const Options& options, const std::optional<std::string>& name) {
  if (options.has("alter")) return alter(session, options, name ? *name : new_name(session.reactor().random()));
  if (options.has("describe")) return describe(session, name);
  return options.has("delete") ? remove(session, *name) : list(session);
}

}  // namespace

int run_client_metrics(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (!options) return tell_usage(option_rules, options.error().text);
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  if (const Outcome<void> checked = check_options(*options); !checked)
    return tell_refusal(option_rules, checked.error());
  const auto name = options->text("name");
  if (!name) return tell_thrown(name.error());
  const Outcome<Connection> connection = read_connection(*options);
  if (!connection) return tell_thrown(connection.error());
  const auto session = Session::open(*connection);
  if (!session) return tell_thrown(session.error());
  const Outcome<void> done = work(**session, *options, *name);
  if (done) return success;
  say("Error while executing client metrics command : {}\n", done.error().text);
  write_log(Weight::error, done.error().as_thrown() + "\n", "org.apache.kafka.tools.ClientMetricsCommand");
  return failed;
}

}  // namespace highwater::tools
