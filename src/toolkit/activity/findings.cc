#include "toolkit/activity/findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <tuple>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/protocol/activity/removed_versions.h"
#include "common/protocol/api/service_clients.h"
#include "common/protocol/api/service_topics.h"

namespace highwater::activity {
namespace {

using Findings = std::vector<Finding>;
using ClientEntry = std::pair<const ClientKey, Client>;

constexpr Duration flood_time_min = Duration::from_seconds(5);  // a new broker reports only milliseconds
constexpr double flood_requests_per_second = 200;
constexpr double flood_bytes_per_second = 5e6;
constexpr std::uint64_t flood_factor = 10;  // of the median client
constexpr std::size_t flood_peers_min = 3;
constexpr std::uint64_t short_producer_requests = 3;
constexpr std::uint64_t producers_per_client = 10;
constexpr std::uint64_t producers_per_host = 30;
constexpr std::uint64_t departures_min = 3;
constexpr std::uint64_t failed_rebalances_min = 3;
constexpr std::uint64_t denials_min = 3;
constexpr std::size_t slow_requests_min = 3;
constexpr Duration slow_phase_min = Duration::from_ms(250);
constexpr std::uint64_t hot_factor = 4;  // of the mean of the other partitions
constexpr std::uint64_t hot_records_min = 300;
constexpr std::uint64_t hot_bytes_min = 128 << 10;  // several of the batches for which a sticky partitioner stays

std::string client_text(const ClientKey& key) {
  if (!key.is_others) return fmt::format("client '{}' ({} at {})", key.client_id, key.user, key.address);
  if (key.address.empty()) return "a large number of clients";
  return fmt::format("a large number of client ids ({} at {})", key.user, key.address);
}

std::uint64_t requests_of(const Client& client, const std::string& api) {
  const auto found = client.requests.find(api);
  return found == client.requests.end() ? 0 : found->second;
}

std::uint64_t data_requests_of(const Client& client) {
  return requests_of(client, "Produce") + requests_of(client, "Fetch") + requests_of(client, "ShareFetch");
}

template <class Value, class Measure = std::identity>
std::string largest_key(const std::map<std::string, Value>& values, Measure measure = {}) {
  const auto of_entry = [&](const auto& entry) { return std::invoke(measure, entry.second); };
  const auto found = std::ranges::max_element(values, {}, of_entry);
  return found == values.end() || of_entry(*found) == 0 ? "" : found->first;
}

// Compares with the clients that write or read. A few of those have no typical rate.
bool dominates(const Report& report, const Client& client, std::uint64_t Counters::* counter) {
  std::vector<std::uint64_t> peers;
  std::uint64_t sum = 0;
  for (const auto& [key, peer] : report.clients) {
    if (&peer == &client || peer.is_node) continue;
    sum += peer.counters.*counter;
    if (counter == &Counters::bytes_in ? peer.counters.records_in > 0 : !peer.topics.empty())
      peers.push_back(peer.counters.*counter);
  }
  std::ranges::sort(peers);
  const std::uint64_t own = client.counters.*counter;
  return peers.size() >= flood_peers_min && own >= sum / 2 && own / flood_factor >= peers[peers.size() / 2];
}

// A consumer that keeps up fetches as often as the producers write.
bool fetches_records(const Client& client) {
  constexpr std::uint64_t half_a_batch_header = 30;
  std::uint64_t bytes = 0;
  for (const auto& [topic, traffic] : client.topics) bytes += traffic.bytes_out;
  return client.counters.records_in == 0 && bytes / half_a_batch_header >= client.counters.requests;
}

void find_flood(const Report& report, const ClientEntry& entry, Findings& findings) {
  const auto& [key, client] = entry;
  if (key.is_others && key.address.empty()) return;  // the sum of a large cluster's small clients
  const Duration window = std::max(report.window, flood_time_min);
  const double requests = per_second(client.counters.requests, window);
  const double bytes = per_second(client.counters.bytes_in, window);
  const bool moves_few_records = data_requests_of(client) < client.counters.requests / flood_factor;
  const bool by_requests =
      requests >= flood_requests_per_second &&
      (moves_few_records || (!fetches_records(client) && dominates(report, client, &Counters::requests)));
  if (!by_requests && !(bytes >= flood_bytes_per_second && dominates(report, client, &Counters::bytes_in))) return;
  findings.push_back({"flood",
                      fmt::format("{} sends {:.0f} requests and {:.1f} MB a second, mostly {}.", client_text(key),
                                  requests, bytes / 1e6, largest_key(client.requests)),
                      fmt::format("If that is not intended, stop the client, or limit it with the {} quota.",
                                  by_requests ? "request_percentage" : "producer_byte_rate")});
}

void find_refusals(const Report& report, const ClientEntry& entry, Findings& findings) {
  const auto& [key, client] = entry;
  if (client.counters.rejected_writes > 0) {
    const std::string topic = largest_key(client.topics, &Traffic::rejected_writes);
    findings.push_back({"rejected writes",
                        fmt::format("{} had {} of its batches{} rejected. The client's most frequent error is {}.",
                                    client_text(key), client.counters.rejected_writes,
                                    topic.empty() ? "" : " for topic " + topic, largest_key(client.errors)),
                        "The log of the partition's leader has the reason."});
  }
  constexpr double throttled_ms_per_second = 100;
  if (per_second(client.counters.throttled_ms, report.window) >= throttled_ms_per_second)
    findings.push_back(
        {"throttled",
         fmt::format("{} was delayed by a quota for {} ms.", client_text(key), client.counters.throttled_ms),
         "Raise the client's quota if it needs more throughput."});
}

// Administrative tools and the services try what they may lack the right for, and go on without it.
bool probes_rights(const ClientEntry& entry) {
  return entry.first.client_id == api::state_client_id || entry.first.client_id == api::rights_client_id ||
         std::ranges::any_of(entry.second.requests, [](const auto& request) {
           const std::string& api = request.first;
           return (api.contains("Describe") && api != "DescribeCluster") ||
                  (api.starts_with("List") && api != "ListOffsets");
         });
}

void find_denials(const ClientEntry& entry, Findings& findings) {
  const auto& [key, client] = entry;
  for (const auto& [code_name, count] : client.errors) {
    if (count < denials_min) continue;
    const std::string text = fmt::format("{} got {} {} times.", client_text(key), code_name, count);
    if (code_name == "SASL_AUTHENTICATION_FAILED" || code_name == "UNSUPPORTED_SASL_MECHANISM") {
      // A service tries a user's password with one mechanism after the other.
      if (key.client_id == api::rights_client_id) continue;
      findings.push_back(
          {"failed logins", text, "Check its credentials and mechanism. The broker's log has the reason."});
    } else if (code_name.ends_with("_AUTHORIZATION_FAILED") && !code_name.starts_with("CLUSTER") &&
               client.counters.rejected_writes == 0 && !probes_rights(entry)) {
      findings.push_back({"denied", text, "The broker's log names the missing ACL."});
    }
  }
}

// Java's clients number their default ids, so each instance of an application's producer or consumer has another.
struct ClientTally {
  std::uint64_t total = 0;
  std::uint64_t largest = 0;
  const ClientKey* client = nullptr;  // with the largest count

