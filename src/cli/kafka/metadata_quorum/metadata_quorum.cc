#include "cli/kafka/metadata_quorum/metadata_quorum.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "cli/kafka/metadata_quorum/new_controller.h"
#include "client/admin/nodes.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/properties_file.h"
#include "toolkit/framework/session.h"
#include "toolkit/framework/table.h"
#include "toolkit/framework/voters.h"

namespace highwater::tools {
namespace {

constexpr std::array program_arguments = {
    ArgumentRule{"--bootstrap-server", "", Takes::text, Need::one_of, "The broker to connect to."},
    ArgumentRule{"--bootstrap-controller", "", Takes::text, Need::one_of, "The controller to connect to."},
    ArgumentRule{
        "--command-config", "", Takes::text, Need::none,
        "A properties file for the admin client; with add-controller, the configuration of the new controller."},
};
constexpr ArgumentRule dry_run{"--dry-run", "", Takes::nothing, Need::none,
                               "Show what would be done, and change nothing."};
constexpr std::array describe_arguments = {
    ArgumentRule{"--status", "", Takes::nothing, Need::none, "Show a summary of the quorum."},
    ArgumentRule{"--replication", "", Takes::nothing, Need::none, "Show the replication state of each node."},
    ArgumentRule{"--human-readable", "", Takes::nothing, Need::none, "Show timestamps as the time elapsed since then."},
};
constexpr std::array add_arguments = {dry_run};
constexpr std::array remove_arguments = {
    ArgumentRule{"--controller-directory-id", "-d", Takes::text, Need::required,
                 "The ID of the controller's metadata directory."},
    ArgumentRule{"--controller-id", "-i", Takes::integer, Need::required, "The controller ID."},
    dry_run,
    ArgumentRule{"--unregister", "", Takes::nothing, Need::none, "Also unregister the controller after removing it."},
};
constexpr std::array subcommands = {
    CommandRule{"describe", "Describe the metadata quorum info", describe_arguments},
    CommandRule{"add-controller", "Add a controller to the quorum.", add_arguments},
    CommandRule{"remove-controller", "Remove a controller from the quorum.", remove_arguments},
};
constexpr ProgramRule program_rule{"kafka-metadata-quorum", "This tool describes kraft metadata quorum status.",
                                   program_arguments, subcommands};

using Quorum = admin::QuorumDescription;
using Replica = admin::QuorumReplica;

std::string node_text(const Quorum& quorum, const Replica& replica) {
  std::string text = fmt::format("{{\"id\": {}", replica.id);
  if (!replica.directory.is_zero()) text += fmt::format(", \"directoryId\": \"{}\"", replica.directory.to_text());
  std::vector<std::string> endpoints;
  if (const auto found = quorum.endpoints.find(replica.id); found != quorum.endpoints.end())
    for (const auto& [listener, host, port] : found->second)
      endpoints.push_back(fmt::format("\"{}\"", NewController::Listener{listener, host, port}.text()));
  if (!endpoints.empty()) text += fmt::format(", \"endpoints\": [{}]", fmt::join(endpoints, ", "));
  return text + '}';
}

std::string nodes_text(const Quorum& quorum, const std::vector<Replica>& replicas) {
  std::vector<std::string> texts;
  for (const Replica& replica : replicas) texts.push_back(node_text(quorum, replica));
  return fmt::format("[{}]", fmt::join(texts, ", "));
}

// The leader among the voters; a quorum without one answers nothing.
const Replica* find_leader(const Quorum& quorum) {
  const auto found = std::ranges::find(quorum.voters, quorum.leader, &Replica::id);
  return found == quorum.voters.end() ? nullptr : &*found;
}

void print_status(Session& session, const Quorum& quorum, const Replica& leader) {
  const Replica& slowest = *std::ranges::min_element(quorum.voters, {}, &Replica::log_end_offset);
  std::int64_t lag_ms = -1;
  if (leader.id == slowest.id) {
    lag_ms = 0;
  } else if (leader.last_caught_up_timestamp >= 0 && slowest.last_caught_up_timestamp >= 0) {
    lag_ms = leader.last_caught_up_timestamp - slowest.last_caught_up_timestamp;
  }
  say("ClusterId:              {}\nLeaderId:               {}\nLeaderEpoch:            {}\n"
      "HighWatermark:          {}\nMaxFollowerLag:         {}\nMaxFollowerLagTimeMs:   {}\n"
      "CurrentVoters:          {}\nCurrentObservers:       {}\n",
      session.cluster().cluster_id(), quorum.leader, quorum.epoch, quorum.high_watermark,
      leader.log_end_offset - slowest.log_end_offset, lag_ms, nodes_text(quorum, quorum.voters),
      nodes_text(quorum, quorum.observers));
}

void print_replication(Session& session, const Quorum& quorum, const Replica& leader, bool as_ages) {
  const std::int64_t now = session.reactor().wall_now().ms;
  const auto time_text = [&](std::int64_t time) {
    return time < 0 || !as_ages ? std::to_string(time)
                                : fmt::format("{} ms ago", std::max<std::int64_t>(now - time, 0));
  };
  std::vector<TableRow> rows = {
      {"NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status"}};
  const auto add = [&](const Replica& replica, std::string_view status) {
    rows.push_back({std::to_string(replica.id), replica.directory.to_text(), std::to_string(replica.log_end_offset),
                    std::to_string(leader.log_end_offset - replica.log_end_offset),
                    time_text(replica.last_fetch_timestamp), time_text(replica.last_caught_up_timestamp),
                    std::string(status)});
  };
  add(leader, "Leader");
  for (const Replica& voter : quorum.voters)
    if (voter.id != leader.id) add(voter, "Follower");
  for (const Replica& observer : quorum.observers) add(observer, "Observer");
  print_table(rows);
}

Outcome<void> describe(Session& session, const Arguments& arguments) {
  const bool status = arguments.has("--status"), replication = arguments.has("--replication");
  if (status && replication)
    return terse("Only one of --status or --replication should be specified with describe sub-command");
  if (!status && !replication)
    return terse("One of --status or --replication must be specified with describe sub-command");
  if (status && arguments.has("--human-readable"))
    return terse("The option --human-readable is only supported along with --replication");
  // Tells the id of the cluster. Where nobody answers, the next question says so, in the name of this one.
  if (status) static_cast<void>(session.wait(session.cluster().refresh({})));
  const Outcome<Quorum> quorum =
      session.call(status ? "listNodes" : "describeMetadataQuorum", admin::describe_quorum(session.admin()));
  if (!quorum) return std::unexpected(in_execution(quorum.error()));
  const Replica* leader = find_leader(*quorum);
  if (leader == nullptr) return thrown("java.util.NoSuchElementException", "No value present");
  if (status) {
    print_status(session, *quorum, *leader);
  } else {
    print_replication(session, *quorum, *leader, arguments.has("--human-readable"));
  }
  return {};
}

Outcome<void> add_controller(Session& session, const Arguments& arguments, const Connection& connection) {
  if (!arguments.has("--command-config"))
    return terse("You must supply the configuration file of the controller you are adding when using add-controller.");
  const Outcome<Properties> settings = resolve_settings(connection.properties);
  if (!settings) return std::unexpected(settings.error());
  const Outcome<NewController> controller = read_new_controller(*settings);
  if (!controller) return std::unexpected(controller.error());
  std::vector<std::string> endpoints;
  std::vector<admin::Endpoint> listeners;
  for (const NewController::Listener& listener : controller->listeners) {
    listeners.push_back({listener.name, listener.host, listener.port});
    endpoints.push_back(listener.text());
  }
  const bool dry = arguments.has("--dry-run");
  if (!dry) {
    const auto added = add_voter_with_retries(session, controller->id, controller->directory, listeners);
    if (!added) return std::unexpected(in_execution(added.error()));
  }
  say("{} controller {} with directory id {} and endpoints: {}\n", dry ? "DRY RUN of adding" : "Added", controller->id,
      controller->directory.to_text(), fmt::join(endpoints, ", "));
  return {};
}

std::unexpected<Refusal> still_registered(std::string_view step, NodeId id, const Refusal& refusal) {
  return terse(
      fmt::format("Failed to {0} {1}: {2}. To unregister the controller from the cluster, run `kafka-cluster.sh "
                  "unregister-controller --id {1}`.",
                  step, id, refusal.text));
}

Outcome<void> remove_controller(Session& session, const Arguments& arguments) {
  const NodeId id = *arguments.integer("--controller-id");
  if (id < 0) return terse(fmt::format("Invalid negative --controller-id: {}", id));
  const std::string text = *arguments.text("--controller-directory-id");
  const std::optional<Uuid> directory = Uuid::from_text(text);
  if (!directory)
    return terse(fmt::format("Failed to parse --controller-directory-id: {}",
                             text.size() < 2 ? "Input byte[] should at least have 2 bytes for base64 bytes"
                                             : "Input string with incorrect length"));
  const bool dry = arguments.has("--dry-run"), unregisters = arguments.has("--unregister");
  if (!dry) {
    const auto removed = remove_voter_with_retries(session, id, *directory);
    if (!removed && unregisters &&
        (removed.error().code == api::ErrorCode::unsupported_version ||
         removed.error().code == api::ErrorCode::voter_not_found))
      return still_registered("remove KRaft voter", id, removed.error());
    if (!removed) return std::unexpected(in_execution(removed.error()));
  }
  say("{} KRaft controller {} with directory id {}\n", dry ? "DRY RUN of removing" : "Removed", id,
      directory->to_text());
  if (!unregisters) return {};
  if (!dry) {
    const auto done = session.call("unregisterController", admin::unregister_controller(session.admin(), id));
    if (!done) return still_registered("unregister controller", id, done.error());
  }
  say("{} KRaft controller {}\n", dry ? "DRY RUN of unregistering" : "Unregistered", id);
  return {};
}

Outcome<void> work(const Arguments& arguments) {
  Outcome<Connection> connection = read_connection(arguments);
  if (!connection && connection.error().type == "java.nio.file.NoSuchFileException")
    return terse(fmt::format("Properties file {} does not exist.", connection.error().text));
  if (!connection) return std::unexpected(connection.error());
  const auto session = Session::open(*connection);
  if (!session) return std::unexpected(session.error());
  if (arguments.command() == "describe") return describe(**session, arguments);
  if (arguments.command() == "add-controller") return add_controller(**session, arguments, *connection);
  return remove_controller(**session, arguments);
}

}  // namespace

int run_metadata_quorum(std::span<const std::string> words) {
  const auto arguments = Arguments::read(program_rule, words);
  if (!arguments) return tell_misread(program_rule, arguments.error(), success);
  const Outcome<void> done = work(*arguments);
  return done ? success : tell_thrown(done.error());
}

}  // namespace highwater::tools
