// The broker's log.cleaner.* settings. They may change at run time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/foundation/base/time.h"

namespace highwater::engine {

struct CompactionSettings {
  bool is_enabled = true;                                // log.cleaner.enable
  Duration backoff = Duration::from_ms(15'000);          // log.cleaner.backoff.ms
  std::size_t passes = 1;                                // log.cleaner.threads: how many at a time, on all cores
  std::uint64_t table_bytes = std::uint64_t{128} << 20;  // for the keys of one pass
  double load_factor = 0.9;                              // log.cleaner.io.buffer.load.factor
  std::optional<double> bytes_per_second;                // of one pass; nothing: no limit
  std::size_t record_bytes_max = SIZE_MAX;               // of the one decompressed record that a pass holds
};

}  // namespace highwater::engine
