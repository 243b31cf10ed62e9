// One task's way to the worker's producer. It gives the readers of its records what they need to keep them in event
// time: a header in ordered topics, and its TaskTime.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "streams/runtime/statement.h"
#include "streams/runtime/time_header.h"
#include "streams/runtime/writer.h"

namespace highwater::streams {

// Whether the tasks of a subtopology write to each other's partitions of a sink. If they do, the sink is in the order
// of event time only while they advance together.
struct SinkSpread {
  std::uint64_t records = 0;
  bool mixes = false;

  bool may_mix() const { return mixes || records < 256; }
};

// The number of tasks of a subtopology.
std::int32_t task_count(const Subtopology& part, const TopicLayout& topics);

class TaskOutput final : public TaskHost {
 public:
  TaskOutput(Writer& writer, const TopicLayout& topics, SinkSpread& spread)
      : writer_(writer), topics_(topics), spread_(spread) {}

  // Before the task starts.
  void attach(Task& task);
  // When it becomes active, with what it last stated.
  void resume(const TaskTime& stated);
  // For a commit, after a flush.
  const TaskTime& state_time();
  // Whether it has sent a record since the last call.
  bool take_has_written() { return std::exchange(has_written_, false); }

  Result<void> send(std::size_t topic, kafka::Record& record, NullableBytes partition_key) override;
  Result<bool> read_global(std::size_t store, std::string_view key, std::string& value) override {
    return writer_.read_global(store, key, value);
  }
  std::int64_t wall_clock() override { return wall_clock_ms(); }
  bool is_too_far_ahead(std::int64_t timestamp) override;
  void check_partition(std::size_t topic, std::string_view key) override;
  std::string_view topic_id(std::size_t topic) override { return topics_.topics[topic].id; }
  std::string_view topic_name(std::size_t topic) override { return topics_.topics[topic].name; }
  std::int32_t partition_of(std::size_t topic, std::string_view key) override;

 private:
  void note_timestamp(std::size_t topic, std::int64_t timestamp);
  void place_result(std::int32_t partitions, kafka::Record& record, NullableBytes partition_key);

  Writer& writer_;
  const TopicLayout& topics_;
  SinkSpread& spread_;
  Task* task_ = nullptr;
  std::int32_t task_count_ = 1;
  std::vector<std::int64_t> disorders_;  // by topic
  TaskTime time_;
  std::int64_t highest_ = -1;           // as time_.newest, but with outliers
  std::int64_t latest_timestamp_ = -1;  // that all its topics accept, when last computed
  std::vector<Header> headers_;
  WriterTime::Buffer buffer_{};
  bool has_written_ = false;
};

}  // namespace highwater::streams
