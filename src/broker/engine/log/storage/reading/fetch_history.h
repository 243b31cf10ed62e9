// The offsets of one segment that fetches have checked lately, which tells a second reader from the first. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::engine {

class FetchHistory {
 public:
  bool contains(Offset offset, Instant now) const {
    return std::ranges::any_of(
        runs_, [&](const Run& run) { return run.begin <= offset && offset < run.end && now < run.expires; });
  }

  void note(Offset begin, Offset end, Instant now) {
    std::erase_if(runs_, [now](const Run& run) { return now >= run.expires; });
    for (Run& run : runs_) {
      if (begin < run.begin || begin > run.end) continue;
      run = {run.begin, std::max(run.end, end), now + lifetime};
      return;
    }
    if (runs_.size() == runs_max) runs_.erase(std::ranges::min_element(runs_, {}, &Run::expires));
    runs_.push_back({begin, end, now + lifetime});
  }

 private:
  static constexpr std::size_t runs_max = 8;
  static constexpr Duration lifetime = Duration::from_seconds(5 * 60);

  struct Run {
    Offset begin = 0;
    Offset end = 0;
    Instant expires;
  };
  std::vector<Run> runs_;
};

}  // namespace highwater::engine
