// Writes the records of a source task to Kafka. Offsets are stored after their records are acknowledged or, with
// exactly-once support, in the same transaction.
#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <vector>

#include "services/connect/api/and_then.h"
#include "services/connect/api/value_text.h"
#include "services/connect/tasks/source_offsets.h"
#include "services/connect/tasks/task_runner.h"

namespace highwater::connect {
namespace {

constexpr Milliseconds wait_step{1000};
constexpr std::int64_t stall_ms = 5000;  // without an acknowledgement, before the status says so
constexpr std::int64_t transaction_margin_ms = 60'000;

bool matches_any(const std::vector<Regex>& patterns, std::string_view topic) {
  return std::ranges::any_of(patterns, [&](const Regex& pattern) { return pattern.matches(topic).value_or(false); });
}

class SourceRunner final : public TaskRunner, public SourceContext {
 public:
  using TaskRunner::TaskRunner;

  Json offset(const Json& partition) const override {
    const auto found = start_offsets_.find(partition_id(partition));
    return found == start_offsets_.end() ? Json() : found->second.offset;
  }

  TaskResult<> reject(std::string_view reason) override { return tolerate(std::string(reason)); }

 private:
  TaskResult<> attempt() override {
    for (; is_paused(); wait(Milliseconds(100))) set_state(JobState::paused);
    if (is_stopping()) return {};
    set_state(JobState::running);
    TaskResult<> result = and_then(connect(), [this] { return start_task(); });
    while (result && !is_stopping()) result = is_paused() ? idle() : step();
    // A batch was sent completely before its offsets became pending, so they are valid even after an error.
    if (!result) task_.reset();
    if (producer_ && (!is_transactional_ || (result && boundary_ != "connector")))
      if (auto committed = commit(); !committed && result) result = std::move(committed);
    task_.reset();
    if (producer_) producer_->close(is_in_transaction_ && !is_cancelled() ? wait_step : Milliseconds());
    producer_.reset();
    pending_.clear();
    failures_.clear();
    is_in_transaction_ = has_lost_records_ = false;
    return result;
  }

  void finish() override { store_.reset(); }

  void while_waiting() override {
    if (task_ && !is_polling_) task_->keep_alive();
  }

  std::int64_t commit_interval_ms() const {
    const bool has_own = is_transactional_ && config().common.has("transaction.boundary.interval.ms");
    return has_own ? config().common.integer("transaction.boundary.interval.ms") : worker().commit_interval_ms;
  }

  TaskResult<> connect() {
    kafka::Config settings = with_defaults(config().producer, {{"client.id", "connector-producer-" + spec_.id.text()},
                                                               {"buffer.memory", "8388608"},
                                                               {"delivery.timeout.ms", std::to_string(INT32_MAX)},
                                                               {"max.block.ms", is_transactional_ ? "10000" : "1000"}});
    if (is_transactional_) {
      settings["transactional.id"] = transactional_id(worker(), spec_.id);
      settings.emplace("transaction.timeout.ms",
                       std::to_string(transaction_margin_ms + (boundary_ == "interval" ? commit_interval_ms() : 0)));
    }
    auto producer = kafka::Producer::open(settings);
    if (!producer) return kafka_error("Creating the producer", producer.error());
    producer_ = std::move(*producer);
    if (!is_transactional_) return {};
    if (const auto fenced = producer_->init_transactions(); !fenced)
      return kafka_error("Starting transactions", fenced.error());
    // If newer tasks exist, their fencing may have preceded this producer.
    if (const auto read = environment_.configs.log().read_to_end(); !read) return retriable(read.error().text);
    const ConnectorPtr state = environment_.configs.find(spec_.id.connector);
    if (!state || state->tasks_offset != spec_.tasks_offset) return retriable("The connector has newer tasks");
    return {};
  }

  TaskResult<> start_task() {
    if (!store_) {
      auto store = open_offset_store(environment_, config());
      if (!store) return fatal(store.error().text);
      store_ = std::move(*store);
    }
    auto offsets = and_then(store_->log().create(), [this] { return store_->read(spec_.id.connector); });
    if (!offsets) return retriable("Reading the offsets failed: " + offsets.error().text);
    start_offsets_ = std::move(*offsets);
    auto task = config().type->start_source(config().own, *this);
    if (!task) return std::unexpected(task.error());
    task_ = std::move(*task);
    next_commit_ms_ = monotonic_ms() + commit_interval_ms();
    return {};
  }

