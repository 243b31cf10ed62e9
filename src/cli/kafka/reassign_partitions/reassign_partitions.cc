#include "cli/kafka/reassign_partitions/reassign_partitions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>

#include "cli/kafka/reassign_partitions/moves.h"
#include "cli/kafka/reassign_partitions/throttles.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/text_file.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text_or_nothing, "host:port", "The brokers to connect to."},
    OptionRule{"bootstrap-controller", Takes::text_or_nothing, "host:port",
               "The controller to connect to instead, for --list and --cancel."},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
    OptionRule{"generate", Takes::nothing, "", "Print a proposed replica assignment for the given topics."},
    OptionRule{"execute", Takes::nothing, "", "Start the reassignments in the JSON file."},
    OptionRule{"verify", Takes::nothing, "",
               "Show the status of the reassignments, and remove the throttles when all have completed."},
    OptionRule{"cancel", Takes::nothing, "", "Cancel the reassignments in the JSON file."},
    OptionRule{"list", Takes::nothing, "", "List the reassignments in progress."},
    OptionRule{"reassignment-json-file", Takes::text, "file",
               "A JSON file with the assignments: {\"version\": 1, \"partitions\": [{\"topic\": \"a\", \"partition\": "
               "0, \"replicas\": [1, 2], \"log_dirs\": [\"any\", \"/data\"]}]}; log_dirs is optional."},
    OptionRule{"topics-to-move-json-file", Takes::text, "file",
               "A JSON file with the topics: {\"version\": 1, \"topics\": [{\"topic\": \"a\"}]}"},
    OptionRule{"broker-list", Takes::text, "0,1", "The brokers that --generate may choose from."},
    OptionRule{"disable-rack-aware", Takes::nothing, "", "Ignore the racks of brokers."},
    OptionRule{"throttle", Takes::long_integer, "bytes/s",
               "The throttle for moves between brokers, in bytes per second."},
    OptionRule{"replica-alter-log-dirs-throttle", Takes::long_integer, "bytes/s",
               "The throttle for moves between the log directories of a broker, in bytes per second."},
    OptionRule{"timeout", Takes::long_integer, "ms",
               "How long to wait for moves between log directories to start, in ms."},
    OptionRule{"additional", Takes::nothing, "",
               "Execute even if other reassignments are in progress, or change their throttles."},
    OptionRule{"preserve-throttles", Takes::nothing, "", "Do not change or remove the throttles."},
    OptionRule{"disallow-replication-factor-change", Takes::nothing, "", "Reject changes of the replication factor."},
};

constexpr std::string_view purpose_text = "This tool helps to move topic partitions between replicas.";
constexpr std::string_view failed_type = "org.apache.kafka.tools.AdminCommandFailedException";

struct Action {
  std::string_view name;
  std::vector<std::string_view> needs;
  std::vector<std::string_view> may_have;
};

const std::vector<Action>& actions() {
  static const std::vector<Action> all = {
      {"generate",
       {"topics-to-move-json-file", "broker-list"},
       {"bootstrap-server", "command-config", "disable-rack-aware"}},
      {"execute",
       {"reassignment-json-file"},
       {"additional", "bootstrap-server", "command-config", "throttle", "replica-alter-log-dirs-throttle", "timeout",
        "disallow-replication-factor-change"}},
      {"verify", {"reassignment-json-file"}, {"bootstrap-server", "command-config", "preserve-throttles"}},
      {"cancel",
       {"reassignment-json-file"},
       {"bootstrap-server", "bootstrap-controller", "command-config", "preserve-throttles", "timeout"}},
      {"list", {}, {"bootstrap-server", "bootstrap-controller", "command-config"}},
  };
  return all;
}

