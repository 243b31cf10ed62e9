#include "connect/connectors/capture/signal_topic.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "connect/connectors/capture/snapshot_machine.h"

namespace highwater::connect::capture {

constexpr std::string_view reading_signals = "Reading signal.kafka.topic";

TaskResult<SignalTopic> SignalTopic::open(const Json& offset, const Options& options, SourceContext& context) {
  HW_ASSIGN(kafka::Consumer consumer, context.open_consumer());
  SignalTopic topic(std::move(consumer), options);
  topic.positions_ = signal_positions_of(offset);
  HW_TRY(topic.assign(1));
  return topic;
}

TaskResult<> SignalTopic::assign(std::int32_t partition_count) {
  HW_TRY(task_result(reading_signals, consumer_.assign(partitions_of_topic(options_->signal_topic, partition_count))));
  for (const auto& [index, position] : positions_)
    if (index < partition_count)
      HW_TRY(task_result(reading_signals, consumer_.seek_to({options_->signal_topic, index}, position)));
  return {};
}

TaskResult<std::vector<Signal>> SignalTopic::read() {
  const std::string& topic = options_->signal_topic;
  if (!knows_partitions_ && !consumer_.topic_id({topic, 0}).empty()) {
    HW_ASSIGN(const auto count, task_result(reading_signals, consumer_.partition_count(topic)));
    if (count > 1) HW_TRY(assign(count));
    knows_partitions_ = true;
  }
  HW_ASSIGN(const auto records, task_result(reading_signals, consumer_.poll(Milliseconds(0))));
  std::vector<Signal> signals;
  for (const kafka::Received& record : records) {
    positions_[record.partition] = {consumer_.topic_id({topic, record.partition}), record.offset + 1};
    if (record.key != options_->prefix || !record.value) continue;
    const Json value = Json::parse(*record.value).value_or(Json());
    signals.push_back(
        {fmt::format("{}-{}@{}", topic, record.partition, record.offset), value["type"].text(), value["data"]});
  }
  has_more_ = !records.empty();
  return signals;
}

TaskResult<> read_signals(std::optional<SignalTopic>& topic, SnapshotMachine& machine) {
  HW_TRY(machine.take_signals());
  if (!topic) return {};
  HW_ASSIGN(const std::vector<Signal> signals, topic->read());
  for (const Signal& signal : signals) HW_TRY(machine.on_signal(signal));
  return {};
}

SignalPositions signal_positions_of(const Json& offset) {
  SignalPositions positions;
  const Json stored = Json::parse(offset["signal_positions"].text()).value_or(Json());
  for (const Json& item : stored.items())
    positions[static_cast<std::int32_t>(item.at(0).as_int().value_or(0))] = {item.at(1).text(),
                                                                             item.at(2).as_int().value_or(0)};
  return positions;
}

void set_signal_positions(Json& offset, const SignalPositions& positions) {
  Json stored = Json::array();
  for (const auto& [index, position] : positions) stored.push(Json::array({index, position.topic_id, position.offset}));
  offset.set("signal_positions", stored.dump());
}

}  // namespace highwater::connect::capture
