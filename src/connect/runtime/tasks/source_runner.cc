// Writes the records of a source task to Kafka. Offsets are stored after their records are acknowledged or, with
// exactly-once support, in the same transaction. While Kafka takes no records, the batch waits without a thread.
#include <fmt/core.h>

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "client/internal/settings.h"
#include "common/foundation/base/backoff.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/protocol/api/error_code.h"
#include "connect/api/capture_task.h"
#include "connect/api/kafka_source.h"
#include "connect/api/schemas_only.h"
#include "connect/api/value_text.h"
#include "connect/runtime/config/copy_topics.h"
#include "connect/runtime/config/merged_tables.h"
#include "connect/runtime/tasks/source_commits.h"
#include "connect/runtime/tasks/source_offsets.h"
#include "connect/runtime/tasks/task_runner.h"
#include "connect/runtime/tasks/truncate_events.h"
#include "serde/cdc/column_types.h"

namespace highwater::connect {
namespace {

constexpr Milliseconds wait_step{1000};
constexpr std::int64_t stall_ms = 3000;  // without an acknowledgement, before the status says so
constexpr Duration longest_stall_delay = Duration::from_seconds(10);
constexpr std::int64_t transaction_margin_ms = 60'000;
constexpr std::int64_t aborting_record_delay_ms = 30'000;

bool matches_any(const std::vector<Regex>& patterns, std::string_view topic) {
  return std::ranges::any_of(patterns, [&](const Regex& pattern) { return pattern.matches(topic).value_or(false); });
}

// Other permanent errors, such as a missing permission, would hit every record.
bool blames_record(const kafka::Error& error) {
  using enum api::ErrorCode;
  constexpr api::ErrorCode codes[] = {message_too_large, record_list_too_large, invalid_record, invalid_timestamp,
                                      invalid_topic_exception};
  return (error.kind == kafka::Error::Kind::config && error.code == 0) ||
         std::ranges::count(codes, error.code, [](api::ErrorCode code) { return api::wire_code(code); }) > 0;
}

bool blames_topic(const kafka::Error& error) {
  using enum api::ErrorCode;
  constexpr api::ErrorCode codes[] = {topic_authorization_failed, policy_violation, unsupported_compression_type};
  return std::ranges::count(codes, error.code, [](api::ErrorCode code) { return api::wire_code(code); }) > 0;
}

kafka::Error with_remedy(kafka::Error error) {
  if (error.code == api::wire_code(api::ErrorCode::message_too_large))
    error.text += ". Larger records need producer.override.max.request.size and the topic's max.message.bytes";
  return error;
}

TypedValue bytes_value(std::optional<std::string_view> bytes) {
  return {Schema(Type::bytes).optional(), bytes ? Value::bytes(*bytes) : Value()};
}

Record to_record(const kafka::Record& copied) {
  Record record{std::string(copied.topic), bytes_value(copied.key), bytes_value(copied.value), copied.partition,
                copied.timestamp};
  for (const kafka::Header& header : copied.headers)
    record.headers.push_back({std::string(header.key), bytes_value(header.value)});
  return record;
}

Boundary boundary_of(const WorkerConfig& worker, const Config& common) {
  if (worker.exactly_once != ExactlyOnce::enabled) return Boundary::none;
  const std::string& name = common.text("transaction.boundary");
  return name == "poll" ? Boundary::poll : name == "interval" ? Boundary::interval : Boundary::connector;
}

class SourceRunner final : public TaskRunner, public KafkaSourceContext {
 public:
  using TaskRunner::TaskRunner;

  Json offset(const Json& partition) const override {
    const auto found = start_offsets_.find(partition_id(partition));
    return found == start_offsets_.end() ? Json() : found->second.offset;
  }

  TaskResult<> reject(std::string_view reason) override { return tolerate(std::string(reason)); }

  TaskResult<kafka::Consumer> open_consumer() override {
    kafka::Config settings = with_defaults(config().consumer, {{"client.id", "connector-consumer-" + spec_.id.text()},
                                                               {"auto.offset.reset", "earliest"},
                                                               {"isolation.level", "read_committed"}});
    settings.erase("group.id");
    settings["enable.auto.commit"] = settings["allow.auto.create.topics"] = "false";
    auto consumer = kafka::Consumer::open(settings, environment_.runtime);
    if (!consumer) return kafka_error("Creating the consumer", consumer.error());
    consumer->on_ready(waker());
    return std::move(*consumer);
  }

