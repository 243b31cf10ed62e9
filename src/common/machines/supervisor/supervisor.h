// The life cycle of a long-running job, such as a connector task, a query or a topic log: when it starts, is retried,
// pauses, fails and stops, and what its status says. The driver asks next(), does what it says, and reports the result.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/foundation/base/random.h"
#include "common/foundation/base/time.h"

namespace highwater::supervisor {

// Deadlines use the monotonic clock; the status shows the wall clock.
struct Now {
  Instant instant;
  WallTime wall;
};

struct Options {
  Duration first_delay = Duration::from_ms(300);
  Duration longest_delay = Duration::from_seconds(60);
  std::optional<Duration> retry_limit = {};  // a job fails after errors for this long without a success
  std::uint64_t seed = 0;                    // of the jitter
};

struct JobError {
  std::string text;
  bool is_transient = false;  // otherwise a person must change something, and the job fails
  Duration retry_after = {};  // the least delay, if the other system named one
};

enum class Target : std::uint8_t { running, paused, stopped };

enum class State : std::uint8_t {
  starting,
  running,   // able to progress
  retrying,  // after a transient error, or while an obstacle is reported
  paused,
  failed,   // until restart()
  stopped,  // final
};

enum class Action : std::uint8_t {
  start,  // create the job, then call on_started() or on_error()
  run,    // let it work
  hold,   // keep it, but let it do no work: it is paused, or waits until deadline() to repeat a call
  stop,   // release it, then call on_stopped()
  wait,   // there is no job, and nothing to do before deadline()
};

struct Status {
  State state = State::starting;
  std::string last_error = {};  // kept after a recovery
  std::optional<WallTime> last_error_time = {};
  std::optional<WallTime> last_progress_time = {};
  std::int64_t retries = 0;
};

class Supervisor {
 public:
  explicit Supervisor(Options options, Target target = Target::running);

  Action next(Instant now) const;
  // When next() changes without an event.
  Instant deadline(Instant now) const;
  Status status() const;
  // Whether there were errors since the last success.
  bool is_recovering() const { return failures_ > 0; }

  // Target::stopped is final.
  void set_target(Target target);
  // Replaces the job without a delay, also a failed one.
  void restart();

  void on_started();
  void on_stopped();
  // The job is unusable. It is stopped, and started again after a delay if the error is transient.
  void on_error(Now now, JobError error);
  // One call has failed, and the job can repeat it after a delay. Otherwise as on_error().
  void on_call_error(Now now, JobError error);
  // The job waits for something outside and needs no restart. An empty text ends that.
  void set_obstacle(Now now, std::string text);
  // The job has done work that it need not repeat. Implies on_success().
  void on_progress(Now now);
  // The job has shown that it works, even without input. The next error gets the first delay again.
  void on_success();

 private:
  void record_error(Now now, std::string text);

  Options options_;
  Random random_;
  Target target_;
  bool has_job_ = false;    // from on_started() until on_stopped()
  bool must_stop_ = false;  // only with has_job_
  bool has_failed_ = false;
  std::int32_t failures_ = 0;  // since the last success
  Instant failing_since_;      // valid while failures_ > 0
  Instant retry_at_;           // no start or run before it
  std::string obstacle_;       // only with has_job_
  Status status_;              // without the state, which status() derives
};

}  // namespace highwater::supervisor
