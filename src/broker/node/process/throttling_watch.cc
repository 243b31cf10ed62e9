#include "broker/node/process/throttling_watch.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "common/io/linux/clock.h"
#include "common/io/linux/resource_limits.h"
#include "common/io/on_worker.h"

namespace highwater::node {
namespace {

constexpr Duration throttling_interval = Duration::from_seconds(5);
constexpr std::size_t throttling_samples = 12;  // a minute, the longest window of `top`

// Runs on the worker, because reading the files may block.
struct ThrottlingSampler {
  void sample() {
    const Instant now = io::read_monotonic();
    percent = 0;
    for (std::size_t i = 0; i < files.size(); ++i) {
      const io::CpuThrottling counters = io::read_cpu_throttling(files[i]);
      percent = std::max(percent, counters.percent_since(std::exchange(before[i], counters), now - sampled));
    }
    sampled = now;
  }

  std::vector<std::string> files = io::cpu_stat_files();
  std::vector<io::CpuThrottling> before = std::vector<io::CpuThrottling>(files.size());
  Instant sampled;
  int percent = 0;  // since the sample before
};

}  // namespace

io::Task<void> watch_throttling(io::Reactor& reactor, std::shared_ptr<std::atomic<int>> percent) {
  const auto sampler = std::make_shared<ThrottlingSampler>();
  if (sampler->files.empty()) co_return;
  sampler->sample();
  std::array<int, throttling_samples> recent{};
  for (std::size_t count = 0;; ++count) {
    co_await reactor.sleep_until(reactor.now() + throttling_interval);
    co_await io::on_worker(reactor, sampler, &ThrottlingSampler::sample);
    recent[count % recent.size()] = sampler->percent;
    *percent = std::ranges::max(recent);
  }
}

}  // namespace highwater::node
