#include "mirror/inventory/cuts.h"

#include <algorithm>
#include <utility>

#include "mirror/inventory/group_plan.h"

namespace highwater::connect::mirroring {

void Positions::update(Positions newer) {
  newer.groups.merge(groups);
  newer.connectors.merge(connectors);
  *this = std::move(newer);
}

void Cuts::add(Positions positions, Instant now) {
  if (positions.empty()) return;
  for (Cut& earlier : cuts_)
    for (auto& [name, offsets] : earlier.positions.groups)
      if (const auto later = positions.groups.find(name); later != positions.groups.end())
        lower_offsets(offsets, later->second);
  if (cuts_.size() < cuts_max && !is_unmeasured()) cuts_.emplace_back();
  Cut& cut = cuts_.back();
  cut.positions.update(std::move(positions));
  cut.awaited.reset();
  cut.read_at = now;
}

bool Cuts::lacks_ends() const {
  return std::ranges::any_of(cuts_, [](const Cut& cut) {
    return !cut.awaited || std::ranges::any_of(*cut.awaited, [](const auto& entry) { return !entry.second; });
  });
}

void Cuts::measure(const Ends& ends) {
  for (Cut& cut : cuts_) {
    if (!cut.awaited) cut.awaited = ends;
    for (auto& [partition, end] : *cut.awaited)
      if (const auto later = ends.find(partition); !end && later != ends.end()) end = later->second;
  }
}

Positions Cuts::take_reached(const kafka::Offsets& copied) {
  // A later cut also covers the earlier ones, whose ends a truncated source may never reach again.
  std::size_t reached = 0;
  for (std::size_t i = 0; i < cuts_.size() && cuts_[i].awaited; ++i) {
    std::erase_if(*cuts_[i].awaited, [&](const auto& entry) {
      const auto position = copied.find(entry.first);
      return position == copied.end() || (entry.second && position->second >= *entry.second);
    });
    if (cuts_[i].awaited->empty()) reached = i + 1;
  }
  Positions positions;
  for (; reached > 0; --reached, cuts_.pop_front()) positions.update(std::move(cuts_.front().positions));
  return positions;
}

std::optional<Cuts::Obstacle> Cuts::obstacle() const {
  if (cuts_.empty() || !cuts_.front().awaited || cuts_.front().awaited->empty()) return std::nullopt;
  return Obstacle{cuts_.front().awaited->begin()->first, cuts_.front().read_at};
}

}  // namespace highwater::connect::mirroring