  TaskResult<kafka::Producer> open_producer() override {
    kafka::Config settings = with_defaults(
        config().producer, {{"client.id", "connector-state-" + spec_.id.text()}, {"max.block.ms", "10000"}});
    settings.erase("transactional.id");
    settings["acks"] = "all";
    auto producer = kafka::Producer::open(settings, environment_.runtime);
    if (!producer) return kafka_error("Creating the producer", producer.error());
    return std::move(*producer);
  }

  TaskResult<> create_topic(kafka::NewTopic topic) override {
    HW_TRY(ensure_topic(config().admin, environment_.runtime, topic));
    if (!has_warned_of_topic_) warn_of_other_settings(topic);
    return {};
  }

  std::optional<Json> take_signal() override {
    auto signal = environment_.statuses.next_signal(connector_name(), commits_.taken_signals());
    if (!signal) return std::nullopt;
    commits_.on_signal_taken(std::move(signal->id));
    return std::move(signal->body);
  }

  const kafka::Runtime& runtime() const override { return environment_.runtime; }
  std::function<void()> poll_waker() const override { return waker(); }
  const kafka::Config& worker_client(ClientKind kind) const override {
    if (kind == ClientKind::admin) return config().admin;
    return kind == ClientKind::producer ? config().producer : config().consumer;
  }
  std::vector<SourceOffset> stored_offsets() const override {
    std::vector<SourceOffset> offsets;
    for (const auto& entry : start_offsets_) offsets.push_back(entry.second);
    return offsets;
  }
  Result<OtherConnector> other_connector(const std::string& name) override {
    HW_ASSIGN(const SourceOffsets stored, environment_.offsets.read(name));
    OtherConnector other{.topics = environment_.statuses.topics(name)};
    for (const auto& entry : stored) other.offsets.push_back(entry.second);
    for (const auto& [job, status] : environment_.statuses.of_connector(name))
      other.is_running |= job.is_task() && status.state != JobState::failed && status.state != JobState::stopped;
    return other;
  }
  Result<void> write_offsets_of(const std::string& connector, std::span<const SourceOffset> offsets) override {
    return environment_.offsets.write(connector, offsets);
  }
  std::string offsets_topic() const override {
    return environment_.worker.is_standalone ? "" : environment_.offsets.topic();
  }
  void publish(std::shared_ptr<const TaskReport> report) override { set_report(std::move(report)); }
  bool has_transforms() const override { return !config().transforms.empty(); }
  bool passes_bytes() const override { return passes_bytes_; }
  void report_error(std::string_view text) override { warn(text); }
  void report_lag(std::optional<std::int64_t> records) override { set_lag(records, {}); }
  void count_written(std::int64_t records) override {
    counters_.read += records;
    counters_.written += records;
    if (records > 0) on_progress();
  }

 private:
  // False if Kafka has not taken the records in time, and the call must be repeated.
  using Done = TaskResult<bool>;

  struct DeliveryFailure {
    kafka::Error error;
    std::optional<Undelivered> copied;
  };
  // With it, the callback of a copied record is small enough for std::function not to allocate.
  struct StreamHandle {
    SourceRunner* runner;
    std::uint32_t stream;
  };
  struct AbortingRecord {
    Json partition;
    Undelivered record;
    std::int64_t retry_at_ms = 0;
  };

  // Without the right to describe the settings, they stay unknown.
  void warn_of_other_settings(const kafka::NewTopic& topic) {
    auto admin = open_task_admin(config().admin, environment_.runtime, probe_timeout);
    if (!admin) return;
    auto settings = admin->describe_settings(kafka::Owner::topic, topic.name);
    if (!settings) return;
    for (const auto& [key, wanted] : topic.settings) {
      const std::string found = (*settings)[key].value.value_or(wanted);
      if (found == wanted) continue;
      has_warned_of_topic_ = true;
      log().warn("Topic {0} has {1}={2}, but the connector needs {1}={3} to keep its state there", topic.name, key,
                 found, wanted);
    }
  }

  // -- Life cycle --

  TaskResult<> start() override {
    HW_TRY(connect());
    if (!store_) {
      auto store = open_offset_store(environment_, config());
      if (!store) return fatal(store.error().text);
      store_ = std::move(*store);
    }
    const kafka::BlockingScope scope;
    if (const auto created = store_->log().create(); !created)
      return store_error("Creating the offset topic", created.error());
    auto offsets = store_->read(spec_.id.connector);
    if (!offsets) return store_error("Reading the offsets", offsets.error());
    start_offsets_ = std::move(*offsets);
    const std::optional<Config> inherited = with_inherited_merging(config(), *this);
    HW_ASSIGN(task_, config().type->start_source(inherited ? *inherited : config().own, *this));
    for (const auto& [id, aborting] : aborting_records_)
      copying_task()->hold_back(aborting.partition, aborting.record, time_until(aborting.retry_at_ms));
    commit_at_ms_ = monotonic_ms() + commit_interval_ms();
    started_ms_ = progress_ms_ = monotonic_ms();
    return {};
  }

