// The clock of the benchmark programs, and how long things took by it.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <ctime>

namespace bench {

inline std::int64_t now_ns() {
  timespec at{};
  clock_gettime(CLOCK_MONOTONIC, &at);
  return at.tv_sec * 1'000'000'000 + at.tv_nsec;
}

// How often each latency came, to within 1 %. It never grows: a list of all of them would stop the client for as long
// as the kernel takes to find it new memory, and the server would wait with it.
class Latencies {
 public:
  void add(std::int64_t ns) {
    const auto value = static_cast<std::uint64_t>(std::max<std::int64_t>(ns, 0));
    const int shift = std::max(static_cast<int>(std::bit_width(value)) - fine_bits - 1, 0);
    ++counts_[(static_cast<std::size_t>(shift) << fine_bits) + (value >> shift)];
    ++total_;
  }
  double percentile_us(double part) const {
    std::uint64_t left = static_cast<std::uint64_t>(part * static_cast<double>(total_));
    for (std::size_t i = 0; i < counts_.size(); ++i) {
      if (counts_[i] > left) return static_cast<double>(lowest(i)) / 1e3;
      left -= counts_[i];
    }
    return 0.0;
  }

 private:
  static constexpr int fine_bits = 7;
  static constexpr std::size_t fine = std::size_t{1} << fine_bits;

  static std::uint64_t lowest(std::size_t index) {
    if (index < 2 * fine) return index;
    const std::size_t shift = index / fine - 1;
    return (index - shift * fine) << shift;
  }

  std::array<std::uint64_t, (64 - fine_bits + 1) * fine> counts_{};
  std::uint64_t total_ = 0;
};

}  // namespace bench
