// Coordinators that cannot start, open transactions, slow disks, short memory and CPU quotas.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "client/health/checks.h"
#include "common/foundation/base/memory_gauge.h"
#include "common/protocol/activity/report.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/api/service_topics.h"

namespace highwater::client::health {
namespace {

// Flink keeps a transaction open for a whole checkpoint interval, often ten minutes.
constexpr std::int64_t transaction_problem_ms = 900'000;
constexpr std::int64_t sync_advice_us = 100'000;
constexpr std::int64_t sync_problem_us = 500'000;

constexpr Rule cpu_throttled{advice_only, "cpu_throttled", "Brokers that are throttled by their CPU quota",
                             "Throttling delays their requests and disk syncs. Raise the CPU limit of the container or "
                             "service, or reduce the load."};

struct StateTopic {
  std::string_view name;
  std::string_view code;
  std::string_view users;
  std::string_view key_prefix;
};
constexpr std::array state_topics{
    StateTopic{api::group_offsets_topic, "groups_cannot_start", "consumer group", "offsets.topic"},
    StateTopic{api::transaction_state_topic, "transactions_cannot_start", "transaction", "transaction.state.log"},
    StateTopic{api::share_group_state_topic, "share_groups_cannot_start", "share group",
               "share.coordinator.state.topic"}};

// Critical only once a client has tried: many small clusters use no transactions, and some no groups.
void check_creation(const Observation& seen, const StateTopic& topic, Health& health) {
  if (seen.topics.contains(std::string(topic.name))) return;
  const std::size_t brokers = seen.cluster.nodes.size();
  const std::string key = fmt::format("{}.replication.factor", topic.key_prefix);
  const bool was_refused = std::ranges::any_of(
      seen.facts, [&](const auto& broker) { return std::ranges::count(broker.second.refused_topics, topic.name) > 0; });
  const bool would_fail = !seen.settings.empty() && std::ranges::all_of(seen.settings, [&](const auto& broker) {
    return number_of(broker.second, key) > brokers;
  });
  if (!was_refused && !would_fail) return;
  const std::string summary = fmt::format("No {} can start", topic.users);
  if (!would_fail && std::ranges::any_of(seen.cluster.nodes, &admin::Node::is_fenced)) {
    report(health, {Status::critical, topic.code, summary, "Start the brokers that are down."},
           fmt::format("{} needs more brokers", topic.name));
    return;
  }
  std::string settings = fmt::format("{}={}", key, brokers);
  if (topic.name != api::group_offsets_topic && brokers < 3)
    settings += fmt::format(" and {}.min.isr=1", topic.key_prefix);
  const std::string remedy =
      fmt::format("Start more brokers, or set {} in each broker's properties file and restart the brokers.", settings);
  report(health, {was_refused ? Status::critical : advice_only, topic.code, summary, remedy},
         fmt::format("{} needs more replicas than there are brokers ({})", topic.name, brokers));
}

void check_internal_replicas(const Observation& seen, Health& health) {
  constexpr Rule rule{
      advice_only, "internal_topics_unreplicated",
      "Internal topics with one replica, so the loss of one broker stops groups, transactions or services",
      "Add replicas:"};
  const std::size_t brokers = seen.cluster.nodes.size();
  if (brokers < 2) return;
  for (const auto& [name, topic] : seen.topics)
    if (topic && api::holds_platform_state(name) &&
        std::ranges::any_of(topic->partitions, [](const auto& partition) { return partition.replicas.size() == 1; }))
      add_command(report(health, rule, name), seen, "grow",
                  brokers == 2 ? "--internal-only --replicas 2 --execute" : "--internal-only --execute");
}

void check_transaction(const Observation& seen, const OpenTransaction& open, Health& health) {
  const Status severity = open.age_ms >= transaction_problem_ms ? Status::degraded : advice_only;
  if (open.is_ending) {
    report(health,
           {severity, "open_transaction", blocked_readers_text,
            "The coordinator is completing the transaction. If this persists, check that its partitions have enough "
            "in-sync replicas."},
           describe(open));
    return;
  }
  if (!open.id.empty()) {
    const Rule rule{severity, "open_transaction", blocked_readers_text,
                    "Let the application commit or restart, or wait for its transaction.timeout.ms. If the application "
                    "will not run again, abort the transaction, which discards its records:"};
    add_command(report(health, rule, describe(open)), seen, "transactions",
                "forceTerminateTransaction --transactionalId=" + shell_word(open.id));
    return;
  }
  // Never a problem: the user may just not see the id, and a record's timestamp may be old.
  const Rule rule{advice_only, "unknown_transaction", blocked_readers_text,
                  "No coordinator lists this transaction. If you are authorized to describe all transactional ids, the "
                  "transaction is hanging and will never end. Only in that case abort it, which discards its records:"};
  const BlockedPartition& blocked = open.partitions.front();
  add_command(report(health, rule, describe(open)), seen, "transactions",
              fmt::format("abort --topic={} --partition {} --start-offset {}", shell_word(blocked.partition.topic),
                          blocked.partition.index, open.first_offset));
}

void check_sync_time(NodeId broker, const admin::DescribedDirectory& directory, Health& health) {
  if (directory.code != api::ErrorCode::none || directory.recent_sync_us < sync_advice_us) return;
  const Rule rule{directory.recent_sync_us >= sync_problem_us ? Status::degraded : advice_only, "slow_disks",
                  "Log directories with slow syncs",
                  "Each sync delays the writes to their partitions. Check the disk, its IOPS and throughput limits, "
                  "and other programs that use it. highwater top shows whether one client causes the load."};
  report(health, rule, fmt::format("{} on broker {} ({} ms)", directory.path, broker, directory.recent_sync_us / 1000));
}

void check_memory(NodeId broker, const admin::BrokerFacts& facts, Health& health) {
  const MemoryGauge percent(100);
  if (facts.memory_percent < percent.threshold(MemoryPressure::throttle)) return;
  const bool refuses = facts.memory_percent >= percent.threshold(MemoryPressure::refuse_new);
  const Rule rule{refuses ? Status::degraded : advice_only, "memory_short", "Brokers that are short of memory",
                  "Their clients take turns, and from 80 % new topics, groups and transactional ids must wait. The "
                  "broker's log names the largest users. Delete what is unused, or raise the memory limit."};
  report(health, rule, fmt::format("{} ({} % of {} MiB)", broker, facts.memory_percent, facts.memory_bytes >> 20));
}

}  // namespace

void check_applications(const Observation& seen, Health& health) {
  for (const StateTopic& topic : state_topics) check_creation(seen, topic, health);
  check_internal_replicas(seen, health);
  if (seen.transactions) {
    for (const OpenTransaction& open : *seen.transactions) check_transaction(seen, open, health);
  } else {
    health.skipped.insert("open transactions");
  }
  for (const auto& [broker, directories] : seen.directories)
    if (directories)
      for (const admin::DescribedDirectory& directory : *directories) check_sync_time(broker, directory, health);
  for (const auto& [broker, facts] : seen.facts) {
    check_memory(broker, facts, health);
    if (facts.throttled_percent >= activity::throttled_percent_min)
      report(health, cpu_throttled, fmt::format("{} (up to {} % of the time)", broker, facts.throttled_percent));
  }
}

}  // namespace highwater::client::health
