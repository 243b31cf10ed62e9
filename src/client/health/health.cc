#include "client/health/health.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/health/checks.h"
#include "client/health/views.h"

namespace highwater::client::health {
namespace {

constexpr Rule no_controller{Status::critical, "no_controller", "No active controller responds",
                             "Start a majority of the controllers, and check their metadata disks and their network."};
constexpr Rule controller_cannot_commit{Status::critical, "controller_cannot_commit",
                                        "The active controller has no space for the metadata log",
                                        "Free space in its metadata log directory."};
constexpr Rule offline_partitions{Status::critical, "offline_partitions", "Partitions without a working leader"};
constexpr Rule under_min_isr{Status::critical, "under_min_isr", "Partitions that reject writes with acks=all"};
constexpr Rule unwritable_partitions{Status::critical, "unwritable_partitions", "Partitions that cannot be written"};
constexpr Rule unreadable_partitions{Status::critical, "unreadable_partitions",
                                     "Partitions with records that cannot be read"};
constexpr Rule under_replicated{
    Status::degraded, "under_replicated", "Partitions with a replica out of sync",
    "Start any broker that is down, repair any faulty disk, and wait until the replicas have caught up."};
constexpr Rule replicas_damaged{Status::degraded, "replicas_damaged", "Followers whose log is damaged or incomplete",
                                "They recover from the other replicas. If this persists, read their brokers' logs."};
constexpr Rule logs_unchecked{Status::degraded, "logs_unchecked",
                              "Logs that their broker has not checked since its start",
                              "No action is needed. The broker opens the logs in the background, and opens a log "
                              "immediately when a client needs it."};
constexpr Rule tiering_faults{Status::degraded, "tiered_storage", "Replicas with a tiered storage error"};
constexpr Rule dead_letters_stuck{
    Status::degraded, "dead_letters_stuck",
    "Partitions whose dead letters cannot be written, which stalls share groups",
    "The broker's log names the group and the cause. To check the group's settings, run: highwater group show"};
constexpr Rule brokers_down{Status::degraded, "brokers_down", "Brokers that are down",
                            "Start them. If one was removed permanently, run: kafka-cluster unregister"};
constexpr Rule brokers_unreachable{Status::degraded, "brokers_unreachable", "Brokers that do not respond",
                                   "Check their processes, their disks and the network to their advertised addresses."};
constexpr Rule voters_behind{Status::degraded, "controllers_behind", "Controllers that are down or behind",
                             "Start them, or check their metadata disks and their network."};
constexpr Rule voters_missing{
    Status::degraded, "controllers_not_voting",
    "Controllers that are not voters, so the failure of one voter stops the cluster",
    "On each of them, run: highwater metadata-quorum --bootstrap-server HOST:9092 --command-config NODE.properties "
    "add-controller. If one was removed on purpose, stop it or remove 'controller' from its process.roles."};
constexpr Rule voters_not_added{voters_missing.severity, voters_missing.code, voters_missing.summary,
                                "If one was removed on purpose, stop it or remove 'controller' from its process.roles. "
                                "Otherwise run highwater metadata-quorum add-controller on each controller, or run:"};
constexpr Rule voters_replaced{Status::degraded, voters_behind.code,
                               "Controllers that run on a new disk, and so are not voters",
                               "If the former voter still has its disk, stop the new node with the same id and start "
                               "the former voter. Otherwise replace the former voter with these commands. Run "
                               "add-controller on the controller's host, with its properties file as NODE.properties:"};
constexpr Rule combined_voters_replaced{voters_replaced.severity, voters_replaced.code, voters_replaced.summary,
                                        "If the former voter still has its disk, stop the new node with the same id "
                                        "and start the former voter. Otherwise replace the former voter:"};
constexpr Rule duplicate_node_id{advice_only, "duplicate_node_id",
                                 "Controllers whose node.id is also used by another node",
                                 "Stop the newer node, and give it an id of its own. The original controller with this "
                                 "id is still running as a voter, and needs no change."};
constexpr Rule log_dirs_offline{Status::degraded, "log_dirs_offline", "Log directories that have failed",
                                "Repair or replace the disks, and restart their brokers."};
constexpr Rule log_dirs_stalled{Status::degraded, "log_dirs_stalled", "Log directories with stalled writes",
                                "Check the disks."};
constexpr Rule disks_full{Status::degraded, "disks_almost_full", "Log directories that are at least 90 % full",
                          "To keep all records, add space, move partitions, or fix the uploads of tiered topics. "
                          "Otherwise delete a topic or records, or lower a topic's retention."};
constexpr Rule restore_unfinished{Status::degraded, "restore_unfinished", "Topics whose restore has not finished",
                                  "Unless the restore is still running, repeat highwater tiered restore or highwater "
                                  "topic restore with the same options."};
constexpr Rule tls_stores_refused{
    Status::degraded, "tls_stores_refused", "Listeners that rejected new TLS stores, so their node may fail to restart",
    "The node's log says why. Correct the key store or trust store, or restore the previous one."};
constexpr Rule state_unknown{Status::degraded, "state_unknown", "Checks that failed, so the state is unknown",
                             "Run the command again. If this persists, read the brokers' logs."};

bool has(const admin::Replicas& nodes, NodeId node) { return std::ranges::find(nodes, node) != nodes.end(); }

// A broker may report a fault of a replica that was reassigned away from it.
using FaultReporters = std::map<admin::Partition, std::set<NodeId>>;

FaultReporters fault_reporters(const Observation& seen) {
  FaultReporters reporters;
  for (const auto& [broker, directories] : seen.directories) {
    if (!directories) continue;
    for (const admin::DescribedDirectory& directory : *directories)
      for (const admin::DescribedLog& described : directory.logs)
        if (described.fault != api::ReplicaFault::none)
          reporters[{described.topic, described.partition}].insert(broker);
  }
  return reporters;
}

class PartitionCheck {
 public:
  struct Context {
    const Observation& seen;
    const ReplicaStates& states;
    const FaultReporters& reporters;
    const std::set<NodeId>& served_elsewhere;
    Health& health;
  };
  PartitionCheck(const Context& context, const std::string& topic, const admin::PartitionDescription& partition)
      : seen_(context.seen),
        states_(context.states),
        reporters_(context.reporters),
        served_elsewhere_(context.served_elsewhere),
        health_(context.health),
        name_{topic, partition.index},
        partition_(partition) {}

