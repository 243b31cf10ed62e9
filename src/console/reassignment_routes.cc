#include "console/reassignment_routes.h"

#include <fmt/core.h>
#include <highwater/maintenance.h>

#include <algorithm>
#include <map>
#include <vector>

#include "common/http/message.h"
#include "console/placement.h"

namespace highwater::console {
namespace {

constexpr std::size_t planned_partitions_max = 10'000;
constexpr const char* throttled_followers_key = "follower.replication.throttled.replicas";

Outcome<kafka::Metadata> metadata_of(const Call& call, const std::set<std::string>& names) {
  auto metadata = checked(call.admin().describe_topics(names));
  if (!metadata) return metadata;
  for (const auto& [name, topic] : metadata->topics)
    if (!topic) return refuse(topic.error());
  return metadata;
}

// Whether the topic's settings list each new replica; null if they are unknown.
Json throttled_json(const kafka::Result<kafka::Settings>& settings, std::int32_t index,
                    const kafka::Reassignment& move) {
  if (!settings || !settings->contains(throttled_followers_key)) return {};
  const std::string list = settings->at(throttled_followers_key).value.value_or("");
  const auto entries = http::split_list(list);
  return Json(list == "*" || std::ranges::all_of(move.adding, [&](NodeId broker) {
                return std::ranges::count(entries, fmt::format("{}:{}", index, broker)) > 0;
              }));
}

Reply get_reassignments(Call& call) {
  HW_ASSIGN(const auto moves, checked(call.admin().list_reassignments()));
  Json list = Json::array();
  if (moves.empty()) return list;
  std::set<std::string> topics;
  for (const auto& [partition, move] : moves) topics.insert(partition.topic);
  const auto settings = call.admin().describe_settings_of(kafka::Owner::topic, topics, {{throttled_followers_key}});
  for (const auto& [partition, move] : moves)
    list.push(Json::object({{"topic", partition.topic},
                            {"partition", partition.index},
                            {"replicas", json_array(move.replicas)},
                            {"adding", json_array(move.adding)},
                            {"removing", json_array(move.removing)},
                            {"throttled", throttled_json(settings.at(partition.topic), partition.index, move)}}));
  return list;
}

Reply get_throttle(Call& call) {
  kafka::Admin admin = call.admin();
  HW_ASSIGN(const auto rates, checked(kafka::describe_throttle(admin)));
  Json brokers = Json::array();
  for (const auto& [id, rate] : rates.by_broker) brokers.push(Json::object({{"id", id}, {"rate", rate}}));
  return Json::object({{"rate", json_or_null(rates.rate)},
                       {"fixed", rates.is_fixed},
                       {"default", kafka::default_throttle},
                       {"brokers", brokers}});
}

// The running brokers. `cordoned` is null if it is unknown.
Reply get_destinations(Call& call) {
  HW_ASSIGN(auto cluster, checked(call.admin("Listing brokers").describe_cluster()));
  std::ranges::sort(cluster.brokers, {}, &kafka::Broker::id);
  kafka::Admin admin = call.admin().with({.retries = 1});
  Json list = Json::array();
  for (const kafka::Broker& broker : cluster.brokers) {
    const auto cordoned = kafka::is_cordoned(admin, broker.id);
    list.push(Json::object(
        {{"id", broker.id}, {"rack", text_or_null(broker.rack)}, {"cordoned", cordoned ? Json(*cordoned) : Json()}}));
  }
  return list;
}

Outcome<Racks> racks_of(const std::vector<NodeId>& ids, const std::vector<kafka::Broker>& live) {
  Racks racks;
  for (const NodeId id : ids) {
    const auto found = std::ranges::find(live, id, &kafka::Broker::id);
    if (found == live.end()) return refuse(400, fmt::format("Broker {} is not available.", id));
    racks[id] = found->rack;
  }
  return racks;
}

Reply plan_moves(const kafka::Results<std::string, kafka::TopicFacts>& topics, const Racks& racks,
                 std::optional<std::size_t> replica_count,
                 const std::map<kafka::Partition, kafka::Reassignment>& running) {
  std::vector<kafka::Partition> partitions;
  Placement current;
  for (const auto& [name, topic] : topics) {
    for (const auto& partition : topic->partitions) {
      partitions.push_back({name, partition.index});
      std::vector<NodeId>& replicas = current.emplace_back(partition.replicas);
      // During a move, the list has the old and the new replicas.
      if (const auto move = running.find(partitions.back()); move != running.end())
        for (const NodeId leaving : move->second.removing) std::erase(replicas, leaving);
      if (const std::size_t count = replica_count.value_or(replicas.size()); count > racks.size())
        return refuse(400, fmt::format("Topic '{}' needs {} brokers for its replicas.", name, count));
    }
  }
  if (current.size() > planned_partitions_max)
    return refuse(400, fmt::format("A plan may cover at most {} partitions.", planned_partitions_max));
  const Placement planned = plan_placement(current, racks, replica_count);
  Json moves = Json::array();
  for (std::size_t i = 0; i < planned.size(); ++i)
    if (planned[i] != current[i])
      moves.push(Json::object({{"topic", partitions[i].topic},
                               {"partition", partitions[i].index},
                               {"current", json_array(current[i])},
                               {"replicas", json_array(planned[i])}}));
  return Json::object({{"partitions", moves}});
}

Reply plan_reassignment(Call& call) {
  Input& input = call.input;
  const Json& body = input.body();
  std::set<std::string> names;
  for (const Json& name : input.list(body, "topics")) {
    if (!name.is_string() || name.text().size() > name_bytes_max) input.reject("\"topics\" must be topic names.");
    names.insert(name.text());
  }
  const std::vector<NodeId> brokers = input.ids(body, "brokers");
  const auto replica_count = input.optional_integer(body, "replicas", {1, INT16_MAX});
  if (names.empty() || brokers.empty()) input.reject("A plan needs at least one topic and one broker.");
  if (input.failed()) return input.error();
  const auto metadata = metadata_of(call, names);
  if (!metadata) return std::unexpected(metadata.error());
  const auto racks = racks_of(brokers, metadata->brokers);
  if (!racks) return std::unexpected(racks.error());
  HW_TRY(refuse_cordoned(call, {brokers.begin(), brokers.end()}));
  auto listed = call.admin().list_reassignments();
  // A user who may not see the moves cannot start one either.
  if (!listed && listed.error().code == api::wire_code(api::ErrorCode::cluster_authorization_failed)) listed.emplace();
  HW_ASSIGN(const auto running, checked(std::move(listed)));
  return plan_moves(metadata->topics, *racks, replica_count, running);
}

Reply elect_preferred_leaders(Call& call) {
  HW_ASSIGN(const auto results, checked(call.admin().elect_all_leaders(kafka::Admin::Election::preferred)));
  const auto is_elected = [](const auto& entry) { return entry.second.has_value(); };
  const auto elected = std::ranges::count_if(results, is_elected);
  const auto failed = std::ssize(results) - elected;
  Json warnings = Json::array();
  if (failed > 0)
    warnings.push(fmt::format("{} of {} elections failed. {}", failed, results.size(),
                              std::ranges::find_if_not(results, is_elected)->second.error().text));
  return Json::object({{"elected", elected}, {"failed", failed}, {"warnings", warnings}});
}

}  // namespace

Outcome<void> refuse_cordoned(const Call& call, const std::set<NodeId>& brokers) {
  if (brokers.empty()) return {};
  HW_ASSIGN(const auto cluster, checked(call.admin("Listing brokers").describe_cluster()));
  kafka::Admin admin = call.admin().with({.retries = 1});
  for (const kafka::Broker& broker : cluster.brokers)
    if (brokers.contains(broker.id) && kafka::is_cordoned(admin, broker.id).value_or(false))
      return refuse(409, fmt::format("Broker {} is cordoned, so nothing was moved. Leave it out, or remove its setting "
                                     "cordoned.log.dirs.",
                                     broker.id));
  return {};
}

void add_reassignment_routes(Api& api) {
  api.add("GET", "/reassignments", get_reassignments);
  api.add("GET", "/throttle", get_throttle);
  api.add("GET", "/destinations", get_destinations);
  api.add_read("POST", "/reassignments/plan", plan_reassignment, {.members = "topics brokers replicas"});
  api.add("POST", "/elections", elect_preferred_leaders);
}

}  // namespace highwater::console
