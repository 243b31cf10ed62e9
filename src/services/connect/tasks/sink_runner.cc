// Feeds a sink task from a consumer. The consumer stays in its group while the task is replaced after an error, so an
// outage of the target causes no rebalance.
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <vector>

#include "foundation/base/whole_number.h"
#include "services/connect/api/and_then.h"
#include "services/connect/tasks/dead_letters.h"
#include "services/connect/tasks/task_runner.h"

namespace highwater::connect {
namespace {

constexpr Milliseconds poll_limit{200};
constexpr std::int64_t lag_interval_ms = 2000;
constexpr std::int64_t recovery_commit_ms = 1000;
constexpr std::int64_t default_poll_interval_ms = 300'000;  // the consumer's max.poll.interval.ms

class SinkRunner final : public TaskRunner, public SinkContext {
 public:
  using TaskRunner::TaskRunner;

  TaskResult<> reject(const Record& record, std::string_view reason) override {
    const RecordError error{{.text = std::string(reason)}, "TASK_PUT", config().type->task_class};
    return and_then(skip(*record.origin, error), [this] { return dead_letters_.flush(); });
  }

  TaskResult<> back_off(std::string_view reason, Milliseconds at_least) override {
    if (auto waited = TaskRunner::back_off(reason, at_least); !waited || !holds_stale_records()) return waited;
    return retriable(fmt::format("{} (the records are read again after max.poll.interval.ms)", reason));
  }

  void seek(const kafka::Partition& partition, const kafka::Position& position) override {
    const std::int64_t offset = position.offset;
    if (!consumer_->seek(partition, offset)) return;
    progress_[partition] = {.safe = offset, .next = offset};
    sought_.insert(partition);
  }

  std::string topic_id(const kafka::Partition& /*partition*/) const override { return {}; }

 private:
  struct Progress {
    std::int64_t safe = 0;  // where a new task must resume
    std::int64_t next = 0;  // follows what the task was given
    std::int64_t committed = -1;
  };

  TaskResult<> attempt() override {
    TaskResult<> result = consumer_ ? TaskResult<>() : connect();
    if (result) wait_until_resumed();
    if (result && !is_stopping()) result = start_task();
    while (result && !is_stopping()) result = step();
    if (result && task_) result = commit();
    if (result && task_) task_->close(assigned_);
    task_.reset();
    dead_letters_.close();
    if (consumer_) rewind();
    return result;
  }

  void finish() override { consumer_.reset(); }

  void while_waiting() override {
    if (!consumer_) return;
    if (!task_ && !is_starting_) static_cast<void>(consumer_->poll(Milliseconds(1)));  // all partitions are paused
    measure_lag();
  }

  TaskResult<> connect() {
    kafka::Config settings = with_defaults(config().consumer, {{"client.id", "connector-consumer-" + spec_.id.text()},
                                                               {"auto.offset.reset", "earliest"},
                                                               {"isolation.level", "read_committed"},
                                                               {"fetch.max.bytes", "4194304"},
                                                               {"default.api.timeout.ms", "10000"}});
    settings["group.id"] = config().group();
    settings["enable.auto.commit"] = "false";
    auto consumer = kafka::Consumer::open(settings);
    if (!consumer) return kafka_error("Creating the consumer", consumer.error());
    const kafka::OnRebalance listener{.assigned = [this](const auto& added) { on_assigned(added); },
                                      .revoked = [this](const auto& removed) { on_revoked(removed); },
                                      .lost = [this](const auto& removed) { on_lost(removed); }};
    const std::vector<std::string> topics = config().common.list("topics");
    const auto subscribed = topics.empty() ? consumer->subscribe_pattern(config().common.text("topics.regex"), listener)
                                           : consumer->subscribe(topics, listener);
    if (!subscribed) return kafka_error("Subscribing", subscribed.error());
    consumer_ = std::move(*consumer);
    return {};
  }

  void wait_until_resumed() {
    for (; is_paused(); wait(poll_limit)) {
      set_state(JobState::paused);
      while_waiting();
    }
  }

  TaskResult<> start_task() {
    callback_result_ = {};
    is_starting_ = true;
    auto task = config().type->start_sink(config().own, *this);
    is_starting_ = false;
    if (!task) return std::unexpected(task.error());
    task_ = std::move(*task);
    next_commit_ms_ = monotonic_ms() + (is_retrying() ? recovery_commit_ms : worker().commit_interval_ms);
    return assigned_.empty() ? TaskResult<>() : task_->open(assigned_);
  }