  void run() {
    if (partition_.leader == no_node) return report_leaderless();
    if (const auto cause = check_leader()) return report_cause(offline_partitions, {*cause, partition_.leader});
    check_isr();
    check_writes();
    check_damage();
    check_tiering();
  }

 private:
  using Finding = std::pair<Cause, NodeId>;

  // Several replicas may report the same partition.
  Problem& report_partition(const Rule& rule) {
    if (!reported_.insert(rule.code).second) return *std::ranges::find(health_.problems, rule.code, &Problem::code);
    Problem& problem = report(health_, rule, name_.text());
    problem.partitions.push_back(name_);
    return problem;
  }

  void report_cause(const Rule& rule, const Finding& finding) {
    report_partition(rule).causes[finding.first].push_back({name_, finding.second});
  }

  // Names each broker that is waited for: the eligible ones, or else all that are down.
  void report_leaderless() {
    admin::Replicas awaited = partition_.eligible.value_or(admin::Replicas());
    awaited.insert(awaited.end(), partition_.isr.begin(), partition_.isr.end());
    std::optional<Finding> finding = explain_absent(awaited);
    if (!finding) {
      awaited = partition_.replicas;
      finding = explain_absent(awaited);
    }
    if (!finding || finding->first != Cause::broker_down)
      return report_cause(offline_partitions, finding.value_or(Finding{Cause::no_eligible_replica, no_node}));
    const bool has_alternative = std::ranges::any_of(partition_.replicas, [this](NodeId node) {
      return !has(partition_.offline, node) && !states_.why_offline({name_, node});
    });
    auto& affected =
        report_partition(offline_partitions).causes[has_alternative ? Cause::broker_awaited : Cause::broker_down];
    for (const NodeId node : awaited)
      if (states_.why_offline({name_, node}) == Cause::broker_down) affected.push_back({name_, node});
  }

