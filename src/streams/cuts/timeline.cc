#include "streams/cuts/timeline.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace highwater::streams {
namespace {

constexpr std::size_t recent_spans = 8;
constexpr std::size_t spans_before_thinning = 48;
constexpr int max_roundness = 48;

}  // namespace

int roundness(CutNumber from, CutNumber until) {
  return std::min(
      static_cast<int>(std::bit_width(static_cast<std::uint64_t>(from - 1) ^ static_cast<std::uint64_t>(until))) - 1,
      max_roundness);
}

const CutSpan* Timeline::at_or_before(CutNumber number) const {
  const auto after = std::ranges::upper_bound(spans_, number, {}, [](const CutSpan& it) { return it.from.number; });
  return after == spans_.begin() ? nullptr : &*std::prev(after);
}

const CutSpan* Timeline::at(CutNumber number) const {
  const CutSpan* found = at_or_before(number);
  return found != nullptr && found->until >= number ? found : nullptr;
}

void Timeline::add(CutSpan span) {
  if (CutSpan* last = spans_.empty() ? nullptr : &spans_.back();
      last != nullptr && last->until + 1 == span.from.number && last->stop == span.stop && last->ends == span.ends) {
    last->until = span.until;
    last->outdated_at = span.outdated_at;
    return;
  }
  // A span stays for a few times as long as it takes until the next one that is as round.
  if (spans_.size() >= spans_before_thinning) {
    const CutNumber recent = spans_[spans_.size() - recent_spans].from.number;
    std::erase_if(spans_, [&](const CutSpan& old) {
      return old.from.number < recent && span.from.number - old.until >= CutNumber{4}
                                                                             << roundness(old.from.number, old.until);
    });
  }
  spans_.push_back(std::move(span));
}

bool Timeline::close(Cut next) {
  if (!is_open()) return false;
  spans_.back().until = next.number - 1;
  spans_.back().outdated_at = next.time;
  return true;
}

}  // namespace highwater::streams