  void add(const ClientKey& key, std::uint64_t count) {
    total += count;
    if (count > largest) client = &key;
    largest = std::max(largest, count);
  }
  std::string text() const {
    return client_text(*client) + (total > largest ? ", with other client ids on that host," : "");
  }
};

void find_short_producers(const Report& report, Findings& findings) {
  std::map<std::pair<std::string, std::string>, ClientTally> hosts;
  for (const auto& [key, client] : report.clients) {
    const std::uint64_t writes = requests_of(client, "Produce");
    std::uint64_t producers = client.counters.new_producer_ids;
    // Without idempotence, only its connections show a new producer.
    if (producers == 0 && writes >= producers_per_host && client.counters.new_connections >= writes) producers = writes;
    if (writes == 0 && producers < producers_per_host) continue;  // they may just have started
    if (writes / short_producer_requests <= producers) hosts[{key.user, key.address}].add(key, producers);
  }
  for (const auto& [host, tally] : hosts)
    if (tally.largest >= producers_per_client || tally.total >= producers_per_host)
      findings.push_back(
          {"producer per request",
           fmt::format("{} created {} producers that each wrote little data.", tally.text(), tally.total),
           "Create one producer and reuse it. Each new one costs connections and broker memory."});
}

void find_leaving_members(const Report& report, Findings& findings) {
  std::map<std::tuple<std::string, std::string, std::string>, ClientTally> members;
  for (const auto& [key, client] : report.clients)
    for (const auto& [group, changes] : client.groups)
      members[{group, key.user, key.address}].add(key, std::min(changes.joins, changes.leaves));
  for (const auto& [member, tally] : members)
    if (tally.total >= departures_min)
      findings.push_back(
          {"leaving member",
           fmt::format("{} joined and left group '{}' {} times.", tally.text(), std::get<0>(member), tally.total),
           "Each time, the group rebalances. Check whether the application restarts or exceeds max.poll.interval.ms."});
}

void find_unstable_groups(const Report& report, Findings& findings) {
  std::map<std::string, Rebalances> groups;
  std::map<std::string, std::uint64_t> rounds;  // at least; many members fail in each
  for (const auto& [key, client] : report.clients)
    for (const auto& [group, outcomes] : client.rebalances) {
      groups[group] += outcomes;
      // Members that start together may share a client id.
      const auto changes = client.groups.find(group);
      const std::uint64_t joins = changes != client.groups.end() ? changes->second.joins : 0;
      rounds[group] = std::max(rounds[group], outcomes.interrupted / std::max<std::uint64_t>(joins, 1));
    }
  for (const auto& [group, all] : groups) {
    if (all.oversized >= failed_rebalances_min) {
      findings.push_back(
          {"unstable group",
           fmt::format("group '{}' cannot become stable: its members, subscriptions and assignments exceed "
                       "max.message.bytes of __consumer_offsets.",
                       group),
           "Use fewer members or topics, or raise max.message.bytes, for example: highwater configs --alter --topic "
           "__consumer_offsets --add-config max.message.bytes=10485760"});
    } else if (all.completed == 0 && rounds[group] >= failed_rebalances_min) {
      findings.push_back(
          {"unstable group",
           fmt::format("group '{}' does not become stable: each rebalance is interrupted by the next.", group),
           "Its coordinator logs each reason after 'Preparing to rebalance group'. Look for members that restart or "
           "change their subscriptions, and for a group leader that fails to assign the partitions."});
    }
  }
}

using Delays = std::vector<Duration>;

std::string delay_text(Delays delays) {
  std::ranges::sort(delays);
  return fmt::format("about {} ms", delays[delays.size() / 2].ms());
}

// Time in the queue is caused by an earlier request, which is judged by itself.
void find_slow_phases(const Report& report, Findings& findings) {
  std::map<NodeId, Delays> disks, followers, brokers;
  std::map<ClientKey, Delays> links;
  const auto is_throttled = [&](NodeId node) {
    return std::ranges::count(report.throttled_brokers, node, &ThrottledBroker::node) > 0;
  };
  for (const SlowRequest& slow : report.slow_requests) {
    const Duration longest = std::max({slow.disk, slow.replication, slow.processing, slow.network, slow_phase_min});
    if (longest == slow.disk) disks[slow.node].push_back(longest);
    if (longest == slow.replication && slow.follower != no_node) followers[slow.follower].push_back(longest);
    if (longest == slow.network && !is_throttled(slow.node)) links[slow.client].push_back(longest);
    if (longest == slow.processing && slow.api == "Produce") brokers[slow.node].push_back(longest);
  }
  const auto is_rare = [](const auto& entry) { return entry.second.size() < slow_requests_min; };
  for (auto* const delays : {&disks, &followers, &brokers}) std::erase_if(*delays, is_rare);
  std::erase_if(links, is_rare);
  for (const auto& [node, percent] : report.throttled_brokers) {
    for (auto* const delays : {&disks, &followers, &brokers}) delays->erase(node);  // they include the throttled time
    findings.push_back(
        {"cpu limit", fmt::format("broker {} is throttled by its CPU quota for up to {} % of the time.", node, percent),
         "Raise the CPU limit of its container or service, or reduce its load."});
  }
  for (const auto& [node, delays] : disks) {
    followers.erase(node);  // for the same cause
    findings.push_back({"slow disk", fmt::format("writes wait {} for the disk of broker {}.", delay_text(delays), node),
                        "Check that disk's load and limits, for example with iostat -x on its host."});
  }
  for (const auto& [node, delays] : followers)
    findings.push_back({"slow follower",
                        fmt::format("writes wait {} for broker {} to replicate them.", delay_text(delays), node),
                        "Check that broker's disk, CPU and network."});
  for (const auto& [node, delays] : brokers)
    findings.push_back({"slow broker", fmt::format("broker {} takes {} to process a write.", node, delay_text(delays)),
                        "Check that broker's CPU load and its log."});
  for (const auto& [key, delays] : links)
    findings.push_back(
        {"slow network",
         fmt::format("{} takes {} to send a request or read a response.", client_text(key), delay_text(delays)),
         "Check that client's network and CPU load."});
}

void find_hot_partitions(const Report& report, const PartitionCounts& counts, Findings& findings) {
  // Both lists of the report are bounded, so either sum may be too low.
  std::map<std::string, std::uint64_t> by_partitions, by_clients;
  std::map<PartitionKey, ClientTally> writers;
  for (const auto& [partition, traffic] : report.partitions) by_partitions[partition.topic] += traffic.bytes_in;
  for (const auto& [key, client] : report.clients) {
    for (const auto& [topic, traffic] : client.topics) by_clients[topic] += traffic.bytes_in;
    for (const auto& [partition, traffic] : client.partitions) writers[partition].add(key, traffic.bytes_in);
  }
  for (const auto& [partition, traffic] : report.partitions) {
    const auto count = counts.find(partition.topic);
    if (count == counts.end() || count->second < 2 || api::holds_platform_state(partition.topic)) continue;
    if (traffic.records_in < hot_records_min || traffic.bytes_in < hot_bytes_min) continue;
    const std::uint64_t total =
        std::max({by_partitions[partition.topic], by_clients[partition.topic], traffic.bytes_in});
    const std::uint64_t others_mean = (total - traffic.bytes_in) / (count->second - 1);
    if (traffic.bytes_in / hot_factor < others_mean || traffic.bytes_in < total / hot_factor) continue;
    const ClientKey* const writer = writers[partition].client;
    findings.push_back({"hot partition",
                        fmt::format("{}-{} gets {} % of the bytes written to the topic's {} partitions{}.",
                                    partition.topic, partition.index, traffic.bytes_in * 100 / total, count->second,
                                    writer != nullptr ? ", the most from " + client_text(*writer) : ""),
                        fmt::format("To see whether many records have the same key, run: highwater consume {} "
                                    "--partition {} --last 20 --end -o json",
                                    partition.topic, partition.index)});
  }
}

}  // namespace

std::vector<Finding> find_refused_clients(const Report& report) {
  Findings findings;
  for (const auto& [key, client] : report.clients)
    for (const auto& [name, count] : client.errors)
      if (name.starts_with(removed_version_prefix))
        findings.push_back({"old client",
                            printable(fmt::format("{} sends {}, a version that Kafka 4.0 removed, and is refused.",
                                                  client_text(key), name.substr(removed_version_prefix.size()))),
                            fmt::format("{}.", removed_version_remedy)});
  return findings;
}

std::vector<Finding> find_outliers(const Report& report, const PartitionCounts& partition_counts) {
  Findings findings = find_refused_clients(report);
  find_slow_phases(report, findings);
  find_short_producers(report, findings);
  find_leaving_members(report, findings);
  find_unstable_groups(report, findings);
  for (const ClientEntry& entry : report.clients) {
    if (entry.second.is_node) continue;
    find_flood(report, entry, findings);
    find_refusals(report, entry, findings);
    find_denials(entry, findings);
  }
  find_hot_partitions(report, partition_counts, findings);
  for (Finding& finding : findings) finding = {finding.kind, printable(finding.text), printable(finding.remedy)};
  return findings;
}

}  // namespace highwater::activity
