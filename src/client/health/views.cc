#include "client/health/views.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/health/checks.h"
#include "common/foundation/base/utf8.h"
#include "common/machines/metadata/features.h"

namespace highwater::client::health {
namespace {

constexpr Rule brokers_cut_off{
    Status::degraded, "brokers_cut_off", "Brokers that run, but are cut off from the active controller",
    "Repair the network between them and the controllers; they then rejoin by themselves. Until then, they give their "
    "clients outdated metadata."};
constexpr Rule wrong_address{Status::degraded, "advertised_address",
                             "Brokers that run, but cannot be reached from here at their advertised addresses"};
// Only advice, since each host may keep a listener on localhost for its own tools.
constexpr Rule shared_address{
    advice_only, "shared_address", "Brokers that advertise the same address as another broker",
    "Clients of that listener cannot reach each partition's leader. Give each broker a host or port of its own in "
    "advertised.listeners, and restart it."};
constexpr Rule broker_kept_out{
    Status::degraded, "broker_kept_out", "Nodes whose broker cannot register, because another node has taken its id",
    "Stop the node at that address, and give it an id of its own. The original node then registers by itself; start it "
    "again if it has given up."};
constexpr Rule broker_id_shared{
    broker_kept_out.severity, broker_kept_out.code, "Broker ids that two nodes use, of which one cannot register",
    "Stop the newer node, and give it an id of its own. The node that is kept out logs DUPLICATE_BROKER_REGISTRATION."};
constexpr Rule cluster_split{
    Status::critical, "cluster_split",
    "Nodes in another quorum with the same cluster id, which has its own topics and records",
    "This happens if several nodes are formatted with --standalone. Keep one quorum, and copy the records that you "
    "need from the others. Then stop their nodes, empty their log directories, format them with "
    "--no-initial-controllers, start them, and run highwater grow --execute on the quorum that you kept."};
constexpr Rule other_cluster_servers{
    Status::degraded, "other_cluster", "Bootstrap servers that belong to another cluster",
    "A client with this list may use either cluster. Correct the list. If they should be one cluster, stop those "
    "nodes, empty their log directories, which deletes their records, and format them with this cluster's id and "
    "--no-initial-controllers."};
constexpr Rule other_cluster_controllers{
    advice_only, other_cluster_servers.code, "Listed controllers that belong to another cluster",
    "If they should join this cluster, stop them, empty their log directories, which deletes their records, and format "
    "them with this cluster's id and --no-initial-controllers. Otherwise remove them from "
    "controller.quorum.bootstrap.servers."};

// A running node fetches the metadata log twice a second.
constexpr std::int64_t fetch_gap_max_ms = 1'500;

const admin::Node* find_node(const admin::ClusterDescription& cluster, NodeId id) {
  const auto found = std::ranges::find(cluster.nodes, id, &admin::Node::id);
  return found != cluster.nodes.end() ? &*found : nullptr;
}

const admin::NodeReport* find_report(const Observation& seen, NodeId broker) {
  const auto found = seen.reports.find(broker);
  return found != seen.reports.end() && found->second ? &*found->second : nullptr;
}

bool is_loopback(std::string_view host) {
  return host == "localhost" || host == "::1" || host.starts_with("127.") || host == "0.0.0.0";
}

// The processes with this id that have fetched the metadata log after `time`, by the leader's clock.
std::size_t count_fetching(const Observation& seen, NodeId id, std::int64_t time) {
  if (!seen.quorum) return 0;
  const auto fetches = [&](const admin::QuorumReplica& one) { return one.id == id && one.last_fetch_timestamp > time; };
  return static_cast<std::size_t>(std::ranges::count_if(seen.quorum->voters, fetches) +
                                  std::ranges::count_if(seen.quorum->observers, fetches));
}

std::size_t count_running(const Observation& seen, NodeId id) {
  return seen.second_look ? count_fetching(seen, id, seen.second_look->since) : 0;
}

bool is_silent(const Observation& seen, NodeId broker) {
  const auto found = seen.directories.find(broker);
  return found != seen.directories.end() && is_unreachable(found->second) && find_report(seen, broker) == nullptr;
}

bool is_none_reachable(const Observation& seen) {
  return std::ranges::all_of(seen.directories, [](const auto& broker) { return is_unreachable(broker.second); });
}

// A broker that accepts connections and then hangs is at its address.
bool suggests_wrong_address(const Observation& seen, NodeId broker) {
  if (!is_silent(seen, broker)) return false;
  const auto asked = seen.reports.find(broker);
  const bool is_refused = asked != seen.reports.end() && !asked->second.error().from_broker() &&
                          asked->second.error().cause.link == link::LinkError::unreachable;
  return is_refused || seen.entry.id == broker || is_none_reachable(seen);
}

bool leads_nowhere(const Observation& seen, NodeId broker) {
  if (!seen.second_look || !suggests_wrong_address(seen, broker)) return false;
  const admin::Node* const now = find_node(seen.second_look->entry.cluster, broker);
  return now != nullptr && !now->is_fenced && (seen.second_look->entry.id == broker || count_running(seen, broker) > 0);
}

bool has_wrong_address(const Observation& seen, NodeId broker) {
  return seen.directories.contains(broker) && (is_misdirected(seen, broker) || leads_nowhere(seen, broker));
}

bool has_missed_its_fencing(const Observation& seen, const admin::ClusterDescription& cluster, NodeId broker) {
  const admin::Node* const node = find_node(cluster, broker);
  const admin::NodeReport* const own = find_report(seen, broker);
  if (node == nullptr || !node->is_fenced || own == nullptr || is_misdirected(seen, broker)) return false;
  const admin::Node* const self = find_node(own->cluster, broker);
  return self != nullptr && !self->is_fenced;
}

bool is_cut_off(const Observation& seen, NodeId broker) {
  return seen.without_controller.contains(broker) ||
         (seen.second_look && has_missed_its_fencing(seen, seen.cluster, broker) &&
          has_missed_its_fencing(seen, seen.second_look->entry.cluster, broker));
}

std::string who_answers(const Observation& seen, NodeId broker) {
  if (!is_misdirected(seen, broker)) return "nothing";
  const admin::NodeReport* const other = find_report(seen, broker);
  if (other != nullptr && other->cluster.id != seen.cluster.id) return "a broker of cluster " + other->cluster.id;
  return other != nullptr && other->id != no_node ? fmt::format("broker {}", other->id) : "another broker";
}

void report_wrong_address(const Observation& seen, const admin::Node& node, Health& health) {
  std::string remedy = is_loopback(node.host)
                           ? "A loopback address is right only for clients on one host, outside other containers. "
                           : "Check the name service, the firewall and any forwarded port. ";
  const std::vector<std::string>& listeners = seen.entry.other_listeners;
  if (listeners.empty()) {
    remedy += "Use a listener that is meant for clients here, or correct advertised.listeners.";
  } else {
    remedy += fmt::format("Correct advertised.listeners, or use another listener from here. Broker {} also has {}:",
                          seen.entry.id, printable(fmt::to_string(fmt::join(listeners, " and "))));
  }
  Problem& problem =
      report(health, {wrong_address.severity, wrong_address.code, wrong_address.summary, remedy},
             fmt::format("{} at {} ({} answers there)", node.id, address_of(node), who_answers(seen, node.id)));
  if (problem.count > 1) return;
  for (const std::string& listener : std::span(listeners).first(std::min(listeners.size(), examples_max)))
    problem.commands.push_back("highwater status --bootstrap-server " +
                               shell_word(listener.substr(listener.rfind('/') + 1)));
}

// Empty unless the broker is live and has answered itself: a new broker may take the address of a former one.
std::span<const std::string> other_listeners_of(const Observation& seen, const admin::Node& node) {
  const admin::NodeReport* const own = find_report(seen, node.id);
  if (node.is_fenced || own == nullptr || is_misdirected(seen, node.id)) return {};
  return own->other_listeners;
}

// On the listener in use, a shared address shows as another broker's answer.
void check_other_listeners(const Observation& seen, const admin::Node& node, Health& health) {
  for (const std::string& listener : other_listeners_of(seen, node)) {
    const auto other = std::ranges::find_if(seen.cluster.nodes, [&](const admin::Node& one) {
      return one.id != node.id && std::ranges::count(other_listeners_of(seen, one), listener) > 0;
    });
    if (other != seen.cluster.nodes.end())
      report(health, shared_address, fmt::format("{} at {} (like broker {})", node.id, printable(listener), other->id));
  }
}

void report_once(Health& health, const Rule& rule, const std::string& subject) {
  for (const Problem& problem : rule.severity == advice_only ? health.advice : health.problems)
    if (problem.code == rule.code && std::ranges::count(problem.examples, subject) > 0) return;
  report(health, rule, subject);
}

}  // namespace

bool is_misdirected(const Observation& seen, NodeId broker) {
  const admin::NodeReport* const answer = find_report(seen, broker);
  return seen.disowned.contains(broker) || (answer != nullptr && (answer->cluster.id != seen.cluster.id ||
                                                                  (answer->id != no_node && answer->id != broker)));
}

bool needs_second_look(const Observation& seen) {
  const std::int64_t recently = seen.quorum ? leader_time_of(*seen.quorum) - fetch_gap_max_ms : 0;
  return std::ranges::any_of(seen.cluster.nodes, [&](const admin::Node& node) {
    const std::size_t fetching = count_fetching(seen, node.id, recently);
    return fetching > 1 || has_missed_its_fencing(seen, seen.cluster, node.id) ||
           ((fetching > 0 || seen.entry.id == node.id) && suggests_wrong_address(seen, node.id));
  });
}

bool serves_elsewhere(const Observation& seen, NodeId broker) {
  const admin::Node* const node = find_node(seen.cluster, broker);
  return node != nullptr && has_wrong_address(seen, broker) &&
         (is_loopback(node->host) || (!seen.entry.other_listeners.empty() && is_none_reachable(seen)));
}

bool check_reach(const Observation& seen, NodeId broker, Health& health) {
  const admin::Node* const node = find_node(seen.cluster, broker);
  if (node == nullptr) return false;
  check_other_listeners(seen, *node, health);
  if (has_wrong_address(seen, broker)) {
    report_wrong_address(seen, *node, health);
    return true;
  }
  if (!is_cut_off(seen, broker)) return false;
  report(health, brokers_cut_off, std::to_string(broker));
  return true;
}

void correct_causes(const Observation& seen, Health& health) {
  std::map<NodeId, Cause> running;
  for (const admin::Node& node : seen.cluster.nodes) {
    if (is_cut_off(seen, node.id)) running[node.id] = Cause::broker_cut_off;
    if (has_wrong_address(seen, node.id)) running[node.id] = Cause::advertised_address;
  }
  for (Problem& problem : health.problems)
    for (const Cause assumed : {Cause::broker_down, Cause::broker_unreachable}) {
      auto listed = problem.causes.extract(assumed);
      if (listed.empty()) continue;
      for (AffectedPartition& one : listed.mapped()) {
        const auto known = running.find(one.broker);
        problem.causes[known != running.end() ? known->second : assumed].push_back(std::move(one));
      }
    }
}

bool check_kept_out(const Observation& seen, const admin::QuorumReplica& voter, Health& health) {
  const admin::NodeReport* const registered = find_report(seen, voter.id);
  if (registered == nullptr || registered->id != voter.id || count_running(seen, voter.id) < 2) return false;
  if (voter.directory == Uuid() || registered->directory == Uuid() || registered->directory == voter.directory)
    return false;
  report(health, broker_kept_out,
         fmt::format("{} (taken by {})", voter.id, address_of(*find_node(seen.cluster, voter.id))));
  return true;
}

// Nothing tells which of two brokers is the original, unless it is a voter.
void check_shared_broker_ids(const Observation& seen, Health& health) {
  for (const admin::Node& node : seen.cluster.nodes)
    if (count_running(seen, node.id) > 1 &&
        std::ranges::count(seen.quorum->voters, node.id, &admin::QuorumReplica::id) == 0)
      report(health, broker_id_shared, fmt::format("{} (registered at {})", node.id, address_of(node)));
}

void check_split(const Observation& seen, Health& health) {
  const auto is_ours = [&](const admin::Node& node) { return find_node(seen.cluster, node.id) != nullptr; };
  for (const auto& [address, other] : seen.listed) {
    if (other.cluster.id != seen.cluster.id) {
      report(health, other_cluster_servers, fmt::format("{} (cluster {})", address, other.cluster.id));
    } else if (!other.cluster.nodes.empty() && std::ranges::none_of(other.cluster.nodes, is_ours)) {
      report(health, cluster_split, "the broker at " + address);
    }
  }
  check_listed_controllers(seen.entry, health);
  for (const auto& [broker, answer] : seen.reports)
    if (answer && !is_misdirected(seen, broker)) check_listed_controllers(*answer, health);
}

void check_listed_controllers(const admin::NodeReport& node, Health& health) {
  for (const std::string& address : node.other_quorums)
    report_once(health, cluster_split, "the controller at " + address);
  for (const std::string& address : node.other_clusters) report_once(health, other_cluster_controllers, address);
}

std::string release_of(const Observation& seen, NodeId broker) {
  const admin::NodeReport* own = is_misdirected(seen, broker) ? nullptr : find_report(seen, broker);
  if (own == nullptr && seen.entry.id == broker) own = &seen.entry;
  if (own != nullptr && own->id != no_node) return own->release;
  const auto directories = seen.directories.find(broker);
  if (directories == seen.directories.end() || !directories->second || directories->second->empty()) return {};
  if (reports_faults(directories->second)) return {};  // Apache Kafka reports none
  // Apache Kafka does not tell its release, but each one adds a metadata.version.
  const auto level = seen.metadata_versions.find(broker);
  const metadata::MetadataVersion* const version =
      level != seen.metadata_versions.end() ? metadata::find_metadata_version(level->second) : nullptr;
  return version != nullptr ? fmt::format("kafka-{}", version->release) : "kafka";
}

}  // namespace highwater::client::health
