#include "broker/engine/quorum/raft/disk_monitor.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace highwater::engine {

namespace {

constexpr Duration check_interval = Duration::from_ms(250);
constexpr Duration single_voter_interval = Duration::from_seconds(5);
constexpr Duration fault_duration = Duration::from_seconds(5);
constexpr Duration stall_limit_min = Duration::from_seconds(1);
constexpr Duration stall_limit_max = Duration::from_seconds(60);
constexpr std::uint64_t free_bytes_min = 64 << 10;

}  // namespace

MetadataDiskMonitor::MetadataDiskMonitor(Deps deps)
    : deps_(std::move(deps)), in_memory_task_(deps_.reactor.ready()), task_(deps_.reactor.ready()) {
  task_.spawn(run());
}

io::Task<void> MetadataDiskMonitor::run() {
  const raft::Raft& raft = deps_.driver.raft();
  for (;;) {
    const Duration interval = raft.is_only_voter() ? single_voter_interval : check_interval;
    co_await deps_.reactor.next_tick(interval);
    std::optional<std::string> fault;
    if (!raft.is_only_voter()) fault = co_await find_fault();
    if (fault.has_value() == raft.is_disk_usable()) report(fault);
    if (fault.has_value() && in_memory_task_.size() == 0) in_memory_task_.spawn(deps_.follower.follow_in_memory());
  }
}

// As long as a leader goes on without a majority. A leader whose disk was slow already at its election gets longer:
// no faster voter won, so a successor would be as slow.
Duration MetadataDiskMonitor::stall_limit() const {
  const Duration usual = std::max(Duration{deps_.options.times.fetch_timeout.nanoseconds / 2 * 3}, stall_limit_min);
  if (!deps_.driver.leads()) return usual;
  return std::max(usual, std::min(deps_.driver.last_persist_time() * 2, stall_limit_max));
}

io::Task<std::optional<std::string>> MetadataDiskMonitor::find_fault() {
  const MetadataLog& log = deps_.metadata_log;
  const std::optional<Instant> oldest = log.oldest_write();
  const bool is_same_write = std::exchange(oldest_write_, oldest) == oldest && oldest.has_value();
  stalled_for_ = is_same_write ? stalled_for_ + check_interval : Duration{};
  if (log.last_fault().has_value() && deps_.reactor.now() < log.last_fault()->time + fault_duration)
    co_return log.last_fault()->what;
  if (stalled_for_ >= stall_limit())
    co_return fmt::format("a write to {} has not completed for {} ms", log.directory(), stalled_for_.ms());
  if (deps_.driver.raft().is_disk_usable()) co_return std::nullopt;
  // Without a leader nothing is appended, so the absence of failures proves nothing.
  auto space = co_await deps_.reactor.files().space(log.directory());
  if (space.has_value() && space->usable_bytes < free_bytes_min) co_return "the disk is full";
  co_return std::nullopt;
}

void MetadataDiskMonitor::report(const std::optional<std::string>& fault) {
  if (!fault.has_value()) {
    deps_.log.info("The metadata disk is usable again");
  } else if (!deps_.options.is_controller) {
    deps_.log.error("The metadata disk is unusable: {}. Metadata is kept in memory until it has recovered", *fault);
  } else {
    deps_.log.error(
        "The metadata disk is unusable: {}. This node {}will not be a candidate in elections until the disk has "
        "recovered",
        *fault, deps_.driver.leads() ? "resigns as active controller and " : "");
  }
  if (fault.has_value()) {
    deps_.driver.raft().on_disk_unusable(deps_.reactor.now());
  } else {
    deps_.driver.raft().on_disk_usable();
  }
  deps_.driver.advance();
}

}  // namespace highwater::engine
