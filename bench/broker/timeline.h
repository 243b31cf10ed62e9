// The operations of one run of a load: their latencies, and what happened in each second.
#pragma once

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdint>
#include <string>
#include <vector>

#include "latencies.h"

namespace bench {

// SIGUSR1 ends a run early. That is for a load beside another one, whose length is not known.
inline std::atomic<bool> is_interrupted = false;
inline void end_runs_on_signal() {
  std::signal(SIGUSR1, [](int) { is_interrupted = true; });
}

// The run begins at construction. Not thread-safe. JavaClients.java has the same class.
class Timeline {
 public:
  // An operation has just ended. Its latency belongs to the second in which it began.
  void add(std::int64_t latency_ns) {
    const std::int64_t now = now_ns();
    pause_ns_ = std::max(pause_ns_, now - last_);
    last_ = now;
    ++count_;
    ++second_of(now).count;
    Second& first = second_of(now - latency_ns);
    first.worst_ns = std::max(first.worst_ns, latency_ns);
    latencies_.add(latency_ns);
  }
  std::int64_t count() const { return count_; }
  const Latencies& latencies() const { return latencies_; }

  // Members of a JSON object, without the braces.
  std::string json() const {
    std::string counts;
    std::string worst;
    for (const Second& second : seconds_) {
      counts += (counts.empty() ? "" : ",") + std::to_string(second.count);
      worst += (worst.empty() ? "" : ",") + std::to_string(ms(second.worst_ns));
    }
    const auto member = [](const std::string& name, auto value) {
      return '"' + name + "\":" + std::to_string(value) + ',';
    };
    return member("count", count_) + member("elapsed", ms(last_ - began_) / 1e3) + member("pause_ms", ms(pause_ns_)) +
           member("p50_ms", latencies_.percentile_us(0.5) / 1e3) +
           member("p99_ms", latencies_.percentile_us(0.99) / 1e3) +
           member("p999_ms", latencies_.percentile_us(0.999) / 1e3) + "\"counts\":[" + counts + "],\"worst_ms\":[" +
           worst + "]";
  }

 private:
  struct Second {
    std::int64_t count = 0;
    std::int64_t worst_ns = 0;
  };
  static double ms(std::int64_t ns) { return static_cast<double>(ns) / 1e6; }
  Second& second_of(std::int64_t at) {
    const auto index = static_cast<std::size_t>(std::max<std::int64_t>(at - began_, 0) / 1'000'000'000);
    if (index >= seconds_.size()) seconds_.resize(index + 1);
    return seconds_[index];
  }

  std::int64_t began_ = now_ns();
  std::int64_t last_ = began_;
  std::int64_t pause_ns_ = 0;
  std::int64_t count_ = 0;
  Latencies latencies_;
  std::vector<Second> seconds_;
};

}  // namespace bench
