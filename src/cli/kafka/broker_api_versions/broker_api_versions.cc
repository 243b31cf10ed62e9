#include "cli/kafka/broker_api_versions/broker_api_versions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "common/protocol/api/api_table.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
};

constexpr std::string_view purpose_text = "This tool helps to retrieve broker version information.";

std::string usable_text(const api::Api& api, std::int16_t lowest, std::int16_t highest) {
  if (api.highest < lowest) return " [unusable: node too new]";
  if (highest < api.lowest) return " [unusable: node too old]";
  return fmt::format(" [usable: {}]", std::min(api.highest, highest));
}

// By key: what the broker speaks, and what it leaves out.
std::map<std::int16_t, std::string> describe(const admin::NodeVersions& spoken) {
  std::map<std::int16_t, std::string> lines;
  for (const api::Api& api : api::all_apis())
    if (api.on_broker)
      lines[static_cast<std::int16_t>(api.key)] =
          fmt::format("{}({}): UNSUPPORTED", api.name, static_cast<std::int16_t>(api.key));
  for (const auto& [key, each] : spoken.apis) {
    const api::Api* api = api::find_api(key);
    const std::string range =
        each.lowest == each.highest ? std::to_string(each.lowest) : fmt::format("{} to {}", each.lowest, each.highest);
    lines[key] = fmt::format("{}({}): {}{}", api == nullptr ? "UNKNOWN" : api->name, key, range,
                             api == nullptr ? "" : usable_text(*api, each.lowest, each.highest));
  }
  return lines;
}

// "[localhost:9092 (id: -1 rack: null isFenced: false)]": what was typed has numbers from -1 downwards.
std::string bootstrap_nodes(std::string_view servers) {
  std::vector<std::string> nodes;
  for (const std::string_view server : split(servers, ','))
    if (!trimmed(server).empty())
      nodes.push_back(fmt::format("{} (id: -{} rack: null isFenced: false)", trimmed(server), nodes.size() + 1));
  return fmt::format("[{}]", fmt::join(nodes, ", "));
}

Outcome<void> print_versions(Session& session, std::string_view servers) {
  Attempts attempts = session.attempts();
  session.limit_calls(Duration{});  // Apache's tool asks each server once
  Outcome<Catalog> catalog = ask_brokers(session);
  while (catalog && catalog->brokers.empty() && attempts.again()) catalog = ask_brokers(session);
  if (!catalog && catalog.error().type.ends_with(".TimeoutException"))
    return thrown("java.lang.RuntimeException",
                  fmt::format("Request METADATA failed on brokers {}", bootstrap_nodes(servers)));
  if (!catalog) return std::unexpected(catalog.error());
  for (const auto& [node, broker] : catalog->brokers)
    print_api_versions(session, {.id = node, .host = broker.host, .port = broker.port, .rack = broker.rack});
  return {};
}

// Apache's tool opens its connection without the words of an admin client around a refusal.
Refusal bare(const Refusal& refusal) {
  if (!refusal.config_error) return refusal;
  return {.type = "org.apache.kafka.common.config.ConfigException", .text = *refusal.config_error};
}

}  // namespace

void print_api_versions(Session& session, const admin::Node& node) {
  const std::string name =
      fmt::format("{}:{} (id: {} rack: {} isFenced: false)", node.host, node.port, node.id, node.rack.value_or("null"));
  const auto reply = session.call("describeFeatures", admin::describe_versions(session.admin(), node.id));
  if (!reply) return say("{} -> ERROR: {}\n", name, reply.error().as_thrown());
  std::vector<std::string> lines;
  for (const auto& [key, line] : describe(*reply)) lines.push_back(line);
  say("{} -> (\n\t{}\n)\n", name, fmt::join(lines, ",\n\t"));
}

int run_broker_api_versions(std::span<const std::string> arguments) {
  complain(
      "WARNING: kafka-broker-api-versions.sh is deprecated and will be removed in the next major release. Use "
      "'kafka-cluster.sh api-versions' instead.\n");
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (!options) return tell_thrown(options.error());
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  if (const auto given = need(*options, {"bootstrap-server"}); !given)
    return tell_usage(option_rules, given.error().text);
  const Outcome<Connection> connection = read_connection(*options);
  if (!connection) return tell_thrown(connection.error());
  const auto session = Session::open(*connection);
  if (!session) return tell_thrown(bare(session.error()));
  const Outcome<void> done = print_versions(**session, connection->servers);
  return done ? success : tell_thrown(done.error());
}

}  // namespace highwater::tools
