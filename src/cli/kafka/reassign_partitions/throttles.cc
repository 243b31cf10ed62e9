#include "cli/kafka/reassign_partitions/throttles.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "toolkit/framework/console.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/resource_configs.h"

namespace highwater::tools {
namespace {

constexpr std::string_view leader_rate = "leader.replication.throttled.rate",
                           follower_rate = "follower.replication.throttled.rate",
                           directory_rate = "replica.alter.log.dirs.io.max.bytes.per.second",
                           leader_replicas = "leader.replication.throttled.replicas",
                           follower_replicas = "follower.replication.throttled.replicas";

using Changes = std::vector<ConfigChange>;

Outcome<void> change(Session& session, ConfigKind kind, const std::string& name, const Changes& changes) {
  const Outcome<void> done = change_resource(session, {kind, name}, changes);
  if (!done) return std::unexpected(in_execution(done.error()));
  return {};
}

Outcome<void> change_brokers(Session& session, const std::set<NodeId>& brokers, const Changes& changes) {
  const Outcome<Racks> live = ask_racks(session);
  if (!live) return std::unexpected(live.error());
  for (const NodeId broker : brokers) {
    // Only a broker itself accepts changes to its configuration.
    if (!live->contains(broker)) {
      const std::string_view why =
          session.to_controllers() ? "cannot be reached through a controller" : "is not running";
      write_log(Weight::warning, fmt::format("Broker {} {}, so its throttle is unchanged", broker, why), "highwater");
      continue;
    }
    if (const auto done = change(session, ConfigKind::broker, std::to_string(broker), changes); !done) return done;
  }
  return {};
}

struct Sides {
  std::set<NodeId> sources, destinations;
};

std::map<PartitionName, Sides> sides_of(const std::map<PartitionName, Move>& now, const ReplicaPlan& wanted,
                                        const ReplicaPlan& layout) {
  std::map<PartitionName, Sides> all;
  for (const auto& [partition, move] : now) {
    Sides& sides = all[partition];
    sides.destinations.insert(move.adding.begin(), move.adding.end());
    for (const NodeId broker : move.replicas)
      if (!sides.destinations.contains(broker)) sides.sources.insert(broker);
  }
  for (const auto& [partition, replicas] : wanted) {
    Sides& sides = all[partition];
    if (!now.contains(partition)) {
      const Replicas& there = layout.at(partition);
      sides.sources.insert(there.begin(), there.end());
    }
    sides.destinations.clear();
    for (const NodeId broker : replicas)
      if (!sides.sources.contains(broker)) sides.destinations.insert(broker);
  }
  return all;
}

}  // namespace

Outcome<void> limit_moves(Session& session, const std::map<PartitionName, Move>& now, const ReplicaPlan& wanted,
                          const ReplicaPlan& layout, std::int64_t bytes_per_second) {
  std::map<std::string, std::pair<std::set<std::string>, std::set<std::string>>> topics;
  std::set<NodeId> brokers;
  for (const auto& [partition, sides] : sides_of(now, wanted, layout)) {
    auto& [leaders, followers] = topics[partition.topic];
    for (const NodeId broker : sides.sources) leaders.insert(fmt::format("{}:{}", partition.index, broker));
    for (const NodeId broker : sides.destinations) followers.insert(fmt::format("{}:{}", partition.index, broker));
    brokers.insert(sides.sources.begin(), sides.sources.end());
    brokers.insert(sides.destinations.begin(), sides.destinations.end());
  }
  for (const auto& [topic, replicas] : topics) {
    const Changes changes = {{std::string(leader_replicas), fmt::format("{}", fmt::join(replicas.first, ","))},
                             {std::string(follower_replicas), fmt::format("{}", fmt::join(replicas.second, ","))}};
    if (const auto done = change(session, ConfigKind::topic, topic, changes); !done) return done;
  }
  const std::string rate = std::to_string(bytes_per_second);
  const auto done =
      change_brokers(session, brokers, {{std::string(leader_rate), rate}, {std::string(follower_rate), rate}});
  if (done) say("The inter-broker throttle limit was set to {} B/s\n", rate);
  return done;
}

Outcome<void> limit_directories(Session& session, const Directories& directories, std::int64_t bytes_per_second) {
  std::set<NodeId> brokers;
  for (const auto& [replica, directory] : directories) brokers.insert(replica.broker);
  const std::string rate = std::to_string(bytes_per_second);
  const auto done = change_brokers(session, brokers, {{std::string(directory_rate), rate}});
  if (done) say("The replica-alter-dir throttle limit was set to {} B/s\n", rate);
  return done;
}

Outcome<void> clear_limits(Session& session, const PlanFile& file) {
  const Outcome<Racks> racks = ask_racks(session);
  if (!racks) return std::unexpected(racks.error());
  std::set<NodeId> brokers;
  std::set<std::string> topics;
  for (const auto& [broker, rack] : *racks) brokers.insert(broker);
  for (const auto& [partition, replicas] : file.partitions) {
    topics.insert(partition.topic);
    brokers.insert(replicas.begin(), replicas.end());
  }
  const Changes of_brokers = {
      {std::string(leader_rate), {}}, {std::string(follower_rate), {}}, {std::string(directory_rate), {}}};
  const Changes of_topics = {{std::string(leader_replicas), {}}, {std::string(follower_replicas), {}}};
  say("Clearing broker-level throttles on broker{} {}\n", brokers.size() == 1 ? "" : "s", fmt::join(brokers, ","));
  if (const auto done = change_brokers(session, brokers, of_brokers); !done) return done;
  say("Clearing topic-level throttles on topic{} {}\n", topics.size() == 1 ? "" : "s", fmt::join(topics, ","));
  for (const std::string& topic : topics)
    if (const auto done = change(session, ConfigKind::topic, topic, of_topics); !done) return done;
  return {};
}

}  // namespace highwater::tools