  std::unexpected<TaskError> store_error(std::string_view action, const Failure& error) const {
    std::string text = fmt::format("{} failed: {}", action, error.text);
    return store_->log().is_failure_permanent() ? fatal(std::move(text)) : retriable(std::move(text));
  }

  TaskResult<> release() override {
    if (commits_.has_lost_records() && producer_ && copying_task() != nullptr && !is_transactional_ &&
        !has_transforms())
      keep_acknowledged_positions();
    // A batch was sent completely before its offsets became pending, so they are valid even after an error.
    if (is_broken()) blocking([this] { task_.reset(); });
    if (auto* writing = dynamic_cast<SelfWritingSourceTask*>(task_.get()); writing && commits_.may_poll())
      for (const SourceOffset& offset : blocking([writing] { return writing->last_offsets(); }))
        commits_.set_offset(offset);
    Done done = true;
    if (producer_ && (is_broken() ? commits_.may_commit_after_error() : commits_.may_commit_early())) {
      const std::int64_t deadline_ms = is_stopping() ? never : monotonic_ms() + stall_ms;
      do {
        done = commit();
      } while (done && !*done && !is_cancelled() && monotonic_ms() < deadline_ms);
    }
    if (auto last = std::exchange(running_offset_, std::nullopt); last && commits_.has_committed_all()) {
      last->offset.erase(running_member);
      static_cast<void>(store_offsets({&*last, 1}));  // otherwise the next task expects to repeat records
    }
    blocking([this] { task_.reset(); });
    if (producer_) producer_->close(commits_.is_in_transaction() && !is_cancelled() ? wait_step : Milliseconds());
    producer_.reset();
    commits_ = SourceCommits(boundary_);
    failures_.clear();
    receipts_.clear();
    copied_ = {};
    topic_ids_.clear();
    batch_ = {};
    end_stall();
    if (done && !*done) return retriable("Kafka has not acknowledged the last records");
    return done ? TaskResult<>() : std::unexpected(done.error());
  }

  void finish() override {
    blocking([this] { store_.reset(); });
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
    // A mirror creates its topics; the broker's defaults could lose their records.
    if (names_clusters(*config().type) && !has_transforms()) settings["allow.auto.create.topics"] = "false";
    // The copy's max.message.bytes, which follows the original's, limits a mirror's records.
    if (names_clusters(*config().type)) settings.emplace("max.request.size", "8388608");
    if (names_clusters(*config().type)) settings.emplace(client::compress_refused_key, "true");
    if (is_transactional_) {
      settings["transactional.id"] = transactional_id(worker(), spec_.id);
      settings.emplace(
          "transaction.timeout.ms",
          std::to_string(transaction_margin_ms + (boundary_ == Boundary::interval ? commit_interval_ms() : 0)));
      transaction_timeout_ms_ = whole_number<std::int64_t>(settings["transaction.timeout.ms"]).value_or(INT32_MAX);
    }
    auto producer = kafka::Producer::open(settings, environment_.runtime);
    if (!producer) return kafka_error("Creating the producer", producer.error());
    producer_ = std::move(*producer);
    if (!is_transactional_) return {};
    // Before, because starting transactions fences the producer of a successor, which has the same id. After, because
    // the fencing by newer tasks may have preceded this producer.
    HW_TRY(check_is_current());
    if (const auto fenced = producer_->init_transactions(); !fenced)
      return kafka_error("Starting transactions", fenced.error());
    return check_is_current();
  }

  TaskResult<> check_is_current() {
    if (const auto read = blocking([this] { return environment_.configs.log().read_to_end(); }); !read)
      return retriable(read.error().text);
    const ConnectorPtr state = environment_.configs.find(spec_.id.connector);
    if (!state || state->tasks_offset != spec_.tasks_offset) return retriable("The connector has newer tasks");
    if (is_stopping()) return retriable("The task was stopped while it started");
    return {};
  }

  // -- Steps --

  // Kafka reports a transaction that timed out only as an outdated epoch, and each retry would take as long again.
  Delay run() override {
    Delay delay = advance();
    if (!delay && commits_.is_in_transaction() && boundary_ == Boundary::connector &&
        monotonic_ms() - transaction_begun_ms_ > transaction_timeout_ms_)
      delay.error().text += fmt::format(
          ". The transaction was open for more than {} ms; raise producer.override.transaction.timeout.ms, or set "
          "transaction.boundary=poll",
          transaction_timeout_ms_);
    return delay;
  }

