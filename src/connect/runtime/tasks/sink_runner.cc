// Feeds a sink task from a consumer. The consumer stays in its group during a back-off and while the task is replaced,
// so an outage of the target causes no rebalance. Without records or uncommitted offsets, no step is scheduled.
#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "connect/api/change_headers.h"
#include "connect/api/table_sink.h"
#include "connect/runtime/tasks/dead_letters.h"
#include "connect/runtime/tasks/key_schemas.h"
#include "connect/runtime/tasks/sink_commits.h"
#include "connect/runtime/tasks/sink_gaps.h"
#include "connect/runtime/tasks/sink_positions.h"
#include "connect/runtime/tasks/task_runner.h"
#include "connect/runtime/tasks/topic_reader.h"

namespace highwater::connect {
namespace {

constexpr std::int64_t lag_interval_ms = 250;
constexpr std::int64_t held_lag_interval_ms = 2000;  // paused partitions are not fetched, so it takes a request
constexpr std::int64_t recovery_commit_ms = 1000;
constexpr std::int64_t min_commit_repeat_ms = 100;

class SinkRunner final : public TaskRunner, public TableSinkContext {
 public:
  using TaskRunner::TaskRunner;

  TaskResult<> reject(const Record& record, std::string_view reason) override {
    HW_TRY(skip(*record.origin, {{.text = std::string(reason)}, "TASK_PUT", config().type->task_class}));
    return dead_letters_.flush();
  }

  TaskResult<> discard(const Record& record, std::string_view reason) override {
    HW_TRY(
        skip(*record.origin, {{.text = std::string(reason)}, "TASK_PUT", config().type->task_class}, Skipping::always));
    return dead_letters_.flush();
  }

  void seek(const kafka::Partition& partition, const kafka::Position& position) override {
    if (consumer_->seek_to(partition, position)) commits_.on_seek(partition, position);
  }

  void read_again(const kafka::Partition& partition, const kafka::Position& position) override {
    if (!assigned_.contains(partition)) return;
    commits_.request_reread(partition, position);
    unverified_.insert(partition);
    lag_at_ms_ = 0;
  }

  TaskResult<SinkMark> stored_mark(const kafka::Partition& partition) override {
    return positions_.mark(*consumer_, partition);
  }

  bool is_restricted() const override { return config().is_restricted; }

  TaskResult<std::int32_t> partition_count(const std::string& topic) override {
    const auto count = consumer_->partition_count(topic);
    if (!count) return kafka_error("Looking up topic " + topic, count.error());
    return *count;
  }

  void report_warning(std::string_view text) override { warn(text); }

  TaskResult<std::unique_ptr<TopicReader>> open_reader() override {
    HW_ASSIGN(Pipeline pipeline, Pipeline::create(config()));
    pipeline.use_log(log());
    if (pipeline_.keeps_change_events()) pipeline.keep_change_events();
    return open_topic_reader(config(), std::move(pipeline), environment_.runtime);
  }

  void keep_change_events() override { pipeline_.keep_change_events(); }

  void pause_reading(const kafka::Partitions& partitions) override {
    if (partitions == paused_) return;
    paused_ = partitions;
    static_cast<void>(consumer_->pause(paused_));
    if (is_reading_) static_cast<void>(consumer_->resume(unpaused()));
    has_new_pauses_ = true;
  }

  TaskResult<kafka::Offsets> committed_offsets(const kafka::Partitions& partitions) override {
    auto offsets = consumer_->committed(partitions);
    if (!offsets) return kafka_error("Reading the group's offsets", offsets.error());
    return std::move(*offsets);
  }

  TaskResult<> set_gap(const std::string& table, std::string_view cause, const std::string& reason) override {
    const auto stored =
        SinkGaps(environment_.offsets, config())
            .set({{table, config().secrets.redact(reason)}, std::string(cause), task_index(), wall_clock_ms()});
    return stored ? TaskResult<>() : retriable("Storing a gap failed: " + stored.error().text);
  }