Outcome<void> check_options(const Options& options) {
  const Action* action = nullptr;
  for (const Action& one : actions())
    if (options.has(one.name)) action = &one;
  if (options.count({"generate", "execute", "verify", "cancel", "list"}) != 1)
    return misused("Command must include exactly one action: --generate, --execute, --verify, --cancel, --list");
  if (options.has("bootstrap-server") && options.has("bootstrap-controller"))
    return misused("Please don't specify both --bootstrap-server and --bootstrap-controller");
  if (!options.has("bootstrap-server") && !options.has("bootstrap-controller"))
    return misused("Please specify either --bootstrap-server or --bootstrap-controller");
  for (const std::string_view name : action->needs)
    if (!options.has(name)) return misused(fmt::format("Missing required argument \"[{}]\"", name));
  for (const OptionRule& rule : option_rules)
    if (options.has(rule.name) && rule.name != action->name && !holds(action->needs, rule.name) &&
        !holds(action->may_have, rule.name))
      return misused(fmt::format("Option \"[{}]\" can't be used with action \"[{}]\"", rule.name, action->name));
  return {};
}

Outcome<PlanFile> read_plan(const Options& options) {
  const auto path = options.text("reassignment-json-file");
  if (!path) return std::unexpected(path.error());
  const Outcome<std::string> text = read_whole_file(**path);
  if (!text) return std::unexpected(text.error());
  return parse_plan(*text, **path);
}

template <class Partitions>
std::string names_of(const Partitions& partitions) {
  std::vector<std::string> names;
  for (const auto& [partition, rest] : partitions) names.push_back(partition.text());
  return fmt::format("{}", fmt::join(names, ","));
}

std::string_view plural(std::size_t count) { return count == 1 ? "" : "s"; }

std::string told(const std::map<PartitionName, Refusal>& refusals) {
  std::vector<std::string> lines;
  for (const auto& [partition, refusal] : refusals) lines.push_back(partition.text() + ": " + refusal.text);
  return fmt::format("{}", fmt::join(lines, "\n"));
}

Outcome<void> list_reassignments(Session& session) {
  const auto moves = ask_moves(session, {});
  if (!moves) return std::unexpected(moves.error());
  say("{}\n", moves->empty() ? "No partition reassignments found." : "Current partition reassignments:");
  for (const auto& [partition, move] : *moves) {
    std::string line = fmt::format("{}: replicas: {}.", partition.text(), fmt::join(move.replicas, ","));
    if (!move.adding.empty()) line += fmt::format(" adding: {}.", fmt::join(move.adding, ","));
    if (!move.removing.empty()) line += fmt::format(" removing: {}.", fmt::join(move.removing, ","));
    say("{}\n", line);
  }
  return {};
}

// All topics must exist.
Outcome<Layout> ask_whole_layout(Session& session, const std::set<std::string>& topics) {
  Outcome<Layout> layout = ask_layout(session, topics);
  if (!layout || layout->missing_topics.empty()) return layout;
  return std::unexpected(
      in_execution(refused_by_broker(api::ErrorCode::unknown_topic_or_partition,
                                     fmt::format("Topic {} not found.", *layout->missing_topics.begin()))));
}

Outcome<Directories> ask_directories(Session& session, const ReplicaPlan& plan, const std::set<NodeId>& brokers) {
  std::set<ReplicaName> replicas;
  for (const auto& [partition, there] : plan)
    for (const NodeId broker : there)
      if (brokers.contains(broker)) replicas.insert({broker, partition});
  const auto places = ask_places(session, replicas);
  if (!places) return std::unexpected(places.error());
  Directories directories;
  for (const auto& [replica, place] : *places)
    if (place.now) directories[replica] = *place.now;
  return directories;
}

Outcome<Racks> read_brokers(Session& session, const Options& options) {
  const auto text = options.text("broker-list");
  if (!text) return std::unexpected(text.error());
  std::set<NodeId> wanted, again;
  for (const std::string_view word : split(**text, ',')) {
    const auto broker = whole_number<NodeId>(word);
    if (!broker) return thrown("java.lang.NumberFormatException", fmt::format("For input string: \"{}\"", word));
    if (!wanted.insert(*broker).second) again.insert(*broker);
  }
  if (!again.empty())
    return thrown(std::string(failed_type),
                  fmt::format("Broker list contains duplicate entries: [{}]", fmt::join(again, ", ")));
  Outcome<Racks> racks = ask_racks(session);
  if (!racks) return racks;
  std::erase_if(*racks, [&wanted](const auto& one) { return !wanted.contains(one.first); });
  if (options.has("disable-rack-aware"))
    for (auto& [broker, rack] : *racks) rack.reset();
  const auto rackless = std::ranges::count_if(*racks, [](const auto& one) { return !one.second; });
  if (rackless != 0 && static_cast<std::size_t>(rackless) != racks->size())
    return thrown("org.apache.kafka.tools.AdminOperationException",
                  "Not all brokers have rack information. Add --disable-rack-aware in command line to make replica "
                  "assignment without rack information.");
  return racks;
}

