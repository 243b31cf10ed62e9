// One task's way to the worker's producer. It adds what the readers of its records need to keep them in event time.
#pragma once

#include <cstdint>
#include <vector>

#include "streams/runtime/watermarks.h"
#include "streams/runtime/writer.h"

namespace highwater::streams {

// Whether the tasks of a subtopology write to each other's partitions of a sink, judged by samples. If they do, the
// sink is in the order of event time only while they advance together.
class SinkSpread {
 public:
  bool may_mix() const { return mixes_ || records_ < first_samples; }
  bool takes_sample() { return !mixes_ && (++records_ <= first_samples || records_ % sample_interval == 0); }
  void note_mixing() { mixes_ = true; }

 private:
  static constexpr std::uint64_t first_samples = 256;
  static constexpr std::uint64_t sample_interval = 61;

  std::uint64_t records_ = 0;
  bool mixes_ = false;
};

// The number of tasks of a subtopology.
std::int32_t task_count(const Subtopology& part, const TopicLayout& topics);

class TaskOutput final : public TaskHost {
 public:
  TaskOutput(Writer& writer, const TopicLayout& topics, SinkSpread& spread)
      : writer_(writer), topics_(topics), spread_(spread) {}

  // Before the task starts.
  void attach(const Task& task) { task_ = &task; }
  // To all partitions of the task's ordered topics.
  void send_watermark(const WriterTime& watermark);

  Result<void> send(std::size_t topic, kafka::Record& record, NullableBytes partition_key) override;
  Result<bool> read_global(std::size_t store, std::string_view key, std::string& value) override {
    return writer_.read_global(store, key, value);
  }
  std::int64_t wall_clock() override { return wall_clock_ms(); }
  bool is_too_far_ahead(std::int64_t timestamp) override;

 private:
  void place_result(std::int32_t partitions, kafka::Record& record, NullableBytes partition_key);

  Writer& writer_;
  const TopicLayout& topics_;
  SinkSpread& spread_;
  const Task* task_ = nullptr;
  std::int64_t latest_timestamp_ = -1;  // that all its topics accept, when last computed
  std::vector<Header> headers_;
  WriterTime::Buffer buffer_{};
};

}  // namespace highwater::streams