  Delay advance() {
    if (is_stalled()) return wait_for_kafka();
    HW_ASSIGN(const bool is_done, work());
    if (!is_done) return on_stall();
    const bool is_flushed = producer_->waiting() == 0;
    HW_TRY(check_deliveries());
    if (!is_flushed && monotonic_ms() - progress_ms_ > stall_ms) return on_stall();
    if (is_flushed) end_stall();
    // A replaced task may be idle at first, and then meet the same error.
    if (is_flushed && batch_.idle_time.count() > 0 && monotonic_ms() - started_ms_ >= wait_step.count()) on_success();
    if (batch_.idle_socket >= 0 && !environment_.sockets.watch(batch_.idle_socket, waker()))
      return retriable("Cannot watch the connector's socket; see the limits on open files and epoll watches");
    return std::min({batch_.idle_time,
                     commits_.waits_for_interval() ? time_until(commit_at_ms_) : kafka::Task::until_woken,
                     is_flushed && !is_recovering() ? kafka::Task::until_woken : wait_step});
  }

  Done work() {
    if (commits_.may_poll()) HW_TRY(poll());
    if (commits_.has_batch()) {
      HW_ASSIGN(const bool is_sent, send_batch());
      if (!is_sent) return false;
      HW_TRY(check_deliveries());
    }
    return commits_.is_committing() ? commit() : true;
  }

  Delay hold() override {
    if (!task_) return kafka::Task::until_woken;
    if (is_paused() && commits_.may_commit_early() && !is_stalled()) {
      HW_ASSIGN(const bool is_done, commit());
      if (!is_done) return on_stall();
    }
    blocking([this] { task_->keep_alive(); });
    return wait_step;
  }

  TaskResult<> poll() {
    batch_.records.clear();
    batch_ = {.records = std::move(batch_.records)};
    copied_ = {};
    rewound_.clear();
    if (!is_transactional_) pass_receipts();
    HW_TRY(blocking([this] { return task_->poll(batch_); }));
    if (const auto* copying = copying_task()) copied_ = copying->records();
    if (!passes_bytes_)
      for (const CopiedRecord& copied : copied_) batch_.records.push_back(to_record(copied.record));
    counters_.read += static_cast<std::int64_t>(batch_size());
    if (batch_.lag_bytes) set_lag({}, batch_.lag_bytes);
    if (producer_->waiting() == 0) progress_ms_ = monotonic_ms();
    commits_.on_polled();
    is_transformed_ = false;
    sent_ = 0;
    current_topic_.reset();
    return {};
  }

  CopyingSourceTask* copying_task() const { return dynamic_cast<CopyingSourceTask*>(task_.get()); }
  CaptureTask* capture_task() const { return dynamic_cast<CaptureTask*>(task_.get()); }
  std::size_t batch_size() const { return std::max(batch_.records.size(), copied_.size()); }

  void pass_receipts() {
    std::unique_lock lock(failures_mutex_);
    const std::vector<Receipt> receipts = std::exchange(receipts_, {});
    lock.unlock();
    if (receipts.empty()) return;
    if (auto* copying = copying_task()) copying->on_receipts(receipts);
  }

  // -- While Kafka takes no records --

  bool is_stalled() const { return monotonic_ms() < stalled_until_ms_ && acknowledged_ == seen_acknowledged_; }

  void end_stall() {
    stalled_until_ms_ = stalls_ = 0;
    send_error_.clear();
    report_kafka_trouble("");
  }

  Milliseconds wait_for_kafka() {
    blocking([this] { task_->keep_alive(); });
    return std::min(wait_step, time_until(stalled_until_ms_));
  }

  Delay on_stall() {
    HW_TRY(check_deliveries());
    if (monotonic_ms() - progress_ms_ <= stall_ms && !is_recovering()) {
      blocking([this] { task_->keep_alive(); });
      return kafka::Task::at_once;
    }
    report_kafka_trouble(send_error_.empty() ? "Kafka has not acknowledged the last records yet" : send_error_);
    HW_TRY(check_topics());
    stalls_ = std::min(stalls_ + 1, 100);
    stalled_until_ms_ =
        monotonic_ms() + exponential_backoff(Duration::from_seconds(1), longest_stall_delay, stalls_).ms();
    return wait_for_kafka();
  }