  TaskResult<> idle() {
    if (!is_transactional_ || boundary_ != "connector")
      if (auto committed = commit(); !committed) return committed;
    set_state(JobState::paused);
    while (is_paused() && wait(Milliseconds(200))) task_->keep_alive();
    set_state(JobState::running);
    return {};
  }

  TaskResult<> step() {
    batch_.records.clear();
    batch_ = {.records = std::move(batch_.records)};
    is_polling_ = true;
    auto polled = task_->poll(batch_);
    is_polling_ = false;
    if (!polled) return polled;
    if (batch_.idle_time.count() > 0) wait(std::min(batch_.idle_time, wait_step));
    counters_.read += static_cast<std::int64_t>(batch_.records.size());
    if (batch_.lag_bytes) set_lag({}, batch_.lag_bytes);
    current_topic_.reset();
    for (Record& record : batch_.records)
      if (auto sent = process(record); !sent) return sent;
    for (SourceOffset& offset : batch_.offsets) {
      SourceOffset& slot = pending_[partition_id(offset.partition)];
      slot = std::move(offset);
    }
    if (auto delivered = check_deliveries(); !delivered) return delivered;
    if (ends_commit_period())
      if (auto committed = commit(); !committed) return committed;
    recovered();
    return {};
  }

  bool ends_commit_period() const {
    if (!is_transactional_ || boundary_ == "interval") return monotonic_ms() >= next_commit_ms_;
    return boundary_ == "poll" || batch_.ends_transaction;
  }

  TaskResult<> process(Record& record) {
    const auto verdict = pipeline_.transform(record);
    if (!verdict) return skip(record, verdict.error().describe());
    if (*verdict == Verdict::drop) return {};
    auto encoded = pipeline_.encode(record);
    for (; !encoded && encoded.error().error.is_retriable(); encoded = pipeline_.encode(record))
      if (auto waited = back_off(encoded.error().describe(), {}); !waited) return waited;
    if (!encoded) return skip(record, encoded.error().describe());
    if (current_topic_ != record.topic)
      if (auto prepared = prepare_topic(record.topic); !prepared) return prepared;
    auto sent = send(*encoded);
    if (!sent && !sent.error().is_retriable() && !has_lost_records_) return skip(record, sent.error().text);
    if (sent) ++counters_.written;
    return sent;
  }

  TaskResult<> skip(const Record& record, const std::string& reason) {
    const std::string place = batch_.offsets.empty()
                                  ? ""
                                  : fmt::format(" that ends at offset {} of {}", batch_.offsets.back().offset.dump(),
                                                batch_.offsets.back().partition.dump());
    std::string content = "value: ";
    append_java_text(content, record.value.value, record.value.schema);
    return tolerate(fmt::format("Bad record for topic {}, number {} of {} in the batch{}: {}", record.topic,
                                &record - batch_.records.data() + 1, batch_.records.size(), place, reason),
                    std::string_view(content).substr(0, 4000));
  }

  TaskResult<> prepare_topic(const std::string& topic) {
    current_topic_ = topic;
    track_topic(topic);
    const auto& rules = config().topic_rules;
    if (rules.empty() || created_topics_.contains(topic)) return {};
    const auto rule = std::ranges::find_if(rules, [&](const TopicRule& known) {
      return matches_any(known.include, topic) && !matches_any(known.exclude, topic);
    });
    kafka::NewTopic wanted = (rule == rules.end() ? rules.back() : *rule).topic;
    wanted.name = topic;
    return on_success(ensure_topic(config().admin, std::move(wanted)), [&] { created_topics_.insert(topic); });
  }

  // Waits while the producer's buffer is full or the topic is unknown.
  TaskResult<> send(const kafka::Record& record) {
    if (is_transactional_ && !is_in_transaction_) {
      if (const auto begun = producer_->begin_transaction(); !begun)
        return retriable("Beginning a transaction failed: " + begun.error().text);
      is_in_transaction_ = true;
    }
    for (;;) {
      const auto sent = producer_->send(record, [this](const auto& result) { on_delivery(result); });
      if (sent) return {};
      if (auto delivered = check_deliveries(); !delivered) return delivered;
      if (sent.error().kind != kafka::Error::Kind::timed_out || is_stopping())
        return kafka_error(fmt::format("Writing to topic {}", record.topic), sent.error());
      report_kafka_trouble(sent.error().text);
      while_waiting();
    }
  }