  // If the partition has a leader, only those of `nodes` count that are outside the ISR.
  std::optional<Finding> explain_absent(const admin::Replicas& nodes) const {
    std::optional<Finding> first;
    for (const NodeId node : nodes) {
      const bool has_leader = partition_.leader != no_node;
      if (has_leader && has(partition_.isr, node)) continue;
      std::optional<Cause> cause = states_.why_offline({name_, node});
      if (has(partition_.offline, node)) cause = states_.why_failed({name_, node});
      if (!cause && has_leader) cause = states_.why_unwritable({name_, node}).value_or(Cause::replica_behind);
      if (cause && (!first || *cause < first->first)) first = {*cause, node};
    }
    return first;
  }

  // As the leader bounds it.
  std::optional<std::size_t> min_isr() {
    const auto found = seen_.min_isr.find(name_.topic);
    if (found != seen_.min_isr.end()) return std::min(found->second, partition_.replicas.size());
    health_.skipped.insert("min.insync.replicas");
    return std::nullopt;
  }

  bool is_under_min_isr() {
    return partition_.isr.size() < partition_.replicas.size() && partition_.isr.size() < min_isr().value_or(0);
  }

  void check_isr() {
    if (is_under_min_isr())
      return report_cause(under_min_isr,
                          explain_absent(partition_.replicas).value_or(Finding{Cause::replica_behind, no_node}));
    const auto adding = seen_.adding.find(name_);
    if (partition_.isr.size() + (adding != seen_.adding.end() ? adding->second : 0) < partition_.replicas.size())
      report_partition(under_replicated);
  }

  std::optional<Cause> check_leader() {
    const ReplicaStates::Replica leader{name_, partition_.leader};
    if (served_elsewhere_.contains(partition_.leader)) {
      health_.skipped.insert("leaders");
      return std::nullopt;
    }
    if (seen_.silent_leaders.contains(partition_.leader))
      return seen_.directories.contains(partition_.leader) ? Cause::broker_unreachable : Cause::broker_down;
    const auto refused = seen_.refused.find(name_);
    if (refused == seen_.refused.end()) return std::nullopt;
    if (refused->second == api::ErrorCode::topic_authorization_failed) {
      health_.skipped.insert("leaders");
      return std::nullopt;
    }
    // A new leader tells no end offset before it has committed in its epoch, but serves what was committed before.
    if (refused->second == api::ErrorCode::offset_not_available && is_under_min_isr()) return std::nullopt;
    if (refused->second == api::ErrorCode::kafka_storage_error) return states_.why_failed(leader);
    return states_.why_offline(leader).value_or(Cause::leader_not_ready);
  }

  // A follower that cannot write stays in the ISR until it has something to copy.
  void check_writes() {
    if (const auto cause = states_.why_unwritable({name_, partition_.leader}))
      return report_cause(unwritable_partitions, {*cause, partition_.leader});
    std::optional<Finding> unwritable;
    std::size_t writable = 0;
    for (const NodeId node : partition_.isr) {
      const auto cause = states_.why_unwritable({name_, node});
      if (cause) unwritable = {*cause, node};
      if (!cause) ++writable;
    }
    if (unwritable && writable < min_isr().value_or(0)) report_cause(unwritable_partitions, *unwritable);
  }

  void check_damage() {
    for (const NodeId node : partition_.replicas) {
      const ReplicaStates::Replica replica{name_, node};
      const auto cause = states_.why_unreadable(replica);
      if (cause && node == partition_.leader) {
        report_cause(unreadable_partitions, {*cause, node});
      } else if (cause || (node != partition_.leader && states_.why_offline(replica) == Cause::suspect_log)) {
        Problem& problem = report(health_, replicas_damaged, fmt::format("{} on broker {}", name_.text(), node));
        if (reported_.insert(replicas_damaged.code).second) problem.partitions.push_back(name_);
      }
    }
  }

