// Finds one page of records across partitions, ordered by timestamp and within a partition by offset. It reads
// growing windows of offsets, and only from the partitions that can still contribute to the page.
#pragma once

#include <functional>

#include "common/foundation/json/json.h"
#include "console/browse.h"

namespace highwater::console {

// The length of each field in lists of records.
inline constexpr std::size_t preview_bytes = 512;

struct SearchPage {
  Json records = Json::array();
  OffsetRanges remaining;  // for the next page
  std::size_t scanned = 0;
};

// Called often, with the number of records scanned and a function that builds the page so far.
using ShouldStopSearch = std::function<bool(std::size_t scanned, const std::function<SearchPage()>& page)>;

// After `should_stop`, the page has what was found until then.
kafka::Result<SearchPage> search_records(Browse& browse, const OffsetRanges& ranges, std::size_t limit,
                                         const ShouldStopSearch& should_stop);

}  // namespace highwater::console
