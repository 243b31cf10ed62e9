// What a sink task may ask of its worker: to skip records, to move partitions, and what is stored for its connector.
#pragma once

#include "connect/runtime/tasks/advised_commands.h"
#include "connect/runtime/tasks/dead_letters.h"
#include "connect/runtime/tasks/gap_stop.h"
#include "connect/runtime/tasks/key_schemas.h"
#include "connect/runtime/tasks/sink_commits.h"
#include "connect/runtime/tasks/sink_consumer.h"
#include "connect/runtime/tasks/sink_gaps.h"
#include "connect/runtime/tasks/sink_positions.h"
#include "connect/runtime/tasks/topic_reader.h"

namespace highwater::connect {

class WorkerSinkContext : public TaskRunner, public TableSinkContext {
 public:
  using TaskRunner::TaskRunner;

  TaskResult<> reject(const Record& record, std::string_view why) override { return skip_in_put(record, why); }
  TaskResult<> discard(const Record& record, std::string_view reason) override {
    return skip_in_put(record, reason, Skipping::always);
  }
  void seek(const kafka::Partition& partition, const kafka::Position& position) override {
    if (consumer_->seek_to(partition, position)) commits_.on_seek(partition, position);
  }
  TaskResult<SinkMark> stored_mark(const kafka::Partition& partition) override {
    return positions_.mark(*consumer_, partition);
  }
  bool is_restricted() const override { return config().is_restricted; }
  void report_warning(std::string_view text) override { warn(text); }
  void keep_change_events() override { pipeline_.keep_change_events(); }
  void declare_history() override { stops_at_gaps_ = false; }
  TaskResult<std::int32_t> partition_count(const std::string& topic) override {
    return task_result("Looking up topic " + topic, consumer_->partition_count(topic));
  }
  TaskResult<kafka::Offsets> committed_offsets(const kafka::Partitions& partitions) override {
    return task_result("Reading the group's offsets", consumer_->committed(partitions));
  }
  TaskResult<std::int64_t> exchange_appended(const kafka::Partition& partition, std::int64_t offset) override {
    return positions_.exchange_appended(partition, offset);
  }
  TaskResult<> note_table(const kafka::Partition& partition, const std::string& table) override {
    return positions_.note_table(partition, table);
  }
  TaskResult<bool> has_written(const std::string& table) override {
    return positions_.has_written(*consumer_, table, *this);
  }

  TaskResult<std::unique_ptr<TopicReader>> open_reader() override {
    HW_ASSIGN(Pipeline pipeline, Pipeline::create(config()));
    pipeline.use_log(log());
    if (pipeline_.keeps_change_events()) pipeline.keep_change_events();
    return open_topic_reader(config(), std::move(pipeline), environment_.runtime);
  }

  TaskResult<> set_gap(const std::string& table, std::string_view cause, const std::string& reason) override {
    const cdc::Gap gap{.table = table,
                       .reason = config().secrets.redact(with_connector_named(reason, config())),
                       .cause = std::string(cause),
                       .since_ms = wall_clock_ms()};
    if (!is_under_repair_) stored_gaps_.reset();
    return task_result("Storing a gap", gaps_.set({gap, task_index()}));
  }

  TaskResult<bool> show_gaps() override {
    HW_ASSIGN(SinkGaps::Stored stored, task_result("Reading the gaps", gaps_.read_all()));
    std::vector<TableGap> own;
    for (const SinkGaps::Gap& gap : stored.gaps)
      if (gap.task % task_count() == task_index()) own.push_back({gap.table, gap.reason});
    report_gaps(own);
    if (!stored_gaps_ || stored_gaps_->gaps != stored.gaps) gap_check_ms_ = 0;
    stored_gaps_ = std::move(stored);
    return !own.empty();
  }

  TaskResult<> note_key_schema(const std::string& stream, const Record& record, const OnOtherKeys& on_other) override {
    const auto look = [&] { return overlaps_other_keys(record, *consumer_, *this); };
    return KeySchemas(environment_.offsets, config()).note(stream, record, on_other, look);
  }

