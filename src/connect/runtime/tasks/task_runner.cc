#include "connect/runtime/tasks/task_runner.h"

#include <fmt/core.h>

#include <algorithm>
#include <exception>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/io/linux/clock.h"
#include "common/protocol/api/error_code.h"
#include "connect/runtime/tasks/advised_commands.h"

namespace highwater::connect {
namespace {

using supervisor::Action;
using supervisor::State;

constexpr std::int64_t skip_log_interval_ms = 10'000;
constexpr std::int64_t hold_retry_ms = 1000;
constexpr Duration max_wait_in_step = Duration::from_seconds(10);
constexpr std::size_t max_error_bytes = 8000;

supervisor::Now read_clocks() { return {io::read_monotonic(), io::read_wall()}; }

supervisor::Options supervisor_options(const Config& common) {
  supervisor::Options options{.longest_delay = Duration::from_ms(common.integer("errors.retry.delay.max.ms")),
                              .seed = static_cast<std::uint64_t>(io::read_monotonic().nanoseconds)};
  // A longer time would overflow, and never passes.
  if (const std::int64_t timeout = common.integer("errors.retry.timeout");
      timeout >= 0 && timeout < INT64_MAX / 1'000'000)
    options.retry_limit = Duration::from_ms(timeout);
  return options;
}

supervisor::Target supervisor_target(TargetState target) {
  if (target == TargetState::started) return supervisor::Target::running;
  return target == TargetState::paused ? supervisor::Target::paused : supervisor::Target::stopped;
}

Milliseconds time_between(Instant now, Instant deadline) {
  return deadline == Instant::never() ? kafka::Task::until_woken : Milliseconds((deadline - now).ms() + 1);
}

}  // namespace

kafka::Config with_defaults(kafka::Config base, kafka::Config defaults) {
  base.merge(defaults);
  return base;
}

bool is_unknown_topic(const kafka::Error& error) {
  return error.code == api::wire_code(api::ErrorCode::unknown_topic_or_partition);
}

TaskResult<kafka::Admin> open_task_admin(const kafka::Config& config, const kafka::Runtime& runtime,
                                         Milliseconds timeout) {
  const std::string ms = std::to_string(timeout.count());
  const kafka::Config settings = with_defaults(config, {{"default.api.timeout.ms", ms}, {"request.timeout.ms", ms}});
  return task_result("Creating the admin client", kafka::Admin::open(settings, runtime));
}

TaskResult<> ensure_topic(const kafka::Config& admin_config, const kafka::Runtime& runtime, kafka::NewTopic topic) {
  HW_ASSIGN(kafka::Admin admin, open_task_admin(admin_config, runtime, Milliseconds(10'000)));
  if (admin.describe_topic(topic.name)) return {};
  if (topic.partitions == -1) topic.partitions.reset();
  if (topic.replicas == -1) topic.replicas.reset();
  const auto created = admin.create_topic(topic);
  if (created || created.error().code == api::wire_code(api::ErrorCode::topic_already_exists)) return {};
  return kafka_error("Creating topic " + topic.name, created.error());
}

TaskRunner::TaskRunner(const TaskEnvironment& environment, TaskSpec spec, Pipeline pipeline)
    : environment_(environment),
      spec_(std::move(spec)),
      pipeline_(std::move(pipeline)),
      log_(*this, std::string(config().type->task_class),
           fmt::format("[{}|task-{}] ", spec_.id.connector, spec_.id.task)),
      supervisor_(supervisor_options(config().common)),
      steps_(environment.runtime.create_task([this] { return step(); })) {
  pipeline_.use_log(log_);
}

// -- For other threads --

void TaskRunner::set_target(TargetState target) {
  {
    const std::lock_guard lock(mutex_);
    if (!is_stopping()) target_ = target;
  }
  changed_.notify_all();
  steps_.wake();
}

void TaskRunner::cancel() {
  is_cancelled_ = true;
  pipeline_.cancel();
}

bool TaskRunner::wait_until_ended(std::int64_t deadline_ms) {
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, time_until(deadline_ms), [this] { return has_ended_; });
}

void TaskRunner::join() {
  set_target(TargetState::stopped);
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return has_ended_; });
  lock.unlock();
  steps_.stop();
}

JobStatus TaskRunner::status() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

std::shared_ptr<const TaskReport> TaskRunner::report() const {
  const std::lock_guard lock(mutex_);
  return report_;
}

void TaskRunner::watch_status() {
  const std::lock_guard lock(mutex_);
  is_status_watched_ = true;
}

// -- Steps --

Milliseconds TaskRunner::time_until(std::int64_t deadline_ms) {
  if (deadline_ms == never) return kafka::Task::until_woken;
  return Milliseconds(std::max<std::int64_t>(0, deadline_ms - monotonic_ms()));
}

Milliseconds TaskRunner::step() {
  if (is_finished_) return kafka::Task::until_woken;
  waited_in_step_ = {};
  Milliseconds delay = kafka::Task::at_once;
  try {
    delay = act();
  } catch (const std::exception& exception) {
    handle({.text = fmt::format("Internal error: {}", exception.what())}, Recovery::replace_task);
  }
  publish_status();
  if (is_finished_) changed_.notify_all();
  if (is_finished_ && is_stopping()) environment_.on_stopped();
  return delay;
}

Milliseconds TaskRunner::act() {
  supervisor_.set_target(supervisor_target(target_));
  const Instant now = io::read_monotonic();
  switch (supervisor_.next(now)) {
    case Action::start:
      // It counts as started even if that fails, so that release() follows.
      supervisor_.on_started();
      waiting_for_.clear();
      kafka_trouble_.clear();
      if (const auto started = start(); !started) handle(started.error(), Recovery::replace_task);
      break;
    case Action::run: {
      if (wants_commit_.exchange(false)) request_commit();
      const Delay delay = run();
      if (delay) return *delay;
      handle(delay.error(),
             delay.error().kind == TaskError::Kind::repeatable ? Recovery::repeat_call : Recovery::replace_task);
      break;
    }
    case Action::stop:
      stop_job();
      break;
    case Action::wait:
      if (!is_stopping() && supervisor_.status().state != State::failed) return idle(now);
      is_finished_ = true;
      finish();
      return kafka::Task::until_woken;
    case Action::hold:
      return idle(now);
  }
  return kafka::Task::at_once;
}

Milliseconds TaskRunner::idle(Instant now) {
  const Delay delay = monotonic_ms() < hold_at_ms_ ? time_until(hold_at_ms_) : hold();
  if (delay) return std::min(*delay, time_between(now, supervisor_.deadline(now)));
  hold_at_ms_ = monotonic_ms() + hold_retry_ms;
  handle(delay.error(), Recovery::replace_task);
  return kafka::Task::at_once;
}

void TaskRunner::stop_job() {
  // First, so that an exception cannot repeat the release.
  supervisor_.on_stopped();
  set_report(nullptr);
  const auto released = release();
  is_broken_ = false;
  if (!released) log_.warn("While the task was stopping: {}", released.error().text);
}

void TaskRunner::handle(const TaskError& error, Recovery recovery) {
  const supervisor::Now now = read_clocks();
  if (supervisor_.status().state == State::failed) {
    is_broken_ = true;
    return;  // back_off() has failed it
  }
  supervisor::JobError job_error{redacted(error.text), error.is_retriable(),
                                 Duration::from_ms(error.retry_after.count())};
  if (recovery == Recovery::repeat_call) {
    supervisor_.on_call_error(now, std::move(job_error));
  } else {
    supervisor_.on_error(now, std::move(job_error));
    is_broken_ = supervisor_.next(now.instant) == Action::stop;  // unless there is no task
  }
  if (is_stopping()) return;
  const supervisor::Status status = supervisor_.status();
  if (status.state == State::failed) {
    details_.trace = status.last_error + (error.is_retriable() ? "; see errors.retry.timeout" : "");
    log_.error("The task has failed and must be restarted manually: {}", details_.trace);
    return;
  }
  ++counters_.retries;
  const Instant deadline = supervisor_.deadline(now.instant);
  log_.warn("Retrying in {} ms: {}", deadline == Instant::never() ? 0 : (deadline - now.instant).ms(), error.text);
}

TaskResult<> TaskRunner::back_off(std::string_view reason, Milliseconds at_least) {
  const TaskError error{TaskError::Kind::retriable, std::string(reason), at_least};
  // Then the task is replaced, and waits without a thread. Little is lost by that before its first put().
  const bool is_worth_waiting = is_in_put_ && waited_in_step_ + Duration::from_ms(at_least.count()) < max_wait_in_step;
  if (!is_worth_waiting || target_ != TargetState::started) return std::unexpected(error);
  handle(error, Recovery::repeat_call);
  if (supervisor_.status().state == State::failed) return std::unexpected(error);
  publish_status();
  const Instant now = io::read_monotonic();
  const Instant deadline = supervisor_.deadline(now);
  const Milliseconds delay = std::min(deadline == Instant::never() ? Milliseconds(1) : time_between(now, deadline),
                                      Milliseconds(max_wait_in_step.ms()));
  waited_in_step_ = waited_in_step_ + Duration::from_ms(delay.count());
  std::unique_lock lock(mutex_);
  if (changed_.wait_for(lock, delay, [this] { return target_ != TargetState::started; })) return std::unexpected(error);
  return {};
}

void TaskRunner::on_progress() {
  on_success();
  supervisor_.on_progress(read_clocks());
}

void TaskRunner::on_success() {
  const bool was_recovering = is_recovering();
  supervisor_.on_success();
  if (was_recovering && !is_recovering()) log_.info("The task has recovered");
}

// -- Status --

void TaskRunner::set_obstacle(std::string& current, std::string_view reason) {
  if (current == reason) return;
  if (current.empty()) log_.warn("{}", reason);
  current = reason;
  supervisor_.set_obstacle(read_clocks(), redacted(kafka_trouble_.empty() ? waiting_for_ : kafka_trouble_));
}

void TaskRunner::report_halt(std::string_view reason) {
  if (std::exchange(halt_, redacted(reason)) == halt_) return;
  if (is_halted()) log_.error("{}", halt_);
  if (!is_halted()) log_.info("The task continues");
}

std::string TaskRunner::redacted(std::string_view text) const {
  return config().secrets.redact(with_connector_named(text, config())).substr(0, max_error_bytes);
}

void TaskRunner::warn(std::string_view text) {
  log_.warn("{}", text);
  details_.last_error = redacted(text);
  details_.last_error_ms = wall_clock_ms();
}

void TaskRunner::set_lag(std::optional<std::int64_t> records, std::optional<std::int64_t> bytes) {
  details_.lag = records;
  details_.lag_bytes = bytes;
}

void TaskRunner::set_report(std::shared_ptr<const TaskReport> report) {
  const std::lock_guard lock(mutex_);
  report_ = std::move(report);
}

void TaskRunner::publish_status() {
  supervisor::Status job = supervisor_.status();
  const bool has_failed = job.state == State::failed;
  // FAILED appears once the last offsets are committed.
  if (has_failed && !is_finished_) return;
  if (job.state != State::retrying) {
    details_.retrying_since_ms = 0;
  } else if (details_.retrying_since_ms == 0) {
    details_.retrying_since_ms = wall_clock_ms();
  }
  JobStatus status = details_;
  status.state = has_failed ? JobState::failed : job.state == State::paused ? JobState::paused : JobState::running;
  status.is_retrying = job.state == State::retrying;
  status.last_progress_ms = job.last_progress_time.value_or(WallTime()).ms;
  if (job.last_error_time && (has_failed || status.is_retrying ||
                              (job.last_error != missing_topic_ && job.last_error_time->ms >= status.last_error_ms))) {
    status.last_error = std::move(job.last_error);
    status.last_error_ms = job.last_error_time->ms;
  }
  if (is_halted() && status.state == JobState::running) {
    status.state = JobState::failed;
    status.trace = halt_;
    status.is_retrying = true;
  }
  if (has_failed) status.lag = status.lag_bytes = std::nullopt;
  {
    const std::lock_guard lock(mutex_);
    has_ended_ = is_finished_;
    if (is_stopping() || status == status_) return;
    const bool is_news = std::exchange(is_status_watched_, false) || status.state != status_.state;
    status_ = std::move(status);
    if (!is_news) return;
  }
  environment_.on_status_change(spec_.id);
}

TaskResult<> TaskRunner::tolerate(const std::string& text, std::string_view content, Skipping skipping) {
  const Config& common = config().common;
  const bool skips = skipping == Skipping::always || common.text("errors.tolerance") == "all";
  if (common.flag("errors.log.enable")) {
    const bool quotes = common.flag("errors.log.include.messages") && !content.empty();
    log_.error("{}{}{}", text, quotes ? "; " : "", quotes ? printable(content) : "");
  } else if (const std::int64_t now = monotonic_ms(); skips && now >= next_skip_log_ms_) {
    next_skip_log_ms_ = now + skip_log_interval_ms;
    log_.warn("Skipped {} records so far (errors.log.enable=true logs each). {}", counters_.skipped + 1, text);
  }
  if (!skips) {
    const char* const alternative = config().type->is_sink()
                                        ? "If the record itself is wrong, errors.tolerance=all with "
                                          "errors.deadletterqueue.topic.name moves such records to that topic."
                                        : "With errors.tolerance=all, such records would be lost.";
    return fatal(fmt::format("{}. Correct the cause and restart the connector, which tries the record again. {}", text,
                             alternative));
  }
  ++counters_.skipped;
  details_.last_error = redacted(text);
  details_.last_error_ms = wall_clock_ms();
  return {};
}

void TaskRunner::track_topic(const std::string& topic) {
  if (worker().tracks_topics) environment_.statuses.add_topic(spec_.id, topic);
}

void TaskRunner::write(const LogLine& line) {
  environment_.log.write({line.level, line.logger, line.context, config().secrets.redact(line.text)});
}

}  // namespace highwater::connect
