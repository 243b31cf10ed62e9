// The partition map, reassignments and leader elections.
#include <fmt/core.h>

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "client/internal/console.h"
#include "common/protocol/api/service_topics.h"
#include "console/api.h"
#include "console/placement.h"

namespace highwater::console {
namespace {

namespace admin = client::admin;

constexpr std::int64_t map_rows_max = 500;
constexpr std::size_t planned_partitions_max = 10'000;

using MapRow = std::pair<admin::Partition, const admin::PartitionDescription*>;
using MapRows = std::vector<MapRow>;

// Includes the brokers that are down: fenced ones, and those known only from replica lists.
Json map_brokers(const kafka::AdminBody& body, const admin::Metadata& metadata) {
  struct Column {
    std::string rack;
    bool is_up = false;
    std::size_t leaders = 0, replicas = 0;
  };
  std::map<NodeId, Column> columns;
  if (const auto cluster = body.wait(admin::view_cluster(body.handle())))
    for (const auto& node : cluster->nodes) columns[node.id].rack = node.rack.value_or("");
  for (const auto& node : metadata.brokers) columns[node.id] = {node.rack.value_or(""), true};
  for (const auto& [name, topic] : metadata.topics) {
    for (const auto& partition : topic->partitions) {
      if (partition.leader != no_node) ++columns[partition.leader].leaders;
      for (const NodeId replica : partition.replicas) ++columns[replica].replicas;
    }
  }
  Json brokers = Json::array();
  for (const auto& [id, column] : columns)
    brokers.push(Json::object({{"id", id},
                               {"rack", text_or_null(column.rack)},
                               {"up", column.is_up},
                               {"leaders", column.leaders},
                               {"replicas", column.replicas}}));
  return brokers;
}

Json map_rows(const kafka::AdminBody& body, const MapRows& rows) {
  std::map<NodeId, admin::Partitions> replicas;
  for (const auto& [partition, description] : rows)
    for (const NodeId broker : description->replicas) replicas[broker].insert(partition);
  const auto [starts, high_watermarks, ends] = body.wait(admin::view_offsets(body.handle(), std::move(replicas)));
  const auto known = [](const auto& offsets, const admin::Partition& partition) {
    return offsets.contains(partition) ? Json(offsets.at(partition)) : Json();
  };
  Json list = Json::array();
  for (const auto& [partition, description] : rows) {
    Json log_ends = Json::object();
    for (const auto& [broker, offsets] : ends)
      if (offsets.contains(partition)) log_ends.add(std::to_string(broker), offsets.at(partition));
    list.push(Json::object({{"topic", partition.topic},
                            {"partition", partition.index},
                            {"leader", description->leader == no_node ? Json() : Json(description->leader)},
                            {"replicas", json_array(description->replicas)},
                            {"isr", json_array(description->isr)},
                            {"log_start", known(starts, partition)},
                            {"high_watermark", known(high_watermarks, partition)},
                            {"log_ends", log_ends}}));
  }
  return list;
}

Outcome<kafka::Metadata> metadata_of(const Call& call, const std::set<std::string>& names) {
  auto metadata = checked(call.admin().describe_topics(names));
  if (!metadata) return metadata;
  for (const auto& [name, topic] : metadata->topics)
    if (!topic) return refuse(topic.error());
  return metadata;
}

// Sorts the worst first: no leader, then the fewest replicas in sync. Within each rank, the users' topics lead.
std::tuple<std::size_t, bool, const admin::Partition&> soundness(const MapRow& row) {
  return {row.second->leader == no_node ? 0 : 1 + row.second->isr.size(), api::holds_platform_state(row.first.topic),
          row.first};
}

Reply get_partition_map(Call& call) {
  const std::string only = call.input.query("topic");
  const std::string search = http::to_lower(call.input.query("search"));
  const std::int64_t first = call.input.query_integer("skip").value_or(0);
  const std::int64_t limit = call.input.query_integer("limit", {0, map_rows_max}).value_or(100);
  const bool only_problems = call.request.query_flag("problems");
  const bool with_internal = call.request.query_flag("internal") || only_problems || !only.empty();
  if (call.input.failed()) return call.input.error();
  const kafka::Admin connection = call.admin();
  const kafka::AdminBody& body = kafka::AdminBody::of(connection);
  const auto names = only.empty() ? std::nullopt : std::optional(admin::TopicNames{only});
  auto metadata = body.run("Describing topics", admin::view_metadata(body.handle(), names));
  if (!metadata) return refuse(metadata.error());
  if (names) HW_TRY(checked(body.convert(fmt::format("Topic '{}'", only), metadata->topics.at(only))));
  std::erase_if(metadata->topics, [](const auto& entry) { return !entry.second; });

  MapRows rows;
  for (const auto& [name, topic] : metadata->topics) {
    const bool is_internal = name.starts_with('_') || api::holds_platform_state(name);
    if ((is_internal && !with_internal) || !http::to_lower(name).contains(search)) continue;
    for (const auto& partition : topic->partitions) {
      if (only_problems && partition.leader != no_node && partition.isr.size() == partition.replicas.size()) continue;
      rows.emplace_back(admin::Partition{name, partition.index}, &partition);
    }
  }
  if (only_problems) std::ranges::sort(rows, {}, soundness);
  const std::int64_t total = std::ssize(rows);
  const MapRows page(rows.begin() + std::min(first, total), rows.begin() + std::min(first + limit, total));
  return Json::object(
      {{"brokers", map_brokers(body, *metadata)}, {"total", total}, {"partitions", map_rows(body, page)}});
}

Reply get_reassignments(Call& call) {
  const auto moves = checked(call.admin().list_reassignments());
  if (!moves) return std::unexpected(moves.error());
  Json list = Json::array();
  for (const auto& [partition, move] : *moves)
    list.push(Json::object({{"topic", partition.topic},
                            {"partition", partition.index},
                            {"replicas", json_array(move.replicas)},
                            {"adding", json_array(move.adding)},
                            {"removing", json_array(move.removing)}}));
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
                 std::optional<std::size_t> replica_count) {
  std::vector<kafka::Partition> partitions;
  Placement current;
  for (const auto& [name, topic] : topics) {
    for (const auto& partition : topic->partitions) {
      if (const std::size_t count = replica_count.value_or(partition.replicas.size()); count > racks.size())
        return refuse(400, fmt::format("Topic '{}' needs {} brokers for its replicas.", name, count));
      partitions.push_back({name, partition.index});
      current.push_back(partition.replicas);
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
  return plan_moves(metadata->topics, *racks, replica_count);
}

Reply elect_preferred_leaders(Call& call) {
  HW_ASSIGN(const auto results, checked(call.admin().elect_all_leaders(kafka::Admin::Election::preferred)));
  const auto elected = std::ranges::count_if(results, [](const auto& entry) { return entry.second.has_value(); });
  return Json::object({{"elected", elected}, {"failed", std::ssize(results) - elected}});
}

}  // namespace

void add_partition_routes(Api& api) {
  api.add("GET", "/partitions", get_partition_map,
          {.parameters = "topic search skip limit problems:bool internal:bool"});
  api.add("GET", "/reassignments", get_reassignments);
  api.add_read("POST", "/reassignments/plan", plan_reassignment, {.members = "topics brokers replicas"});
  api.add("POST", "/elections", elect_preferred_leaders);
}

}  // namespace highwater::console