  // The producer would wait for ever for a deleted topic, or for a partition that its successor lacks. Without an
  // answer, an id stays empty and nothing is concluded.
  TaskResult<> check_topics(bool only_new = false) {
    HW_ASSIGN(kafka::Admin admin, open_task_admin(config().producer, environment_.runtime, probe_timeout));
    for (auto& [topic, id] : topic_ids_) {
      if (only_new && !id.empty()) continue;
      const auto facts = admin.describe_topic(topic);
      if (facts && id.empty()) id = facts->id;
      if (only_new && !facts) return {};
      if (facts && facts->id == id) continue;
      const bool is_missing = !facts && is_unknown_topic(facts.error());
      if (!facts && !is_missing && facts.error().is_transient()) return {};
      commits_.on_records_lost();
      if (!facts && !is_missing) return kafka_error("Writing to topic " + topic, facts.error());
      if (facts) return retriable(fmt::format("Topic {} was recreated; writing again from the stored offsets", topic));
      return retriable(fmt::format(
          "Topic {} does not exist; create it, or set topic.creation.default.partitions and .replication.factor",
          topic));
    }
    return {};
  }

  // -- Records --

  Done send_batch() {
    std::optional<kafka::BlockingScope> scope;
    if (pipeline_.may_block()) scope.emplace();
    for (; sent_ < batch_size(); ++sent_, is_transformed_ = false) {
      if (!rewound_.empty() && rewound_.contains(copied_[sent_].stream)) continue;
      HW_ASSIGN(const bool is_sent,
                batch_.records.empty() ? write_record(copied_[sent_].record) : process(batch_.records[sent_]));
      if (!is_sent) return false;
    }
    if (is_transactional_ && capture_task() != nullptr)
      for (SourceOffset& offset : batch_.offsets) offset.offset.erase(running_member);
    commits_.on_sent({batch_.offsets, batch_.ends_transaction, monotonic_ms() >= commit_at_ms_});
    if (std::exchange(has_new_topic_, false)) HW_TRY(check_topics(true));
    return true;
  }

  // A failure is only logged, because the table's first row registers its schemas and creates the topic anyway.
  void describe_empty_table(Record& record) {
    --counters_.read;
    record.headers.clear();
    if (pipeline_.transform(record) != Verdict::keep) return;
    const std::string topic = std::exchange(record.topic, record.topic + cdc::empty_table_suffix);
    if (const auto encoded = pipeline_.encode(record); !encoded)
      log().warn("SQL cannot infer the columns of {} before its first row: {}", topic, encoded.error().describe());
    if (const auto created = create_record_topic(topic); !created)
      log().warn("Topic {} is created with its first row: {}", topic, created.error().text);
  }

  Done process(Record& record) {
    if (!record.headers.empty() && record.headers.front().key == schemas_only_header && capture_task() != nullptr) {
      describe_empty_table(record);
      return true;
    }
    if (!std::exchange(is_transformed_, true)) {
      event_kind_ = TruncateEvents::kind_of(record);
      if (event_kind_ != TruncateEvents::Kind::none) event_table_ = table_of_event(record);
      const auto verdict = pipeline_.transform(record);
      if (!verdict) return skip(record.topic, verdict.error().describe());
      if (*verdict == Verdict::drop && event_kind_ != TruncateEvents::Kind::none)
        report_unsent(event_table_,
                      fmt::format("A transform has dropped {} of {}, so copies keep rows that no longer exist",
                                  event_kind_ == TruncateEvents::Kind::truncate ? "a truncate event"
                                                                                : "the event that ends a re-read",
                                  event_table_));
      if (*verdict == Verdict::drop) return true;
    }
    if (event_kind_ != TruncateEvents::Kind::none) {
      if (current_topic_ != record.topic) HW_TRY(prepare_topic(record.topic));
      HW_ASSIGN(const TruncateEvents::Outcome outcome,
                blocking([&] { return truncate_events_.prepare(record, event_kind_, *producer_, wait_step); }));
      if (outcome == TruncateEvents::Outcome::waits) return false;
      HW_TRY(check_deliveries());
      event_kind_ = TruncateEvents::Kind::none;
      if (outcome == TruncateEvents::Outcome::compacted && capture_task() != nullptr) {
        report_unsent(event_table_, fmt::format("The compacted topic {} takes no truncate event, so copies may keep "
                                                "rows of {} that no longer exist; set its cleanup.policy=delete",
                                                record.topic, event_table_));
        return true;
      }
    }
    const auto encoded = pipeline_.encode(record);
    if (!encoded && encoded.error().error.is_retriable()) return repeatable(encoded.error().describe());
    if (!encoded && encoded.error().error.cause == TaskError::Cause::schema_refused)
      return fatal(encoded.error().describe());
    if (!encoded) return skip(record.topic, encoded.error().describe());
    return write_record(*encoded);
  }

  void report_unsent(const std::string& table, const std::string& problem) {
    if (CaptureTask* const task = capture_task())
      task->on_unsent(table, problem, commits_.has_batch() ? batch_.offsets : std::span<SourceOffset>());
  }

