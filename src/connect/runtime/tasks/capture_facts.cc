#include "connect/runtime/tasks/capture_facts.h"

#include <algorithm>

#include "connect/runtime/config/topic_sets.h"

namespace highwater::connect {
namespace {

constexpr std::int64_t gap_linger_ms = 1000;     // the events that end a gap are still on their way to Kafka
constexpr std::int64_t gaps_interval_ms = 1000;  // the task also has gaps that its status does not show

std::set<std::string> captured_topics(const CaptureTask& task, const ConnectorConfig& config,
                                      const std::set<std::string>& tables) {
  TopicSets sets;
  for (const std::string& table : tables) sets.insert({task.topic_of(table)});
  sets = routed_topics(config, std::move(sets));
  if (sets.size() > cdc::max_status_items) sets = data_topics(config);
  std::set<std::string> topics;
  for (const TopicSet& set : sets) topics.insert(set.pattern());
  return topics;
}

// The gaps of the topics to which the transforms may send the table's events.
std::vector<cdc::Gap> routed_gaps(cdc::Gap gap, const CaptureTask& task, const ConnectorConfig& config) {
  const auto only_routes = [](const TransformConfig& step) {
    return step.transform.type->name.ends_with(".RegexRouter") ||
           step.transform.type->name.ends_with(".ByLogicalTableRouter");
  };
  // Another transform may rename the column.
  if (!std::ranges::all_of(config.transforms, only_routes)) gap.column.clear();
  gap.since_ms = wall_clock_ms();
  if (gap.table == any_table) return {gap};
  std::vector<cdc::Gap> gaps;
  for (const TopicSet& set : routed_topics(config, {{task.topic_of(gap.table)}}))
    gaps.emplace_back(gap).table = set.pattern();
  return gaps;
}

}  // namespace

void CaptureFacts::on_started(std::shared_ptr<EndsTracker> ends) {
  const MutexLock lock(mutex_);
  facts_.states_ends = ends != nullptr;
  facts_.ends.swap(ends);
  facts_.gaps_span = 1;
}

CaptureEnds::Patterns CaptureFacts::captured() const {
  const MutexLock lock(mutex_);
  return facts_.captured;
}

CaptureEnds::Patterns CaptureFacts::held() const {
  const MutexLock lock(mutex_);
  return held_;
}

bool CaptureFacts::on_polled(const CaptureTask& task, const CaptureProgress& progress, const ConnectorConfig& config,
                             const GapList& gaps) {
  const std::int64_t now = monotonic_ms();
  const MutexLock lock(mutex_);
  facts_.current_ms = progress.current_ms;
  facts_.replica = progress.replica;
  if (progress.tables && progress.tables != tables_) {
    tables_ = progress.tables;
    facts_.captured = std::make_shared<const std::set<std::string>>(captured_topics(task, config, *tables_));
  }
  facts_.is_in_snapshot = progress.is_in_snapshot;
  std::vector<std::string> unread =
      progress.is_in_snapshot ? std::vector<std::string>{any_table} : progress.unread_tables;
  if (gaps == shown_gaps_ && unread == unread_tables_ && now < gaps_due_ms_) return false;
  shown_gaps_ = gaps;
  if (unread != unread_tables_)
    held_ = unread.empty() ? nullptr
                           : std::make_shared<const std::set<std::string>>(
                                 captured_topics(task, config, {unread.begin(), unread.end()}));
  unread_tables_ = std::move(unread);
  gaps_due_ms_ = now + gaps_interval_ms;
  facts_.gaps.emplace();
  std::erase_if(gaps_, [&](const auto& entry) { return entry.second.until_ms <= now; });
  const std::size_t known = gaps_.size();
  for (auto& [key, reported] : gaps_) reported.until_ms = std::min(reported.until_ms, now + gap_linger_ms);
  std::vector<cdc::Gap> present = task.gaps();
  for (const std::string& table : unread_tables_) present.push_back({.table = table, .cause = cdc::unsent_rows_cause});
  for (const cdc::Gap& of_table : present)
    for (const cdc::Gap& gap : routed_gaps(of_table, task, config))
      gaps_.try_emplace({gap.table, gap.column, gap.cause}, ReportedGap{gap}).first->second.until_ms = INT64_MAX;
  const auto has_ended = [&](const auto& entry) { return entry.second.until_ms == now + gap_linger_ms; };
  if (facts_.ends && std::ranges::any_of(gaps_, has_ended)) facts_.gaps_span = facts_.ends->open_span();
  return gaps_.size() > known;
}

void CaptureFacts::on_released() {
  const MutexLock lock(mutex_);
  facts_.current_ms.reset();
  facts_.replica = cdc::ReplicaState::current;
  facts_.is_in_snapshot = false;
}

CaptureFacts::Snapshot CaptureFacts::get() const {
  const MutexLock lock(mutex_);
  Snapshot facts = facts_;
  if (!facts.gaps) return facts;
  for (const auto& [key, reported] : gaps_)
    if (reported.until_ms > monotonic_ms()) facts.gaps->push_back(reported.gap);
  // One gap of all topics stands for those that a record has no room for.
  if (facts.gaps->size() > cdc::max_status_items) {
    facts.gaps->resize(cdc::max_status_items);
    facts.gaps->back() = {.table = cdc::every_topic, .since_ms = facts.gaps->back().since_ms};
  }
  return facts;
}

}  // namespace highwater::connect
