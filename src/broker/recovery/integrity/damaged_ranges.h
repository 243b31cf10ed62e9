// scan_segment() for a command that reads a backup or the bucket.
#pragma once

#include "broker/recovery/integrity/segment_scan.h"
#include "common/foundation/base/try.h"

namespace highwater::engine {

// The segment's offsets lie within [base, limit).
inline Result<std::vector<DamagedRange>> find_damaged_ranges(const io::ByteSource& bytes, std::uint64_t size,
                                                             Offset base, Offset limit) {
  BlockingSource source(bytes);
  ScanObserver observer;
  const BatchRules rules = offsets_within(base, limit);
  HW_ASSIGN(ScanReport report, source.run(scan_segment(source, {.end = size}, rules, observer)));
  return std::move(report.damage);
}

}  // namespace highwater::engine
