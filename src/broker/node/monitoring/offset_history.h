// When a partition reached which end offset, as seen by past scrapes. Estimates how long a record has been waiting
// without reading the log or trusting the timestamps of producers. Keeps at most 32 points.
#pragma once

#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::node::monitoring {

class OffsetHistory {
 public:
  void observe(Offset end, Instant now);
  // The age of a record at the last observation. Zero if it does not exist yet; a lower bound if it is older than the
  // history.
  double age_seconds(Offset record) const;

 private:
  struct Point {
    Offset end;
    double seconds;
  };
  static double time_of(Offset end, const Point& before, const Point& after);
  void drop_least_useful();

  std::vector<Point> points_;
};

}  // namespace highwater::node::monitoring