  TaskResult<bool> show_gaps() override {
    const auto stored = SinkGaps(environment_.offsets, config()).read();
    if (!stored) return retriable("Reading the gaps failed: " + stored.error().text);
    std::vector<TableGap> own;
    for (const SinkGaps::Gap& gap : *stored)
      if (gap.task % task_count() == task_index()) own.push_back(gap.shown);
    report_gaps(own);
    return !own.empty();
  }

  TaskResult<> note_key_schema(const std::string& stream, const Record& record, const OnOtherKeys& on_other) override {
    const auto look = [&] { return overlaps_other_keys(record, *consumer_, *this); };
    return KeySchemas(environment_.offsets, config()).note(stream, record, on_other, look);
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

  std::map<std::string, Properties> connector_configs() const override {
    std::map<std::string, Properties> configs;
    const ConfigStore::Snapshot snapshot = environment_.configs.snapshot();
    for (const auto& [name, state] : snapshot.connectors) configs[name] = state->config;
    return configs;
  }

  std::span<const Record> dropped_events() const override { return batch_.dropped_events; }

  void stop_before(const Record& record) override {
    if (batch_.is_pending()) batch_.accepted = static_cast<std::size_t>(record.origin.get() - batch_.received->begin());
  }

  std::unexpected<TaskError> yield() override {
    has_yielded_ = true;
    return repeatable("The task continues its work");
  }

  std::string topic_id(const kafka::Partition& partition) const override {
    const auto found = batch_.ends.find(partition);
    return found != batch_.ends.end() ? found->second.topic_id : consumer_->topic_id(partition);
  }

 private:
  using Reading = SinkPositions::Reading;

  // One poll's records, until the task has accepted them. The consumer's positions are behind them meanwhile.
  struct Batch {
    std::shared_ptr<const kafka::Records> received;
    std::map<kafka::Partition, kafka::Position> ends;  // follow the records
    std::size_t decoded = 0;                           // of `received`
    TaskResult<> failure;                              // of the record after the decoded ones, which is bad
    std::optional<std::size_t> accepted;               // of `received`, by a put() that failed
    std::vector<Record> records;
    std::vector<Record> dropped_events;

    bool is_pending() const { return received != nullptr; }
    void clear() {
      records.clear();
      *this = {.records = std::move(records)};
    }
  };

  // -- Life cycle --

  TaskResult<> start() override {
    HW_TRY(connect());
    return start_task();
  }

  TaskResult<> start_task() {
    is_replacement_ = is_recovering();
    if (is_replacement_) commit_at_ms_ = monotonic_ms() + recovery_commit_ms;
    HW_ASSIGN(task_, blocking([this] { return config().type->start_sink(config().own, *this); }));
    return assigned_.empty() ? TaskResult<>() : blocking([this] { return task_->open(assigned_); });
  }

  TaskResult<> release() override {
    TaskResult<> result;
    if (task_ && !is_broken()) result = commit_before_close();
    if (task_ && !is_broken() && result) blocking([this] { task_->close(assigned_); });
    drop_task();
    return result;
  }

  void drop_task() {
    blocking([this] { task_.reset(); });
    dead_letters_.close();
    paused_.clear();
    batch_.clear();
    commit_at_ms_ = never;
    if (!consumer_) return;
    set_reading(false);
    rewind();
  }

  void rewind() {
    commits_.on_task_dropped();
    // It fails only if the partition is no longer assigned.
    for (const auto& [partition, progress] : commits_.partitions())
      static_cast<void>(consumer_->seek_to(partition, {progress.topic_id, progress.next}));
  }

  void finish() override {
    if (consumer_) {
      std::string member_id = consumer_->member_id();
      if (!consumer_->close() && !member_id.empty()) {
        log().info("The consumer could not leave its group; it is removed when the coordinator is back");
        environment_.old_members.remove(config().consumer, config().group(), std::move(member_id));
      }
    }
    consumer_.reset();
    assigned_.clear();
    unverified_.clear();
    commits_ = {};
    has_joined_ = is_consumer_broken_ = false;
  }

  TaskResult<> connect() {
    if (is_consumer_broken_) finish();
    if (consumer_) return {};
    kafka::Config settings = with_defaults(config().consumer, {{"client.id", "connector-consumer-" + spec_.id.text()},
                                                               {"auto.offset.reset", "earliest"},
                                                               {"allow.auto.create.topics", "false"},
                                                               {"isolation.level", "read_committed"},
                                                               {"fetch.max.bytes", "4194304"},
                                                               {"default.api.timeout.ms", "10000"}});
    // Heartbeats are most of an idle sink's work. A short interval only speeds up rebalances with other members.
    if (spec_.count == 1 && !config().consumer.contains("group.id") && !settings.contains("session.timeout.ms") &&
        !settings.contains("group.protocol"))
      settings.emplace("heartbeat.interval.ms", "10000");
    // Nothing else makes a pattern see a new topic.
    if (config().common.list("topics").empty()) settings.emplace("metadata.max.age.ms", "10000");
    settings["group.id"] = config().group();
    settings["enable.auto.commit"] = "false";
    auto consumer = kafka::Consumer::open(settings, environment_.runtime);
    if (!consumer) return kafka_error("Creating the consumer", consumer.error());
    consumer->on_topic_event([this](const kafka::TopicEvent& event) { return on_topic_event(event); });
    const kafka::OnRebalance listener{.assigned = [this](const auto& added) { on_assigned(added); },
                                      .revoked = [this](const auto& removed) { on_revoked(removed); },
                                      .lost = [this](const auto& removed) { on_lost(removed); }};
    const std::vector<std::string> topics = config().common.list("topics");
    const auto subscribed = topics.empty() ? consumer->subscribe_pattern(config().common.text("topics.regex"), listener)
                                           : consumer->subscribe(topics, listener);
    if (!subscribed) return kafka_error("Subscribing", subscribed.error());
    consumer->on_ready(waker());
    consumer_ = std::move(*consumer);
    return {};
  }

  kafka::Partitions unpaused() const {
    kafka::Partitions partitions = assigned_;
    for (const kafka::Partition& partition : paused_) partitions.erase(partition);
    return partitions;
  }

  void set_reading(bool reads) {
    if (std::exchange(is_reading_, reads) == reads) return;
    static_cast<void>(reads ? consumer_->resume(unpaused()) : consumer_->pause(assigned_));
    lag_at_ms_ = 0;
  }

  // -- Steps --

  Delay run() override {
    // The poll shows that the partitions of a pending batch are still ours.
    if (batch_.is_pending()) {
      set_reading(false);
      HW_TRY(poll());
    }
    if (!task_) HW_TRY(start_task());
    if (!batch_.is_pending()) {
      set_reading(true);
      HW_ASSIGN(kafka::Records records, poll());
      HW_ASSIGN(const bool is_usable, accept(std::move(records)));
      if (!is_usable) return kafka::Task::at_once;
    }
    const bool has_records = batch_.is_pending();
    const TaskResult<> delivered = deliver();
    if (std::exchange(has_yielded_, false)) return kafka::Task::at_once;
    HW_TRY(delivered);
    if (monotonic_ms() >= commit_at_ms_) HW_TRY(commit());
    const std::int64_t lag_at_ms = update_lag();
    if (std::exchange(has_new_pauses_, false) || has_records) return kafka::Task::at_once;
    return std::min(time_until(std::min(commit_at_ms_, lag_at_ms)), task_->idle_limit());
  }

  Delay hold() override {
    if (is_paused()) HW_TRY(connect());
    if (!consumer_ || is_consumer_broken_) return kafka::Task::until_woken;
    const bool was_reading = is_reading_;
    set_reading(false);
    if (task_ && (was_reading || monotonic_ms() >= commit_at_ms_)) HW_TRY(commit());
    HW_TRY(poll());
    measure_held_lag();
    return time_until(lag_at_ms_);
  }

  TaskResult<kafka::Records> poll() {
    auto polled = consumer_->poll(Milliseconds(0));
    if (polled && !callback_result_) put_back(*polled);
    HW_TRY(std::exchange(callback_result_, {}));
    if (!polled) {
      is_consumer_broken_ = true;
      return kafka_error("Reading", polled.error());
    }
    const std::optional<kafka::Error> trouble = polled->empty() ? consumer_->trouble() : std::nullopt;
    if (trouble && !trouble->is_transient()) return kafka_error("Reading", *trouble);
    report_kafka_trouble(trouble ? trouble->text : "");
    return std::move(*polled);
  }

  void put_back(const kafka::Records& records) {
    kafka::Offsets starts;
    for (const kafka::Received& record : records)
      starts.try_emplace({std::string(record.topic), record.partition}, record.offset);
    for (const auto& [partition, offset] : starts) static_cast<void>(consumer_->seek(partition, offset));
  }

  // -- Callbacks within the consumer's poll() --

  bool has_usable_task() const { return task_ && callback_result_; }

  void on_assigned(const kafka::Partitions& added) {
    has_joined_ = true;
    assigned_.insert(added.begin(), added.end());
    unverified_.insert(added.begin(), added.end());
    positions_.on_assigned(added);
    if (!is_reading_) static_cast<void>(consumer_->pause(added));
    if (has_usable_task() && !added.empty()) callback_result_ = blocking([&] { return task_->open(added); });
    lag_at_ms_ = 0;
  }

  void on_revoked(const kafka::Partitions& removed) {
    if (has_usable_task()) callback_result_ = removed.empty() ? commit() : commit_before_close();
    if (has_usable_task()) callback_result_ = drain_deleted(removed);
    on_lost(removed);
  }

  void on_lost(const kafka::Partitions& removed) {
    if (has_usable_task()) blocking([&] { task_->close(removed); });
    lag_at_ms_ = 0;
    bool is_in_batch = false;
    for (const kafka::Partition& partition : removed) {
      assigned_.erase(partition);
      unverified_.erase(partition);
      paused_.erase(partition);
      commits_.on_lost(partition);
      is_in_batch = is_in_batch || batch_.ends.contains(partition);
    }
    // Another task may write newer records, which these would overwrite.
    if (is_in_batch) drop_task();
  }

  // The cause of a revocation may be a deleted topic, whose event would come too late to save what is buffered.
  TaskResult<> drain_deleted(const kafka::Partitions& removed) {
    std::map<std::string, bool> is_deleted;
    for (const auto& [partition, progress] : commits_.partitions()) {
      if (!progress.is_buffered() || !removed.contains(partition)) continue;
      if (!is_deleted.contains(partition.topic)) {
        HW_ASSIGN(kafka::Admin admin, open_task_admin(config().consumer, environment_.runtime, probe_timeout));
        const auto facts = admin.describe_topic(partition.topic);
        is_deleted[partition.topic] = facts ? facts->id != progress.topic_id : is_unknown_topic(facts.error());
      }
      if (is_deleted[partition.topic]) HW_TRY(blocking([&] { return task_->drain(partition); }));
    }
    return {};
  }

  kafka::Result<void> on_topic_event(const kafka::TopicEvent& event) {
    using enum kafka::TopicEvent::Kind;
    if (event.kind == partitions_added) return {};
    if (event.kind != offset_missing && has_usable_task())
      callback_result_ = blocking([&] { return task_->drain(event.partition); });
    if (event.kind == deleted || event.kind == recreated) {
      on_topic_gone(event);
      return {};
    }
    TaskResult<> handled = positions_.handle(*consumer_, event, environment_.runtime);
    if (handled) {
      commits_.on_reset(event.partition);
      return {};
    }
    // The partition now gives no records, so the next attempt needs a new consumer.
    is_consumer_broken_ = true;
    callback_result_ = handled;
    return std::unexpected(kafka::Error{.text = handled.error().text});
  }

  void on_topic_gone(const kafka::TopicEvent& event) {
    // The topic may be restored, and the stored position then says what was written.
    const auto read = commits_.partitions().find(event.partition);
    if (read != commits_.partitions().end() && read->second.next != read->second.committed && has_usable_task())
      callback_result_ = commit();
    commits_.on_reset(event.partition);
    if (assigned_.contains(event.partition)) unverified_.insert(event.partition);
    lag_at_ms_ = 0;
    if (event.kind == kafka::TopicEvent::Kind::deleted) warn(event.text);
  }

  // -- Records --

  // Makes the records the batch. Returns false if they were dropped, because a partition had to be moved.
  TaskResult<bool> accept(kafka::Records records) {
    std::map<kafka::Partition, kafka::Position> starts, ends;
    for (const kafka::Received* first = records.begin(); first != records.end();) {
      const auto* end = std::find_if(first, records.end(), [&](const kafka::Received& record) {
        return record.partition != first->partition || record.topic != first->topic;
      });
      const kafka::Partition partition{std::string(first->topic), first->partition};
      const std::string id = consumer_->topic_id(partition);
      commits_.on_fetched(partition, {id, first->offset});
      starts.try_emplace(partition, id, first->offset);
      ends[partition] = {id, std::prev(end)->offset + 1};
      first = end;
    }
    if (starts.empty()) return verify_idle_partitions();
    bool is_usable = true;
    for (const auto& [partition, start] : starts) {
      HW_ASSIGN(const bool stays, verify(partition, start, Reading::records));
      is_usable = is_usable && stays;
      track_topic(partition.topic);
    }
    if (!is_usable) {
      for (const auto& [partition, start] : starts)
        static_cast<void>(
            consumer_->seek_to(partition, {start.topic_id, next_offset(partition).value_or(start.offset)}));
      return false;
    }
    counters_.read += static_cast<std::int64_t>(records.size());
    batch_.received = std::make_shared<const kafka::Records>(std::move(records));
    batch_.ends = std::move(ends);
    return true;
  }

  // Returns false if the partition was moved.
  TaskResult<bool> verify(const kafka::Partition& partition, const kafka::Position& position, Reading reading) {
    if (!positions_.is_verified(partition, position.topic_id, reading)) {
      HW_ASSIGN(const auto moved, blocking([&] {
                  return positions_.verify(*consumer_, partition, position, reading, environment_.runtime);
                }));
      if (moved) {
        seek(partition, {position.topic_id, *moved});
        return false;
      }
    }
    unverified_.erase(partition);
    const std::optional<std::int64_t> again = commits_.take_reread(partition, position);
    if (!again) return true;
    const kafka::Position earlier{position.topic_id, *again};
    if (consumer_->seek_to(partition, earlier)) commits_.on_reread(partition, earlier);
    return false;
  }

  std::optional<std::int64_t> next_offset(const kafka::Partition& partition) const {
    const auto found = commits_.partitions().find(partition);
    return found == commits_.partitions().end() ? std::nullopt : std::optional(found->second.next);
  }

  TaskResult<bool> verify_idle_partitions() {
    if (unverified_.empty() || monotonic_ms() < lag_at_ms_) return true;
    for (const kafka::Partition& partition : kafka::Partitions(unverified_)) {
      if (!consumer_->lag(partition)) continue;  // position() could wait
      const auto offset = consumer_->position(partition);
      if (!offset) continue;
      HW_ASSIGN(const bool stays, verify(partition, {consumer_->topic_id(partition), *offset}, Reading::idle));
      if (!stays) return false;
    }
    return true;
  }

  // After a repeatable error, the next call continues.
  TaskResult<> deliver() {
    if (batch_.is_pending()) HW_TRY(decode());
    is_in_put_ = true;
    const auto put = blocking([this] { return task_->put(batch_.records); });
    is_in_put_ = false;
    if (!put && batch_.accepted) return commit_before_failure(*batch_.accepted, put);
    if (!put || !batch_.is_pending()) return put;
    counters_.written += static_cast<std::int64_t>(batch_.records.size());
    if (!batch_.failure) return commit_before_failure(batch_.decoded, batch_.failure);
    for (const auto& [partition, end] : batch_.ends) advance(partition, end.offset);
    batch_.clear();
    commit_at_ms_ =
        std::min(commit_at_ms_, monotonic_ms() + (is_replacement_ ? recovery_commit_ms : worker().commit_interval_ms));
    // The error that replaced the task may come only from flush().
    if (!is_replacement_) on_progress();
    has_unreported_progress_ = is_replacement_;
    return {};
  }

  void advance(const kafka::Partition& partition, std::int64_t offset) {
    commits_.on_delivered(partition, {topic_id(partition), offset});
  }

  // The records before a bad one are written, so the task stops exactly there.
  TaskResult<> commit_before_failure(std::size_t accepted, TaskResult<> failure) {
    for (const kafka::Received& record : std::span(batch_.received->begin(), accepted))
      advance({std::string(record.topic), record.partition}, record.offset + 1);
    static_cast<void>(commit_before_close());
    return failure;
  }

  TaskResult<> decode() {
    std::optional<kafka::BlockingScope> scope;
    if (pipeline_.may_block()) scope.emplace();
    for (; batch_.failure && batch_.decoded < batch_.received->size(); batch_.decoded += batch_.failure ? 1 : 0) {
      const kafka::Received& received = batch_.received->begin()[batch_.decoded];
      Record& record = batch_.records.emplace_back();
      record.origin = {batch_.received, &received};
      const auto decoded = pipeline_.decode(received, record);
      const auto verdict = decoded ? pipeline_.transform(record) : std::unexpected(decoded.error());
      if (verdict && *verdict == Verdict::keep) continue;
      const auto is_wanted = [](const Header& header) {
        return header.key == reread_end_header || header.key == operation_header;
      };
      if (verdict && std::ranges::any_of(record.headers, is_wanted)) batch_.dropped_events.push_back(std::move(record));
      batch_.records.pop_back();
      if (verdict) continue;
      if (verdict.error().error.is_retriable()) return repeatable(verdict.error().describe());
      batch_.failure = skip(received, verdict.error());
    }
    return dead_letters_.flush();
  }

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

  // -- Offsets --

  // No batch may be pending.
  void follow_positions() {
    for (const kafka::Partition& partition : assigned_) {
      const std::string id = consumer_->topic_id(partition);
      if (!positions_.is_verified(partition, id, Reading::idle) || !consumer_->lag(partition)) continue;
      if (commits_.on_idle(partition, {id, consumer_->position(partition).value_or(0)})) commit_later();
    }
  }

  TaskResult<> commit_before_close() {
    if (auto prepared = blocking([this] { return task_->prepare_close(); }); !prepared)
      return prepared.error().is_retriable() ? retriable(prepared.error().text) : prepared;
    return commit();
  }

  TaskResult<> commit() {
    if (!batch_.is_pending()) follow_positions();
    commit_at_ms_ = never;
    kafka::Offsets offsets = commits_.offsets_to_flush();
    if (auto flushed = blocking([&] { return task_->flush(offsets); }); !flushed)
      return flushed.error().is_retriable() ? retriable(flushed.error().text) : flushed;
    if (!batch_.is_pending()) {
      is_replacement_ = false;
      if (std::exchange(has_unreported_progress_, false)) on_progress();
      on_success();
    }
    if (!store_marks()) return {};
    offsets = commits_.on_flushed(std::move(offsets), [this](const kafka::Partition& partition, const std::string& id) {
      return positions_.is_verified(partition, id, Reading::idle);
    });
    if (!offsets.empty() && !is_cancelled()) HW_TRY(commit_offsets(offsets));
    if (commits_.has_buffered_records()) commit_later();
    return {};
  }

  // Unless it succeeds, neither the group's offsets nor those of a replacement task may advance.
  bool store_marks() {
    std::map<kafka::Partition, SinkMark> marks;
    for (const auto& [partition, progress] : commits_.partitions())
      if (std::string text = task_->mark(partition, progress.topic_id); !text.empty())
        marks[partition] = {progress.topic_id, std::move(text)};
    if (marks.empty()) return true;
    if (is_cancelled()) return false;
    const TaskResult<> stored = blocking([&] { return positions_.store_marks(marks); });
    if (stored) return true;
    warn(stored.error().text + "; it will be repeated");
    commit_later();
    return false;
  }

  TaskResult<> on_topic_gap(const std::string& topic, std::string_view cause, const std::string& reason) {
    HW_TRY(set_gap(topic, cause, reason));
    if (gap_topics_.insert(topic).second) log().warn("The copy of {} has a gap. {}", topic, reason);
    static_cast<void>(show_gaps());  // otherwise the task's next review shows it
    return {};
  }

  TaskResult<> commit_offsets(const kafka::Offsets& offsets) {
    const auto committed = consumer_->commit_with_metadata(positions_.tagged(offsets));
    if (!committed && !committed.error().is_transient()) return kafka_error("Committing offsets", committed.error());
    const TaskResult<> stored = committed ? blocking([&] { return positions_.store(offsets); })
                                          : kafka_error("Committing offsets", committed.error());
    if (!stored) {
      warn(stored.error().text + "; it will be repeated");
      commit_later();
      return {};
    }
    commits_.on_committed(offsets);
    ++counters_.commits;
    return {};
  }

  void commit_later() {
    commit_at_ms_ =
        std::min(commit_at_ms_, monotonic_ms() + std::max(worker().commit_interval_ms, min_commit_repeat_ms));
  }

  // -- Lag --

  // Also notices positions that moved without records. Returns when to call it again.
  std::int64_t update_lag() {
    const std::int64_t now = monotonic_ms();
    if (now < lag_at_ms_) return lag_at_ms_;
    lag_at_ms_ = now + lag_interval_ms;
    if (!has_joined_) return never;
    follow_positions();
    std::int64_t lag = 0;
    for (const kafka::Partition& partition : assigned_) {
      const std::optional<std::int64_t> behind = consumer_->lag(partition);
      // Nothing announces the end of a fetch without records.
      if (!behind) return consumer_->trouble() ? now + held_lag_interval_ms : lag_at_ms_;
      lag += *behind;
    }
    set_lag(lag, {});
    return unverified_.empty() && lag == 0 ? never : now + held_lag_interval_ms;
  }

  void measure_held_lag() {
    if (monotonic_ms() < lag_at_ms_) return;
    const bool can_ask = has_joined_ && !consumer_->trouble() && !is_stopping();
    const auto ends =
        can_ask && !assigned_.empty() ? consumer_->offsets_for(assigned_, kafka::latest) : kafka::Offsets();
    lag_at_ms_ = monotonic_ms() + held_lag_interval_ms;
    if (!can_ask || !ends) return;
    std::int64_t lag = 0;
    for (const auto& [partition, end] : *ends) {
      // Only the consumer's position skips transaction markers, but it is ahead of a pending batch.
      const auto pending = batch_.ends.contains(partition) ? next_offset(partition) : std::nullopt;
      const auto position = pending ? *pending : consumer_->position(partition);
      if (!position) return;
      lag += std::max<std::int64_t>(0, end - *position);
    }
    set_lag(lag, {});
  }

  DeadLetters dead_letters_{spec_, environment_.runtime};
  SinkPositions positions_{environment_.offsets, config(), [this](std::string_view text) { warn(text); },
                           std::bind_front(&SinkRunner::on_topic_gap, this)};
  std::set<std::string> gap_topics_;  // that were logged
  kafka::Partitions assigned_;
  kafka::Partitions unverified_;  // of assigned_: not yet compared with the stored positions
  kafka::Partitions paused_;      // of assigned_, by the task
  SinkCommits commits_;           // of assigned_
  Batch batch_;                   // pending only with a task
  bool is_reading_ = false;       // otherwise all of assigned_ is paused
  bool has_yielded_ = false;
  bool has_new_pauses_ = false;  // so a poll must follow
  bool has_joined_ = false;
  bool is_consumer_broken_ = false;
  bool is_replacement_ = false;  // the task was created after an error, and has not flushed yet
  bool has_unreported_progress_ = false;
  std::int64_t lag_at_ms_ = 0;
  TaskResult<> callback_result_;  // of the calls within poll()
  std::unique_ptr<SinkTask> task_;
  std::optional<kafka::Consumer> consumer_;
};

}  // namespace

std::unique_ptr<TaskRunner> make_sink_runner(const TaskEnvironment& environment, TaskSpec spec, Pipeline pipeline) {
  return std::make_unique<SinkRunner>(environment, std::move(spec), std::move(pipeline));
}

}  // namespace highwater::connect
