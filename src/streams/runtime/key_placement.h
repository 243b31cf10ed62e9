// Tells from a record's key whether its producer may have known of more partitions than its reader. It learns the
// producers' partitioner only from records for which the brokers have confirmed the count. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "client/internal/default_partitioners.h"

namespace highwater::streams {

class KeyPlacement {
 public:
  // Whether one of the likeliest partitioners would have put the key elsewhere. Never for a topic that follows none of
  // them, because no state of such a topic is kept after it has grown.
  bool may_have_moved(std::string_view key, std::int32_t partition, std::int32_t count) const {
    const std::int64_t fewest = std::ranges::min(misses_);
    if (fewest > tolerated_misses && fewest > keys_ / keys_per_miss) return false;
    for (std::size_t i = 0; i < misses_.size(); ++i)
      if (misses_[i] == fewest && client::default_partitioners[i].partition(key, count) != partition) return true;
    return false;
  }

  void learn(std::string_view key, std::int32_t partition, std::int32_t count) {
    for (std::size_t i = 0; i < misses_.size(); ++i)
      if (client::default_partitioners[i].partition(key, count) != partition) ++misses_[i];
  }

  // For all records that are taken, also those that learn() has seen.
  void add_records(std::int64_t count) { keys_ += count; }

 private:
  static constexpr std::int64_t tolerated_misses = 100;
  static constexpr std::int64_t keys_per_miss = 100;

  std::array<std::int64_t, client::default_partitioners.size()> misses_{};
  std::int64_t keys_ = 0;
};

}  // namespace highwater::streams
