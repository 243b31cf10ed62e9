#include "client/balance/survey.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <utility>

#include "client/admin/call.h"
#include "common/protocol/messages/describe_log_dirs_request.h"
#include "common/protocol/messages/describe_log_dirs_response.h"

namespace highwater::balance {

namespace {

io::Task<admin::Result<DiskReports>> report_all(admin::Client client, std::vector<admin::Node> brokers) {
  const admin::Partitions all;
  DiskReports reports;
  for (const admin::Node& broker : brokers) {
    auto report = co_await report_disks(client, broker.id, all);
    if (!report) co_return std::unexpected(report.error());
    reports[broker.id] = std::move(*report);
  }
  co_return reports;
}

Cluster cluster_of(const admin::Metadata& metadata, const admin::Reassignments& running) {
  Cluster cluster;
  for (const admin::Node& node : metadata.brokers)
    cluster.brokers.push_back({.id = node.id, .rack = node.rack.value_or("")});
  const std::set<NodeId> live = live_brokers(metadata);
  for (const auto& [name, topic] : metadata.topics) {
    if (!topic) continue;
    for (const admin::PartitionDescription& each : topic->partitions) {
      Partition& partition = cluster.partitions.emplace_back(partition_of(name, each, live));
      if (const auto found = running.find({name, each.index}); found != running.end()) {
        Move move = move_of(found->first, found->second);
        partition.origin = std::move(move.from);
        partition.replicas = std::move(move.to);
        partition.mobility = Mobility::moving;
      }
    }
  }
  return cluster;
}

// The others are damaged or on a disk that has stalled, and their brokers restore them.
void give_up_offline_replicas(Cluster& cluster, const DiskReports& reports) {
  constexpr std::int32_t full_percent = 99;
  for (Partition& partition : cluster.partitions) {
    for (OfflineReplica& replica : partition.offline) {
      const DiskReport& report = reports.at(replica.broker);
      const DiskReport::Log log = report.log_of(partition.name);
      replica.is_given_up = log.bytes < 0 ? report.has_failed_directory : report.disks[log.disk].room(full_percent) < 0;
    }
  }
}

// Returns how many.
std::size_t revert_moves_onto(Cluster& cluster, const std::set<NodeId>& brokers) {
  std::size_t reverted = 0;
  for (Partition& partition : cluster.partitions) {
    const auto is_destination = [&](NodeId id) { return brokers.contains(id) && !names(partition.origin, id); };
    if (!partition.can_cancel_move() || std::ranges::none_of(partition.replicas, is_destination)) continue;
    partition.replicas = std::exchange(partition.origin, {});
    partition.mobility = Mobility::free;
    ++reverted;
  }
  return reverted;
}

// ACLs may hide topics from Metadata, but not their logs from DescribeLogDirs.
void find_hidden_logs(const admin::Metadata& metadata, const DiskReports& reports, Survey& cluster) {
  std::set<std::string_view> hidden;
  for (const auto& [broker, report] : reports) {
    for (const auto& [topic, logs] : report.logs) {
      if (logs.empty() || metadata.topics.contains(topic)) continue;
      hidden.insert(topic);
      cluster.brokers_with_hidden_logs.insert(broker);
    }
  }
  cluster.hidden_topics = hidden.size();
}

void apply_moves(const Plan& plan, Cluster& cluster) {
  std::map<PartitionName, const Move*> moves;
  for (const Move& move : plan.moves) moves[move.partition] = &move;
  for (Partition& partition : cluster.partitions) {
    const auto found = moves.find(partition.name);
    if (found == moves.end()) continue;
    partition.replicas = partition.isr = found->second->to;
    partition.leader = partition.replicas.front();
    std::erase_if(partition.offline,
                  [&](const OfflineReplica& each) { return !names(partition.replicas, each.broker); });
  }
}

bool lacks_space(const Plan& plan, NodeId broker, std::int64_t bytes) {
  std::int64_t arriving = bytes;
  for (const Move& move : plan.moves)
    if (names(move.added(), broker)) arriving += move.bytes;
  const auto found = std::ranges::find(plan.brokers, broker, [](const BrokerPlan& each) { return each.broker.id; });
  return std::ranges::any_of(found->broker.disks, [&](const Disk& disk) {
    return !disk.is_cordoned && disk.room(plan.disk_percent_max) - disk.reserve() < arriving;
  });
}

Json load_json(const Load& load) {
  return Json::object({{"bytes", load.bytes},
                       {"replicas", load.replicas},
                       {"leaders", load.leaders},
                       {"leader_bytes_per_second", static_cast<std::int64_t>(load.leader_traffic + 0.5)}});
}

Json ids_json(const Replicas& brokers) {
  Json ids = Json::array();
  for (const NodeId id : brokers) ids.push(id);
  return ids;
}

const char* state_of(const Broker& broker) {
  if (broker.is_leaving) return "draining";
  if (!broker.is_up) return "down";
  return broker.is_cordoned ? "cordoned" : "up";
}

}  // namespace

Move move_of(const admin::Partition& partition, const admin::Reassignment& reassignment) {
  Move move{{partition.topic, partition.index}, {}, {}};
  for (const NodeId id : reassignment.replicas) {
    if (std::ranges::count(reassignment.adding, id) == 0) move.from.push_back(id);
    if (std::ranges::count(reassignment.removing, id) == 0) move.to.push_back(id);
  }
  return move;
}

std::set<NodeId> live_brokers(const admin::Metadata& metadata) {
  std::set<NodeId> live;
  for (const admin::Node& node : metadata.brokers) live.insert(node.id);
  return live;
}

Partition partition_of(const std::string& topic, const admin::PartitionDescription& described,
                       const std::set<NodeId>& live) {
  Partition partition{{topic, described.index}, described.replicas, described.isr, described.leader};
  for (const NodeId id : described.offline)
    if (live.contains(id)) partition.offline.push_back({id});
  return partition;
}

std::unexpected<admin::Error> final_error(std::string message) {
  return std::unexpected(admin::Error{.cause = client::ClientError::of(api::ErrorCode::invalid_replica_assignment),
                                      .message = std::move(message),
                                      .is_final = true});
}

io::Task<admin::Result<DiskReport>> report_disks(admin::Client client, NodeId broker, admin::Partitions partitions) {
  messages::DescribeLogDirsRequest request;
  if (partitions.empty()) request.topics.reset();
  for (const auto& [topic, index] : partitions) admin::topic_entry(*request.topics, topic).partitions.push_back(index);
  const auto parse = [client](const messages::DescribeLogDirsResponse& response, NodeId) {
    return admin::unless_failed(response, read_disk_report(response, client.cluster->reactor().now()));
  };
  return admin::call<messages::DescribeLogDirsResponse, DiskReport>(client, admin::Target::node(broker),
                                                                    std::move(request), parse);
}

io::Task<admin::Result<Survey>> survey(admin::Client client, Duration sample) {
  io::Reactor& reactor = client.cluster->reactor();
  admin::Result<DiskReports> earlier;
  if (sample.nanoseconds > 0) {
    const auto described = co_await admin::describe_cluster(client);
    if (!described) co_return std::unexpected(described.error());
    earlier = co_await report_all(client, described->nodes);
    if (!earlier) co_return std::unexpected(earlier.error());
    co_await reactor.sleep_until(reactor.now() + sample);
  }
  const auto running = co_await admin::list_reassignments(client);
  if (!running) co_return std::unexpected(running.error());
  const auto metadata = co_await admin::fetch_metadata(client, std::nullopt);
  if (!metadata) co_return std::unexpected(metadata.error());
  const auto latest = co_await report_all(client, metadata->brokers);
  if (!latest) co_return std::unexpected(latest.error());
  Survey cluster{cluster_of(*metadata, *running), {}};
  find_hidden_logs(*metadata, *latest, cluster);
  apply_reports(cluster, *latest, *earlier);
  give_up_offline_replicas(cluster, *latest);
  co_return cluster;
}

Result<Plan> plan_with_drain(Survey cluster, const std::set<NodeId>& drained, std::int32_t disk_percent_max) {
  for (const NodeId id : drained) {
    const auto found = std::ranges::find(cluster.brokers, id, &Broker::id);
    const auto has_replica = [id](const Partition& partition) {
      return std::ranges::count(partition.replicas, id) > 0;
    };
    // A broker that is down does not list its logs.
    const bool is_up = found != cluster.brokers.end() && found->is_up;
    if (is_up ? cluster.brokers_with_hidden_logs.contains(id) : cluster.hidden_topics > 0)
      return failure(
          fmt::format("Broker {} cannot be drained: it {} replicas of topics on which you lack DESCRIBE. Get that "
                      "right on all topics. Nothing was moved.",
                      id, is_up ? "has" : "may have"));
    if (found != cluster.brokers.end()) {
      found->is_leaving = true;
    } else if (std::ranges::any_of(cluster.partitions, has_replica)) {
      cluster.brokers.push_back({.id = id, .rack = {}, .is_up = false, .is_leaving = true});
    } else {
      return failure(fmt::format("Broker {} is not running and has no replicas, so there is nothing to drain.", id));
    }
  }
  const std::size_t reverted = revert_moves_onto(cluster, drained);
  Result<Plan> plan = make_plan(cluster, disk_percent_max);
  if (plan && reverted > 0) plan->notes.push_back(fmt::format("Reassignments that the drain cancels: {}.", reverted));
  if (!plan || plan->obstacle.empty()) return plan;
  return failure(fmt::format("Broker{} {} cannot be drained: {}. Nothing was moved.", drained.size() == 1 ? "" : "s",
                             fmt::join(drained, ", "), plan->obstacle));
}

std::string shortfall_of(const Plan& plan, Cluster cluster) {
  if (cluster.hidden_topics > 0)
    return fmt::format("you lack DESCRIBE on {} of its topics, which were not moved", cluster.hidden_topics);
  apply_moves(plan, cluster);
  for (const Partition& partition : cluster.partitions) {
    if (std::ranges::any_of(partition.offline, &OfflineReplica::is_given_up))
      return fmt::format("an offline replica of {} cannot be replaced. Add a broker or disk space",
                         partition.name.text());
  }
  // What a next plan would copy if space were no limit.
  for (Broker& broker : cluster.brokers)
    for (Disk& disk : broker.disks) disk.total_bytes = disk.usable_bytes = -1;
  const Plan rest = make_plan(cluster).value_or(Plan());
  for (const Move& move : rest.moves)
    for (const NodeId id : move.added())
      if (lacks_space(plan, id, move.bytes))
        return fmt::format(
            "broker {} has no space for its share. Free some, raise --max-disk-percent, or cordon the broker", id);
  const bool copies = std::ranges::any_of(rest.moves, [](const Move& move) { return !move.added().empty(); });
  return copies ? "the search for one plan is bounded. Run this command again" : "";
}

Json to_json(const Plan& plan, std::size_t moves_max) {
  Json json = Json::object({{"version", 1},
                            {"moves", plan.moves.size()},
                            {"elections", plan.elections.size()},
                            {"bytes_to_copy", plan.bytes_to_copy()}});
  Json notes = Json::array(), brokers = Json::array(), partitions = Json::array();
  for (const std::string& note : plan.notes) notes.push(note);
  for (const auto& [broker, before, after] : plan.brokers)
    brokers.push(Json::object({{"id", broker.id},
                               {"rack", broker.rack.empty() ? Json() : Json(broker.rack)},
                               {"state", state_of(broker)},
                               {"before", load_json(before)},
                               {"after", load_json(after)}}));
  for (const Move& move : std::span(plan.moves).first(std::min(plan.moves.size(), moves_max)))
    partitions.push(Json::object({{"topic", move.partition.topic},
                                  {"partition", move.partition.index},
                                  {"current", ids_json(move.from)},
                                  {"replicas", ids_json(move.to)},
                                  {"bytes_to_copy", move.bytes_to_copy()}}));
  json.add("notes", std::move(notes));
  json.add("brokers", std::move(brokers));
  json.add("partitions", std::move(partitions));
  return json;
}

}  // namespace highwater::balance
