// The periodic work of a Copier: the ends of both sides, the source's deletions, and the audit of tombstones.
#include <algorithm>
#include <utility>

#include "client/internal/admin.h"
#include "common/foundation/base/whole_number.h"
#include "mirror/copier/copier.h"

namespace highwater::mirror {
namespace {

constexpr Duration watch_interval = Duration::from_seconds(1);
constexpr Duration target_interval = Duration::from_seconds(5);
constexpr Duration metadata_interval = Duration::from_seconds(10);
constexpr Duration compaction_interval = Duration::from_seconds(60);
constexpr std::size_t source_ends_max = 16;

// Nothing unless the topic is compacted; 0 if the time is not told.
std::optional<std::int64_t> delete_retention_of(const client::admin::ConfigEntries& settings) {
  const auto value_of = [&](std::string_view key) {
    const auto found = std::ranges::find(settings, key, &client::admin::ConfigEntry::name);
    return found == settings.end() ? "" : found->value.value_or("");
  };
  if (!value_of("cleanup.policy").contains("compact")) return std::nullopt;
  return whole_number<std::int64_t>(value_of("delete.retention.ms")).value_or(0);
}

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
    for (auto& [leader, partitions] : by_leader)
      if (watched_.insert(leader).second) tasks_.spawn(watch_leader(leader, std::move(partitions)));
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
      errors[resource.name] = kafka::admin_error(settings.error(), "Asking the source for settings").error().text;
    } else if (const auto topic = topics_.find(resource.name); topic != topics_.end()) {
      const auto retention_ms = delete_retention_of(*settings);
      for (const PartitionPtr& partition : topic->second) partition->delete_retention_ms = retention_ms;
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

io::Task<void> Copier::watch_leader(NodeId leader, Partitions partitions) {
  co_await read_source_ends(partitions);
  if (follows_deletions_ && !is_paused_) co_await follow_deletions(std::move(partitions));
  watched_.erase(leader);
}

io::Task<void> Copier::read_source_ends(Partitions partitions) {
  client::GroupPartitions names;
  std::vector<Offset> positions;
  for (const PartitionPtr& partition : partitions) {
    names.insert(partition->name);
    positions.push_back(partition->progress.point.value_or(CopyPoint()).position);
  }
  const std::int64_t asked_ms = wall_ms();
  const client::ListedOffsets ends = co_await client::list_offsets(*source_, std::move(names), client::latest_timestamp,
                                                                   client::Isolation::read_uncommitted);
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    Partition& partition = *partitions[i];
    Progress& progress = partition.progress;
    const auto& end = ends.at(partition.name);
    needs_metadata_ |= !end;
    if (progress.state == Progress::State::paused) {
      // No fetch shows whether its source works.
      partition.failed_checks = 0;
      if (!end) check_again(partition, kafka::failed(end.error(), "Asking the source for offsets").text);
    }
    if (!end || *end < 0 || (progress.fault && !progress.fault->is_acceptable())) continue;
    if (partition.is_checked() && *end < positions[i]) {
      check_again(partition, "");
      continue;
    }
    // A fetch may have told a later end meanwhile.
    progress.source_end = progress.source_end_ms >= asked_ms ? std::max(progress.source_end, *end) : *end;
    progress.source_end_ms = std::max(progress.source_end_ms, asked_ms);
    if (!partition.is_checked()) continue;
    if (partition.source_ends.size() == source_ends_max) partition.source_ends.pop_back();
    partition.source_ends.emplace_back(asked_ms, *end);
    advance(partition, *progress.point);
  }
}

io::Task<void> Copier::follow_deletions(Partitions partitions) {
  client::GroupPartitions names;
  for (const PartitionPtr& partition : partitions) names.insert(partition->name);
  const client::ListedOffsets starts = co_await client::list_offsets(
      *source_, std::move(names), client::earliest_timestamp, client::Isolation::read_uncommitted);
  std::map<Name, Offset> below;
  for (const PartitionPtr& partition : partitions) {
    if (partition->progress.state != Progress::State::copying) continue;
    const Offset start = std::min(starts.at(partition->name).value_or(0), partition->progress.point->end);
    if (start > partition->progress.log_start) below[partition->name] = start;
  }
  if (below.empty()) co_return;
  // ListOffsets goes by name, so the start may be that of another topic.
  const bool is_refreshed = co_await refresh_source();
  if (!is_refreshed) co_return;
  for (const PartitionPtr& partition : partitions)
    if (partition->progress.state != Progress::State::copying) below.erase(partition->name);
  const auto deleted = co_await client::admin::delete_records(target_client(), below, client::admin::Leaderless::fail);
  for (const PartitionPtr& partition : partitions) {
    const auto result = deleted.find(partition->name);
    if (result == deleted.end()) continue;
    Progress& progress = partition->progress;
    progress.log_start = result->second.value_or(progress.log_start);
    progress.obstacle = result->second ? "" : kafka::failed(result->second.error().cause, "Following a deletion").text;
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
        probed.push_back({partition, partition->generation, partition->progress.point->end});
      }
    }
    if (probed.empty()) continue;
    const auto results = co_await client::admin::append_to_mirror(target_client(), owner_, std::move(probes));
    for (const auto& [partition, generation, end] : probed) {
      const Appended& result = results.at(partition->name);
      if (partition->generation == generation &&
          (!result || result->outcome != Outcome::committed || result->log_end < end))
        check_again(*partition, "");
    }
  }
}

// One partition at a time, once it has caught up: only then does every record of the copy have its successor.
io::Task<void> Copier::audit_loop() {
  for (;;) {
    co_await source_->reactor().sleep_until(now() + watch_interval);
    Partitions due;
    for (const auto& topic : topics_)
      for (const PartitionPtr& partition : topic.second)
        if (partition->progress.needs_audit && partition->progress.complete_ms > partition->audit_after_ms)
          due.push_back(partition);
    for (const PartitionPtr& partition : due) {
      if (partition->progress.state != Progress::State::copying || is_paused_) continue;
      const std::uint64_t generation = partition->generation, gaps = partition->gaps;
      const auto stale = co_await audit(partition);
      // A tombstone may have been on its way, or the target may have compacted the key during the audit.
      auto again = stale;
      if (stale && *stale) again = co_await audit(partition);
      if (partition->generation != generation) continue;
      partition->progress.obstacle = again ? "" : again.error().text;
      if (!stale || !again) continue;
      if (!*again) {
        partition->progress.needs_audit = partition->gaps != gaps;
      } else if (*again == *stale) {
        fail(*partition, {Fault::Kind::tombstones, **again});
      }
    }
  }
}

io::Task<Result<std::optional<Offset>>> Copier::audit(PartitionPtr partition) {
  const client::GroupPartitions names{partition->name};
  Offset from = partition->progress.audit_from;
  for (client::Cluster* const cluster : {source_, &target_}) {
    const client::ListedOffsets starts =
        co_await client::list_offsets(*cluster, names, client::earliest_timestamp, client::Isolation::read_uncommitted);
    const auto& start = starts.at(partition->name);
    if (!start) co_return failure(kafka::failed(start.error(), "Looking for missed tombstones").text);
    from = std::max(from, *start);
  }
  const Offset to = partition->progress.point->end;
  if (from >= to) co_return std::nullopt;
  auto stale = co_await find_missed_tombstone(logs_of(*partition), from, to);
  co_return stale;
}

}  // namespace highwater::mirror
