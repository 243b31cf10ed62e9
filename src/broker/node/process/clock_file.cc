#include "broker/node/process/clock_file.h"

#include <cstddef>
#include <optional>
#include <utility>

#include "common/foundation/base/expiry_clock.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/paths.h"

namespace highwater::node {

namespace {

constexpr std::size_t clock_file_bytes_max = 128;
constexpr Duration clock_save_interval = Duration::from_seconds(600);
// So that short runs count towards the end of the doubt.
constexpr Duration doubted_save_interval = Duration::from_seconds(20);

}  // namespace

ClockFile::ClockFile(const std::string& directory)
    : path_(directory + "/highwater-clock"), recorded_at_(io::read_monotonic()) {
  const auto content = io::paths::read_file(path_, clock_file_bytes_max);
  const WallTime wall = io::read_wall();
  record_ = recovery::begin_run(content ? recovery::parse_clock_record(as_text(content->view())) : std::nullopt, wall);
  doubted_ms_ = wall.ms - record_.believed.ms;
}

void ClockFile::warn_if_doubted(const Logger& log) const {
  if (doubted_ms_ == 0) return;
  log.warn(
      "The wall clock is {} hours ahead of this node's last run. If it is wrong, correct it. If the node was stopped "
      "that long, nothing needs doing: that time makes records, committed offsets, producer ids and transactional ids "
      "expire only after {} minutes. To skip the wait, stop the node and remove {}",
      doubted_ms_ / 3'600'000, ExpiryClock::trial.ms() / 60'000, path_);
}

io::Task<void> ClockFile::save(io::Reactor& reactor) {
  const Duration elapsed = reactor.now() - std::exchange(recorded_at_, reactor.now());
  record_ = recovery::continue_run(record_, elapsed, reactor.wall_now(), reactor.expiry_now());
  Slice content = Slice::copy_of(as_bytes(recovery::clock_record_text(record_)));
  (void)co_await reactor.files().replace_file(path_, std::move(content));
}

io::Task<void> ClockFile::keep(io::Reactor& reactor) {
  for (;;) {
    const bool doubts = record_.on_trial.ms != record_.believed.ms;
    const Duration interval = doubts ? doubted_save_interval : clock_save_interval;
    co_await reactor.sleep_until(reactor.now() + interval);
    co_await save(reactor);
  }
}

}  // namespace highwater::node