Outcome<void> generate(Session& session, const Options& options) {
  const auto path = options.text("topics-to-move-json-file");
  if (!path) return std::unexpected(path.error());
  const Outcome<std::string> text = read_whole_file(**path);
  if (!text) return std::unexpected(text.error());
  const Outcome<std::vector<std::string>> topics = parse_topics(*text, **path);
  if (!topics) return std::unexpected(topics.error());
  const Outcome<Layout> layout = ask_whole_layout(session, {topics->begin(), topics->end()});
  if (!layout) return std::unexpected(layout.error());
  const Outcome<Directories> directories = ask_directories(session, layout->replicas, layout->brokers);
  if (!directories) return std::unexpected(directories.error());
  const Outcome<Racks> racks = read_brokers(session, options);
  if (!racks) return std::unexpected(racks.error());
  Random random(static_cast<std::uint64_t>(session.reactor().wall_now().ms));
  ReplicaPlan suggestion;
  for (const std::string& topic : *topics) {
    PartitionNames partitions;
    for (const auto& [partition, replicas] : layout->replicas)
      if (partition.topic == topic) partitions.insert(partition);
    if (partitions.empty()) continue;
    const std::size_t count = layout->replicas.at(*partitions.begin()).size();
    const auto spread = spread_replicas(*racks, partitions.size(), count, random);
    if (!spread) return std::unexpected(spread.error());
    std::size_t at = 0;
    for (const PartitionName& partition : partitions) suggestion[partition] = (*spread)[at++];
  }
  say("Current partition replica assignment\n{}\n\n", plan_json(layout->replicas, *directories));
  say("Proposed partition reassignment configuration\n{}\n", plan_json(suggestion, {}));
  return {};
}

