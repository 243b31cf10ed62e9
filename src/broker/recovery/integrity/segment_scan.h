// Finds the damaged byte ranges of any copy of a segment, and the offsets that each one held. After a fault the scan
// resumes at the next sound batch. A block that cannot be read is damage too, and missing offsets are a range without
// bytes. It reads in windows and yields between them (rule L1).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "broker/engine/log/storage/segments/batch_rules.h"
#include "broker/engine/log/storage/segments/segment_source.h"
#include "broker/machines/log/batch_facts.h"

namespace highwater::engine {

struct DamagedRange {
  std::uint64_t begin = 0;  // bytes [begin, end) of the file
  std::uint64_t end = 0;
  Offset first = 0;  // offsets [first, past), from the sound batches on both sides
  Offset past = 0;
  Epoch epoch_before = no_epoch;
  Fault fault = Fault::framing;
  // Set if the range is exactly one batch whose base offset is still plausible.
  std::optional<Offset> only_batch = {};
  // If known, a leader epoch whose batches at these offsets must be ours: that of the only batch, or of the next one.
  Epoch epoch = no_epoch;
};

struct ScanReport {
  std::vector<DamagedRange> damage;  // in file order
  Offset next_offset = 0;            // after the last sound batch
  Epoch last_epoch = no_epoch;
};

class ScanObserver {
 public:
  using OnBatch = std::function<void(const log::BatchFacts&, std::uint64_t position)>;
  explicit ScanObserver(OnBatch on_batch = {}) : on_batch_(std::move(on_batch)) {}
  virtual ~ScanObserver() = default;
  virtual void on_sound_batch(const log::BatchFacts& batch, std::uint64_t position) {
    if (on_batch_) on_batch_(batch, position);
  }
  // After each window. Completes when the scan may continue; false ends it early.
  virtual io::Task<bool> after_window(std::uint64_t bytes);

 private:
  OnBatch on_batch_;
};

struct ScanExtent {
  std::uint64_t begin = 0;  // where a batch begins
  std::uint64_t end = 0;
  std::size_t window_bytes = std::size_t{256} << 10;
};

// Beyond this many, the last range extends to the end of the file.
inline constexpr std::size_t damaged_ranges_max = 1024;

// All arguments must outlive the task.
io::Task<io::IoResult<ScanReport>> scan_segment(SegmentSource& source, ScanExtent extent, const BatchRules& rules,
                                                ScanObserver& observer);
io::Task<io::IoResult<ScanReport>> scan_segment(io::Reactor& reactor, PooledFile& file, ScanExtent extent,
                                                const BatchRules& rules, ScanObserver& observer);

}  // namespace highwater::engine
