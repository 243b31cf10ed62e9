// The small files beside a segment, as text, and what in them does not fit to the segment.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

struct IndexOptions {
  Offset base = 0;
  std::string path;
  bool sanity_only = false;  // whether a broker would take the index as it is
  bool quiet = false;        // only what does not fit
};

// What an index says, and what the segment says instead.
struct Mismatch {
  std::int64_t index = 0;
  std::int64_t segment = 0;
};
using Mismatches = std::vector<Mismatch>;

Outcome<Mismatches> print_offset_index(ByteView index, ByteView segment, const IndexOptions& options);

struct TimeMismatches {
  Mismatches times, order, offsets;
};
Outcome<TimeMismatches> print_time_index(ByteView index, ByteView offset_index, ByteView segment,
                                         const IndexOptions& options);

void print_producers(ByteView snapshot);
void print_aborted(ByteView transaction_index);

}  // namespace highwater::tools
