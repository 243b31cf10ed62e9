#include "streams/runtime/task_output.h"

#include <algorithm>

#include "client/producer/partitioner.h"

namespace highwater::streams {

std::int32_t task_count(const Subtopology& part, const TopicLayout& topics) {
  std::int32_t count = 1;
  for (const std::size_t input : part.inputs) count = std::max(count, topics.topics[input].partitions);
  return count;
}

Result<void> TaskOutput::send(std::size_t topic, kafka::Record& record, NullableBytes partition_key) {
  const TopicSpec& spec = task_->plan().graph.topics[topic];
  if (spec.ordered_writer) {
    headers_.assign(record.headers.begin(), record.headers.end());
    headers_.push_back({time_header, WriterTime{task_->options().partition, task_->record_time()}.encode(buffer_)});
    record.headers = headers_;
  } else if (!spec.is_internal) {
    place_result(topics_.topics[topic].partitions, record, partition_key);
  }
  return writer_.send(topic, record, partition_key);
}

bool TaskOutput::is_too_far_ahead(std::int64_t timestamp) {
  if (timestamp <= latest_timestamp_) return false;
  latest_timestamp_ = max_time;
  for (const NodeSpec& node : task_->plan().graph.nodes)
    if (node.subtopology == task_->options().subtopology && node.topic && !node.parents.empty())
      latest_timestamp_ = std::min(latest_timestamp_, writer_.latest_timestamp(*node.topic));
  return timestamp > latest_timestamp_;
}

void TaskOutput::place_result(std::int32_t partitions, kafka::Record& record, NullableBytes partition_key) {
  const std::int32_t own = task_->options().partition;
  if (!partition_key && own < partitions && partitions == task_count(task_->subtopology(), topics_))
    record.partition = own;
  if (!spread_.takes_sample() || record.partition == own) return;
  if (!partition_key || partitions == 0 || client::partition_of_key(as_bytes(*partition_key), partitions) != own)
    spread_.note_mixing();
}

void TaskOutput::send_watermark(const WriterTime& watermark) {
  const Header header{time_header, watermark.encode(buffer_)};
  for (const std::size_t topic : task_->subtopology().ordered_outputs) {
    // Earlier releases drop a record without a timestamp.
    kafka::Record record{.topic = topics_.topics[topic].name, .headers = {&header, 1}, .timestamp = -1};
    if (writer_.needs_key(topic)) record.key = time_header;
    for (std::int32_t partition = 0; partition < topics_.topics[topic].partitions; ++partition) {
      record.partition = partition;
      writer_.send_internal(record);
    }
  }
}

}  // namespace highwater::streams
