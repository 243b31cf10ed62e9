// What kafka-producer-perf-test tells of the records that were acknowledged.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/foundation/base/time.h"

namespace highwater::tools {

class Latencies {
 public:
  enum class Part : std::uint8_t { all, steady_state };

  Latencies(std::int64_t records, Duration interval, Part part, Instant now);

  // A line for the interval that is over, or nothing.
  std::string add(Duration latency, std::size_t bytes, Instant now);
  std::string total(Instant now);
  // Another one tells the intervals from now on.
  void hush() { tells_ = false; }

 private:
  struct Window {
    Instant start;
    std::int64_t count = 0;
    std::uint64_t bytes = 0;
    std::int64_t sum_ms = 0;
    std::int64_t max_ms = 0;

    void add(std::int64_t ms, std::size_t size);
  };

  Window all_;
  Window window_;
  Duration interval_;
  Part part_;
  bool tells_ = true;
  std::int64_t sampling_;  // every so many records one latency is kept
  std::vector<std::int64_t> kept_;
};

}  // namespace highwater::tools
