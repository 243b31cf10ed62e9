// Measures the memory of this process on a thread of its own, and keeps a MemoryGauge up to date. The components read
// the gauge and act on it. The measurement is the total of the limiting cgroup, or without one the allocator's, so it
// includes what no component counts.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "common/foundation/base/log.h"
#include "common/foundation/base/memory_gauge.h"
#include "common/foundation/base/time.h"
#include "common/io/linux/cgroup_files.h"

namespace highwater::io {

class MemoryGovernor {
 public:
  // The gauge has its first measurement when this returns.
  explicit MemoryGovernor(Logger logger);
  ~MemoryGovernor();

  // False at the process's limit of threads. The caller then calls step() itself.
  bool start_thread();
  // Measures once, and returns the time until the next call is due.
  Duration step();

  const MemoryGauge& gauge() const { return gauge_; }

 private:
  struct Thread;
  void run(const std::stop_token& stop);
  void measure();
  void report(Instant now);

  const Logger logger_;
  const std::optional<MemoryCgroup> cgroup_ = limiting_memory_cgroup();
  MemoryGauge gauge_;
  MemoryPressure reported_ = MemoryPressure::none;  // the highest since the last relief was logged
  Instant pressed_at_;                              // of the last measurement with any pressure
  std::unique_ptr<Thread> thread_;                  // last: it uses all of the above
};

// The time in which a process that allocates at full speed could reach its limit, within bounds.
Duration measuring_interval(const MemoryGauge& gauge);
// For example "producers 120 MiB, offsets 9 MiB, other 51 MiB".
std::string largest_memory_users(const MemoryGauge& gauge);

}  // namespace highwater::io
