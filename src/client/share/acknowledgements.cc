#include "client/share/acknowledgements.h"

#include <algorithm>
#include <iterator>

namespace highwater::client {

void Acknowledgements::add(Offset first, Offset last, AcknowledgeType type) {
  auto after = runs_.upper_bound(first);
  if (after != runs_.end() && after->first - 1 == last && after->second.type == type) {
    last = after->second.last;
    after = runs_.erase(after);
  }
  if (after != runs_.begin()) {
    Run& before = std::prev(after)->second;
    if (before.last == first - 1 && before.type == type) {
      before.last = last;
      return;
    }
  }
  runs_.emplace_hint(after, first, Run{last, type});
}

void Acknowledgements::add(const Acknowledgements& other) {
  for (const auto& [first, run] : other.runs_) add(first, run.last, run.type);
}

bool Acknowledgements::overlaps(Offset first, Offset last) const {
  const auto after = runs_.upper_bound(last);
  return after != runs_.begin() && std::prev(after)->second.last >= first;
}

bool Acknowledgements::overlaps(const Acknowledgements& other) const {
  return std::ranges::any_of(other.runs_, [this](const auto& run) { return overlaps(run.first, run.second.last); });
}

bool Acknowledgements::has(AcknowledgeType type) const {
  return std::ranges::any_of(runs_, [type](const auto& run) { return run.second.type == type; });
}

}  // namespace highwater::client
