// Feeds a sink task from a consumer. The consumer stays in its group during a back-off and while the task is replaced,
// so an outage of the target causes no rebalance. Without records or uncommitted offsets, no step is scheduled.
#include "connect/runtime/tasks/sink_batch.h"
#include "connect/runtime/tasks/sink_context.h"

namespace highwater::connect {
namespace {

constexpr std::int64_t lag_interval_ms = 250;
constexpr std::int64_t held_lag_interval_ms = 2000;  // paused partitions are not fetched, so it takes a request
constexpr std::int64_t recovery_commit_ms = 1000;
constexpr std::int64_t min_commit_repeat_ms = 100;

class SinkRunner final : public WorkerSinkContext {
 public:
  using WorkerSinkContext::WorkerSinkContext;

  void read_again(const kafka::Partition& partition, const kafka::Position& position) override {
    if (!assigned_.contains(partition)) return;
    commits_.request_reread(partition, position);
    unverified_.insert(partition);
    lag_at_ms_ = 0;
  }

  void pause_reading(const kafka::Partitions& partitions) override {
    has_new_pauses_ = consumer_.set_paused(partitions) || has_new_pauses_;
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

  // -- Life cycle --

  TaskResult<> start() override {
    HW_TRY(connect());
    return start_task();
  }

  TaskResult<> start_task() {
    is_replacement_ = is_recovering();
    if (is_replacement_) commit_at_ms_ = monotonic_ms() + recovery_commit_ms;
    HW_ASSIGN(task_, blocking([this] { return config().type->start_sink(config().own, *this); }));
    return assigned_.empty() ? TaskResult<>() : call_task([this] { return task_->open(assigned_); });
  }

  // Only the task's own error keeps it from being called again, not one of Kafka's that replaces it.
  TaskResult<> call_task(const std::function<TaskResult<>()>& call) {
    const bool had_failed = std::exchange(has_task_failed_, true);
    TaskResult<> result = blocking(call);
    has_task_failed_ = had_failed || (!result && (!is_in_put_ || result.error().kind != TaskError::Kind::repeatable));
    return result;
  }

  TaskResult<> release() override {
    TaskResult<> result;
    if (task_ && !is_broken()) result = commit_before_close();
    if (TaskResult<> drained = drain_deleted(assigned_); result) result = std::move(drained);
    if (task_ && !is_broken() && result) blocking([this] { task_->close(assigned_); });
    drop_task();
    return result;
  }

  void drop_task() {
    blocking([this] { task_.reset(); });
    has_task_failed_ = false;
    dead_letters_.close();
    batch_.clear();
    commit_at_ms_ = never;
    if (!consumer_.is_open()) return;
    set_reading(false);
    consumer_.set_paused({});
    commits_.on_task_dropped();
    // It fails only if the partition is no longer assigned.
    for (const auto& [partition, progress] : commits_.partitions())
      static_cast<void>(consumer_->seek_to(partition, {progress.topic_id, progress.next}));
  }

  void finish() override {
    consumer_.close(log());
    unverified_.clear();
    commits_ = {};
    is_consumer_broken_ = false;
  }

  TaskResult<> connect() {
    if (is_consumer_broken_) finish();
    if (consumer_.is_open()) return {};
    const kafka::OnRebalance listener{.assigned = [this](const auto& added) { on_assigned(added); },
                                      .revoked = [this](const auto& removed) { on_revoked(removed); },
                                      .lost = [this](const auto& removed) { on_lost(removed); }};
    HW_TRY(consumer_.open(listener, std::bind_front(&SinkRunner::on_topic_event, this)));
    consumer_->on_ready(waker());
    return {};
  }

  bool set_reading(bool reads) {
    const bool is_change = consumer_.set_reading(SinkConsumer::Reads{reads});
    if (is_change) lag_at_ms_ = 0;
    return is_change;
  }

  // -- Steps --

  Delay run() override {
    // The poll shows that the partitions of a pending batch are still ours.
    if (batch_.is_pending()) {
      set_reading(false);
      HW_TRY(poll());
    }
    if (!task_) HW_TRY(start_task());
    if (!batch_.is_pending() && !is_halted()) {
      set_reading(true);
      HW_ASSIGN(kafka::Records records, poll());
      HW_ASSIGN(const bool is_usable, accept(std::move(records)));
      if (!is_usable) return kafka::Task::at_once;
    }
    HW_TRY(check_gaps_when_known());
    if (is_halted()) return hold_at_gap();
    const bool has_records = batch_.is_pending();
    const TaskResult<> delivered = deliver();
    if (std::exchange(has_yielded_, false)) return kafka::Task::at_once;
    HW_TRY(delivered);
    if (monotonic_ms() >= commit_at_ms_) HW_TRY(commit());
    const std::int64_t lag_at_ms = update_lag();
    HW_ASSIGN(const std::int64_t check_at_ms, check_gaps_when_known());
    if (std::exchange(has_new_pauses_, false) || has_records || is_halted() || !consumer_.is_reading())
      return kafka::Task::at_once;
    return std::min(time_until(std::min({commit_at_ms_, lag_at_ms, check_at_ms})), task_->idle_limit());
  }

  // With nothing to write, it first compares all positions, so that one repair closes all gaps that they show.
  TaskResult<std::int64_t> check_gaps_when_known() {
    return is_halted() || batch_.is_pending() || unverified_.empty() ? check_gaps() : never;
  }

  // As in a pause, so that the task can go on by itself.
  Delay hold_at_gap() {
    HW_ASSIGN(const Milliseconds delay, hold());
    HW_ASSIGN(const std::int64_t check_at_ms, check_gaps());
    return is_halted() ? std::min(delay, time_until(check_at_ms)) : kafka::Task::at_once;
  }

  Delay hold() override {
    if (is_paused()) HW_TRY(connect());
    if (!consumer_.is_open() || is_consumer_broken_) return kafka::Task::until_woken;
    const bool was_reading = set_reading(false);
    if (task_ && (was_reading || monotonic_ms() >= commit_at_ms_)) HW_TRY(commit());
    HW_TRY(poll());
    measure_held_lag();
    return time_until(lag_at_ms_);
  }

  TaskResult<kafka::Records> poll() {
    auto polled = consumer_->poll(Milliseconds(0));
    if (polled && !callback_result_) consumer_.put_back(*polled);
    HW_TRY(std::exchange(callback_result_, {}));
    is_consumer_broken_ = is_consumer_broken_ || !polled;
    if (!polled) return kafka_error("Reading", polled.error());
    const std::optional<kafka::Error> trouble = polled->empty() ? consumer_->trouble() : std::nullopt;
    if (trouble && !trouble->is_transient()) return kafka_error("Reading", *trouble);
    if (trouble && is_unknown_topic(*trouble)) note_missing_topic(trouble->text);
    report_kafka_trouble(trouble ? trouble->text : "");
    return std::move(*polled);
  }

  // -- Callbacks within the consumer's poll() --

  bool has_usable_task() const { return task_ && callback_result_; }

  void on_assigned(const kafka::Partitions& added) {
    consumer_.on_assigned(added);
    unverified_.insert(added.begin(), added.end());
    positions_.on_assigned(added);
    check_gaps_soon();
    if (has_usable_task() && !added.empty()) callback_result_ = call_task([&] { return task_->open(added); });
    lag_at_ms_ = 0;
  }

  void on_revoked(const kafka::Partitions& removed) {
    if (has_usable_task()) callback_result_ = removed.empty() ? commit() : commit_before_close();
    on_lost(removed);
  }

  void on_lost(const kafka::Partitions& removed) {
    if (TaskResult<> drained = drain_deleted(removed); callback_result_) callback_result_ = std::move(drained);
    if (has_usable_task()) blocking([&] { task_->close(removed); });
    lag_at_ms_ = 0;
    bool is_in_batch = false;
    for (const kafka::Partition& partition : removed) {
      consumer_.on_lost(partition);
      unverified_.erase(partition);
      commits_.on_lost(partition);
      is_in_batch = is_in_batch || batch_.ends.contains(partition);
    }
    // Another task may write newer records, which these would overwrite.
    if (is_in_batch) drop_task();
  }

  // A topic may have been deleted just before a revocation, a stop or an error that the deletion has caused. Its event
  // would come too late to save what is buffered.
  TaskResult<> drain_deleted(const kafka::Partitions& removed) {
    if (!task_ || has_task_failed_ || is_cancelled()) return {};
    std::map<std::string, bool> is_deleted;
    for (const auto& [partition, progress] : commits_.partitions()) {
      if (!progress.is_buffered() || !removed.contains(partition)) continue;
      if (!is_deleted.contains(partition.topic)) {
        HW_ASSIGN(kafka::Admin admin, open_task_admin(config().consumer, environment_.runtime, probe_timeout));
        const auto facts = admin.describe_topic(partition.topic);
        if (!facts && !is_unknown_topic(facts.error()) && facts.error().is_transient()) break;  // an outage
        is_deleted[partition.topic] = facts ? facts->id != progress.topic_id : is_unknown_topic(facts.error());
      }
      if (is_deleted[partition.topic]) HW_TRY(call_task([&] { return task_->drain(partition); }));
    }
    return {};
  }

  kafka::Result<void> on_topic_event(const kafka::TopicEvent& event) {
    using enum kafka::TopicEvent::Kind;
    if (event.kind == partitions_added) return {};
    if (event.kind != offset_missing && has_usable_task())
      callback_result_ = call_task([&] { return task_->drain(event.partition); });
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
      for (const auto& [partition, start] : starts) {
        const auto known = commits_.partitions().find(partition);
        const std::int64_t next = known == commits_.partitions().end() ? start.offset : known->second.next;
        static_cast<void>(consumer_->seek_to(partition, {start.topic_id, next}));
      }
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
      const kafka::BlockingScope scope;
      HW_ASSIGN(const auto moved, positions_.verify(*consumer_, partition, position, reading, environment_.runtime));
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

  TaskResult<bool> verify_idle_partitions() {
    if (unverified_.empty() || monotonic_ms() < lag_at_ms_) return true;
    for (const kafka::Partition& partition : kafka::Partitions(unverified_)) {
      if (!consumer_->lag(partition)) continue;  // position() could wait
      const auto offset = consumer_->position(partition);
      if (!offset) continue;
      // An error does not replace the task: if the topic was deleted, nobody else has the records that it buffers.
      HW_ASSIGN(const bool stays,
                as_repeatable(verify(partition, {consumer_->topic_id(partition), *offset}, Reading::idle)));
      if (!stays) return false;
    }
    return true;
  }

  // After a repeatable error, the next call continues.
  TaskResult<> deliver() {
    if (batch_.is_pending()) {
      HW_TRY(batch_.decode(pipeline_, [this](const auto& record, const auto& error) { return skip(record, error); }));
      HW_TRY(dead_letters_.flush());
    }
    is_in_put_ = true;
    const auto put = call_task([this] { return task_->put(batch_.records); });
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
    if (auto prepared = call_task([this] { return task_->prepare_close(); }); !prepared)
      return prepared.error().is_retriable() ? retriable(prepared.error().text) : prepared;
    return commit();
  }

  TaskResult<> commit() {
    if (!batch_.is_pending()) follow_positions();
    commit_at_ms_ = never;
    kafka::Offsets offsets = commits_.offsets_to_flush();
    if (auto flushed = call_task([&] { return task_->flush(offsets); }); !flushed)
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
    return is_stored(blocking([&] { return positions_.store_marks(marks); }));
  }

  // A failure schedules another commit.
  bool is_stored(const TaskResult<>& stored) {
    if (stored) return true;
    warn(stored.error().text + "; it will be repeated");
    commit_later();
    return false;
  }

  TaskResult<> commit_offsets(const kafka::Offsets& offsets) {
    TaskResult<> stored =
        task_result("Committing offsets", consumer_->commit_with_metadata(positions_.tagged(offsets)));
    if (!stored && !stored.error().is_retriable()) return stored;
    if (stored) stored = blocking([&] { return positions_.store(offsets); });
    if (!is_stored(stored)) return {};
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
    if (!consumer_.has_joined()) return never;
    follow_positions();
    const std::optional<std::int64_t> lag = consumer_.known_lag();
    // Nothing announces the end of a fetch without records.
    if (!lag) return consumer_->trouble() ? now + held_lag_interval_ms : lag_at_ms_;
    set_lag(lag, {});
    return unverified_.empty() && lag == 0 ? never : now + held_lag_interval_ms;
  }

  void measure_held_lag() {
    if (monotonic_ms() < lag_at_ms_) return;
    kafka::Offsets pending;
    for (const auto& [partition, progress] : commits_.partitions())
      if (batch_.ends.contains(partition)) pending[partition] = progress.next;
    if (const auto lag = is_stopping() ? std::nullopt : consumer_.measure_lag(pending)) set_lag(lag, {});
    lag_at_ms_ = monotonic_ms() + held_lag_interval_ms;
  }

  const kafka::Partitions& assigned_ = consumer_.assigned();
  kafka::Partitions unverified_;  // of assigned_: not yet compared with the stored positions
  SinkBatch batch_;               // pending only with a task
  bool has_yielded_ = false;
  bool has_task_failed_ = false;
  bool has_new_pauses_ = false;  // so a poll must follow
  bool is_consumer_broken_ = false;
  bool is_replacement_ = false;  // the task was created after an error, and has not flushed yet
  bool has_unreported_progress_ = false;
  std::int64_t lag_at_ms_ = 0;
  TaskResult<> callback_result_;  // of the calls within poll()
  std::unique_ptr<SinkTask> task_;
};

}  // namespace

std::unique_ptr<TaskRunner> make_sink_runner(const TaskEnvironment& environment, TaskSpec spec, Pipeline pipeline) {
  return std::make_unique<SinkRunner>(environment, std::move(spec), std::move(pipeline));
}

}  // namespace highwater::connect