  void check_tiering() {
    const auto reporters = reporters_.find(name_);
    if (reporters == reporters_.end()) return;
    for (const NodeId node : reporters->second)
      if (const auto cause = states_.tiering_fault({name_, node})) {
        const bool stops_readers = cause == Cause::remote_records_missing || cause == Cause::remote_read_fails;
        report_cause(stops_readers ? unreadable_partitions : tiering_faults, {*cause, node});
      }
  }

  const Observation& seen_;
  const ReplicaStates& states_;
  const FaultReporters& reporters_;
  const std::set<NodeId>& served_elsewhere_;
  Health& health_;
  admin::Partition name_;
  const admin::PartitionDescription& partition_;
  std::set<std::string_view> reported_;  // codes of problems
};

// Deleting records is the wrong remedy if other files take the space.
void report_full(const admin::DescribedDirectory& directory, const Directories& all, const std::string& name,
                 Health& health) {
  constexpr double mebibyte = 1 << 20;
  double logs = 0;
  for (const admin::DescribedDirectory& each : all)
    if (each.total_bytes == directory.total_bytes)  // so it may be on the same disk
      for (const admin::DescribedLog& described : each.logs) logs += static_cast<double>(described.size_bytes);
  const auto used = static_cast<double>(directory.total_bytes - directory.usable_bytes);
  // The reserve, the journal and the indexes take up to a quarter of a small disk.
  if (logs >= 0.7 * used) {
    report(health, disks_full, name);
    return;
  }
  const std::string remedy = fmt::format(
      "The partitions take only {:.0f} of the {:.0f} MiB in use, so remove other files first. A backup on this disk "
      "keeps deleted segments through its hard links. On the broker's host, list what uses the space:",
      logs / mebibyte, used / mebibyte);
  // du counts a file where it meets it first, so a backup is left with what only it holds.
  report(health, {disks_full.severity, disks_full.code, disks_full.summary, remedy}, name)
      .commands.push_back(
          fmt::format("du -xh -d 3 {0} \"$(stat -c %m {0})\" | sort -rh | head -20", shell_word(directory.path)));
}

void check_directory(const admin::DescribedDirectory& directory, const Directories& all, BrokerHealth& broker,
                     Health& health) {
  const std::string name = fmt::format("{} on broker {}", directory.path, broker.node.id);
  if (directory.code != api::ErrorCode::none) {
    report(health, log_dirs_offline, name);
    return;
  }
  for (const admin::DescribedLog& described : directory.logs) {
    const auto replica = [&] {
      return fmt::format("{}-{} on broker {}", described.topic, described.partition, broker.node.id);
    };
    if (described.fault == api::ReplicaFault::dead_letters_stuck) report(health, dead_letters_stuck, replica());
    if (described.fault == api::ReplicaFault::unchecked) report(health, logs_unchecked, replica());
  }
  if (directory.fault == api::DirectoryFault::unknown) health.skipped.insert("damaged logs and stalled disks");
  if (directory.fault == api::DirectoryFault::stalled) report(health, log_dirs_stalled, name);
  const std::optional<std::int64_t> used = used_percent(directory);
  if (!used) {
    health.skipped.insert("disk space");
    return;
  }
  broker.disk_used_percent = std::max(broker.disk_used_percent, used);
  if (is_almost_full(directory)) report_full(directory, all, name, health);
}

void check_broker(const Observation& seen, BrokerHealth& broker, Health& health) {
  const NodeId id = broker.node.id;
  broker.release = release_of(seen, id);
  if (check_reach(seen, id, health)) {
    broker.state = "unreachable";
    return;
  }
  const auto found = seen.directories.find(id);
  if (found == seen.directories.end()) {
    report(health, brokers_down, std::to_string(id));
    return;
  }
  const auto& directories = found->second;
  if (is_unreachable(directories) || seen.silent_leaders.contains(id)) {
    broker.state = "unreachable";
    report(health, brokers_unreachable, std::to_string(id));
    return;
  }
  broker.state = "up";
  if (!directories && !is_denied(directories.error())) {
    report(health, state_unknown, fmt::format("log directories of broker {}", id));
  } else if (!directories || directories->empty()) {
    health.skipped.insert("log directories");
  } else {
    for (const admin::DescribedDirectory& directory : *directories)
      check_directory(directory, *directories, broker, health);
  }
}

void check_stores(const admin::Results<NodeId, std::vector<std::string>>& refused, std::string_view role,
                  Health& health) {
  for (const auto& [node, listeners] : refused) {
    if (!listeners) {
      report(health, state_unknown, fmt::format("TLS stores of {} {}", role, node));
      continue;
    }
    for (const std::string& name : *listeners)
      report(health, tls_stores_refused, fmt::format("{} on {} {}", name, role, node));
  }
}

// Only if these controllers would make the quorum tolerate a failure. A spare one beside three voters is no fault.
void check_missing_voters(const Observation& seen, std::int64_t leader_time, Health& health) {
  const std::size_t voters = seen.quorum->voters.size();
  if (tolerates_failure(voters)) return;
  if (seen.are_roles_unknown) health.skipped.insert("controllers that are not voters");
  std::set<NodeId> missing;
  for (const admin::QuorumReplica& observer : seen.quorum->observers) {
    // A leader lists an observer for five minutes after its last fetch.
    if (observer.last_fetch_timestamp < leader_time - voter_lag_max_ms) continue;
    const bool is_broker =
        std::ranges::find(seen.cluster.nodes, observer.id, &admin::Node::id) != seen.cluster.nodes.end();
    // Any other observer may also be a broker that has not registered yet.
    if (is_broker ? seen.observers_with_controller_role.contains(observer.id) : seen.listed_controllers > voters)
      missing.insert(observer.id);
  }
  for (const admin::QuorumReplica& voter : seen.quorum->voters) missing.erase(voter.id);
  if (!tolerates_failure(voters + missing.size())) return;
  for (const NodeId node : missing) {
    if (seen.observers_with_controller_role.contains(node) && seen.cluster.nodes.size() >= 3) {
      add_command(report(health, voters_not_added, std::to_string(node)), seen, "grow", "--internal-only --execute");
    } else {
      report(health, voters_missing, std::to_string(node));
    }
  }
}

// A voter is a node id together with a directory id, so the same node fetches as an observer after a loss of its disk.
void check_voter(const Observation& seen, const admin::QuorumReplica& voter, Health& health) {
  const admin::QuorumDescription& quorum = *seen.quorum;
  const auto has_namesake = [&](std::int64_t since) {
    return voter.id != quorum.leader && voter.directory != Uuid() &&
           std::ranges::any_of(quorum.observers, [&](const admin::QuorumReplica& observer) {
             return observer.id == voter.id && observer.directory != voter.directory &&
                    observer.last_fetch_timestamp > since;
           });
  };
  // A running node fetches twice a second. To replace a voter that runs would cost the quorum its vote.
  constexpr std::int64_t running_within_ms = 3'000;
  const std::int64_t recently = leader_time_of(quorum) - running_within_ms;
  const bool is_running = voter.last_fetch_timestamp > recently;
  if (!check_kept_out(seen, voter, health) && is_running && has_namesake(recently))
    report(health, duplicate_node_id, std::to_string(voter.id));
  const bool is_replaced =
      !is_running && has_namesake(std::max(voter.last_fetch_timestamp, leader_time_of(quorum) - voter_lag_max_ms));
  if (!is_replaced) {
    if (is_behind(quorum, voter)) report(health, voters_behind, std::to_string(voter.id));
    return;
  }
  // `grow` adds up to three voters, and only brokers.
  const bool can_grow =
      quorum.voters.size() == 3 && seen.directories.contains(voter.id) && seen.cluster.nodes.size() >= 3;
  Problem& problem = report(health, can_grow ? combined_voters_replaced : voters_replaced, std::to_string(voter.id));
  add_command(problem, seen, "metadata-quorum",
              fmt::format("remove-controller --controller-id {} --controller-directory-id={}", voter.id,
                          voter.directory.to_text()));
  if (can_grow) {
    add_command(problem, seen, "grow", "--internal-only --execute");
  } else {
    problem.commands.emplace_back(
        "highwater metadata-quorum --bootstrap-server HOST:9092 --command-config NODE.properties add-controller");
  }
}

void check_quorum(const Observation& seen, Health& health) {
  const admin::Result<admin::QuorumDescription>& quorum = seen.quorum;
  if (!quorum && is_denied(quorum.error())) {
    health.skipped.insert("controllers");
    return;
  }
  if (!quorum || quorum->leader == no_node) {
    report(health, no_controller);
    return;
  }
  health.controller = quorum->leader;
  if (!seen.is_quorum_out_of_space) report(health, state_unknown, "space for the metadata log");
  if (seen.is_quorum_out_of_space.value_or(false))
    report(health, controller_cannot_commit, std::to_string(quorum->leader));
  for (const auto& voter : quorum->voters) check_voter(seen, voter, health);
  check_missing_voters(seen, leader_time_of(*quorum), health);
  check_shared_broker_ids(seen, health);
}

void sort_problems(Health& health) {
  std::ranges::sort(health.problems, [](const Problem& left, const Problem& right) {
    return left.severity != right.severity ? left.severity > right.severity : left.code < right.code;
  });
}

Json text_or_null(const std::string& text) { return text.empty() ? Json() : Json(text); }

Json causes_json(const Problem& problem) {
  Json causes = Json::array();
  for (const auto& [cause, affected] : problem.causes) {
    const CauseText text = text_of(cause);
    Json& entry = causes.push(Json::object({{"code", text.code}, {"summary", text.summary}, {"remedy", text.remedy}}));
    Json& partitions = entry.add("partitions", Json::array());
    for (const auto& [partition, broker] : affected)
      partitions.push(Json::object({{"topic", partition.topic},
                                    {"partition", partition.index},
                                    {"broker", broker != no_node ? Json(broker) : Json()}}));
  }
  return causes;
}

Json string_array(const auto& strings) {
  Json array = Json::array();
  for (const std::string& each : strings) array.push(each);
  return array;
}

Json problems_json(const std::vector<Problem>& problems) {
  Json array = Json::array();
  for (const Problem& problem : problems)
    array
        .push(Json::object({{"severity", severity_name(problem)},
                            {"code", problem.code},
                            {"summary", problem.summary},
                            {"count", problem.count},
                            {"examples", string_array(problem.examples)},
                            {"remedy", text_or_null(problem.remedy)},
                            {"commands", string_array(problem.commands)}}))
        .add("causes", causes_json(problem));
  return array;
}

void add_production(const Production& production, Json& all) {
  all.add("survives_node_loss", production.survives_node_loss ? Json(*production.survives_node_loss) : Json());
  all.add("survives_rack_loss", production.survives_rack_loss ? Json(*production.survives_rack_loss) : Json());
  Json& hosts = all.add("hosts", Json::array());
  for (const auto& [broker, host] : production.hosts) {
    Json& entry = hosts.push(Json::object({{"broker", broker},
                                           {"open_files_max", host.facts.open_files_max},
                                           {"memory_bytes", host.facts.memory_bytes}}));
    Json& directories = entry.add("directories", Json::array());
    for (const admin::DescribedDirectory& one : host.directories)
      directories.push(Json::object({{"path", one.path},
                                     {"file_system", text_or_null(one.file_system)},
                                     {"sync_us", one.last_sync_us < 0 ? Json() : Json(one.last_sync_us)}}));
  }
}

}  // namespace

std::string_view severity_name(const Problem& problem) {
  return problem.severity == advice_only ? "advice" : status_name(problem.severity);
}

std::string_view status_name(Status status) {
  if (status == Status::healthy) return "healthy";
  return status == Status::degraded ? "degraded" : "critical";
}

std::vector<std::string> examples_of(std::span<const AffectedPartition> affected) {
  std::vector<std::string> examples;
  for (const auto& [partition, broker] : affected.first(std::min(affected.size(), examples_max)))
    examples.push_back(partition.text() + (broker == no_node ? "" : fmt::format(" on broker {}", broker)));
  return examples;
}

Health evaluate(const Observation& seen) {
  Health health;
  health.cluster_id = seen.cluster.id;
  check_quorum(seen, health);
  std::set<NodeId> served_elsewhere;
  for (const admin::Node& node : seen.cluster.nodes) {
    health.brokers[node.id].node = node;
    if (serves_elsewhere(seen, node.id)) served_elsewhere.insert(node.id);
  }
  const ReplicaStates states(seen);
  const FaultReporters reporters = fault_reporters(seen);
  for (const auto& [name, topic] : seen.topics) {
    if (!topic) {
      report(health, state_unknown, fmt::format("topic {}", name));
      continue;
    }
    ++health.topics;
    for (const auto& partition : topic->partitions) {
      ++health.partitions;
      for (const NodeId replica : partition.replicas) ++health.brokers[replica].replicas;
      if (partition.leader != no_node) ++health.brokers[partition.leader].leaders;
      PartitionCheck({seen, states, reporters, served_elsewhere, health}, name, partition).run();
    }
  }
  for (auto& [id, broker] : health.brokers) {
    broker.node.id = id;
    check_broker(seen, broker, health);
  }
  correct_causes(seen, health);
  check_split(seen, health);
  note_fencings(seen, health);
  note_uneven_leaders(seen, health);
  check_stores(seen.refused_stores, "broker", health);
  for (const std::string& topic : seen.restoring) report(health, restore_unfinished, topic);
  if (seen.are_restores_unknown) report(health, state_unknown, "settings of the topics");
  check_applications(seen, health);
  check_settings(seen, health);
  if (seen.options.depth == Depth::production) {
    health.production.emplace();
    check_survival(seen, health);
    check_hosts(seen, health);
  }
  sort_problems(health);
  return health;
}

void add_controllers(const ControllerObservation& seen, Health& health) {
  if (!seen.cluster && is_denied(seen.cluster.error())) {
    health.skipped.insert("TLS stores of the controllers");
  } else if (!seen.cluster) {
    report(health, state_unknown, "TLS stores of the controllers");
  } else if (seen.cluster->id != health.cluster_id) {
    report(health, state_unknown,
           fmt::format("the controllers given with --controllers belong to cluster {}", seen.cluster->id));
  } else {
    check_stores(seen.refused_stores, "controller", health);
    for (const auto& [id, answer] : seen.reports) {
      health.controller_releases[id] = answer ? answer->release : "";
      if (answer) check_listed_controllers(*answer, health);
    }
    sort_problems(health);
  }
}

Json to_json(const Health& health) {
  Json brokers = Json::array();
  for (const auto& [id, broker] : health.brokers)
    brokers.push(
        Json::object({{"id", id},
                      {"host", broker.node.host},
                      {"port", broker.node.port},
                      {"rack", broker.node.rack ? Json(*broker.node.rack) : Json()},
                      {"state", broker.state},
                      {"leaders", broker.leaders},
                      {"replicas", broker.replicas},
                      {"disk_used_percent", broker.disk_used_percent ? Json(*broker.disk_used_percent) : Json()},
                      {"release", text_or_null(broker.release)}}));
  Json all = Json::object({{"status", status_name(health.status)},
                           {"cluster_id", health.cluster_id},
                           {"controller", health.controller != no_node ? Json(health.controller) : Json()},
                           {"topics", health.topics},
                           {"partitions", health.partitions},
                           {"brokers", brokers}});
  all.add("problems", problems_json(health.problems));
  all.add("skipped", string_array(health.skipped));
  all.add("advice", problems_json(health.advice));
  if (!health.controller_releases.empty()) {
    Json& controllers = all.add("controllers", Json::array());
    for (const auto& [id, release] : health.controller_releases)
      controllers.push(Json::object({{"id", id}, {"release", text_or_null(release)}}));
  }
  if (health.production) add_production(*health.production, all);
  return all;
}

}  // namespace highwater::client::health
