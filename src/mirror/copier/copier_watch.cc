// The periodic work of a Copier: the ends of both sides, the source's deletions, and the audit of tombstones.
#include <algorithm>
#include <utility>

#include "client/internal/admin.h"
#include "mirror/copier/copier.h"
#include "mirror/copier/purger.h"

namespace highwater::mirror {
namespace {

constexpr Duration watch_interval = Duration::from_seconds(1);
constexpr Duration target_interval = Duration::from_seconds(2);
constexpr Duration metadata_interval = Duration::from_seconds(10);
constexpr Duration compaction_interval = Duration::from_seconds(60);
constexpr Duration purge_interval = Duration::from_seconds(5);

}  // namespace

io::Task<void> Copier::watch_loop() {
  for (Instant refresh_at = now(), compaction_at = now() + compaction_interval;;) {
    co_await source_->reactor().sleep_until(now() + watch_interval);
    if (std::exchange(needs_metadata_, false) || now() >= refresh_at) {
      co_await refresh_source();
      refresh_at = now() + metadata_interval;
    }
    if (now() >= compaction_at) {
      co_await read_compaction(topic_names());
      compaction_at = now() + compaction_interval;
    }
    std::map<NodeId, Partitions> by_leader;
    for (const auto& [topic, partitions] : topics_)
      for (const PartitionPtr& partition : partitions)
        if (const auto leader = source_->leader(topic, partition->name.index))
          by_leader[leader->node].push_back(partition);
    const Instant round_at = now();
    if (round_at >= purged_at_ + purge_interval) purged_at_ = round_at;
    for (auto& [leader, partitions] : by_leader)
      if (watched_.insert(leader).second) tasks_.spawn(watch_leader(leader, std::move(partitions), round_at));
  }
}

std::vector<std::string> Copier::topic_names() const {
  std::vector<std::string> names;
  for (const auto& topic : topics_) names.push_back(topic.first);
  return names;
}

io::Task<std::map<std::string, std::string>> Copier::read_compaction(std::vector<std::string> topics) {
  std::set<client::admin::ConfigResource> resources;
  for (std::string& topic : topics) resources.insert({client::admin::ConfigKind::topic, std::move(topic)});
  const client::admin::Client once{.cluster = source_, .options = {.retries = 0}};
  const client::admin::ConfigQuery query{{"cleanup.policy", "delete.retention.ms"}};
  const auto described = co_await client::admin::describe_configs(once, std::move(resources), query);
  std::map<std::string, std::string> errors;
  for (const auto& [resource, settings] : described) {
    if (!settings) {
      errors[resource.name] =
          kafka::admin_error(settings.error(), "Fetching topic settings from the source").error().text;
    } else if (const auto topic = topics_.find(resource.name); topic != topics_.end()) {
      const auto compaction = compaction_of([&entries = *settings](const std::string& key) {
        const auto found = std::ranges::find(entries, key, &client::admin::ConfigEntry::name);
        return found == entries.end() ? "" : found->value.value_or("");
      });
      for (const PartitionPtr& partition : topic->second) {
        SourceFacts facts = partition->machine.source();
        facts.compaction = compaction;
        partition->machine.set_source(facts);
      }
    }
  }
  co_return errors;
}

io::Task<bool> Copier::refresh_source() {
  if (topics_.empty()) co_return true;
  const auto refreshed = co_await source_->refresh_existing(topic_names());
  for (const auto& topic : topics_)
    for (const PartitionPtr& partition : topic.second)
      if (partition->is_checked() && !is_unchanged(*partition)) check_again(*partition, "");
  co_return refreshed.has_value();
}

io::Task<bool> Copier::confirm() {
  const bool is_refreshed = co_await refresh_source();
  Partitions all;
  for (const auto& topic : topics_) all.insert(all.end(), topic.second.begin(), topic.second.end());
  if (is_refreshed) co_await read_source_ends(std::move(all));
  co_return is_refreshed;
}

io::Task<void> Copier::watch_leader(NodeId leader, Partitions partitions, Instant round_at) {
  co_await read_source_ends(partitions);
  std::erase_if(partitions, [&](const PartitionPtr& partition) {
    return partition->machine.source().is_repartition ? round_at != purged_at_ : !follows_deletions_;
  });
  if (!partitions.empty() && !is_paused_) co_await follow_deletions(std::move(partitions));
  watched_.erase(leader);
}

io::Task<void> Copier::read_source_ends(Partitions partitions) {
  client::GroupPartitions names;
  std::vector<Offset> positions;
  for (const PartitionPtr& partition : partitions) {
    names.insert(partition->name);
    positions.push_back(partition->point().position);
  }
  const std::int64_t asked_ms = wall_ms();
  const client::ListedOffsets ends = co_await client::list_offsets(*source_, std::move(names), client::latest_timestamp,
                                                                   client::Isolation::read_uncommitted);
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    Partition& partition = *partitions[i];
    const auto& end = ends.at(partition.name);
    needs_metadata_ |= !end;
    if (partition.state == Progress::State::paused) {
      // No fetch shows whether its source works.
      partition.failed_checks = 0;
      if (!end) check_again(partition, kafka::failed(end.error(), "Listing offsets on the source").text);
    }
    const std::optional<Fault>& fault = partition.checkpoint().fault;
    if (!end || *end < 0 || (fault && !fault->is_acceptable())) continue;
    if (partition.is_checked() && *end < positions[i]) {
      check_again(partition, "");
      continue;
    }
    partition.machine.on_source_end(*end, asked_ms);
    if (partition.is_checked()) partition.machine.await_end(*end, asked_ms);
  }
}

