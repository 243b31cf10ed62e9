// Schedules the polls and commits of a source task. Offsets are stored after their records are acknowledged or, with
// exactly-once support, in the same transaction. While Kafka takes no records, the batch waits without a thread.
#include <fmt/core.h>

#include "client/internal/read_turn.h"
#include "client/internal/settings.h"
#include "common/foundation/base/backoff.h"
#include "common/foundation/base/whole_number.h"
#include "common/io/linux/clock.h"
#include "connect/runtime/config/capture_mode.h"
#include "connect/runtime/tasks/batch_writer.h"
#include "connect/runtime/tasks/source_offsets.h"
#include "connect/runtime/tasks/table_describer.h"

namespace highwater::connect {
namespace {

constexpr Milliseconds wait_step = BatchWriter::wait_step;
constexpr std::int64_t stall_ms = 3000;  // without an acknowledgement, before the status says so
constexpr Duration longest_stall_delay = Duration::from_seconds(10);
constexpr std::int64_t transaction_margin_ms = 60'000;
constexpr std::size_t backlog_records = 100;  // in one batch

class SourceRunner final : public WorkerSourceContext {
 public:
  using WorkerSourceContext::WorkerSourceContext;

 private:
  using Done = BatchWriter::Done;

  TaskResult<> start() override {
    HW_TRY(connect());
    if (!store_) {
      HW_ASSIGN(store_, or_fatal(open_offset_store(environment_, config())));
    }
    const kafka::BlockingScope scope;
    if (const auto created = store_->log().create(); !created)
      return store_error("Creating the offset topic", created.error());
    auto offsets = store_->read(spec_.id.connector);
    if (!offsets) return store_error("Reading the offsets", offsets.error());
    start_offsets_ = std::move(*offsets);
    HW_ASSIGN(task_, config().type->start_source(config().own, *this));
    for (const auto& [id, aborting] : aborting_records_)
      writer_->copying_task()->hold_back(aborting.partition, aborting.record, time_until(aborting.retry_at_ms));
    if (CaptureTask* capture = writer_->capture_task()) {
      HW_TRY(histories_.start(TopicHistories::IsNew{start_offsets_.empty()}));
      capture->follow_compaction([this](const std::string& topic) { return histories_.compaction_lag(topic); });
      start_capture(*capture);
    }
    commit_at_ms_ = monotonic_ms() + commit_interval_ms();
    started_ms_ = progress_ms_ = monotonic_ms();
    // A task that copies from Kafka takes turns through its consumer.
    takes_turns_ = !names_clusters(*config().type);
    has_backlog_ = takes_turns_;
    return {};
  }

  void start_capture(const CaptureTask& capture) {
    std::shared_ptr<EndsTracker> tracker;
    // Without acknowledgements, no offset is known.
    if (capture.states_boundaries() && value_or_default(config().producer, std::string("acks")) != "0")
      tracker = std::make_shared<EndsTracker>(config().producer, runtime(),
                                              EndsTracker::Wakers{waker(), environment_.on_statement});
    writer_->reports().track_ends(tracker);
    stated_topics_.reset();
    describer_.emplace(*this, runtime(), histories_);
    capture_facts_.on_started(std::move(tracker));
    environment_.on_new_gap();
  }

  EndsTracker* ends_tracker() { return writer_ ? writer_->reports().ends() : nullptr; }

  CaptureProgress note_progress(const CaptureTask& capture) {
    CaptureProgress progress = capture.progress();
    // A stream of events gets no topics for empty tables unless SQL needs them.
    if (const EndsTracker* tracker = ends_tracker(); tracker && (tracker->is_read() || config().own.flag(copy_key)))
      describer_->describe(capture, progress.shapes);
    if (capture_facts_.on_polled(capture, progress, config(), gaps())) environment_.on_new_gap();
    if (CaptureEnds::Patterns topics = capture_facts_.captured(); ends_tracker() && topics != stated_topics_) {
      stated_topics_ = std::move(topics);
      const std::set<std::string> written = environment_.statuses.topics(connector_name());
      ends_tracker()->update([&](CaptureEnds& ends) { ends.set_topics(stated_topics_, written); });
    }
    return progress;
  }