  void rewind() {
    set_reading(State::held);
    for (auto& [partition, progress] : progress_) {
      progress.next = progress.safe;
      static_cast<void>(consumer_->seek(partition, progress.safe));  // fails only if it is no longer assigned
    }
  }

  enum class State : std::uint8_t { held, reading };
  void set_reading(State state) {
    if (std::exchange(state_, state) == state) return;
    static_cast<void>(state == State::held ? consumer_->pause(assigned_) : consumer_->resume(assigned_));
  }

  // The consumer has left its group. Another task may have written newer records, which these would overwrite.
  bool holds_stale_records() const {
    const auto given = config().consumer.find("max.poll.interval.ms");
    const auto limit = given == config().consumer.end() ? std::nullopt : whole_number<std::int64_t>(given->second);
    return is_delivering_ && monotonic_ms() - polled_ms_ >= limit.value_or(default_poll_interval_ms);
  }

  bool has_usable_task() const { return task_ && callback_result_; }

  void on_assigned(const kafka::Partitions& added) {
    assigned_.insert(added.begin(), added.end());
    if (state_ == State::held) static_cast<void>(consumer_->pause(added));
    if (has_usable_task() && !added.empty()) callback_result_ = task_->open(added);
    next_lag_ms_ = 0;
  }

  void on_revoked(const kafka::Partitions& removed) {
    if (has_usable_task()) callback_result_ = commit();
    on_lost(removed);
  }

  void on_lost(const kafka::Partitions& removed) {
    if (has_usable_task() && !removed.empty()) task_->close(removed);
    for (const kafka::Partition& partition : removed) {
      assigned_.erase(partition);
      progress_.erase(partition);
    }
  }

  TaskResult<> step() {
    const bool pauses = is_paused();
    if (pauses && state_ == State::reading)
      if (auto committed = commit(); !committed) return committed;
    set_reading(pauses ? State::held : State::reading);
    set_state(pauses ? JobState::paused : JobState::running);
    auto polled = consumer_->poll(poll_limit);
    polled_ms_ = monotonic_ms();
    if (!polled) return callback_result_ ? kafka_error("Reading", polled.error()) : callback_result_;
    const auto records = std::make_shared<const kafka::Records>(std::move(*polled));
    const kafka::Offsets ends = note_received(*records);
    if (!callback_result_) return callback_result_;
    if (!pauses)
      if (auto delivered = deliver(records, ends); !delivered) return delivered;
    report_kafka_trouble(records->empty() ? consumer_->trouble().value_or(kafka::Error{}).text : "");
    measure_lag();
    return monotonic_ms() >= next_commit_ms_ ? commit() : TaskResult<>();
  }

  // Returns the offsets that follow the records.
  kafka::Offsets note_received(const kafka::Records& records) {
    kafka::Offsets ends;
    for (const kafka::Received* first = records.begin(); first != records.end();) {
      const auto* end = std::find_if(first, records.end(), [&](const kafka::Received& record) {
        return record.partition != first->partition || record.topic != first->topic;
      });
      const kafka::Partition partition{std::string(first->topic), first->partition};
      Progress& progress = progress_.try_emplace(partition, first->offset, first->offset).first->second;
      progress.safe = std::min(progress.safe, first->offset);  // after an offset reset
      ends[partition] = std::prev(end)->offset + 1;
      track_topic(partition.topic);
      first = end;
    }
    counters_.read += static_cast<std::int64_t>(records.size());
    return ends;
  }

  TaskResult<> deliver(const std::shared_ptr<const kafka::Records>& records, const kafka::Offsets& ends) {
    const std::int64_t retries = counters_.retries;
    is_delivering_ = true;
    sought_.clear();
    bad_record_ = nullptr;
    TaskResult<> result;
    for (const kafka::Received& received : *records)
      if (result = add_to_batch({records, &received}); !result) break;
    if (auto flushed = dead_letters_.flush(); !flushed || (!result && holds_stale_records())) {
      if (!flushed) result = std::move(flushed);
      bad_record_ = nullptr;
      batch_.clear();
    }
    // The records before a bad one are written, so the task stops exactly there.
    auto put = task_->put(batch_);
    while (!put && put.error().kind == TaskError::Kind::repeatable) {
      put = back_off(put.error().text, put.error().retry_after);
      if (put) put = task_->put(batch_);
    }
    if (put) counters_.written += static_cast<std::int64_t>(batch_.size());
    batch_.clear();
    is_delivering_ = false;
    if (!put) return put;
    if (!result) return commit_before_failure(*records, result);
    for (const auto& [partition, end] : ends)
      if (!sought_.contains(partition)) progress_[partition].next = end;
    if (counters_.retries != retries) recovered();
    if (lag_ > 0) set_lag(lag_ = std::max<std::int64_t>(0, lag_ - std::ssize(*records)), {});
    return {};
  }