io::Task<void> Copier::follow_deletions(Partitions partitions) {
  client::GroupPartitions names;
  for (const PartitionPtr& partition : partitions) names.insert(partition->name);
  const client::ListedOffsets starts = co_await client::list_offsets(
      *source_, std::move(names), client::earliest_timestamp, client::Isolation::read_uncommitted);
  std::map<Name, Offset> below;
  std::set<std::string> repartition_topics;
  for (const PartitionPtr& partition : partitions) {
    if (!partition->is_copying()) continue;
    const Offset start = std::min(starts.at(partition->name).value_or(0), partition->point().end);
    if (start <= partition->log_start) continue;
    below[partition->name] = start;
    if (partition->machine.source().is_repartition) repartition_topics.insert(partition->name.topic);
  }
  for (const std::string& topic : repartition_topics) co_await limit_purge(topic, below);
  if (below.empty()) co_return;
  // ListOffsets goes by name, so the start may be that of another topic.
  const bool is_refreshed = co_await refresh_source();
  if (!is_refreshed) co_return;
  for (const PartitionPtr& partition : partitions)
    if (!partition->is_copying()) below.erase(partition->name);
  const auto deleted = co_await client::admin::delete_records(target_client(), below, client::admin::Leaderless::fail);
  for (const PartitionPtr& partition : partitions) {
    const auto result = deleted.find(partition->name);
    if (result == deleted.end()) continue;
    partition->log_start = result->second.value_or(partition->log_start);
    partition->obstacle =
        result->second ? "" : kafka::failed(result->second.error().cause, "Deleting records on the target").text;
  }
}

// After an error, the next round tries again.
io::Task<void> Copier::limit_purge(std::string topic, std::map<Name, Offset>& below) {
  const Result<Purger> purger = co_await find_purger(*source_, topic);
  if (purger && purger->group.empty() && follows_deletions_) co_return;
  Result<Purger> on_target = purger;
  if (purger && !purger->group.empty()) on_target = co_await read_purger(target_, topic, purger->group);
  for (auto entry = below.lower_bound({topic, 0}); entry != below.end() && entry->first.topic == topic;) {
    const PartitionPtr partition = find(entry->first);
    const std::int32_t index = entry->first.index;
    if (partition && on_target) {
      const bool is_needed = on_target->offsets.contains(index) || (copies_group_ && copies_group_(purger->group));
      entry->second =
          partition->machine.purge_limit(entry->second, purger->offset_of(index),
                                         is_needed ? std::optional(on_target->offset_of(index)) : std::nullopt);
    }
    entry = partition && on_target && entry->second > partition->log_start ? std::next(entry) : below.erase(entry);
  }
}

// While the source is idle, no append would show that the target has lost records, or was taken from the mirror.
io::Task<void> Copier::target_watch_loop() {
  using Outcome = client::admin::MirrorAppended::Outcome;
  struct Probed {
    PartitionPtr partition;
    std::uint64_t generation;
    Offset end;
  };
  for (;;) {
    co_await source_->reactor().sleep_until(now() + target_interval);
    std::map<Name, client::admin::MirrorAppend> probes;
    std::vector<Probed> probed;
    for (const auto& topic : topics_) {
      for (const PartitionPtr& partition : topic.second) {
        if (!partition->is_checked() || !partition->queue.empty()) continue;
        probes[partition->name] = {partition->topic->target_id, Slice()};
        probed.push_back({partition, partition->generation, partition->point().end});
      }
    }
    if (probed.empty()) continue;
    const std::int64_t asked_ms = wall_ms();
    const auto results = co_await client::admin::append_to_mirror(target_client(), owner_, std::move(probes));
    for (const auto& [partition, generation, end] : probed) {
      const Appended& result = results.at(partition->name);
      if (partition->generation != generation) continue;
      if (!result || result->outcome != Outcome::committed || result->log_end < end) {
        check_again(*partition, "");
      } else {
        partition->target_ms = std::max(partition->target_ms, asked_ms);
      }
    }
  }
}

// One partition at a time.
io::Task<void> Copier::audit_loop() {
  for (;;) {
    co_await source_->reactor().sleep_until(now() + watch_interval);
    Partitions due;
    for (const auto& topic : topics_)
      for (const PartitionPtr& partition : topic.second)
        if (partition->machine.is_audit_due()) due.push_back(partition);
    for (const PartitionPtr& partition : due) {
      if (!partition->is_copying() || is_paused_) continue;
      const std::uint64_t generation = partition->generation;
      partition->machine.begin_audit();
      const auto stale = co_await audit(partition);
      // A tombstone may have been on its way, or the target may have compacted the key during the audit.
      auto again = stale;
      if (stale && *stale) again = co_await audit(partition);
      if (partition->generation != generation) continue;
      partition->obstacle = again ? "" : again.error().text;
      if (!stale || !again || (*again && *again != *stale)) continue;
      if (!partition->machine.on_audited(*again)) halt(*partition);
    }
  }
}

io::Task<Result<std::optional<Offset>>> Copier::audit(PartitionPtr partition) {
  const client::GroupPartitions names{partition->name};
  Offset from = partition->checkpoint().audit_from;
  for (client::Cluster* const cluster : {source_, &target_}) {
    const client::ListedOffsets starts =
        co_await client::list_offsets(*cluster, names, client::earliest_timestamp, client::Isolation::read_uncommitted);
    const auto& start = starts.at(partition->name);
    if (!start)
      co_return failure(
          kafka::failed(start.error(), "Checking for tombstones that the source removed before they were copied").text);
    from = std::max(from, *start);
  }
  const Offset to = partition->point().end;
  if (from >= to) co_return std::nullopt;
  auto stale = co_await find_missed_tombstone(logs_of(*partition), from, to);
  co_return stale;
}

}  // namespace highwater::mirror
