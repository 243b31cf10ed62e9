#include "toolkit/activity/summary.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <tuple>
#include <utility>

#include "client/admin/diagnostics.h"
#include "client/admin/groups.h"
#include "client/admin/live_view.h"
#include "client/admin/timed_calls.h"
#include "client/lag/lag_report.h"
#include "client/lag/read_lag.h"
#include "common/protocol/api/service_clients.h"
#include "toolkit/activity/findings.h"
#include "toolkit/activity/slow_members.h"

namespace highwater::activity {
namespace {

namespace admin = client::admin;
namespace lag = client::lag;

// The report refreshes every two seconds, and must not become a load of its own.
constexpr std::size_t lag_groups_max = 100;
constexpr lag::AgeBudget age_budget{.partitions = 200, .bytes = 4 << 20, .time = Duration::from_seconds(1)};
constexpr Duration lag_time_max = Duration::from_seconds(2);

double rate_of(std::uint64_t count, Duration window) { return std::round(per_second(count, window) * 100) / 100; }

Json identity_json(const ClientKey& key) {
  return Json::object(
      {{"client_id", key.is_others ? Json() : Json(key.client_id)}, {"user", key.user}, {"address", key.address}});
}

// For Traffic and Counters.
Json with_rates(Json object, const auto& traffic, Duration window) {
  object.add("records_in_per_second", rate_of(traffic.records_in, window));
  object.add("bytes_in_per_second", rate_of(traffic.bytes_in, window));
  object.add("bytes_out_per_second", rate_of(traffic.bytes_out, window));
  object.add("rejected_writes", traffic.rejected_writes);
  return object;
}

Json named_counts(const std::map<std::string, std::uint64_t>& counts) {
  Json list = Json::array();
  for (const auto& [name, count] : counts) list.push(Json::object({{"name", name}, {"count", count}}));
  return sorted_by("count", std::move(list));
}

Json client_summary(const ClientKey& key, const Client& client, Duration window) {
  const Counters& counters = client.counters;
  Json json = with_rates(identity_json(key), counters, window);
  json.add("software", client.software.empty() ? Json() : Json(client.software));
  json.add("requests_per_second", rate_of(counters.requests, window));
  json.add("new_connections", counters.new_connections);
  json.add("new_producer_ids", counters.new_producer_ids);
  json.add("throttled_ms", counters.throttled_ms);
  json.add("slow_requests", counters.slow_requests);
  std::map<std::string, std::uint64_t> faults = client.errors;
  if (key.client_id == api::state_client_id) faults.erase("UNKNOWN_TOPIC_OR_PARTITION");
  if (key.client_id == api::rights_client_id)
    std::erase_if(faults, [](const auto& entry) { return entry.first.ends_with("_AUTHORIZATION_FAILED"); });
  std::uint64_t errors = 0;
  for (const auto& [name, count] : faults) errors += count;
  json.add("error_count", errors);
  json.add("errors", named_counts(faults));
  json.add("requests", named_counts(client.requests));
  Json topics = Json::array();
  for (const auto& [name, traffic] : client.topics)
    topics.push(with_rates(Json::object({{"name", name}}), traffic, window));
  json.add("topics", sorted_by("bytes_in_per_second", sorted_by("bytes_out_per_second", std::move(topics))));
  Json& groups = json.add("groups", Json::array());
  for (const auto& [name, changes] : client.groups)
    groups.push(Json::object({{"name", name}, {"joins", changes.joins}, {"leaves", changes.leaves}}));
  return json;
}

Json slow_summary(const SlowRequest& slow) {
  Json json = identity_json(slow.client);
  json.add("time", slow.time.ms);
  json.add("broker", slow.node);
  json.add("request", slow.api);
  json.add("partition", slow.partition.topic.empty()
                            ? Json()
                            : Json(fmt::format("{}-{}", slow.partition.topic, slow.partition.index)));
  json.add("total_ms", slow.total.ms());
  json.add("queue_ms", slow.queue.ms());
  json.add("disk_ms", slow.disk.ms());
  json.add("replication_ms", slow.replication.ms());
  json.add("follower", slow.follower == no_node ? Json() : Json(slow.follower));
  json.add("processing_ms", slow.processing.ms());
  json.add("network_ms", slow.network.ms());
  return json;
}

Json report_summary(const Report& report, const PartitionCounts& counts, const GroupLags& groups) {
  Json findings = Json::array(), clients = Json::array(), partitions = Json::array(), slow = Json::array();
  for (const std::vector<Finding>& found : {find_outliers(report, counts), find_slow_members(report, groups)})
    for (const Finding& finding : found)
      findings.push(Json::object({{"kind", finding.kind}, {"text", finding.text}, {"remedy", finding.remedy}}));
  for (const auto& [key, client] : report.clients)
    if (!client.is_node) clients.push(client_summary(key, client, report.window));
  for (const auto& [key, traffic] : report.partitions)
    partitions.push(with_rates(Json::object({{"topic", key.topic}, {"partition", key.index}}), traffic, report.window));
  for (const SlowRequest& request : report.slow_requests) slow.push(slow_summary(request));
  Json json = Json::object({{"window_ms", report.window.ms()}, {"findings", findings}});
  json.add("clients", sorted_by("requests_per_second", std::move(clients)));
  json.add("partitions", sorted_by("bytes_in_per_second", std::move(partitions)));
  json.add("slow_requests", sorted_by("time", std::move(slow)));
  return json;
}

// Omits a topic with a leader that has not reported, because its other partitions would appear hot.
io::Task<PartitionCounts> count_partitions(admin::Client client, const admin::ClusterActivity& activity) {
  admin::TopicNames names;
  for (const auto& [partition, traffic] : activity.total.partitions) names.insert(partition.topic);
  const auto metadata = co_await admin::view_metadata(client, names);
  const auto is_reported = [&](const admin::PartitionDescription& partition) {
    return activity.nodes.contains(partition.leader) && activity.nodes.at(partition.leader).has_value();
  };
  PartitionCounts counts;
  if (!metadata) co_return counts;
  for (const auto& [name, topic] : metadata->topics)
    if (topic && std::ranges::all_of(topic->partitions, is_reported)) counts[name] = topic->partitions.size();
  co_return counts;
}

// A member that crashes announces nothing. Whoever has joined and is no longer a member has left.
io::Task<void> add_unannounced_leaves(admin::Client connection, Report& report) {
  std::set<std::string> names;
  for (const auto& [key, client] : report.clients)
    for (const auto& [name, changes] : client.groups)
      if (changes.joins > changes.leaves + 1) names.insert(name);
  if (names.empty()) co_return;
  admin::Results<std::string, admin::GroupDescription> groups;
  admin::TimedCalls calls(connection.cluster->reactor());
  calls.add(admin::describe_groups(connection, std::move(names)), groups);
  co_await calls.wait(Duration::from_seconds(2));
  for (auto& [key, client] : report.clients) {
    for (auto& [name, changes] : client.groups) {
      if (key.is_others || !groups.contains(name) || !groups.at(name)) continue;
      // The report cuts long ids.
      const auto is_same = [&](const admin::MemberDescription& member) {
        return member.client_id.starts_with(key.client_id);
      };
      const auto present = static_cast<std::uint64_t>(std::ranges::count_if(groups.at(name)->members, is_same));
      changes.leaves = std::max(changes.leaves, changes.joins - std::min(present, changes.joins));
    }
  }
}

struct LaggingGroups {
  Json list = Json::array();
  std::string note = "The lag of groups is left out: a broker did not report it in time.";
  GroupLags lags = {};  // also of the groups that have read everything
};

// Groups with members come first, because an abandoned group lags for ever. Then those with the oldest unread record.
io::Task<LaggingGroups> find_lagging_groups(admin::Client client) {
  client.options.retries = 1;
  auto listed = co_await admin::list_groups(client);
  if (!listed) co_return {};
  std::ranges::sort(*listed, {}, [](const auto& group) { return std::pair(group.state == "Empty", group.id); });
  const std::size_t count = listed->size();
  listed->resize(std::min(count, lag_groups_max));
  const lag::LagOptions options{.ages = age_budget};
  const auto groups = co_await lag::read_lags(client, *listed, options);
  std::multimap<std::tuple<bool, std::int64_t, std::int64_t>, Json, std::greater<>> ranked;
  LaggingGroups found{.note = ""};
  for (const admin::ListedGroup& entry : *listed) {
    const admin::Result<lag::GroupLag>& group = groups.at(entry.id);
    if (!group) continue;
    found.lags[entry.id] = *group;
    const lag::Total total = lag::total_of(*group);
    if (total.is_complete && !total.oldest && total.has_all_ages) continue;  // nothing is unread, or only markers
    Json topics = Json::array();
    for (const auto& [name, sum] : lag::totals_by_topic(*group)) topics.push(Json::object({{"name", name}}));
    ranked.emplace(std::tuple(group->state != "Empty", total.age_ms, total.unread),
                   Json::object({{"group", entry.id},
                                 {"type", entry.type},
                                 {"state", group->state},
                                 {"topics", topics},
                                 {"lag", lag::total_json(*group)}}));
  }
  for (auto& [rank, row] : ranked) found.list.push(std::move(row));
  if (const std::size_t missing = count - found.lags.size(); missing > 0)
    found.note = fmt::format("The lag of {} of {} groups is left out.", missing, count);
  co_return found;
}

}  // namespace

Json sorted_by(std::string_view member, Json list) {
  std::multimap<double, Json*, std::greater<>> order;
  for (Json& item : list.items()) order.emplace(item[member].as_double().value_or(0), &item);
  Json sorted = Json::array();
  for (const auto& [value, item] : order) sorted.push(std::move(*item));
  return sorted;
}

io::Task<admin::Result<Json>> ask_summary(admin::Client client, Duration window) {
  const auto cluster = co_await admin::view_cluster(client);
  if (!cluster) co_return std::unexpected(cluster.error());
  auto activity = co_await admin::describe_activity(client, window);
  if (!activity) co_return std::unexpected(activity.error());
  Json brokers = Json::array(), notes = Json::array();
  for (const auto& [node, report] : activity->nodes) {
    if (report) brokers.push(node);
    if (!report) notes.push(fmt::format("Broker {} is left out: {}.", node, node_failure_text(report.error())));
  }
  if (const admin::Status first = admin::first_error(activity->nodes); !first && brokers.size() == 0)
    co_return std::unexpected(first.error());
  for (const admin::Node& node : cluster->nodes)
    if (node.is_fenced) notes.push(fmt::format("Broker {} is down. See highwater status.", node.id));
  if (activity->total.has_hidden_names)
    notes.push("Topics and groups that you are not authorized to describe are omitted.");
  co_await add_unannounced_leaves(client, activity->total);
  LaggingGroups lagging;
  admin::TimedCalls calls(client.cluster->reactor());
  calls.add(find_lagging_groups(client), lagging);
  co_await calls.wait(lag_time_max);
  if (!lagging.note.empty()) notes.push(lagging.note);
  const PartitionCounts counts = co_await count_partitions(client, *activity);
  Json summary = report_summary(activity->total, counts, lagging.lags);
  summary.add("groups", std::move(lagging.list));
  summary.add("cluster_id", cluster->id);
  summary.add("brokers", std::move(brokers));
  summary.add("notes", std::move(notes));
  co_return summary;
}

std::string_view refusal_text(const admin::Error& error) {
  if (error.is(api::ErrorCode::cluster_authorization_failed))
    return "Listing the clients needs DESCRIBE on the cluster.";
  if (!error.is_unsupported()) return {};
  return "These brokers do not report their clients: they run Apache Kafka.";
}

std::string node_failure_text(const admin::Error& error) {
  if (error.is_unsupported()) return "it runs Apache Kafka";
  return std::string(error.from_broker() ? api::error_name(error.cause.code) : "no response");
}

}  // namespace highwater::activity