  Done write_record(const kafka::Record& record) {
    if (current_topic_ != record.topic) HW_TRY(prepare_topic(std::string(record.topic)));
    HW_TRY(begin_transaction());
    const auto sent = copied_.empty() ? send(record) : send_copied(record);
    if (sent) {
      ++counters_.written;
      return true;
    }
    HW_TRY(check_deliveries());
    const auto error = kafka_error(fmt::format("Writing to topic {}", record.topic), with_remedy(sent.error()));
    if (sent.error().code == api::wire_code(api::ErrorCode::invalid_topic_exception))
      topic_ids_.erase(std::string(record.topic));
    if (!copied_.empty() && stops_stream(sent.error())) {
      rewind({copied_[sent_].stream, copied_[sent_].source_offset, error.error().text});
      return true;
    }
    if (blames_record(sent.error())) return skip(record.topic, error.error().text);
    if (!sent.error().is_transient() || sent.error().kind == kafka::Error::Kind::fenced) return error;
    if (is_transactional_ && sent.error().kind != kafka::Error::Kind::timed_out) return error;
    send_error_ = error.error().text;
    return false;
  }

  Done skip(std::string_view topic, const std::string& reason) {
    std::string place = batch_.offsets.empty()
                            ? ""
                            : fmt::format(" that ends at offset {} of {}", batch_.offsets.back().offset.dump(),
                                          batch_.offsets.back().partition.dump());
    std::string content = "value: ";
    if (copied_.empty()) {
      append_java_text(content, batch_.records[sent_].value.value, batch_.records[sent_].value.schema);
    } else {
      const CopiedRecord& copied = copied_[sent_];
      place =
          fmt::format(", from offset {} of partition {}", copied.source_offset, copied.record.partition.value_or(0));
      content += copied.record.value.value_or("null").substr(0, 4000);
    }
    HW_TRY(tolerate(fmt::format("Bad record for topic {}, number {} of {} in the batch{}: {}", topic, sent_ + 1,
                                batch_size(), place, reason),
                    std::string_view(content).substr(0, 4000)));
    if (copied_.empty())
      report_unsent(table_of_event(batch_.records[sent_]),
                    fmt::format("A record for topic {} was skipped: {}", topic, reason));
    return true;
  }

  TaskResult<> prepare_topic(const std::string& topic) {
    current_topic_ = topic;
    track_topic(topic);
    if (!topic_ids_.try_emplace(topic).second) return {};
    has_new_topic_ = true;
    return create_record_topic(topic);
  }

  TaskResult<> create_record_topic(const std::string& topic) {
    const auto& rules = config().topic_rules;
    const bool is_copied = holds_copied_rows(config().own, topic);
    if (rules.empty() && is_copied) create_copy_topic(topic);
    if (rules.empty()) return {};
    const auto rule = std::ranges::find_if(rules, [&](const TopicRule& known) {
      return matches_any(known.include, topic) && !matches_any(known.exclude, topic);
    });
    kafka::NewTopic wanted = (rule == rules.end() ? rules.back() : *rule).topic;
    wanted.name = topic;
    if (is_copied) keep_all_events(wanted);
    return ensure_topic(config().admin, environment_.runtime, std::move(wanted));
  }

  // With the producer's rights, with which the brokers would otherwise create it.
  void create_copy_topic(const std::string& topic) {
    if (!environment_.worker.creates_topics) return;
    kafka::NewTopic wanted{.name = topic};
    keep_all_events(wanted);
    if (const auto created = ensure_topic(config().producer, environment_.runtime, std::move(wanted)); !created)
      log().warn("Topic {} may get the brokers' retention, and then lose rows of the copy: {}", topic,
                 created.error().text);
  }

  TaskResult<> begin_transaction() {
    if (!is_transactional_ || commits_.is_in_transaction()) return {};
    if (const auto begun = producer_->begin_transaction(); !begun)
      return retriable("Beginning a transaction failed: " + begun.error().text);
    commits_.on_transaction_begun();
    transaction_begun_ms_ = monotonic_ms();
    return {};
  }

  // Waits up to max.block.ms while the producer's buffer is full or the topic is unknown.
  kafka::Result<void> send(const kafka::Record& record) {
    return producer_->send(record, [this](const auto& result) { on_delivery(result); });
  }

