#include "connect/runtime/tasks/capture_facts.h"

#include <algorithm>

#include "connect/runtime/config/topic_sets.h"

namespace highwater::connect {
namespace {

constexpr std::int64_t read_linger_ms = 1000;    // the last rows of a read are still on their way to Kafka
constexpr std::int64_t gaps_interval_ms = 1000;  // the task also has gaps that its status does not show

std::set<std::string> captured_topics(const CaptureTask& task, const ConnectorConfig& config,
                                      const std::set<std::string>& tables) {
  TopicSets sets;
  for (const std::string& table : tables) sets.insert({task.topic_of(table)});
  sets = routed_topics(config, std::move(sets));
  if (sets.size() > cdc::max_status_items) sets = data_topics(config);
  std::set<std::string> topics;
  for (const auto& [name, is_prefix] : sets) topics.insert(is_prefix ? name + cdc::every_topic : name);
  return topics;
}

// Empty if the gap concerns the whole table, or if a transform may give the column another name or topic.
std::string column_key_of(const CaptureGap& gap, const CaptureTask& task, const ConnectorConfig& config) {
  const auto only_routes = [](const TransformConfig& step) {
    return step.transform.type->name.ends_with(".RegexRouter") ||
           step.transform.type->name.ends_with(".ByLogicalTableRouter");
  };
  if (gap.column.empty() || !std::ranges::all_of(config.transforms, only_routes)) return {};
  const TopicSets topics = routed_topics(config, {{task.topic_of(gap.gap.table)}});
  if (topics.size() != 1 || topics.begin()->is_prefix) return {};
  return cdc::Collations::column_key(topics.begin()->name, gap.column);
}

}  // namespace

void CaptureFacts::on_started(const CaptureTask& task) {
  const MutexLock lock(mutex_);
  facts_.collations = task.collations();
}

bool CaptureFacts::on_polled(const CaptureTask& task, const ConnectorConfig& config, const GapList& gaps) {
  const CaptureProgress progress = task.progress();
  const std::int64_t now = monotonic_ms();
  const MutexLock lock(mutex_);
  facts_.current_ms = progress.current_ms;
  if (gaps != gaps_ || now >= gaps_due_ms_) {
    gaps_ = gaps;
    gaps_due_ms_ = now + gaps_interval_ms;
    facts_.gaps.clear();
    facts_.column_gaps.clear();
    for (const CaptureGap& one : task.gaps()) {
      std::string key = facts_.column_gaps.size() < cdc::max_status_items ? column_key_of(one, task, config) : "";
      if (key.empty()) {
        facts_.gaps.insert(one.gap.table == any_table ? cdc::every_topic : task.topic_of(one.gap.table));
      } else {
        facts_.column_gaps.insert(std::move(key));
      }
    }
  }
  if (progress.tables && progress.tables != tables_) {
    tables_ = progress.tables;
    facts_.captured = std::make_shared<const std::set<std::string>>(captured_topics(task, config, *tables_));
  }
  std::erase_if(reads_, [&](const auto& read) { return read.second <= now; });
  const std::size_t known = reads_.size();
  for (auto& [topic, until] : reads_) until = std::min(until, now + read_linger_ms);
  if (progress.is_in_snapshot) reads_[cdc::every_topic] = INT64_MAX;
  for (const std::string& table : progress.unread_tables) reads_[task.topic_of(table)] = INT64_MAX;
  return reads_.size() > known;
}

void CaptureFacts::on_released() {
  const MutexLock lock(mutex_);
  facts_.current_ms.reset();
  reads_.erase(cdc::every_topic);
}

CaptureFacts::Snapshot CaptureFacts::get() const {
  const MutexLock lock(mutex_);
  Snapshot facts = facts_;
  for (const auto& [topic, until] : reads_)
    if (until > monotonic_ms()) facts.rereads.insert(topic);
  facts.is_in_snapshot = facts.rereads.erase(cdc::every_topic) > 0;
  return facts;
}

}  // namespace highwater::connect
