#include "streams/runtime/task_output.h"

#include <algorithm>

#include "client/internal/partitioner.h"

namespace highwater::streams {

std::int32_t task_count(const Subtopology& part, const TopicLayout& topics) {
  std::int32_t count = 1;
  for (const std::size_t input : part.inputs) count = std::max(count, topics.topics[input].partitions);
  return count;
}

void TaskOutput::attach(Task& task) {
  task_ = &task;
  const GraphBody& graph = task.plan().graph;
  disorders_.resize(graph.topics.size());
  for (const NodeSpec& node : graph.nodes) {
    if (node.subtopology != task.options().subtopology || !node.topic || node.parents.empty()) continue;
    const std::int64_t disorder = node.lateness.disorder.count();
    disorders_[*node.topic] = std::max(disorders_[*node.topic], disorder);
    if (!graph.topics[*node.topic].is_internal) time_.disorder = std::max(time_.disorder, disorder);
  }
}

void TaskOutput::resume(const TaskTime& stated) {
  const std::int64_t disorder = time_.disorder;
  time_ = stated;
  time_.disorder = disorder;
  time_.writes_stream = task_->subtopology().has_stream_sink;
  spread_.mixes = spread_.mixes || stated.mixes;
  task_count_ = task_count(task_->subtopology(), topics_);
}

const TaskTime& TaskOutput::state_time() {
  const std::optional<std::int64_t> closing = task_->close_windows(-1);
  time_.held = closing ? *closing - 1 : max_time;
  const std::int64_t reached = std::min(task_->record_time(), task_->time_limit());
  if (task_->subtopology().closes_windows && !time_.retimes) time_.newest = std::max(time_.newest, reached);
  if (!time_.retimes) time_.newest = std::max(time_.newest, task_->advanced_time());
  // A record from the future says nothing about those that follow it.
  const std::int64_t now = wall_clock_ms();
  time_.newest = std::min(time_.newest, now);
  highest_ = std::min(highest_, now);
  time_.has_outliers = time_.has_outliers || task_->has_passed_outlier();
  // Only a result shows whether the task changes timestamps.
  if (reached >= 0 && time_.newest >= 0) time_.time = std::min(reached, now);
  time_.dropped = time_.newest >= 0 ? -1 : std::max(time_.dropped, std::min(reached, now));
  time_.is_unfinished = task_->has_deferred_work() || task_->is_within_cut();
  return time_;
}

std::int32_t TaskOutput::partition_of(std::size_t topic, std::string_view key) {
  return client::partition_of_key(as_bytes(key), topics_.topics[topic].partitions);
}

void TaskOutput::note_timestamp(std::size_t topic, std::int64_t timestamp) {
  // In a stream, an outlier does not count: readers would stop sorting the records of all keys because of it.
  time_.regresses =
      time_.regresses || timestamp < (time_.writes_stream ? time_.newest : std::max(time_.newest, highest_));
  highest_ = std::max(highest_, timestamp);
  time_.newest = std::max(time_.newest, std::min(timestamp, task_->time_limit()));
  // A cache may hold a result until the commit.
  if (!time_.retimes && task_->record_time() - timestamp > disorders_[topic] &&
      (task_->subtopology().stores.empty() || time_.time - timestamp > disorders_[topic])) {
    time_.retimes = true;
    time_.newest = highest_ = timestamp;
  }
}

Result<void> TaskOutput::send(std::size_t topic, kafka::Record& record, NullableBytes partition_key) {
  const TopicSpec& spec = task_->plan().graph.topics[topic];
  if (spec.keeps_partitions && !time_.mixes) {
    const std::int32_t own = task_->options().partition;
    record.partition = partition_key ? partition_of(topic, *partition_key) : own % topics_.topics[topic].partitions;
    time_.mixes = record.partition != own;
  }
  if (spec.ordered_writer) {
    headers_.assign(record.headers.begin(), record.headers.end());
    headers_.push_back({time_header, WriterTime{task_->options().partition, task_->record_time()}.encode(buffer_)});
    record.headers = headers_;
  } else if (!spec.is_internal) {
    place_result(topics_.topics[topic].partitions, record, partition_key);
    if (spec.lowers_timestamps && is_too_far_ahead(record.timestamp.value_or(0)) &&
        record.timestamp > writer_.latest_timestamp(topic))
      record.timestamp = wall_clock_ms();
  }
  has_written_ = true;
  Result<void> sent = writer_.send(topic, record, partition_key);
  if (sent) note_timestamp(topic, record.timestamp.value_or(0));
  return sent;
}

bool TaskOutput::is_too_far_ahead(std::int64_t timestamp) {
  if (timestamp <= latest_timestamp_) return false;
  latest_timestamp_ = max_time;
  for (const NodeSpec& node : task_->plan().graph.nodes)
    if (node.subtopology == task_->options().subtopology && node.topic && !node.parents.empty())
      latest_timestamp_ = std::min(latest_timestamp_, writer_.latest_timestamp(*node.topic));
  return timestamp > latest_timestamp_;
}

void TaskOutput::check_partition(std::size_t topic, std::string_view key) {
  writer_.check_partition(topic, key, task_->options().partition, topics_.topics[topic].partitions);
}

void TaskOutput::place_result(std::int32_t partitions, kafka::Record& record, NullableBytes partition_key) {
  const std::int32_t own = task_->options().partition;
  if (!partition_key && own < partitions && partitions == task_count_) record.partition = own;
  ++spread_.records;
  if (time_.mixes || task_count_ == 1 || record.partition == own) return;
  if (!partition_key || partitions == 0 || client::partition_of_key(as_bytes(*partition_key), partitions) != own)
    time_.mixes = spread_.mixes = true;
}

}  // namespace highwater::streams
