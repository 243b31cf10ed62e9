// The partition map.
#include <fmt/core.h>

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "client/internal/console.h"
#include "common/protocol/api/listed_topics.h"
#include "common/protocol/api/service_topics.h"
#include "console/api.h"
#include "console/health_routes.h"

namespace highwater::console {
namespace {

namespace admin = client::admin;

constexpr std::int64_t map_rows_max = 500;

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

// The partitions that the health check finds a problem with, and whether each is offline.
using Troubled = std::map<admin::Partition, bool>;

Outcome<Troubled> troubled_partitions(const Call& call) {
  HW_ASSIGN(const auto health, check_cluster(call));
  Troubled troubled;
  for (const auto& problem : health.problems)
    for (const admin::Partition& partition : problem.partitions)
      troubled[partition] |= problem.code == "offline_partitions";
  return troubled;
}

// The worst first: offline, then the fewest replicas in sync. Within each rank, the users' topics lead.
void keep_troubled(const Troubled& troubled, MapRows& rows) {
  std::erase_if(rows, [&](const MapRow& row) { return !troubled.contains(row.first); });
  std::ranges::sort(rows, {}, [&](const MapRow& row) -> std::tuple<std::size_t, bool, const admin::Partition&> {
    return {troubled.at(row.first) ? 0 : 1 + row.second->isr.size(), api::holds_platform_state(row.first.topic),
            row.first};
  });
}

Reply get_partition_map(Call& call) {
  const std::string only = call.input.query("topic");
  const std::string search = http::to_lower(call.input.query("search"));
  const std::int64_t first = call.input.query_integer("skip").value_or(0);
  const std::int64_t limit = call.input.query_integer("limit", {0, map_rows_max}).value_or(100);
  const bool only_problems = call.request.query_flag("problems");
  const bool with_internal = call.request.query_flag("internal") || only_problems || !only.empty();
  if (call.input.failed()) return call.input.error();
  HW_ASSIGN(const Troubled troubled, only_problems ? troubled_partitions(call) : Troubled());
  const kafka::Admin connection = call.admin();
  const kafka::AdminBody& body = kafka::AdminBody::of(connection);
  const auto names = only.empty() ? std::nullopt : std::optional(admin::TopicNames{only});
  auto metadata = body.run("Describing topics", admin::view_metadata(body.handle(), names));
  if (!metadata) return refuse(metadata.error());
  if (names) HW_TRY(checked(body.convert(fmt::format("Topic '{}'", only), metadata->topics.at(only))));
  std::erase_if(metadata->topics, [](const auto& entry) { return !entry.second; });

  MapRows rows;
  for (const auto& [name, topic] : metadata->topics) {
    const bool is_internal = name.starts_with('_') || api::is_hidden_in_listings(name);
    if ((is_internal && !with_internal) || !http::to_lower(name).contains(search)) continue;
    for (const auto& partition : topic->partitions)
      rows.emplace_back(admin::Partition{name, partition.index}, &partition);
  }
  if (only_problems) keep_troubled(troubled, rows);
  const std::int64_t total = std::ssize(rows);
  const MapRows page(rows.begin() + std::min(first, total), rows.begin() + std::min(first + limit, total));
  return Json::object(
      {{"brokers", map_brokers(body, *metadata)}, {"total", total}, {"partitions", map_rows(body, page)}});
}

}  // namespace

void add_partition_routes(Api& api) {
  api.add("GET", "/partitions", get_partition_map,
          {.parameters = "topic search skip limit problems:bool internal:bool"});
}

}  // namespace highwater::console
