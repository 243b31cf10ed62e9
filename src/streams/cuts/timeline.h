// The recent states of a source topic or of a stage, by the cuts at which they hold. Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "streams/cuts/cut_report.h"

namespace highwater::streams {

inline constexpr CutNumber open_ended = max_time;

struct CutSpan {
  Cut from = {};
  CutNumber until = open_ended;           // inclusive
  std::int64_t outdated_at = max_time;    // the time of the cut after `until`, or an earlier one
  CutNumber stop = 0;                     // of a stage: the cut at which its tasks have computed this state
  std::shared_ptr<const Ends> ends = {};  // null for a result that the tasks had when they started
};

// How many trailing zero bits a number of the range can have. Stages that skip cuts prefer the roundest, so they
// stop at the same ones without asking each other.
int roundness(CutNumber from, CutNumber until);

class Timeline {
 public:
  const std::vector<CutSpan>& spans() const { return spans_; }
  bool is_open() const { return !spans_.empty() && spans_.back().until == open_ended; }
  // The last span that begins at `number` or before; null if there is none.
  const CutSpan* at_or_before(CutNumber number) const;
  const CutSpan* at(CutNumber number) const;

  // The span must begin after all others have ended. Of older spans, only the roundest stay.
  void add(CutSpan span);
  // Ends an open span before this cut. Returns whether there was one.
  bool close(Cut next);

 private:
  std::vector<CutSpan> spans_;  // disjoint and ascending, so only the last can be open
};

}  // namespace highwater::streams
