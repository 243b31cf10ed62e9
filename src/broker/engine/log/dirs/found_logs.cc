#include "broker/engine/log/dirs/found_logs.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/foundation/base/planted.h"

namespace highwater::engine {

void FoundLogs::add(FoundLog log) {
  if (!log.topic_id.has_value()) {
    without_id_.push_back(std::move(log));
    return;
  }
  const TopicPartition id{*log.topic_id, log.index};
  by_id_.emplace(id, std::move(log));
}

std::vector<FoundLog> FoundLogs::take(const TopicPartition& partition, std::string_view topic) {
  auto [first, last] = by_id_.equal_range(partition);
  if (HW_PLANTED("recreated_topic_adopts_old_log") && first == last) {
    first = std::ranges::find_if(
        by_id_, [&](const auto& each) { return each.second.topic == topic && each.second.index == partition.index; });
    last = first == by_id_.end() ? first : std::next(first);
  }
  std::vector<FoundLog> logs;
  for (auto found = first; found != last; ++found) logs.push_back(std::move(found->second));
  by_id_.erase(first, last);
  for (FoundLog& log : take_damaged(topic, partition.index)) logs.push_back(std::move(log));
  return logs;
}

std::vector<FoundLog> FoundLogs::take_damaged(std::string_view topic, std::int32_t index) {
  const auto damaged = std::ranges::partition(without_id_, [&](const FoundLog& log) {
    return !log.damage.has_value() || log.is_copy || log.topic != topic || log.index != index;
  });
  std::vector<FoundLog> logs(std::make_move_iterator(damaged.begin()), std::make_move_iterator(damaged.end()));
  without_id_.erase(damaged.begin(), damaged.end());
  return logs;
}

std::vector<FoundLog> FoundLogs::take_all() {
  std::vector<FoundLog> logs = std::exchange(without_id_, {});
  for (auto& [id, log] : std::exchange(by_id_, {})) logs.push_back(std::move(log));
  return logs;
}

bool FoundLogs::forget_with_id(const std::string& path) {
  return std::erase_if(by_id_, [&path](const auto& found) { return found.second.path == path; }) != 0;
}

void FoundLogs::forget_without_id(const std::string& path) {
  std::erase_if(without_id_, [&path](const FoundLog& log) { return log.path == path; });
}

std::vector<const FoundLog*> FoundLogs::without(const std::set<std::string_view>& taken) const {
  std::vector<const FoundLog*> logs;
  for (const auto& [id, log] : by_id_) logs.push_back(&log);
  for (const FoundLog& log : without_id_) logs.push_back(&log);
  std::erase_if(logs, [&taken](const FoundLog* log) { return log->is_copy || taken.contains(log->path); });
  return logs;
}

LogPosition position_of(const FoundLog& log) {
  LogPosition position;
  position.directory = log.directory;
  position.topic = log.topic;
  position.index = log.index;
  position.recovery_point = log.recovery_point;
  // Checkpointed starts are never lowered this way, so two that disagree stay as they are until the log is opened.
  position.log_start = std::min(log.log_start, log.protected_start.value_or(log.log_start));
  position.high_watermark = log.high_watermark.value_or(position.log_start);
  position.compacted_to = log.compacted_to;
  return position;
}

}  // namespace highwater::engine
