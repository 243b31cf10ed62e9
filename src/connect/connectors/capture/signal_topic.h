// The signals of one connector in a topic: the key is its topic.prefix, the value {"type": ..., "data": ...}.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "connect/connectors/capture/options.h"
#include "connect/connectors/capture/signals.h"

namespace highwater::connect::capture {

using SignalPositions = std::map<std::int32_t, kafka::Position>;  // by partition, after the records that were read
SignalPositions signal_positions_of(const Json& offset);
void set_signal_positions(Json& offset, const SignalPositions& positions);

class SignalTopic {
 public:
  // Without a position in the offset, it reads the topic from its start.
  static TaskResult<SignalTopic> open(const Json& offset, const Options& options, SourceContext& context);

  // Does not wait for records.
  TaskResult<std::vector<Signal>> read();
  // Whether read() is due again. Only otherwise do new records wake the task.
  bool has_more() const { return has_more_; }
  void add_to(Json& offset) const { set_signal_positions(offset, positions_); }

 private:
  SignalTopic(kafka::Consumer consumer, const Options& options) : consumer_(std::move(consumer)), options_(&options) {}

  TaskResult<> assign(std::int32_t partition_count);

  kafka::Consumer consumer_;
  const Options* options_;
  SignalPositions positions_;
  bool has_more_ = false;
  bool knows_partitions_ = false;  // until then the topic may not exist, and partition 0 is assigned
};

class SnapshotMachine;

// Between transactions: gives the machine the new signals of the worker, and of the topic if there is one.
TaskResult<> read_signals(std::optional<SignalTopic>& topic, SnapshotMachine& machine);

}  // namespace highwater::connect::capture
