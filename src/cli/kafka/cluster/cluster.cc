#include "cli/kafka/cluster/cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "cli/kafka/broker_api_versions/broker_api_versions.h"
#include "client/admin/nodes.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {
namespace {

constexpr ArgumentRule server{"--bootstrap-server", "-b", Takes::text, Need::one_of, "The broker to connect to."};
constexpr ArgumentRule controller{"--bootstrap-controller", "-C", Takes::text, Need::one_of,
                                  "The controller to connect to."};
constexpr ArgumentRule old_config{"--config", "", Takes::text, Need::none, "The former name of --command-config."};
constexpr ArgumentRule config{"--command-config", "-c", Takes::text, Need::none,
                              "A properties file for the admin client."};

constexpr std::array id_arguments = {server, controller, old_config, config};
constexpr std::array unregister_arguments = {
    server, controller, old_config, config,
    ArgumentRule{"--id", "-i", Takes::integer, Need::required, "The broker ID."}};
constexpr std::array unregister_controller_arguments = {
    server, controller, old_config, config,
    ArgumentRule{"--id", "-i", Takes::integer, Need::required, "The controller ID."}};
constexpr std::array endpoint_arguments = {
    server, controller, old_config, config,
    ArgumentRule{"--include-fenced-brokers", "", Takes::nothing, Need::none, "Also list fenced brokers."}};

constexpr std::array subcommands = {
    CommandRule{"cluster-id", "Print the id of the cluster.", id_arguments},
    CommandRule{"unregister", "Unregister a broker that has been removed permanently.", unregister_arguments},
    CommandRule{"unregister-controller", "Unregister a controller that has left the quorum.",
                unregister_controller_arguments},
    CommandRule{"list-endpoints", "List the nodes and their endpoints.", endpoint_arguments},
    CommandRule{"api-versions", "List the API versions of each broker, or of each controller.", id_arguments},
};

constexpr ProgramRule program_rule{"kafka-cluster", "The Kafka cluster tool.", {}, subcommands};

using Description = admin::ClusterDescription;

Outcome<Description> ask_description(Session& session, bool with_fenced) {
  const auto fenced = with_fenced ? admin::FencedBrokers::include : admin::FencedBrokers::omit;
  return in_execution(session.call("listNodes", admin::describe_cluster(session.admin(), fenced)));
}

Outcome<void> unregister(Session& session, std::int32_t id) {
  const Outcome<void> done = session.call("unregisterBroker", admin::unregister_broker(session.admin(), id));
  if (!done && done.error().code == api::ErrorCode::unsupported_version) {
    say("The target cluster does not support the broker unregistration API.\n");
    return {};
  }
  if (!done) return std::unexpected(in_execution(done.error()));
  say("Broker {} is no longer registered.\n", id);
  return {};
}

Outcome<void> remove_controller_registration(Session& session, std::int32_t id) {
  const Outcome<void> done = session.call("unregisterController", admin::unregister_controller(session.admin(), id));
  if (!done && done.error().code == api::ErrorCode::unsupported_version) {
    say("The target cluster does not support the controller unregistration API.\n");
    write_log(Weight::warning,
              "Nothing was changed. Unregistering a controller needs Kafka 4.4 and metadata.version 4.4-IV2",
              "highwater");
    return {};
  }
  if (!done) return std::unexpected(in_execution(done.error()));
  say("Controller {} is no longer registered.\n", id);
  return {};
}

Outcome<void> list_api_versions(Session& session) {
  Outcome<Description> description = ask_description(session, false);
  if (!description) return std::unexpected(description.error());
  std::ranges::sort(description->nodes, {}, &admin::Node::id);
  for (const admin::Node& node : description->nodes) print_api_versions(session, node);
  return {};
}

Outcome<void> list_endpoints(Session& session, bool with_fenced) {
  if (with_fenced && session.to_controllers())
    return thrown("java.lang.IllegalArgumentException",
                  "The option --include-fenced-brokers is only supported with --bootstrap-server option");
  const Outcome<Description> description = ask_description(session, with_fenced);
  if (!description) return std::unexpected(description.error());
  std::size_t host_width = 0, rack_width = 0;
  for (const auto& node : description->nodes) {
    host_width = std::max(host_width, node.host.size());
    if (node.rack) rack_width = std::max(rack_width, node.rack->size());
  }
  if (rack_width == 0) rack_width = 10;
  const bool with_state = !session.to_controllers();
  const auto state_cell = [with_state](std::string_view text) {
    return with_state ? fmt::format("{:<10} ", text) : std::string();
  };
  say("{:<10} {:<{}} {:<10} {:<{}} {}{:<15}\n", "ID", "HOST", host_width, "PORT", "RACK", rack_width,
      state_cell("STATE"), "ENDPOINT_TYPE");
  for (const auto& node : description->nodes)
    say("{:<10} {:<{}} {:<10} {:<{}} {}{:<15}\n", node.id, node.host, host_width, node.port, node.rack.value_or("null"),
        rack_width, state_cell(node.is_fenced ? "fenced" : "unfenced"), with_state ? "broker" : "controller");
  return {};
}

Outcome<Connection> connection_of(const Arguments& arguments) {
  if (arguments.has("--config") && arguments.has("--command-config"))
    return thrown("net.sourceforge.argparse4j.inf.ArgumentParserException",
                  "--config and --command-config cannot be specified together.");
  if (!arguments.has("--config")) return read_connection(arguments);
  say("Option --config has been deprecated and will be removed in a future version. Use --command-config instead.\n");
  Outcome<Connection> connection = read_connection(arguments);
  Outcome<Properties> properties = read_command_config(arguments.text("--config"));
  if (!properties) return std::unexpected(properties.error());
  if (connection) connection->properties = std::move(*properties);
  return connection;
}

Outcome<void> work(const Arguments& arguments) {
  const Outcome<Connection> connection = connection_of(arguments);
  if (!connection) return std::unexpected(connection.error());
  const auto session = Session::open(*connection);
  if (!session) return std::unexpected(session.error());
  if (arguments.command() == "unregister") return unregister(**session, *arguments.integer("--id"));
  if (arguments.command() == "unregister-controller")
    return remove_controller_registration(**session, *arguments.integer("--id"));
  if (arguments.command() == "api-versions") return list_api_versions(**session);
  if (arguments.command() == "list-endpoints")
    return list_endpoints(**session, arguments.has("--include-fenced-brokers"));
  const Outcome<Description> description = ask_description(**session, false);
  if (!description) return std::unexpected(description.error());
  say("Cluster ID: {}\n", description->id);
  return {};
}

}  // namespace

int run_cluster(std::span<const std::string> words) {
  const auto arguments = Arguments::read(program_rule, words);
  if (!arguments) return tell_misread(program_rule, arguments.error(), failed);
  const Outcome<void> done = work(*arguments);
  return done ? success : tell_thrown(done.error());
}

}  // namespace highwater::tools
