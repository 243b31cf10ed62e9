// What a node remembers of its clock from one run to the next, so that a start with a clock that is far ahead counts as
// a jump (docs/dev/decisions/0010). Pure.
//
// A long stop looks the same as a wrong clock. So the doubt ends after an hour of running, which short runs add up to.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/time.h"

namespace highwater::recovery {

struct ClockRecord {
  // A shorter gap is an ordinary stop.
  static constexpr std::int64_t gap_min_ms = 86'400'000;

  WallTime believed;          // the time for expiry
  WallTime on_trial;          // that of the clock which has been doubted longest; without doubt, `believed`
  std::int64_t trial_ms = 0;  // how long the node has run since that doubt began

  bool operator==(const ClockRecord&) const = default;
};

// The record with which a run begins. `last` is empty at a first start.
ClockRecord begin_run(const std::optional<ClockRecord>& last, WallTime wall);
// The record after `elapsed` more of a run. `expiry` is the time of the ExpiryClock.
ClockRecord continue_run(const ClockRecord& last, Duration elapsed, WallTime wall, WallTime expiry);

std::string clock_record_text(const ClockRecord& record);
std::optional<ClockRecord> parse_clock_record(std::string_view text);

}  // namespace highwater::recovery