  // The producer has taken the batch. Skipped records have gaps by now, which readers learn of first.
  void note_boundary(const CaptureTask& capture, EndsTracker& tracker) {
    CaptureProgress progress = note_progress(capture);
    CaptureEnds::Patterns held = capture_facts_.held();
    tracker.update([&](CaptureEnds& ends) {
      ends.on_skipped(writer_->skipped_refusals());
      if (progress.boundary)
        ends.on_boundary({std::move(*progress.boundary), progress.current_ms, progress.answered, std::move(held),
                          describer_->definitions()});
      if (progress.is_in_snapshot) ends.on_snapshot(describer_->definitions());
      if (!commits_.is_in_transaction()) ends.on_committed();
    });
    // The last records of a transaction do not linger.
    if (progress.boundary && !writer_->batch().records.empty())
      static_cast<void>(writer_->producer().flush(Milliseconds(0)));
  }

  std::unexpected<TaskError> store_error(std::string_view action, const Failure& error) const {
    std::string text = fmt::format("{} failed: {}", action, error.text);
    return store_->log().is_failure_permanent() ? fatal(std::move(text)) : retriable(std::move(text));
  }

  TaskResult<> release() override {
    capture_facts_.on_released();
    if (EndsTracker* tracker = ends_tracker()) tracker->close();
    leave_turn();
    if (commits_.has_lost_records() && writer_->copying_task() != nullptr && !is_transactional_ && !has_transforms())
      writer_->keep_acknowledged_positions();
    // A batch was sent completely before its offsets became pending, so they are valid even after an error.
    if (is_broken()) blocking([this] { task_.reset(); });
    if (auto* writing = dynamic_cast<SelfWritingSourceTask*>(task_.get()); writing && commits_.may_poll())
      for (const SourceOffset& offset : blocking([writing] { return writing->last_offsets(); }))
        commits_.set_offset(offset);
    Done done = true;
    if (writer_ && (is_broken() ? commits_.may_commit_after_error() : commits_.may_commit_early())) {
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
    if (writer_)
      writer_->producer().close(commits_.is_in_transaction() && !is_cancelled() ? wait_step : Milliseconds());
    writer_.reset();
    commits_ = SourceCommits(boundary_);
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
    HW_ASSIGN(auto producer, task_result("Creating the producer", kafka::Producer::open(settings, runtime())));
    writer_.emplace(*this, task_, commits_, aborting_records_, histories_, std::move(producer));
    if (!is_transactional_) return {};
    // Before, because starting transactions fences the producer of a successor, which has the same id. After, because
    // the fencing by newer tasks may have preceded this producer.
    HW_TRY(check_is_current());
    HW_TRY(task_result("Starting transactions", writer_->producer().init_transactions()));
    return check_is_current();
  }

  TaskResult<> check_is_current() {
    if (const auto read = blocking([this] { return environment_.configs.log().read_to_end(); }); !read)
      return retriable(read.error().text);
    const ConnectorPtr state = environment_.configs.find(spec_.id.connector);
    if (!state || state->tasks_offset != spec_.tasks_offset)
      return retriable("The connector's task configurations have changed");
    if (is_stopping()) return retriable("The task was stopped while it started");
    return {};
  }

  // Kafka reports a transaction that timed out only as an outdated epoch, and each retry would take as long again.
  Delay run() override {
    Delay delay = advance();
    if (!delay && commits_.is_in_transaction() && boundary_ == Boundary::connector &&
        monotonic_ms() - writer_->transaction_begun_ms() > transaction_timeout_ms_)
      delay.error().text += fmt::format(
          ". The transaction was open for more than {} ms; raise producer.override.transaction.timeout.ms, or set "
          "transaction.boundary=poll",
          transaction_timeout_ms_);
    return delay;
  }

  Delay advance() {
    if (is_stalled()) return wait_for_kafka();
    if (commits_.may_poll() && (!commits_.is_in_transaction() || commits_.may_commit_early()) &&
        turn_.update(client::ReadTurn::Need{has_backlog_}, io::read_monotonic()) == client::ReadTurn::State::waiting)
      return wait_for_turn();
    HW_ASSIGN(const bool is_done, work());
    if (!is_done) return on_stall();
    const bool is_flushed = writer_->producer().waiting() == 0;
    HW_TRY(check_deliveries());
    if (!is_flushed && monotonic_ms() - progress_ms_ > stall_ms) return on_stall();
    if (is_flushed) end_stall();
    const SourceBatch& batch = writer_->batch();
    // A replaced task may be idle at first, and then meet the same error.
    if (is_flushed && batch.idle_time.count() > 0 && monotonic_ms() - started_ms_ >= wait_step.count()) on_success();
    if (batch.idle_socket >= 0 && !environment_.sockets.watch(batch.idle_socket, waker()))
      return retriable("Cannot watch the connector's socket; see the limits on open files and epoll watches");
    return std::min({batch.idle_time,
                     commits_.waits_for_interval() ? time_until(commit_at_ms_) : kafka::Task::until_woken,
                     is_flushed && !is_recovering() ? kafka::Task::until_woken : wait_step});
  }

  Delay wait_for_turn() {
    writer_->drop_batch();
    if (commits_.is_in_transaction() || !commits_.has_committed_all()) {
      HW_ASSIGN(const bool is_done, commit());
      if (!is_done) return on_stall();
    }
    blocking([this] { task_->keep_alive(); });
    return Milliseconds(turn_.check_interval().ms());
  }

  void leave_turn() { turn_.update(client::ReadTurn::Need::no, io::read_monotonic()); }

  Done work() {
    CaptureTask* const capture = writer_->capture_task();
    EndsTracker* const tracker = ends_tracker();
    if (commits_.may_poll()) {
      if (capture != nullptr) histories_.remove_truncated();
      if (tracker != nullptr) capture->on_request(tracker->requests());
      if (tracker != nullptr && tracker->is_read()) capture->on_reader();
      HW_TRY(writer_->poll());
      const SourceBatch& batch = writer_->batch();
      has_backlog_ = takes_turns_ && batch.records.size() >= backlog_records && batch.idle_time.count() == 0;
      if (!has_backlog_) leave_turn();
      if (capture != nullptr) note_progress(*capture);
      if (const auto lag_bytes = batch.lag_bytes) set_lag({}, lag_bytes);
      if (writer_->producer().waiting() == 0) progress_ms_ = monotonic_ms();
    }
    if (commits_.has_batch()) {
      HW_ASSIGN(const bool is_sent, writer_->send_batch(commit_at_ms_));
      if (!is_sent) return false;
      HW_TRY(check_deliveries());
      if (tracker != nullptr) note_boundary(*capture, *tracker);
    }
    return commits_.is_committing() ? commit() : true;
  }

  Delay hold() override {
    leave_turn();
    if (!task_) return kafka::Task::until_woken;
    if (is_paused() && commits_.may_commit_early() && !is_stalled()) {
      HW_ASSIGN(const bool is_done, commit());
      if (!is_done) return on_stall();
    }
    blocking([this] { task_->keep_alive(); });
    return wait_step;
  }

  TaskResult<> check_deliveries() {
    const TaskResult<> checked = writer_->check_deliveries();
    if (!writer_->reports().take_acknowledgements()) return checked;
    progress_ms_ = monotonic_ms();
    end_stall();
    if (!is_transactional_) on_progress();
    return checked;
  }

  bool is_stalled() { return monotonic_ms() < stalled_until_ms_ && !writer_->reports().has_acknowledgements(); }

  void end_stall() {
    stalled_until_ms_ = stalls_ = 0;
    if (writer_) writer_->send_error().clear();
    report_kafka_trouble("");
  }

  Milliseconds wait_for_kafka() {
    leave_turn();
    blocking([this] { task_->keep_alive(); });
    return std::min(wait_step, time_until(stalled_until_ms_));
  }

  Delay on_stall() {
    HW_TRY(check_deliveries());
    if (monotonic_ms() - progress_ms_ <= stall_ms && !is_recovering()) {
      blocking([this] { task_->keep_alive(); });
      return kafka::Task::at_once;
    }
    const std::string& error = writer_->send_error();
    report_kafka_trouble(error.empty() ? "Kafka has not acknowledged the last records yet" : error);
    HW_TRY(writer_->check_topics());
    stalls_ = std::min(stalls_ + 1, 100);
    stalled_until_ms_ =
        monotonic_ms() + exponential_backoff(Duration::from_seconds(1), longest_stall_delay, stalls_).ms();
    return wait_for_kafka();
  }

  Done commit() {
    using Step = SourceCommits::Step;
    commits_.begin_commit();
    for (Step step = commits_.next(); step != Step::none; step = commits_.next()) {
      if (step == Step::flush) {
        if (!writer_->producer().flush(wait_step)) return false;
        HW_TRY(check_deliveries());
        commits_.on_flushed();
      } else if (step == Step::send_offsets) {
        commits_.on_offsets_sent();
        HW_TRY(writer_->send_offsets(*store_));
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
    // Only a truncate event that readers see may remove records. After a crash before the offsets, it is sent again.
    if (!is_transactional_) histories_.on_committed();
    HW_TRY(is_transactional_ ? commit_transaction(commit.offsets) : store_offsets(commit.offsets));
    if (is_transactional_) histories_.on_committed();
    for (const SourceOffset& stored : commit.offsets)
      if (writer_->capture_task() != nullptr && stored.offset.contains(running_member)) running_offset_ = stored;
    commits_.on_committed();
    if (EndsTracker* tracker = ends_tracker()) tracker->update([](CaptureEnds& ends) { ends.on_committed(); });
    ++counters_.commits;
    writer_->pass_receipts();
    if (task_) HW_TRY(blocking([&] { return task_->committed(commit.offsets); }));
    for (const std::string& id : commit.signals)
      HW_TRY(task_result("Removing a signal",
                         blocking([&] { return environment_.statuses.withdraw_signal(connector_name(), id); })));
    return {};
  }

  TaskResult<> store_offsets(std::span<const SourceOffset> offsets) {
    // After cancel(), the task may already run elsewhere.
    if (is_cancelled()) return retriable("The task was stopped before it stored its offsets");
    const auto written = blocking([&] { return store_->write(spec_.id.connector, offsets); });
    return written ? TaskResult<>() : store_error("Storing the offsets", written.error());
  }

  TaskResult<> commit_transaction(std::span<const SourceOffset> offsets) {
    HW_TRY(task_result("Committing the transaction", writer_->producer().commit_transaction()));
    store_->copy_to_fallback(spec_.id.connector, offsets);
    on_progress();
    return {};
  }

  const Boundary boundary_ = commits_.boundary();
  const bool is_transactional_ = boundary_ != Boundary::none;
  std::shared_ptr<OffsetStore> store_;
  std::optional<SourceOffset> running_offset_;  // the last committed one, if it has running_member
  std::int64_t transaction_timeout_ms_ = 0;
  std::int64_t started_ms_ = 0;
  std::int64_t progress_ms_ = 0;  // when Kafka last acknowledged a record, or had none to acknowledge
  std::int32_t stalls_ = 0;       // since then
  std::int64_t stalled_until_ms_ = 0;
  client::ReadTurn turn_;
  bool takes_turns_ = false;
  bool has_backlog_ = false;                       // as the last poll suggests
  BatchWriter::AbortingRecords aborting_records_;  // they outlast the task
  CaptureEnds::Patterns stated_topics_;
  TopicHistories histories_{*this, environment_};
  std::optional<TableDescriber> describer_;
  std::unique_ptr<SourceTask> task_;
  std::optional<BatchWriter> writer_;  // exists while the task does
};

}  // namespace

std::unique_ptr<TaskRunner> make_source_runner(const TaskEnvironment& environment, TaskSpec spec, Pipeline pipeline) {
  return std::make_unique<SourceRunner>(environment, std::move(spec), std::move(pipeline));
}

}  // namespace highwater::connect
