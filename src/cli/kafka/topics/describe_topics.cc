#include "cli/kafka/topics/describe_topics.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "client/admin/configs.h"
#include "client/admin/replicas.h"
#include "common/foundation/base/whole_number.h"
#include "common/protocol/api/config_source.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

using Move = admin::Reassignment;
using Moves = admin::Reassignments;

struct TopicConfigs {
  std::string overrides;  // "key=value,key=value"
  std::int32_t min_isr = 1;
};

Outcome<std::map<std::string, TopicConfigs>> ask_configs(Session& session, const std::vector<TopicDescription>& plans) {
  std::set<admin::ConfigResource> resources;
  for (const TopicDescription& plan : plans) resources.insert({admin::ConfigKind::topic, plan.name});
  std::map<std::string, TopicConfigs> configs;
  for (const auto& [resource, entries] : session.wait(admin::describe_configs(session.admin(), resources))) {
    if (!entries) return std::unexpected(session.refusal(entries.error(), "describeConfigs"));
    TopicConfigs& topic = configs[resource.name];
    for (const admin::ConfigEntry& entry : *entries) {
      const std::string value = entry.value.value_or("null");
      if (entry.name == "min.insync.replicas") topic.min_isr = whole_number<std::int32_t>(value).value_or(1);
      if (entry.source == api::ConfigSource::by_default) continue;
      topic.overrides += fmt::format("{}{}={}", topic.overrides.empty() ? "" : ",", entry.name, value);
    }
  }
  return configs;
}

// Who may not ask, or asks a broker that does not know the question, sees no moves.
Outcome<Moves> ask_moves(Session& session, const std::vector<TopicDescription>& plans) {
  PartitionNames partitions;
  for (const TopicDescription& plan : plans)
    for (const PartitionDescription& partition : plan.partitions) partitions.insert({plan.name, partition.index});
  Outcome<Moves> moves =
      session.call("listPartitionReassignments", admin::list_reassignments(session.admin(), partitions));
  if (!moves && (moves.error().code == api::ErrorCode::unsupported_version ||
                 moves.error().code == api::ErrorCode::cluster_authorization_failed))
    return Moves{};
  return moves;
}

// A move may end between the two answers; then the replicas of the partition are right.
std::size_t replication_factor(const PartitionDescription& partition, const Move* move) {
  if (move == nullptr) return partition.replicas.size();
  const bool goes_on = std::ranges::any_of(
      partition.replicas, [move](NodeId node) { return holds(move->adding, node) || holds(move->removing, node); });
  return goes_on ? move->replicas.size() - move->adding.size() : partition.replicas.size();
}

std::string eligible_text(const std::optional<std::vector<NodeId>>& nodes) {
  return nodes ? fmt::format("{}", fmt::join(*nodes, ",")) : "N/A";
}

void print_partition(const std::string& topic, const PartitionDescription& partition, const Move* move) {
  const std::string leader = partition.leader == no_node ? "none" : std::to_string(partition.leader);
  say("\tTopic: {}\tPartition: {}\tLeader: {}\tReplicas: {}\tIsr: {}", topic, partition.index, leader,
      fmt::join(partition.replicas, ","), fmt::join(partition.isr, ","));
  if (move != nullptr)
    say("\tAdding Replicas: {}\tRemoving Replicas: {}", fmt::join(move->adding, ","), fmt::join(move->removing, ","));
  say("\tElr: {}\tLastKnownElr: {}\n", eligible_text(partition.eligible), eligible_text(partition.last_known_eligible));
}

}  // namespace

Outcome<std::vector<TopicDescription>> describe_topics(Session& session, const std::vector<std::string>& topics,
                                                       std::optional<std::int32_t> limit) {
  constexpr std::string_view call = "describeTopicPartitions";
  auto results = session.call(call, admin::describe_topics(session.admin(), {topics.begin(), topics.end()}, limit));
  if (!results) return std::unexpected(results.error());
  std::vector<TopicDescription> described;
  for (auto& [name, topic] : *results) {
    if (!topic) return std::unexpected(session.refusal(topic.error(), call));
    described.push_back(std::move(*topic));
  }
  return described;
}

Outcome<void> print_topics(Session& session, const Options& options, const Catalog& catalog,
                           const std::vector<TopicDescription>& plans) {
  if (plans.empty()) return {};
  const auto configs = ask_configs(session, plans);
  if (!configs) return std::unexpected(configs.error());
  const Outcome<Moves> moves = ask_moves(session, plans);
  if (!moves) return std::unexpected(moves.error());
  const bool under_replicated = options.has("under-replicated-partitions");
  const bool unavailable = options.has("unavailable-partitions");
  const bool under_min_isr = options.has("under-min-isr-partitions");
  const bool at_min_isr = options.has("at-min-isr-partitions");
  const bool whole = !under_replicated && !unavailable && !under_min_isr && !at_min_isr;
  for (const TopicDescription& plan : plans) {
    if (plan.partitions.empty()) continue;
    const auto found_configs = configs->find(plan.name);
    const TopicConfigs own = found_configs == configs->end() ? TopicConfigs{} : found_configs->second;
    const auto move_of = [&](const PartitionDescription& partition) -> const Move* {
      const auto found = moves->find({plan.name, partition.index});
      return found == moves->end() ? nullptr : &found->second;
    };
    if (whole && (!options.has("topics-with-overrides") || !own.overrides.empty())) {
      const PartitionDescription& first = plan.partitions.front();
      say("Topic: {}{}\tPartitionCount: {}\tReplicationFactor: {}\tConfigs: {}\n", plan.name,
          plan.id.is_zero() ? "" : "\tTopicId: " + plan.id.to_text(), plan.partitions.size(),
          replication_factor(first, move_of(first)), own.overrides);
    }
    if (options.has("topics-with-overrides")) continue;
    for (const PartitionDescription& partition : plan.partitions) {
      const Move* move = move_of(partition);
      const auto in_sync = static_cast<std::int32_t>(partition.isr.size());
      const bool leads = partition.leader != no_node;
      if (whole || (under_replicated && replication_factor(partition, move) > partition.isr.size()) ||
          (unavailable && (!leads || !catalog.brokers.contains(partition.leader))) ||
          (under_min_isr && (!leads || in_sync < own.min_isr)) || (at_min_isr && in_sync == own.min_isr))
        print_partition(plan.name, partition, move);
    }
  }
  return {};
}

}  // namespace highwater::tools