  kafka::Result<void> send_copied(const kafka::Record& record) {
    const CopiedRecord& copied = copied_[sent_];
    while (handles_.size() <= copied.stream) handles_.push_back({this, static_cast<std::uint32_t>(handles_.size())});
    const StreamHandle* const handle = &handles_[copied.stream];
    const std::int64_t origin = copied.source_offset;
    if (!copied.wants_receipt)
      return producer_->send(
          record, [handle, origin](const auto& result) { handle->runner->on_delivery(result, handle, origin); });
    return producer_->send(record, [handle, origin](const auto& result) {
      SourceRunner& runner = *handle->runner;
      runner.on_delivery(result, handle, origin);
      if (!result || result->offset < 0) return;
      const std::lock_guard lock(runner.failures_mutex_);
      runner.receipts_.push_back({handle->stream, origin, result->offset});
    });
  }

  // On the producer's event loop.
  void on_delivery(const kafka::Result<kafka::Delivered>& result, const StreamHandle* handle = nullptr,
                   std::int64_t origin = 0) {
    if (result)
      return acknowledged_.store(acknowledged_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
    const std::lock_guard lock(failures_mutex_);
    failures_.push_back({result.error()});
    if (handle != nullptr) failures_.back().copied = Undelivered{handle->stream, origin};
  }

  // -- Copied records that Kafka refuses: they hold back only their streams --

  bool skips_record(const kafka::Error& error) const {
    return blames_record(error) && config().common.text("errors.tolerance") == "all";
  }
  bool stops_stream(const kafka::Error& error) const {
    return (blames_record(error) || blames_topic(error)) && !skips_record(error);
  }

  void rewind(const Undelivered& record) {
    const std::optional<SourceOffset> position = copying_task()->rewind(record);
    if (!position) return;
    rewound_.insert(record.stream);
    std::erase_if(batch_.offsets, [&](const SourceOffset& later) { return later.partition == position->partition; });
    commits_.set_offset(*position);
  }

  // Returns the errors that concern the whole task.
  TaskResult<std::vector<kafka::Error>> take_failures() {
    std::unique_lock lock(failures_mutex_);
    std::vector<DeliveryFailure> failures = std::exchange(failures_, {});
    lock.unlock();
    std::vector<kafka::Error> errors;
    std::map<std::uint32_t, Undelivered> aborting;
    for (auto& [error, copied] : failures) {
      if (copied) copied->reason = with_remedy(error).text;
      const bool has_task = copied && task_;
      if (has_task && is_transactional_ && (blames_record(error) || blames_topic(error)))
        aborting.try_emplace(copied->stream, *copied);
      if (has_task && !is_transactional_ && !skips_record(error)) rewind(*copied);
      if (!has_task || is_transactional_ || !stops_stream(error)) errors.push_back(std::move(error));
    }
    if (aborting.empty()) return errors;
    for (const auto& [stream, record] : aborting) {
      const Json partition = copying_task()->partition_of(stream);
      aborting_records_[partition_id(partition)] = {partition, record, monotonic_ms() + aborting_record_delay_ms};
    }
    commits_.on_records_lost();
    return retriable("A record has aborted its transaction. " + aborting.begin()->second.reason);
  }

  // Closing fails all records that are not acknowledged, which takes their streams back.
  void keep_acknowledged_positions() {
    producer_->close(Milliseconds());
    static_cast<void>(take_failures());
    commits_.on_losses_rewound();
  }

  TaskResult<> check_deliveries() {
    HW_ASSIGN(const std::vector<kafka::Error> failures, take_failures());
    // The first errors of a failed transaction may only be consequences.
    const auto cause = std::ranges::find_if(
        failures, [](const kafka::Error& error) { return !error.is_transient() && !blames_record(error); });
    for (const kafka::Error& error : cause == failures.end() ? std::span(failures) : std::span(cause, 1)) {
      TaskResult<> result = kafka_error("Writing a record", with_remedy(error));
      // A failed record aborts its transaction, so it cannot be skipped there.
      if (blames_record(error) && !is_transactional_) result = tolerate(result.error().text);
      if (result) {
        report_unsent(any_table, "A record that Kafka has refused was skipped: " + with_remedy(error).text);
        continue;
      }
      commits_.on_records_lost();
      return result;
    }
    if (const std::int64_t acknowledged = acknowledged_;
        std::exchange(seen_acknowledged_, acknowledged) != acknowledged) {
      progress_ms_ = monotonic_ms();
      end_stall();
      if (!is_transactional_) on_progress();
    }
    return {};
  }

  // -- Offsets --

  Done commit() {
    using Step = SourceCommits::Step;
    commits_.begin_commit();
    for (Step step = commits_.next(); step != Step::none; step = commits_.next()) {
      if (step == Step::flush) {
        if (!producer_->flush(wait_step)) return false;
        HW_TRY(check_deliveries());
        commits_.on_flushed();
      } else if (step == Step::send_offsets) {
        commits_.on_offsets_sent();
        HW_TRY(send_offsets(commits_.offsets()));
      } else {
        HW_TRY(complete(commits_.take_commit()));
      }
    }
    commits_.end_commit();
    commit_at_ms_ = monotonic_ms() + commit_interval_ms();
    return true;
  }

  TaskResult<> complete(const SourceCommits::Commit& commit) {
    running_offset_.reset();
    HW_TRY(is_transactional_ ? commit_transaction(commit.offsets) : store_offsets(commit.offsets));
    for (const SourceOffset& stored : commit.offsets)
      if (capture_task() != nullptr && stored.offset.contains(running_member)) running_offset_ = stored;
    commits_.on_committed();
    ++counters_.commits;
    pass_receipts();
    if (task_) HW_TRY(blocking([&] { return task_->committed(commit.offsets); }));
    for (const std::string& id : commit.signals)
      if (const auto removed = blocking([&] { return environment_.statuses.withdraw_signal(connector_name(), id); });
          !removed)
        return retriable("Removing a signal failed: " + removed.error().text);
    return {};
  }

  TaskResult<> store_offsets(std::span<const SourceOffset> offsets) {
    // After cancel(), the task may already run elsewhere.
    if (is_cancelled()) return retriable("The task was stopped before it stored its offsets");
    const auto written = blocking([&] { return store_->write(spec_.id.connector, offsets); });
    return written ? TaskResult<>() : store_error("Storing the offsets", written.error());
  }

  TaskResult<> send_offsets(std::span<const SourceOffset> offsets) {
    HW_TRY(begin_transaction());
    for (const LogRecord& record : store_->records(spec_.id.connector, offsets)) {
      const auto sent = send({.topic = store_->topic(), .key = record.key, .value = record.value});
      if (sent) continue;
      HW_TRY(check_deliveries());
      return kafka_error("Writing to topic " + store_->topic(), sent.error());
    }
    return {};
  }

  TaskResult<> commit_transaction(std::span<const SourceOffset> offsets) {
    if (const auto committed = producer_->commit_transaction(); !committed)
      return kafka_error("Committing the transaction", committed.error());
    store_->copy_to_fallback(spec_.id.connector, offsets);
    on_progress();
    return {};
  }

  const Boundary boundary_ = boundary_of(worker(), config().common);
  const bool is_transactional_ = boundary_ != Boundary::none;
  SourceCommits commits_{boundary_};
  std::shared_ptr<OffsetStore> store_;
  SourceOffsets start_offsets_;
  const bool passes_bytes_ = pipeline_.passes_bytes();
  SourceBatch batch_;
  std::span<const CopiedRecord> copied_;  // of a CopyingSourceTask; batch_ has them too unless passes_bytes_
  std::size_t sent_ = 0;                  // of its records
  bool is_transformed_ = false;           // the next of them
  TruncateEvents::Kind event_kind_ = {};  // of that record, until it is prepared
  std::string event_table_;               // of that record, if it has a kind
  TruncateEvents truncate_events_{config().producer, environment_.runtime};
  std::optional<SourceOffset> running_offset_;  // the last committed one, if it has running_member
  std::optional<std::string> current_topic_;
  std::map<std::string, std::string> topic_ids_;  // of the topics that the producer has used; empty if unknown
  bool has_new_topic_ = false;
  bool has_warned_of_topic_ = false;
  std::int64_t transaction_timeout_ms_ = 0;
  std::int64_t transaction_begun_ms_ = 0;

  std::int64_t started_ms_ = 0;
  std::int64_t progress_ms_ = 0;  // when Kafka last acknowledged a record, or had none to acknowledge
  std::int32_t stalls_ = 0;       // since then
  std::int64_t stalled_until_ms_ = 0;
  std::string send_error_;
  std::int64_t seen_acknowledged_ = 0;
  std::atomic<std::int64_t> acknowledged_ = 0;
  std::mutex failures_mutex_;  // guards the next two
  std::vector<DeliveryFailure> failures_;
  std::vector<Receipt> receipts_;
  std::deque<StreamHandle> handles_;
  std::set<std::uint32_t> rewound_;                         // streams, since the last poll
  std::map<std::string, AbortingRecord> aborting_records_;  // by partition_id(); they outlast the task
  std::unique_ptr<SourceTask> task_;
  std::optional<kafka::Producer> producer_;
};

}  // namespace

std::unique_ptr<TaskRunner> make_source_runner(const TaskEnvironment& environment, TaskSpec spec, Pipeline pipeline) {
  return std::make_unique<SourceRunner>(environment, std::move(spec), std::move(pipeline));
}

}  // namespace highwater::connect
