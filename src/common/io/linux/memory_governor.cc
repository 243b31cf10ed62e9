#include "common/io/linux/memory_governor.h"

#include <fmt/format.h>
#include <pthread.h>

#include <algorithm>
#include <functional>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "common/foundation/base/allocator.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/resource_limits.h"
#include "common/io/linux/wait.h"

namespace highwater::io {
namespace {

// A process that stays near a threshold logs it once, and not at each crossing.
constexpr Duration relief_time = Duration::from_seconds(60);
constexpr std::int64_t ample_room_bytes = 256 << 20;

// The pages that hold allocations, so fragmentation counts. Returns 0 with another allocator than jemalloc.
std::int64_t allocator_bytes() {
  std::uint64_t epoch = 1;  // writing it refreshes the statistics
  std::size_t bytes = 0;
  std::size_t size = sizeof bytes;
  if (mallctl != nullptr && mallctl("epoch", nullptr, nullptr, &epoch, sizeof epoch) == 0)
    mallctl("stats.active", &bytes, &size, nullptr, 0);
  return static_cast<std::int64_t>(bytes);
}

void release_free_pages() {
  if (mallctl != nullptr) mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // 4096: MALLCTL_ARENAS_ALL
}

}  // namespace

struct MemoryGovernor::Thread {
  std::jthread thread;
};

MemoryGovernor::MemoryGovernor(Logger logger)
    : logger_(std::move(logger)), gauge_(static_cast<std::int64_t>(usable_memory_bytes())) {
  measure();
}

MemoryGovernor::~MemoryGovernor() = default;

bool MemoryGovernor::start_thread() {
  try {
    thread_ = std::make_unique<Thread>(std::jthread([this](const std::stop_token& stop) { run(stop); }));
  } catch (const std::system_error&) {
    return false;
  }
  return true;
}

void MemoryGovernor::run(const std::stop_token& stop) {
  pthread_setname_np(pthread_self(), "hw-memory");
  disable_thread_cache();
  while (wait_until(read_monotonic() + step(), stop)) {
  }
}

Duration MemoryGovernor::step() {
  measure();
  report(read_monotonic());
  return measuring_interval(gauge_);
}

void MemoryGovernor::measure() {
  std::int64_t total = cgroup_ ? cgroup_->read_unreclaimable_bytes() : 0;
  // The pages that the allocator keeps for reuse are the first cache to go.
  if (cgroup_ && total >= gauge_.threshold(MemoryPressure::shrink_caches)) {
    release_free_pages();
    total = cgroup_->read_unreclaimable_bytes();
    // In a large group that others fill, a small process still has room.
    const std::int64_t own = allocator_bytes();
    if (own > 0 && gauge_.limit() - total > std::max(own, ample_room_bytes)) total = std::min(total, own);
  }
  // The cgroup's figure includes the allocator's, but not the untouched part of a large buffer, which costs nothing.
  gauge_.record_total(total > 0 ? total : allocator_bytes());
}

void MemoryGovernor::report(Instant now) {
  const MemoryPressure pressure = gauge_.pressure();
  if (pressure != MemoryPressure::none) pressed_at_ = now;
  if (reported_ != MemoryPressure::none && now - pressed_at_ >= relief_time) {
    reported_ = MemoryPressure::none;
    logger_.info("Memory is no longer short: {} of {} MiB are in use", gauge_.used() >> 20, gauge_.limit() >> 20);
  }
  const bool refuses = pressure >= MemoryPressure::refuse_new;
  const MemoryPressure level = refuses ? MemoryPressure::refuse_new : std::min(pressure, MemoryPressure::evict_idle);
  if (level < MemoryPressure::evict_idle || level <= reported_) return;
  reported_ = level;
  logger_.warn(
      "Memory is short: {} of {} MiB are in use, so {}. The largest users are {}. Raise the limit, or reduce "
      "the load",
      gauge_.used() >> 20, gauge_.limit() >> 20,
      refuses ? "clients that need new state must try again" : "caches and buffers shrink",
      largest_memory_users(gauge_));
}

Duration measuring_interval(const MemoryGauge& gauge) {
  constexpr std::int64_t bytes_per_ms = 2 << 20;
  return Duration::from_ms(std::clamp<std::int64_t>((gauge.limit() - gauge.used()) / bytes_per_ms, 10, 1000));
}

std::string largest_memory_users(const MemoryGauge& gauge) {
  std::vector<std::pair<std::int64_t, std::string_view>> users;
  for (std::size_t kind = 0; kind < state_kind_names.size(); ++kind)
    users.emplace_back(counted_bytes(static_cast<StateKind>(kind)) >> 20, state_kind_names[kind]);
  users.emplace_back((gauge.used() - all_counted_bytes()) >> 20, "other");
  std::ranges::sort(users, std::greater());
  std::string text;
  for (const auto& [mib, name] : users)
    if (mib > 0 || text.empty()) text += fmt::format("{}{} {} MiB", text.empty() ? "" : ", ", name, mib);
  return text;
}

}  // namespace highwater::io