  TaskResult<> commit_before_failure(const kafka::Records& records, const TaskResult<>& failure) {
    if (bad_record_ == nullptr) return failure;
    for (const kafka::Received* record = records.begin(); record != bad_record_; ++record)
      if (const kafka::Partition partition{std::string(record->topic), record->partition}; !sought_.contains(partition))
        progress_[partition].next = record->offset + 1;
    static_cast<void>(commit());
    return failure;
  }

  TaskResult<> add_to_batch(std::shared_ptr<const kafka::Received> origin) {
    const kafka::Received& received = *origin;
    Record& record = batch_.emplace_back();
    record.origin = std::move(origin);
    auto decoded = pipeline_.decode(received, record);
    TaskResult<> result;
    while (result && !decoded && decoded.error().error.is_retriable())
      if (result = back_off(decoded.error().describe(), {}); result) decoded = pipeline_.decode(received, record);
    const auto verdict = decoded ? pipeline_.transform(record) : std::unexpected(decoded.error());
    if (verdict && *verdict == Verdict::keep) return {};
    if (result && !verdict) result = skip(received, verdict.error());
    if (!result) bad_record_ = &received;
    batch_.pop_back();
    return result;
  }

  TaskResult<> skip(const kafka::Received& record, const RecordError& error) {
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
                                record.value.value_or("null").substr(0, 4000)));
  }

  TaskResult<> commit() {
    next_commit_ms_ = monotonic_ms() + worker().commit_interval_ms;
    kafka::Offsets offsets;
    for (const auto& [partition, progress] : progress_) offsets[partition] = progress.next;
    if (auto flushed = task_->flush(offsets); !flushed) return flushed;
    recovered();
    std::erase_if(offsets, [this](const auto& entry) {
      const auto found = progress_.find(entry.first);
      return found == progress_.end() || entry.second > found->second.next || entry.second == found->second.committed;
    });
    if (offsets.empty() || is_cancelled()) return {};
    for (const auto& [partition, offset] : offsets) progress_[partition].safe = offset;
    if (const auto committed = consumer_->commit(offsets); !committed) {
      const std::string text = "Committing offsets failed and will be repeated: " + committed.error().text;
      log().warn("{}", text);
      record_error(text);
      return {};
    }
    for (const auto& [partition, offset] : offsets) progress_[partition].committed = offset;
    ++counters_.commits;
    return {};
  }

  void measure_lag() {
    if (monotonic_ms() < next_lag_ms_ || consumer_->trouble() || is_stopping()) return;
    const auto ends = assigned_.empty() ? kafka::Offsets() : consumer_->offsets_for(assigned_, kafka::latest);
    next_lag_ms_ = monotonic_ms() + lag_interval_ms;
    if (!ends) return;
    std::int64_t lag = 0;
    for (const auto& [partition, end] : *ends) {
      // Only the consumer's position skips transaction markers, but it is ahead while a batch is being delivered.
      const bool is_pending = is_delivering_ && progress_.contains(partition);
      const auto position = is_pending ? progress_[partition].next : consumer_->position(partition);
      if (!position) return;
      lag += std::max<std::int64_t>(0, end - *position);
    }
    set_lag(lag_ = lag, {});
  }

  DeadLetters dead_letters_{spec_};
  kafka::Partitions assigned_;
  kafka::Partitions sought_;  // by the task, during the current put()
  std::map<kafka::Partition, Progress> progress_;
  State state_ = State::held;
  bool is_starting_ = false;
  bool is_delivering_ = false;
  std::int64_t lag_ = 0;  // counted down between measurements
  std::int64_t next_lag_ms_ = 0;
  std::int64_t polled_ms_ = 0;
  std::vector<Record> batch_;
  const kafka::Received* bad_record_ = nullptr;  // where the current batch ended with an error
  TaskResult<> callback_result_;                 // of the calls to the task within poll()
  std::unique_ptr<SinkTask> task_;
  std::optional<kafka::Consumer> consumer_;
};

}  // namespace

std::unique_ptr<TaskRunner> make_sink_runner(const TaskEnvironment& environment, TaskSpec spec, Pipeline pipeline) {
  return std::make_unique<SinkRunner>(environment, std::move(spec), std::move(pipeline));
}

}  // namespace highwater::connect