  std::map<std::string, Properties> connector_configs() const override {
    std::map<std::string, Properties> configs;
    const ConfigStore::Snapshot snapshot = environment_.configs.snapshot();
    for (const auto& [name, state] : snapshot.connectors) configs[name] = state->config;
    return configs;
  }

 protected:
  TaskResult<> skip(const kafka::Received& record, const RecordError& error,
                    Skipping skipping = Skipping::by_tolerance) {
    const std::string place =
        fmt::format("topic {}, partition {}, offset {}", record.topic, record.partition, record.offset);
    if (dead_letters_.is_enabled()) {
      auto sent = dead_letters_.send(record, error);
      if (!sent) sent.error().text += fmt::format(" (for the record at {})", place);
      if (!sent) return sent;
      ++counters_.dead_letters;
    }
    return tolerate(fmt::format("Bad record at {}: {}", place, error.describe()),
                    fmt::format("key: {}, value: {}", record.key.value_or("null").substr(0, 1000),
                                record.value.value_or("null").substr(0, 4000)),
                    skipping);
  }

  // Halts the task at a gap, or ends that. Returns when to call it again.
  TaskResult<std::int64_t> check_gaps() {
    if (!stops_at_gaps_) return never;
    if (stored_gaps_ && monotonic_ms() < gap_check_ms_) return gap_check_ms_;
    const kafka::BlockingScope scope;
    std::set<std::string> topics;
    for (const kafka::Partition& partition : consumer_.assigned()) topics.insert(partition.topic);
    std::string reason;
    if (stored_gaps_) {
      HW_ASSIGN(reason, as_repeatable(reason_to_stop(environment_, config(), stored_gaps_->gaps, topics)));
    }
    // Only the store tells whether a repair has begun, has closed the gap, or has left another in its place.
    if (!stored_gaps_ || !reason.empty() || is_halted()) {
      HW_TRY(as_repeatable(show_gaps()));
      HW_ASSIGN(reason, as_repeatable(reason_to_stop(environment_, config(), stored_gaps_->gaps, topics)));
    }
    is_under_repair_ = !reason.empty() && stored_gaps_->is_under_repair();
    report_halt(is_under_repair_ ? "" : reason);
    return gap_check_ms_ = monotonic_ms() + (reason.empty() ? gap_check_interval_ms : halt_check_interval_ms);
  }
  void check_gaps_soon() { gap_check_ms_ = 0; }

  DeadLetters dead_letters_{spec_, environment_.runtime};
  SinkPositions positions_{environment_.offsets, config(), [this](std::string_view text) { warn(text); },
                           std::bind_front(&WorkerSinkContext::on_topic_gap, this)};
  SinkCommits commits_;  // of the assigned partitions
  SinkConsumer consumer_{environment_, spec_};

 private:
  static constexpr std::int64_t gap_check_interval_ms = 5000;
  static constexpr std::int64_t halt_check_interval_ms = 500;

  TaskResult<> skip_in_put(const Record& record, std::string_view reason, Skipping skipping = Skipping::by_tolerance) {
    HW_TRY(skip(*record.origin, {{.text = std::string(reason)}, "TASK_PUT", config().type->task_class}, skipping));
    return dead_letters_.flush();
  }

  TaskResult<> on_topic_gap(const std::string& topic, std::string_view cause, const std::string& reason) {
    HW_TRY(set_gap(topic, cause, reason));
    if (gap_topics_.insert(topic).second)
      log().warn("The copy of {} has a gap (it may differ from the source). {}", topic, reason);
    static_cast<void>(show_gaps());  // otherwise the task's next review shows it
    return {};
  }

  SinkGaps gaps_{environment_.offsets, config()};
  std::optional<SinkGaps::Stored> stored_gaps_;  // as last read; nothing once this task has changed them
  bool stops_at_gaps_ = stops_at_gaps(config());
  bool is_under_repair_ = false;  // so it writes despite a gap
  std::int64_t gap_check_ms_ = 0;
  std::set<std::string> gap_topics_;  // that were logged
};

}  // namespace highwater::connect
