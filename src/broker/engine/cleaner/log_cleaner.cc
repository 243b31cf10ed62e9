#include "broker/engine/cleaner/log_cleaner.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/machines/log/roll.h"

namespace highwater::engine {

namespace {

constexpr std::size_t segments_per_slice = 200;  // between yields (rule L1)
constexpr Duration over_limit_pause = Duration::from_seconds(600);
constexpr Duration least_pause = Duration::from_ms(10);
constexpr Duration longest_rest = Duration::from_ms(100);
constexpr Duration longest_postponement = Duration::from_seconds(600);

log::CompactionRules rules_for(const configs::TopicSettings& settings) {
  return {settings.min_cleanable_dirty_ratio, settings.min_compaction_lag_ms, settings.max_compaction_lag_ms};
}

std::string name_of(const Partition& partition) {
  return partition_directory_name(partition.identity().topic, partition.identity().id.index);
}

double megabytes(std::uint64_t bytes) { return static_cast<double>(bytes) / (1 << 20); }

// Only closed segments are compacted, and while producers are refused no append closes the active one.
io::Task<void> roll_on_full_disk(LogStore& store) {
  constexpr std::uint64_t bytes_min = std::uint64_t{1} << 20;
  constexpr std::uint64_t bytes_per_index_byte = 128;  // the roll writes the indexes
  DiskBudget* const budget = store.disk().budget;
  if (budget == nullptr || !budget->refuses_producers()) co_return;
  const std::uint64_t bytes = store.segments().bytes_of(store.segment_base_of(store.end()));
  const std::uint64_t needed = bytes / bytes_per_index_byte;
  if (bytes < bytes_min || std::cmp_less(budget->free_bytes() - budget->rewrite_floor(), needed)) co_return;
  budget->charge(needed);
  (void)co_await store.roll_at(store.end());
}

io::Task<void> roll_if_overdue(LogStore& store, WallTime now) {
  const Segment& active = store.segments().holding(store.end());
  const log::ActiveSegment state{.base_offset = active.base,
                                 .size_bytes = static_cast<std::int64_t>(active.size),
                                 .first_batch_timestamp = active.first_timestamp,
                                 .created = active.created};
  if (log::is_overdue_for_compaction(state, store.settings().max_compaction_lag_ms, now))
    (void)co_await store.roll_at(store.end());
}

}  // namespace

LogCleaner::LogCleaner(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, LogDirsProxy& log_dirs,
                       CleanerSlotsProxy slots, const replica::Brokers& brokers)
    : reactor_(reactor),
      logger_(logger.named("org.apache.kafka.storage.internals.log.LogCleaner", "[Cleaner] ")),
      partitions_(partitions),
      log_dirs_(log_dirs),
      slots_(slots),
      brokers_(brokers),
      tasks_(reactor.ready()) {
  tasks_.spawn(run(generation_));
}

void LogCleaner::configure(const CompactionSettings& settings) {
  const CompactionSettings before = std::exchange(settings_, settings);
  slots_.allow(settings.passes);
  const bool changes_pause = before.is_enabled != settings.is_enabled || before.backoff != settings.backoff;
  if (pausing_ && changes_pause) tasks_.spawn(run(++generation_));
}

io::Task<void> LogCleaner::run(std::uint64_t generation) {
  while (generation == generation_) {
    pausing_ = false;
    std::optional<Choice> choice;
    if (settings_.is_enabled && !partitions_.is_stopping()) choice = co_await choose();
    if (choice.has_value()) {
      co_await compact_with_slot(std::move(*choice));
      continue;
    }
    pausing_ = true;
    skipped_.clear();
    std::erase_if(postponed_, [this](const auto& one) { return one.second.until <= reactor_.now(); });
    std::erase_if(over_limit_, [this](const auto& one) { return one.second.until <= reactor_.now(); });
    std::erase_if(holds_, [this](const auto& one) { return !partitions_.compacted().contains(one.first); });
    const Duration pause = std::max(settings_.backoff, least_pause);
    co_await reactor_.sleep_until(reactor_.now() + pause);
  }
}

// The table may change across a suspension, so iteration resumes by key.
io::Task<std::optional<LogCleaner::Choice>> LogCleaner::choose() {
  const std::set<TopicPartition>& all = partitions_.compacted();
  std::optional<Choice> dirtiest;
  std::size_t visited = 0;
  dirty_ratio_max_ = 0;
  for (auto at = all.begin(); at != all.end();) {
    const TopicPartition id = *at;
    const HostedPartition& hosted = *partitions_.find(id);
    visited += hosted.has_open_log() ? hosted.partition->store().segments().count() : 1;
    std::optional<log::DirtyPart> dirty;
    if (hosted.has_open_log()) dirty = co_await evaluate(id);
    if (dirty.has_value() && (!dirtiest.has_value() || dirty->ratio() > dirtiest->dirty.ratio()))
      dirtiest = Choice{id, *dirty};
    if (visited >= segments_per_slice) {
      co_await reactor_.sleep_until(reactor_.now());
      visited = 0;
    }
    at = all.upper_bound(id);
  }
  stats_.last_search = reactor_.now();
  stats_.dirty_ratio_max = dirty_ratio_max_;
  co_return dirtiest;
}

io::Task<std::optional<log::DirtyPart>> LogCleaner::evaluate(TopicPartition id) {
  HostedPartition* hosted = partitions_.serving(id).value_or(nullptr);
  const bool may_begin = hosted != nullptr && hosted->settings.cleanup_compact && hosted->is_online() &&
                         !hosted->future.has_value() && !hosted->users.is_awaited() &&
                         !hosted->partition->is_uncleanable && hosted->partition->integrity.damaged.empty() &&
                         !skipped_.contains(id) && !is_postponed(*hosted->partition) &&
                         !is_over_limit(*hosted->partition) && !hosted->partition->store().disk().is_stalled;
  if (!may_begin) co_return std::nullopt;
  hosted->users.begin();
  co_await roll_on_full_disk(hosted->partition->store());
  co_await roll_if_overdue(hosted->partition->store(), reactor_.expiry_now());
  const auto dirty = co_await find_due(*hosted->partition);
  hosted->users.end();
  co_return dirty;
}

bool LogCleaner::is_over_limit(const Partition& partition) const {
  const auto found = over_limit_.find(partition.identity().id);
  return found != over_limit_.end() &&
         partition.store().settings().max_decompressed_message_bytes <= found->second.limit;
}

io::Task<std::optional<log::DirtyPart>> LogCleaner::find_due(Partition& partition) {
  const LogStore& store = partition.store();
  const log::CompactionRules rules = rules_for(store.settings());
  const auto closed = co_await partition.store().find_closed(rules, partition.compacted_to.value_or(store.start()));
  if (!closed.has_value()) co_return std::nullopt;
  log::CompactableLog log;
  log.start = store.start();
  log.end = store.end();
  log.closed_end = closed->end;
  // A record that is not durable yet may be lost, so it must not supersede an older one.
  log.settled_end = std::min(partition.last_stable_offset(), store.durable_end());
  log.cleaned_to = partition.compacted_to;
  log.closed = closed->segments;
  const log::DirtyPart dirty = log::find_dirty(log, rules, reactor_.expiry_now());
  dirty_ratio_max_ = std::max(dirty_ratio_max_, dirty.ratio());
  if (waits_for_copy(partition, dirty) || !dirty.is_due(rules)) co_return std::nullopt;
  co_return dirty;
}

bool LogCleaner::waits_for_copy(const Partition& partition, const log::DirtyPart& dirty) {
  const TopicPartition& id = partition.identity().id;
  const auto position = partition.leads() ? replica::copy_position(*partition.leader(), brokers_) : std::nullopt;
  if (!position.has_value()) {
    holds_.erase(id);
    return false;
  }
  replica::CompactionHold& hold = holds_.try_emplace(id, reactor_.now()).first->second;
  hold.on_position(*position, reactor_.now());
  const LogStore& store = partition.store();
  const DiskBudget* const budget = store.disk().budget;
  if (budget != nullptr && budget->is_near_full()) {
    const std::uint64_t needed = 2 * (dirty.clean_bytes + dirty.dirty_bytes);
    if (budget->refuses_producers() || std::cmp_less(budget->free_bytes() - budget->rewrite_floor(), needed))
      return false;
  }
  return hold.holds({store.settings().delete_retention_ms, dirty.clean_bytes, dirty.dirty_bytes}, reactor_.now());
}

bool LogCleaner::may_continue() const {
  const HostedPartition& hosted = partitions_.all().at(*current_);
  return hosted.is_online() && !hosted.future.has_value() && !hosted.users.is_awaited() && !partitions_.is_stopping() &&
         settings_.is_enabled;
}

// A pass may use the disk reserve, since it frees space, but must leave some for coordinators and metadata.
io::Task<bool> LogCleaner::has_space() {
  const Partition& partition = *partitions_.all().at(*current_).partition;
  const DiskBudget* const budget = partition.store().disk().budget;
  if (budget == nullptr || !budget->is_near_full()) co_return true;
  const auto space = co_await reactor_.files().space(partition.identity().path);
  co_return !space.has_value() || std::cmp_greater(space->usable_bytes, budget->rewrite_floor());
}

bool LogCleaner::is_postponed(const Partition& partition) const {
  const auto found = postponed_.find(partition.identity().id);
  const DiskBudget* const budget = partition.store().disk().budget;
  return found != postponed_.end() && budget != nullptr && reactor_.now() < found->second.until &&
         budget->free_bytes() <= found->second.free_bytes;
}

io::Task<bool> LogCleaner::after(std::uint64_t bytes) {
  const bool has_room = co_await has_space();
  lacks_space_ = !has_room;
  if (lacks_space_) co_return false;
  Instant next = reactor_.now();
  if (settings_.bytes_per_second.has_value()) {
    const double seconds = static_cast<double>(bytes) / *settings_.bytes_per_second;
    const auto rest = Duration{static_cast<std::int64_t>(std::min(seconds, 1e6) * 1e9)};
    next_bytes_ = std::max(next_bytes_, reactor_.now()) + rest;
    next = std::max(next, next_bytes_);
  }
  while (may_continue() && next > reactor_.now()) {
    const Instant until = std::min(next, reactor_.now() + longest_rest);
    co_await reactor_.sleep_until(until);
  }
  co_return may_continue();
}

// Re-evaluates the log once it has a slot: it may have changed or been removed during the wait.
io::Task<void> LogCleaner::compact_with_slot(Choice choice) {
  co_await slots_.begin(choice.dirty.ratio());
  const auto dirty = co_await evaluate(choice.id);
  if (dirty.has_value()) {
    choice.dirty = *dirty;
    co_await compact(choice);
  }
  slots_.end();
}

io::Task<void> LogCleaner::compact(Choice choice) {
  HostedPartition* hosted = partitions_.serving(choice.id).value_or(nullptr);
  if (hosted == nullptr || !hosted->is_online() || !settings_.is_enabled) co_return;
  hosted->users.begin();
  current_ = choice.id;
  pass_.begin();
  Partition& partition = *hosted->partition;
  const Instant begun = reactor_.now();
  const DiskBudget* const budget = partition.store().disk().budget;
  const std::int64_t was_free =
      budget == nullptr ? 0 : std::clamp<std::int64_t>(budget->free_bytes(), 0, INT64_MAX / 2);
  {
    const log::NewestOffsets::Limits table{settings_.table_bytes, settings_.load_factor};
    CompactionPass pass = partition.store().compaction_pass(*this, {choice.dirty, table, settings_.record_bytes_max});
    CompactionPass::Report report = co_await pass.run();
    if (std::exchange(lacks_space_, false)) {
      report.end = CompactionPass::End::no_room;
      postponed_[choice.id] = {was_free + (was_free / 8), reactor_.now() + longest_postponement};
    }
    // An immediate retry would probably fail for the same reason.
    if (report.end == CompactionPass::End::no_room || report.end == CompactionPass::End::cut_short)
      skipped_.insert(choice.id);
    co_await record_result(partition, choice.dirty.begin, std::move(report), reactor_.now() - begun);
  }
  current_.reset();
  pass_.end();
  hosted->users.end();
}

// Uses the wording of Kafka's LogCleaner.recordStats, which scripts search for.
io::Task<void> LogCleaner::record_result(Partition& partition, Offset begin, CompactionPass::Report report,
                                         Duration took) {
  const std::string name = name_of(partition);
  switch (report.end) {
    case CompactionPass::End::done:
      break;
    case CompactionPass::End::damaged:
      partition.is_uncleanable = true;
      logger_.warn("The log {} cannot be cleaned. Marking its partition ({}) as uncleanable: {}",
                   partition.identity().path, name, report.trouble);
      partitions_.report_suspect(partition.identity().id, no_offset);
      co_return;
    case CompactionPass::End::unreadable:
      skipped_.insert(partition.identity().id);
      logger_.warn("Cleaning of log {} was interrupted and will be retried: {}", name, report.trouble);
      partitions_.report_suspect(partition.identity().id, no_offset);
      co_return;
    case CompactionPass::End::over_limit:
      over_limit_[partition.identity().id] = {report.record_bytes_max, reactor_.now() + over_limit_pause};
      if (std::cmp_less(settings_.record_bytes_max, report.record_bytes_max)) {
        logger_.warn(
            "The log {} is not compacted until this node has more memory: a record decompresses to more than {} bytes",
            name, settings_.record_bytes_max);
      } else {
        logger_.warn("The log {} is not compacted until the record size limit is raised: {}", name, report.trouble);
      }
      co_return;
    case CompactionPass::End::no_room:
      logger_.warn("Cleaning of log {} ran out of disk space and will be retried", name);
      co_return;
    case CompactionPass::End::cut_short:
    case CompactionPass::End::fenced:
      co_return;
  }
  ++compactions_;
  stats_.last_pass = took;
  const Partition::Identity& identity = partition.identity();
  // A truncation may be in progress.
  report.cleaned_to = std::min(report.cleaned_to, partition.kept_end());
  partition.compacted_to = report.cleaned_to;
  LogDirs::LogEnd reached{{identity.directory, identity.topic, identity.id.index}, report.cleaned_to};
  auto checkpointed = co_await log_dirs_.note_compacted(std::move(reached));
  if (!checkpointed.has_value()) logger_.warn("Cannot write the cleaner checkpoint: {}", checkpointed.error().text);
  logger_.info(
      "Log cleaner thread 0 cleaned log {} (dirty section = [{}, {}]): {:.1f} MB of log processed in {:.1f} seconds, "
      "{:.1f} MB indexed, buffer utilization {:.1f}%, {} of {} messages kept, {:.1f} MB written",
      name, begin, report.cleaned_to, megabytes(report.bytes_read), static_cast<double>(took.ms()) / 1000,
      megabytes(report.bytes_of_keys), 100 * report.utilization, report.records.kept, report.records.records,
      megabytes(report.bytes_written));
  if (report.records.without_key != 0)
    logger_.warn("Found {} invalid messages during compaction of {}: they had no key", report.records.without_key,
                 name);
}

}  // namespace highwater::engine