// A replica must be at its new broker before that can move it to a directory, so this waits.
Outcome<void> move_directories(Session& session, Directories wanted, const Options& options) {
  const auto timeout = options.long_integer("timeout");
  if (!timeout) return std::unexpected(timeout.error());
  for (Attempts attempts(session.reactor(), Duration::from_ms(timeout->value_or(10'000)));;) {
    const auto begun = order_directories(session, wanted);
    if (!begun) return std::unexpected(begun.error());
    for (const ReplicaName& replica : *begun) {
      say("Successfully started moving log directory to {} for replica {} with broker {} \n", wanted[replica],
          replica.partition.text(), replica.broker);
      wanted.erase(replica);
    }
    if (wanted.empty()) return {};
    if (attempts.again()) continue;
    std::vector<std::string> names;
    for (const auto& [replica, directory] : wanted) names.push_back(replica.text());
    return terse(fmt::format("Timed out before log directory move{} could be started for: {}", plural(names.size()),
                             fmt::join(names, ",")));
  }
}

Outcome<void> limit(Session& session, const Options& options, const PlanFile& file,
                    const std::map<PartitionName, Move>& moves, const ReplicaPlan& layout) {
  const auto rate = options.long_integer("throttle"),
             directory_rate = options.long_integer("replica-alter-log-dirs-throttle");
  if (!rate) return std::unexpected(rate.error());
  if (!directory_rate) return std::unexpected(directory_rate.error());
  if (rate->value_or(-1) < 0 && directory_rate->value_or(-1) < 0) return {};
  say("Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is "
      "removed.\n");
  if (rate->value_or(-1) >= 0)
    if (const auto done = limit_moves(session, moves, file.plan(), layout, **rate); !done) return done;
  if (directory_rate->value_or(-1) < 0) return {};
  return limit_directories(session, file.directories, **directory_rate);
}

Outcome<ReplicaPlan> current_plan(const Layout& layout, const ReplicaPlan& wanted) {
  ReplicaPlan current;
  std::vector<std::string> missing;
  for (const auto& [partition, replicas] : wanted)
    if (const auto there = layout.replicas.find(partition); there != layout.replicas.end()) {
      current.insert(*there);
    } else {
      missing.push_back(partition.text());
    }
  if (missing.empty()) return current;
  return std::unexpected(
      in_execution(refused_by_broker(api::ErrorCode::unknown_topic_or_partition,
                                     fmt::format("Unable to find partition: {}", fmt::join(missing, ", ")))));
}

Outcome<void> execute(Session& session, const Options& options, const PlanFile& file) {
  if (const auto checked = check_plan(file); !checked) return checked;
  if (const auto timeout = options.long_integer("timeout"); !timeout) return std::unexpected(timeout.error());
  const auto moves = ask_moves(session, {});
  if (!moves) return std::unexpected(moves.error());
  if (!options.has("additional") && !moves->empty())
    return terse(
        "Cannot execute because there is an existing partition assignment.  Use --additional to override this and "
        "create a new partition assignment in addition to the existing one. The --additional flag can also be used to "
        "change the throttle by resubmitting the current reassignment.");
  const ReplicaPlan wanted = file.plan();
  const Outcome<Racks> known = ask_racks(session);
  if (!known) return std::unexpected(known.error());
  std::set<std::string> topics;
  for (const auto& [partition, replicas] : wanted) {
    topics.insert(partition.topic);
    for (const NodeId broker : replicas)
      if (!known->contains(broker))
        return thrown(std::string(failed_type), fmt::format("Unknown broker id {}", broker));
  }
  const Outcome<Layout> layout = ask_whole_layout(session, topics);
  if (!layout) return std::unexpected(layout.error());
  const Outcome<ReplicaPlan> current = current_plan(*layout, wanted);
  if (!current) return std::unexpected(current.error());
  const Outcome<Directories> directories = ask_directories(session, *current, layout->brokers);
  if (!directories) return std::unexpected(directories.error());
  say("Current partition replica assignment\n\n{}\n\n", plan_json(*current, *directories));
  say("Save this to use as the --reassignment-json-file option during rollback\n");
  if (const auto limited = limit(session, options, file, *moves, *current); !limited) return limited;
  const auto refusals = order_moves(
      session, {wanted.begin(), wanted.end()},
      options.has("disallow-replication-factor-change") ? ReplicaCount::must_stay : ReplicaCount::may_change);
  if (!refusals.empty()) return terse("Error reassigning partition(s):\n" + told(refusals));
  say("Successfully started partition reassignment{} for {}\n", plural(wanted.size()), names_of(wanted));
  return file.directories.empty() ? Outcome<void>() : move_directories(session, file.directories, options);
}

// True when all partitions are where the file wants them, or at rest.
Outcome<bool> tell_partitions(Session& session, const PlanFile& file) {
  const auto moves = ask_moves(session, {});
  if (!moves) return std::unexpected(moves.error());
  std::set<std::string> topics;
  for (const auto& [partition, replicas] : file.partitions)
    if (!moves->contains(partition)) topics.insert(partition.topic);
  const Outcome<Layout> layout = ask_layout(session, topics);
  if (!layout) return std::unexpected(layout.error());
  say("Status of partition reassignment:\n");
  for (const auto& [partition, wanted] : file.plan()) {
    const auto there = layout->replicas.find(partition);
    const Replicas replicas = there == layout->replicas.end() ? Replicas() : there->second;
    if (moves->contains(partition)) {
      say("Reassignment of partition {} is still in progress.\n", partition.text());
    } else if (replicas == wanted) {
      say("Reassignment of partition {} is completed.\n", partition.text());
    } else {
      say("There is no active reassignment of partition {}, but replica set is {} rather than {}.\n", partition.text(),
          fmt::join(replicas, ","), fmt::join(wanted, ","));
    }
  }
  return moves->empty();
}

std::string told(const ReplicaName& replica, const ReplicaPlace& place, const std::string& wanted) {
  const std::string partition = fmt::format("Partition {}", replica.partition.text());
  if (!place.now)
    return fmt::format(
        "{} is not found in any live log dir on broker {}. There is likely an offline log directory on the broker.",
        partition, replica.broker);
  if (place.later == wanted) return fmt::format("Reassignment of replica {} is still in progress.", replica.text());
  if (place.later)
    return fmt::format("{} on broker {} is being moved to log dir {} instead of {}.", partition, replica.broker,
                       *place.later, wanted);
  if (place.now == wanted) return fmt::format("Reassignment of replica {} completed successfully.", replica.text());
  return fmt::format("{} on broker {} is not being moved from log dir {} to {}.", partition, replica.broker, *place.now,
                     wanted);
}

Outcome<std::map<ReplicaName, ReplicaPlace>> ask_places_of(Session& session, const Directories& directories) {
  std::set<ReplicaName> replicas;
  for (const auto& [replica, directory] : directories) replicas.insert(replica);
  return ask_places(session, replicas);
}

Outcome<void> verify(Session& session, const Options& options, const PlanFile& file) {
  const Outcome<bool> rests = tell_partitions(session, file);
  if (!rests) return std::unexpected(rests.error());
  const auto places = ask_places_of(session, file.directories);
  if (!places) return std::unexpected(places.error());
  bool moves = false;
  std::vector<std::string> lines;
  for (const auto& [replica, place] : *places) {
    lines.push_back(told(replica, place, file.directories.at(replica)));
    moves = moves || place.later;
  }
  say("{}\n", fmt::join(lines, "\n"));
  return *rests && !moves && !options.has("preserve-throttles") ? clear_limits(session, file) : Outcome<void>();
}

Outcome<void> cancel(Session& session, const Options& options, const PlanFile& file) {
  PartitionNames partitions;
  for (const auto& [partition, replicas] : file.partitions) partitions.insert(partition);
  const auto moves = ask_moves(session, partitions);  // all of them if the file has no partitions
  if (!moves) return std::unexpected(moves.error());
  Orders orders;
  for (const auto& [partition, move] : *moves)
    if (partitions.contains(partition) && (!move.adding.empty() || !move.removing.empty())) orders[partition].reset();
  if (orders.empty()) {
    say("None of the specified partition reassignments are active.\n");
  } else {
    const auto refusals = order_moves(session, orders, ReplicaCount::may_change);
    if (!refusals.empty())
      return terse(
          fmt::format("Error cancelling partition reassignment{} for:\n{}", plural(refusals.size()), told(refusals)));
    say("Successfully cancelled partition reassignment{} for: {}\n", plural(orders.size()), names_of(orders));
  }
  const auto places = ask_places_of(session, file.directories);
  if (!places) return std::unexpected(places.error());
  Directories back;
  for (const auto& [replica, place] : *places)
    if (place.now && place.later) back[replica] = *place.now;
  if (back.empty()) {
    say("None of the specified partition moves are active.");  // as Apache's, without the end of a line
  } else if (const auto moved = move_directories(session, std::move(back), options); !moved) {
    return moved;
  }
  return options.has("preserve-throttles") ? Outcome<void>() : clear_limits(session, file);
}

Outcome<void> act(const Options& options) {
  const Outcome<Connection> connection = read_connection(options);
  if (!connection) return std::unexpected(connection.error());
  const auto session = Session::open(*connection);
  if (!session) return std::unexpected(session.error());
  if (options.has("list")) return list_reassignments(**session);
  if (options.has("generate")) return generate(**session, options);
  const Outcome<PlanFile> file = read_plan(options);
  if (!file) return std::unexpected(file.error());
  if (options.has("execute")) return execute(**session, options, *file);
  if (options.has("verify")) return verify(**session, options, *file);
  return cancel(**session, options, *file);
}

}  // namespace

int run_reassign_partitions(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (!options) {
    complain("Exception in thread \"main\" {}\n", options.error().as_thrown());
    return failed;
  }
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  if (const auto checked = check_options(*options); !checked) return tell_usage(option_rules, checked.error().text);
  const Outcome<void> done = act(*options);
  if (done) return success;
  // Apache's tells what went wrong on stdout.
  if (done.error().type == terse_type) {
    say("{}\n", done.error().text);
  } else {
    say("Error: {}\n{}\n\n", done.error().text, done.error().as_thrown());
  }
  return failed;
}

}  // namespace highwater::tools
