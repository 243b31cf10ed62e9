#include "streams/runtime/job_runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <utility>

#include "common/protocol/api/error_code.h"

namespace highwater::streams {
namespace {

// A new client would only displace the other member again, or be refused again.
bool can_restart_after(const Error& error) {
  return error.is_transient() && error.code != api::wire_code(api::ErrorCode::fenced_instance_id) &&
         error.code != api::wire_code(api::ErrorCode::inconsistent_group_protocol);
}

template <class T>
Result<T> run_guarded(Job& job, Result<T> (Job::*work)()) {
  try {
    return (job.*work)();
  } catch (const std::exception& exception) {
    return failure(Error::Kind::config, fmt::format("An operator threw an exception: {}", exception.what()));
  }
}

}  // namespace

supervisor::Now read_clocks() { return {Instant() + Duration::from_ms(monotonic_ms()), {wall_clock_ms()}}; }

Milliseconds delay_until(Instant deadline) {
  if (deadline == Instant::never()) return kafka::Task::until_woken;
  return Milliseconds(std::max<std::int64_t>((deadline - read_clocks().instant).ms() + 1, 0));
}

JobRunner::JobRunner(Instance& instance, std::int64_t index, Factory create)
    : instance_(instance),
      index_(index),
      create_(std::move(create)),
      supervisor_({.first_delay = Duration::from_ms(500),
                   .longest_delay = Duration::from_seconds(5),
                   .seed = std::hash<std::string>()(instance.directory->process_id() + std::to_string(index))}),
      task_(instance.runtime.create_task([this] { return step(); })) {
  instance_.publish(index_, {});
}

Milliseconds JobRunner::step() {
  using supervisor::Action;
  while (!instance_.is_stopping()) {
    const Instant now = read_clocks().instant;
    switch (supervisor_.next(now)) {
      case Action::start:
        if (index_ != Instance::global_job && !instance_.has_global_tables_loaded()) return kafka::Task::until_woken;
        job_ = create_(*this);
        supervisor_.on_started();
        break;
      case Action::run: {
        const Result<Milliseconds> delay = run_guarded(*job_, &Job::step);
        if (delay) return *delay;
        on_error(delay.error());
        break;
      }
      case Action::stop:
        release_job();
        break;
      case Action::hold:
      case Action::wait:
        return delay_until(supervisor_.deadline(now));
    }
  }
  finish();
  return kafka::Task::until_woken;
}

void JobRunner::on_error(const Error& error) {
  const bool restarts = can_restart_after(error) && !instance_.is_stopping();
  // Whoever listens for changes reports the errors.
  const bool is_repeated = supervisor_.is_recovering() && error_ && error_->text == error.text;
  if (restarts && !is_repeated && !instance_.options.on_change)
    instance_.warn("Resuming from the last commit: " + error.text);
  error_ = error;
  supervisor_.on_error(read_clocks(), {error.text, restarts});
  publish_health();
  release_job();
  if (!restarts) instance_.stop(error);
}

void JobRunner::release_job() {
  job_.reset();
  supervisor_.on_stopped();
  instance_.publish(index_, {});
}

void JobRunner::finish() {
  if (!job_) return;
  if (const Result<void> finished = run_guarded(*job_, &Job::finish); !finished) return on_error(finished.error());
  release_job();
}

void JobRunner::close() {
  task_.stop();
  finish();
}

void JobRunner::on_progress() {
  supervisor_.on_progress(read_clocks());
  publish_health();
}

void JobRunner::on_success() {
  if (!supervisor_.is_recovering()) return;
  supervisor_.on_success();
  publish_health();
}

void JobRunner::set_obstacle(const std::optional<Error>& obstacle) {
  if (obstacle) error_ = obstacle;
  supervisor_.set_obstacle(read_clocks(), obstacle ? obstacle->text : "");
  publish_health();
}

void JobRunner::publish_health() {
  supervisor::Status status = supervisor_.status();
  const bool is_retrying = status.state == supervisor::State::retrying;
  instance_.publish_health(index_, {std::move(status), is_retrying ? error_ : std::nullopt});
}

}  // namespace highwater::streams
