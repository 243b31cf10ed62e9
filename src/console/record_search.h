// Finds one page of records across partitions, ordered by timestamp and within a partition by offset. It reads
// growing windows of offsets, and only from the partitions that can still contribute to the page.
#pragma once

#include <functional>

#include "common/foundation/json/json.h"
#include "console/browse.h"

namespace highwater::console {

// The length of each field in lists of records.
inline constexpr std::size_t preview_bytes = 512;

struct SearchTally {
  std::size_t records = 0;
  std::size_t unevaluated = 0;  // as the filter counts them

  SearchTally operator+(const SearchTally& other) const {
    return {records + other.records, unevaluated + other.unevaluated};
  }
  SearchTally operator-(const SearchTally& other) const {
    return {records - other.records, unevaluated - other.unevaluated};
  }
};

struct SearchPage {
  Json records = Json::array();
  OffsetRanges remaining;    // for the next page
  SearchTally searched;      // before `remaining`, so that the pages add up
  std::size_t examined = 0;  // also those that the next page reads again
};

// Called often, with the number of records examined and a function that builds the page so far.
using ShouldStopSearch = std::function<bool(std::size_t examined, const std::function<SearchPage()>& page)>;

// After `should_stop`, the page has what was found until then.
kafka::Result<SearchPage> search_records(Browse& browse, const OffsetRanges& ranges, std::size_t limit,
                                         const ShouldStopSearch& should_stop);

}  // namespace highwater::console
