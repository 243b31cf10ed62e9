#include "common/machines/supervisor/supervisor.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/backoff.h"
#include "common/foundation/base/check.h"

namespace highwater::supervisor {

Supervisor::Supervisor(Options options, Target target) : options_(options), random_(options.seed), target_(target) {}

Action Supervisor::next(Instant now) const {
  const bool may_work = target_ == Target::running && !has_failed_ && now >= retry_at_;
  if (!has_job_) return may_work ? Action::start : Action::wait;
  if (must_stop_ || target_ == Target::stopped) return Action::stop;
  return may_work ? Action::run : Action::hold;
}

Instant Supervisor::deadline(Instant now) const {
  return target_ == Target::running && !has_failed_ && now < retry_at_ ? retry_at_ : Instant::never();
}

Status Supervisor::status() const {
  Status status = status_;
  if (target_ == Target::stopped && !has_job_)
    status.state = State::stopped;
  else if (has_failed_)
    status.state = State::failed;
  else if (target_ == Target::paused)
    status.state = State::paused;
  else if (failures_ > 0 || !obstacle_.empty())
    status.state = State::retrying;
  else
    status.state = has_job_ && !must_stop_ ? State::running : State::starting;
  return status;
}

void Supervisor::set_target(Target target) {
  if (target_ == Target::stopped) return;
  // The time of a pause does not count towards the retry limit.
  if (target_ == Target::paused && target == Target::running) failures_ = 0;
  target_ = target;
}

void Supervisor::restart() {
  must_stop_ = has_job_;
  has_failed_ = false;
  failures_ = 0;
  retry_at_ = {};
}

void Supervisor::on_started() {
  HW_CHECK(!has_job_);
  has_job_ = true;
}

void Supervisor::on_stopped() {
  has_job_ = must_stop_ = false;
  obstacle_.clear();
}

void Supervisor::on_error(Now now, JobError error) {
  must_stop_ = has_job_;
  on_call_error(now, std::move(error));
}

void Supervisor::on_call_error(Now now, JobError error) {
  if (has_failed_) return;  // errors while a failed job is released would hide the cause
  if (failures_ == 0) failing_since_ = now.instant;
  if (error.is_transient && options_.retry_limit && now.instant - failing_since_ >= *options_.retry_limit) {
    error.text += fmt::format(" (retries stopped after {} ms)", options_.retry_limit->ms());
    error.is_transient = false;
  }
  record_error(now, std::move(error.text));
  if (!error.is_transient) {
    has_failed_ = true;
    must_stop_ = has_job_;
    return;
  }
  if (failures_ < INT32_MAX) ++failures_;
  ++status_.retries;
  const Duration delay = exponential_backoff(options_.first_delay, options_.longest_delay, failures_, random_);
  retry_at_ = now.instant + std::max(std::min(delay, options_.longest_delay), error.retry_after);
}

void Supervisor::set_obstacle(Now now, std::string text) {
  if (!has_job_ || has_failed_ || text == obstacle_) return;
  obstacle_ = text;
  if (!text.empty()) record_error(now, std::move(text));
}

void Supervisor::on_progress(Now now) {
  status_.last_progress_time = now.wall;
  on_success();
}

void Supervisor::on_success() {
  if (must_stop_) return;  // the last commit of a broken job is no recovery
  failures_ = 0;
}

void Supervisor::record_error(Now now, std::string text) {
  status_.last_error = std::move(text);
  status_.last_error_time = now.wall;
}

}  // namespace highwater::supervisor
