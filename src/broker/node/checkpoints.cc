#include "broker/node/checkpoints.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "common/foundation/base/try.h"

namespace highwater::node {

Checkpoints::Checkpoints(Deps deps) : deps_(std::move(deps)), directories_(deps_.directories.all().size()) {}

io::Task<void> Checkpoints::run() {
  io::Reactor& reactor = deps_.cores.reactor(0);
  const Duration interval = deps_.settings.high_watermark_checkpoint_interval;
  Instant next_points = reactor.now() + deps_.settings.flush_offset_checkpoint_interval;
  Instant next_starts = reactor.now() + deps_.settings.flush_start_offset_checkpoint_interval;
  io::TaskGroup writers(deps_.cores.reactor(0).ready());
  for (;;) {
    co_await reactor.sleep_until(reactor.now() + interval);
    const Due due{.high_watermarks = true,
                  .recovery_points = reactor.now() >= next_points,
                  .log_starts = reactor.now() >= next_starts};
    co_await start_round(due, writers);
    if (due.recovery_points) next_points = reactor.now() + deps_.settings.flush_offset_checkpoint_interval;
    if (due.log_starts) next_starts = reactor.now() + deps_.settings.flush_start_offset_checkpoint_interval;
  }
}

// A directory that is busy cannot use positions that were collected without its lock, so it collects its own later.
io::Task<void> Checkpoints::start_round(Due due, io::TaskGroup& writers) {
  std::vector<std::optional<Lock>> locks;
  for (std::size_t i = 0; i < directories_.size(); ++i) locks.push_back(deps_.directories.checkpoints(i).try_lock());
  const auto collected = std::make_shared<Collected>();
  if (std::ranges::any_of(locks, [](const auto& lock) { return lock.has_value(); })) *collected = co_await collect(due);
  for (std::size_t i = 0; i < directories_.size(); ++i) {
    std::optional<Due>& late = directories_[i].late;
    if (locks[i].has_value()) {
      writers.spawn(write_locked(i, std::move(*locks[i]), collected, due));
    } else if (late.has_value()) {
      late->high_watermarks |= due.high_watermarks;
      late->recovery_points |= due.recovery_points;
      late->log_starts |= due.log_starts;
    } else {
      late = due;
      writers.spawn(write_late(i));
    }
  }
}

io::Task<void> Checkpoints::write_locked(std::size_t number, Lock lock, std::shared_ptr<const Collected> collected,
                                         Due due) {
  const Lock held = std::move(lock);
  const Result<void> written = co_await write(number, *collected, due);
  note(number, written);
}

io::Task<void> Checkpoints::write_late(std::size_t number) {
  const Lock held = co_await deps_.directories.checkpoints(number).lock();
  const Due due = *std::exchange(directories_[number].late, std::nullopt);
  const Result<void> written = co_await write_with_all_positions(number, due);
  note(number, written);
}

io::Task<Result<void>> Checkpoints::write_with_all_positions(std::size_t number, Due due) {
  Collected collected;
  collected.logs = co_await positions();
  auto written = co_await write(number, collected, due);
  co_return written;
}

io::Task<Result<void>> Checkpoints::write(std::size_t number, const Collected& collected, Due due) {
  engine::OffsetCheckpoints& files = deps_.directories.checkpoints(number);
  if (!collected.has_all) {
    HW_CO_TRY(co_await files.update_high_watermarks(collected.logs));
  } else if (due.high_watermarks) {
    HW_CO_TRY(co_await files.write_high_watermarks(collected.logs));
  }
  if (due.recovery_points) HW_CO_TRY(co_await files.write_recovery_points(collected.logs));
  if (due.log_starts) {
    HW_CO_TRY(co_await files.write_log_starts(collected.logs));
    HW_CO_TRY(co_await files.write_compacted(collected.logs));
  }
  co_return Result<void>{};
}

io::Task<Checkpoints::Collected> Checkpoints::collect(Due due) {
  using Changed = std::optional<Positions>;
  Positions changed;
  const bool wants_changes = !due.recovery_points && !due.log_starts;
  bool needs_all = !wants_changes;
  for (engine::CoreIndex core = 0; wants_changes && core < deps_.cores.count(); ++core) {
    engine::ReplicaManager* host = deps_.hosts[core];
    auto asked = deps_.cores.call<Changed>(
        0, core, [host](engine::Reply<Changed> reply) { reply.complete(host->hosted().take_changed()); });
    Changed some = co_await std::move(asked);
    needs_all = needs_all || !some.has_value();
    if (!needs_all) std::ranges::move(*some, std::back_inserter(changed));
  }
  if (needs_all) changed = co_await positions();
  co_return Collected{std::move(changed), needs_all};
}

void Checkpoints::note(std::size_t number, const Result<void>& written) {
  const bool was_failing = std::exchange(directories_[number].is_failing, !written);
  if (!written && !was_failing) deps_.log.error("Checkpoints cannot be written: {}", written.error().text);
}

// Each core has an equal share.
io::Task<void> Checkpoints::follow_writes(engine::CoreIndex core) {
  const std::uint64_t share = deps_.recovery_bytes / deps_.cores.count();
  engine::ReplicaManager* host = deps_.hosts[core];
  io::TaskGroup writers(deps_.cores.reactor(0).ready());
  for (;;) {
    auto reached = deps_.cores.call<io::Done>(
        0, core, [host, share](engine::Reply<io::Done> reply) { host->when_written(share, std::move(reply)); });
    co_await std::move(reached);
    constexpr Due due{.recovery_points = true};
    co_await start_round(due, writers);
  }
}

io::Task<Result<void>> Checkpoints::write_all() {
  constexpr Due due{.high_watermarks = true, .recovery_points = true, .log_starts = true};
  for (std::size_t i = 0; i < directories_.size(); ++i) {
    const Lock held = co_await deps_.directories.checkpoints(i).lock();
    HW_CO_TRY(co_await write_with_all_positions(i, due));
  }
  co_return Result<void>{};
}

io::Task<Checkpoints::Positions> Checkpoints::positions() {
  Positions all;
  for (engine::CoreIndex core = 0; core < deps_.cores.count(); ++core) {
    engine::ReplicaManager* host = deps_.hosts[core];
    auto asked = deps_.cores.call<Positions>(
        0, core, [host](engine::Reply<Positions> reply) { host->collect_positions(std::move(reply)); });
    Positions some = co_await std::move(asked);
    if (some.size() > all.size()) std::swap(all, some);
    std::ranges::move(some, std::back_inserter(all));
  }
  co_return all;
}

}  // namespace highwater::node