  // On the producer's thread.
  void on_delivery(const kafka::Result<kafka::Delivered>& result) {
    acknowledged_.store(acknowledged_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
    if (result) return;
    const std::lock_guard lock(failures_mutex_);
    failures_.push_back(result.error());
  }

  TaskResult<> check_deliveries() {
    watch_for_stall();
    std::unique_lock lock(failures_mutex_);
    const std::vector<kafka::Error> failures = std::exchange(failures_, {});
    lock.unlock();
    for (const kafka::Error& error : failures) {
      TaskResult<> result = kafka_error("Writing a record", error);
      // A failed record aborts its transaction, so it cannot be skipped there.
      if (!result.error().is_retriable() && !is_transactional_) result = tolerate(result.error().text);
      if (result) continue;
      has_lost_records_ = true;
      return result;
    }
    return {};
  }

  void watch_for_stall() {
    const std::int64_t acknowledged = acknowledged_;
    const bool has_advanced = std::exchange(seen_acknowledged_, acknowledged) != acknowledged;
    if (has_advanced) report_kafka_trouble("");
    if (has_advanced || producer_->waiting() == 0) {
      progress_ms_ = monotonic_ms();
    } else if (monotonic_ms() - progress_ms_ > stall_ms) {
      report_kafka_trouble("Kafka has not acknowledged the last records yet");
    }
  }

  TaskResult<> flush() {
    while (!producer_->flush(wait_step)) {
      if (is_cancelled()) return retriable("The task was stopped before Kafka acknowledged its records");
      watch_for_stall();
      while_waiting();
    }
    return check_deliveries();
  }

  TaskResult<> commit() {
    next_commit_ms_ = monotonic_ms() + commit_interval_ms();
    if (has_lost_records_ || (pending_.empty() && !is_in_transaction_)) return {};
    std::vector<SourceOffset> offsets;
    for (const auto& entry : pending_) offsets.push_back(entry.second);
    if (auto stored = is_transactional_ ? commit_transaction(offsets) : store_offsets(offsets); !stored) return stored;
    pending_.clear();
    ++counters_.commits;
    return task_ ? task_->committed(offsets) : TaskResult<>();
  }

  TaskResult<> store_offsets(std::span<const SourceOffset> offsets) {
    if (auto flushed = flush(); !flushed) return flushed;
    // After cancel(), the task may already run elsewhere.
    if (is_cancelled()) return retriable("The task was stopped before it stored its offsets");
    if (const auto written = store_->write(spec_.id.connector, offsets); !written)
      return retriable("Storing the offsets failed: " + written.error().text);
    return {};
  }

  TaskResult<> commit_transaction(std::span<const SourceOffset> offsets) {
    for (const LogRecord& record : store_->records(spec_.id.connector, offsets))
      if (auto sent = send({.topic = store_->topic(), .key = record.key, .value = record.value}); !sent) return sent;
    if (auto flushed = flush(); !flushed) return flushed;
    if (const auto committed = producer_->commit_transaction(); !committed)
      return kafka_error("Committing the transaction", committed.error());
    is_in_transaction_ = false;
    store_->copy_to_fallback(spec_.id.connector, offsets);
    return {};
  }

  const bool is_transactional_ = worker().exactly_once == ExactlyOnce::enabled;
  const std::string boundary_ = config().common.text("transaction.boundary");
  std::shared_ptr<OffsetStore> store_;
  SourceOffsets start_offsets_, pending_;
  SourceBatch batch_;
  std::optional<std::string> current_topic_;
  std::set<std::string> created_topics_;
  bool is_polling_ = false;
  bool is_in_transaction_ = false;
  bool has_lost_records_ = false;  // so the pending offsets must not be stored
  std::int64_t seen_acknowledged_ = 0;
  std::int64_t progress_ms_ = monotonic_ms();
  std::atomic<std::int64_t> acknowledged_ = 0;
  std::mutex failures_mutex_;
  std::vector<kafka::Error> failures_;
  std::unique_ptr<SourceTask> task_;
  std::optional<kafka::Producer> producer_;
};

}  // namespace

std::unique_ptr<TaskRunner> make_source_runner(const TaskEnvironment& environment, TaskSpec spec, Pipeline pipeline) {
  return std::make_unique<SourceRunner>(environment, std::move(spec), std::move(pipeline));
}

}  // namespace highwater::connect
