#include "broker/node/checkpoints.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "broker/engine/replication/partition/hosted_partitions.h"

namespace highwater::node {
namespace {

using Positions = std::vector<engine::LogPosition>;

}  // namespace

Checkpoints::Checkpoints(Deps deps) : deps_(std::move(deps)) {}

io::Task<void> Checkpoints::run() {
  io::Reactor& reactor = deps_.cores.reactor(0);
  const Duration interval = deps_.settings.high_watermark_checkpoint_interval;
  Instant next_points = reactor.now() + deps_.settings.flush_offset_checkpoint_interval;
  Instant next_starts = reactor.now() + deps_.settings.flush_start_offset_checkpoint_interval;
  for (;;) {
    co_await reactor.sleep_until(reactor.now() + interval);
    auto turn = co_await deps_.directories.checkpoints().lock();
    if (reactor.now() < std::min(next_points, next_starts)) {
      const Result<void> written = co_await write_changed();
      note(written);
      continue;
    }
    Positions now = co_await positions();
    Result<void> written = co_await deps_.directories.checkpoints().write_high_watermarks(now);
    if (written && reactor.now() >= next_points) {
      written = co_await deps_.directories.checkpoints().write_recovery_points(now);
      next_points = reactor.now() + deps_.settings.flush_offset_checkpoint_interval;
    }
    if (written && reactor.now() >= next_starts) {
      written = co_await deps_.directories.checkpoints().write_log_starts(now);
      if (written) written = co_await deps_.directories.checkpoints().write_compacted(now);
      next_starts = reactor.now() + deps_.settings.flush_start_offset_checkpoint_interval;
    }
    note(written);
  }
}

io::Task<Result<void>> Checkpoints::write_changed() {
  using Changed = std::optional<Positions>;
  Positions changed;
  bool needs_all = false;
  for (engine::CoreIndex core = 0; core < deps_.cores.count(); ++core) {
    engine::ReplicaManager* host = deps_.hosts[core];
    auto asked = deps_.cores.call<Changed>(
        0, core, [host](engine::Reply<Changed> reply) { reply.complete(host->hosted().take_changed()); });
    Changed some = co_await std::move(asked);
    needs_all = needs_all || !some.has_value();
    if (!needs_all) std::ranges::move(*some, std::back_inserter(changed));
  }
  if (needs_all) changed = co_await positions();
  auto writing = needs_all ? deps_.directories.checkpoints().write_high_watermarks(changed)
                           : deps_.directories.checkpoints().update_high_watermarks(changed);
  auto written = co_await std::move(writing);
  co_return written;
}

void Checkpoints::note(const Result<void>& written) {
  if (!written && !failing_) deps_.log.error("Checkpoints cannot be written: {}", written.error().text);
  failing_ = !written;
}

// Each core has an equal share.
io::Task<void> Checkpoints::follow_writes(engine::CoreIndex core) {
  const std::uint64_t share = deps_.recovery_bytes / deps_.cores.count();
  engine::ReplicaManager* host = deps_.hosts[core];
  for (;;) {
    auto reached = deps_.cores.call<io::Done>(
        0, core, [host, share](engine::Reply<io::Done> reply) { host->when_written(share, std::move(reply)); });
    co_await std::move(reached);
    auto turn = co_await deps_.directories.checkpoints().lock();
    Positions now = co_await positions();
    const Result<void> written = co_await deps_.directories.checkpoints().write_recovery_points(now);
    note(written);
  }
}

io::Task<Result<void>> Checkpoints::write_all() {
  auto turn = co_await deps_.directories.checkpoints().lock();
  Positions now = co_await positions();
  Result<void> written = co_await deps_.directories.checkpoints().write_high_watermarks(now);
  if (!written) co_return written;
  written = co_await deps_.directories.checkpoints().write_recovery_points(now);
  if (written) written = co_await deps_.directories.checkpoints().write_log_starts(now);
  if (written) written = co_await deps_.directories.checkpoints().write_compacted(now);
  co_return written;
}

io::Task<Positions> Checkpoints::positions() {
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
