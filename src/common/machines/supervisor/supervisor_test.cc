#include "common/machines/supervisor/supervisor.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>

namespace highwater::supervisor {
namespace {

constexpr Options options{.first_delay = Duration::from_ms(100), .longest_delay = Duration::from_ms(5000)};

Now at_ms(std::int64_t ms) { return {Instant{} + Duration::from_ms(ms), WallTime{ms}}; }

// A driver and a job whose surroundings fail at random, in virtual time.
class SupervisedJob {
 public:
  explicit SupervisedJob(std::uint64_t seed) : random_(seed), supervisor_(with_seed(seed)) {}

  void disturb() {
    const auto draw = random_.below(100);
    if (draw < 3) set_paused(!is_paused_);
    if (draw == 3) restart();
    if (draw >= 4 && draw < 10) is_down_ = !is_down_;
    if (draw == 10) is_denied_ = !is_denied_;
  }

  void repair() {
    is_down_ = is_denied_ = false;
    set_paused(false);
    if (has_failed_) restart();
  }

  void step() {
    const Now now = at_ms(ms_);
    const Action action = supervisor_.next(now.instant);
    if (action == Action::start || action == Action::run) {
      REQUIRE(has_job_ == (action == Action::run));
      REQUIRE(!(is_paused_ || has_failed_ || is_broken_));
      REQUIRE(ms_ >= not_before_ms_);
      work(now);
    } else if (action == Action::stop) {
      REQUIRE(has_job_);
      has_job_ = is_broken_ = false;
      supervisor_.on_stopped();
    } else {
      REQUIRE(has_job_ == (action == Action::hold));
      skip_to_deadline(now);
    }
    check_status();
  }

  void stop() {
    supervisor_.set_target(Target::stopped);
    supervisor_.set_target(Target::running);
    supervisor_.restart();
    REQUIRE(supervisor_.next(at_ms(ms_).instant) == (has_job_ ? Action::stop : Action::wait));
    supervisor_.on_stopped();
    CHECK(supervisor_.next(Instant::never()) == Action::wait);
    CHECK(supervisor_.status().state == State::stopped);
  }

  State state() const { return supervisor_.status().state; }

 private:
  static Options with_seed(std::uint64_t seed) {
    Options seeded = options;
    seeded.seed = seed;
    return seeded;
  }

  void set_paused(bool is_paused) {
    if (is_paused_ && !is_paused) is_failing_ = false;
    is_paused_ = is_paused;
    supervisor_.set_target(is_paused ? Target::paused : Target::running);
  }

  void restart() {
    supervisor_.restart();
    has_failed_ = is_failing_ = false;
    is_broken_ = has_job_;
    not_before_ms_ = 0;
  }

  void work(Now now) {
    ms_ += random_.between(0, 20);
    if (is_down_ || is_denied_) return report_error(now);
    if (!std::exchange(has_job_, true)) return supervisor_.on_started();
    supervisor_.on_progress(now);
    last_progress_ = now.wall;
    is_failing_ = false;
  }

  void report_error(Now now) {
    last_error_ = "error at " + std::to_string(now.wall.ms);
    const JobError error{last_error_, !is_denied_, Duration::from_ms(random_.between(0, 200))};
    const bool repeats_call = has_job_ && random_.chance_ppm(500'000);
    repeats_call ? supervisor_.on_call_error(now, error) : supervisor_.on_error(now, error);
    has_failed_ = is_denied_;
    is_failing_ = true;
    is_broken_ = has_job_ && (!repeats_call || has_failed_);
    not_before_ms_ = has_failed_ ? 0 : now.wall.ms + std::max<std::int64_t>(80, error.retry_after.ms());
  }

  void skip_to_deadline(Now now) {
    const Instant deadline = supervisor_.deadline(now.instant);
    REQUIRE((deadline == Instant::never()) == (is_paused_ || has_failed_));
    if (deadline == Instant::never()) return;
    REQUIRE(deadline > now.instant);
    REQUIRE(deadline - now.instant <= options.longest_delay);
    ms_ += (deadline - now.instant).ms() + 1;
  }

  void check_status() const {
    const Status status = supervisor_.status();
    REQUIRE(status.last_error == last_error_);
    REQUIRE(status.last_progress_time == last_progress_);
    REQUIRE((status.state == State::failed) == has_failed_);
    REQUIRE((status.state == State::running) == (has_job_ && !(is_broken_ || is_failing_ || is_paused_)));
  }

  Random random_;
  Supervisor supervisor_;
  std::int64_t ms_ = 0;
  std::int64_t not_before_ms_ = 0;
  bool is_down_ = false, is_denied_ = false;
  bool has_job_ = false, is_broken_ = false, is_paused_ = false, is_failing_ = false, has_failed_ = false;
  std::string last_error_;
  std::optional<WallTime> last_progress_;
};

TEST_CASE("under random faults the status is true, retries wait, and the job recovers") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    SupervisedJob job(seed);
    for (int i = 0; i < 500; ++i) {
      job.disturb();
      job.step();
    }
    job.repair();
    for (int i = 0; i < 5; ++i) job.step();
    CHECK(job.state() == State::running);
    job.stop();
  }
}

TEST_CASE("delays double up to the longest, and start over after a success") {
  Supervisor supervisor(options);
  supervisor.on_started();
  const auto delay_ms = [&supervisor] {
    supervisor.on_call_error(at_ms(0), {"down", true});
    return (supervisor.deadline(Instant{}) - Instant{}).ms();
  };
  for (const std::int64_t expected : {100, 200, 400, 800, 1600, 3200, 5000, 5000}) {
    const std::int64_t delay = delay_ms();
    CHECK(delay >= expected * 8 / 10);
    CHECK(delay <= std::min<std::int64_t>(expected * 12 / 10, 5000));
  }
  supervisor.on_success();
  CHECK(delay_ms() <= 120);
}

TEST_CASE("a job fails at the retry limit, and later errors do not hide the cause") {
  Supervisor supervisor({.retry_limit = Duration::from_ms(1000)});
  supervisor.on_error(at_ms(500), {"down", true});
  supervisor.on_error(at_ms(1499), {"down", true});
  CHECK(supervisor.status().state == State::retrying);
  supervisor.on_error(at_ms(1500), {"down", true});
  supervisor.on_error(at_ms(1600), {"closed", false});
  CHECK(supervisor.status().state == State::failed);
  CHECK(supervisor.status().last_error == "down (retries stopped after 1000 ms)");
}

TEST_CASE("an obstacle shows in the status and stops no work") {
  Supervisor supervisor(options);
  supervisor.on_started();
  supervisor.set_obstacle(at_ms(7), "no leader");
  CHECK(supervisor.status().state == State::retrying);
  CHECK(supervisor.next(at_ms(7).instant) == Action::run);
  supervisor.set_obstacle(at_ms(9), "");
  CHECK(supervisor.status().state == State::running);
  CHECK(supervisor.status().last_error_time == WallTime{7});
}

}  // namespace
}  // namespace highwater::supervisor
