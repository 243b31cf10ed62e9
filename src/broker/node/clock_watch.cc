#include "broker/node/clock_watch.h"

#include "common/foundation/base/expiry_clock.h"

namespace highwater::node {

io::Task<void> watch_clock(io::Reactor& reactor, Logger log, std::int64_t doubted_at_start_ms) {
  constexpr Duration look_interval = Duration::from_seconds(1);
  std::int64_t told_ms = doubted_at_start_ms;
  for (;;) {
    co_await reactor.next_tick(look_interval);
    const std::int64_t doubted_ms = reactor.wall_now().ms - reactor.expiry_now().ms;
    if (doubted_ms > told_ms + ExpiryClock::jump_min_ms) {
      log.warn(
          "The wall clock jumped ahead by {} s. For the next {} minutes, the expiry of records, committed offsets, "
          "producer ids and transactional ids ignores this jump",
          (doubted_ms - told_ms) / 1000, ExpiryClock::trial.ms() / 60'000);
    }
    told_ms = doubted_ms;
  }
}

io::Task<void> record_clock(io::Reactor& reactor, engine::LogDirs& directories, recovery::ClockRecord record) {
  constexpr Duration usual_interval = Duration::from_seconds(600);
  constexpr Duration doubted_interval = Duration::from_seconds(20);  // so that short runs count towards its end
  for (Instant last = reactor.now();;) {
    record = recovery::continue_run(record, reactor.now() - last, reactor.wall_now(), reactor.expiry_now());
    last = reactor.now();
    directories.note_clock(recovery::clock_record_text(record));
    const Duration interval = record.on_trial.ms == record.believed.ms ? usual_interval : doubted_interval;
    co_await reactor.sleep_until(last + interval);
  }
}

}  // namespace highwater::node
