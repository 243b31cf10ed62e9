#include "broker/machines/group/streams_racks.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

namespace highwater::group {

TaggedRacks::TaggedRacks(std::span<const TaskCandidate> members, std::span<const std::string> tags) {
  std::map<std::string_view, std::size_t> values;
  const auto number_of = [&](const TaskCandidate& member, const std::string& tag) -> std::size_t {
    if (member.tags == nullptr || !member.tags->contains(tag)) return 0;
    return values.try_emplace(member.tags->at(tag), values.size() + 1).first->second;
  };
  std::map<Rack, std::size_t> indexes;
  std::map<std::string_view, std::size_t> by_process;
  for (const TaskCandidate& member : members) {
    if (!by_process.contains(member.process)) {
      Rack rack;
      for (const std::string& tag : tags) rack.push_back(number_of(member, tag));
      const auto [index, is_new] = indexes.try_emplace(rack, racks_.size());
      if (is_new) racks_.push_back(std::move(rack));
      by_process[member.process] = index->second;
    }
    rack_of_.push_back(by_process[member.process]);
  }
}

std::size_t TaggedRacks::overlap(std::size_t member, std::span<const std::size_t> others) const {
  return overlap_of(racks_[rack_of_[member]], others);
}

std::size_t TaggedRacks::least_overlap(std::span<const std::size_t> others) const {
  std::size_t least = SIZE_MAX;
  for (const Rack& rack : racks_) {
    least = std::min(least, overlap_of(rack, others));
    if (least == 0) break;
  }
  return least;
}

std::size_t TaggedRacks::overlap_of(const Rack& rack, std::span<const std::size_t> others) const {
  std::size_t count = 0;
  for (std::size_t tag = 0; tag < rack.size(); ++tag) {
    const auto has_value = [&](std::size_t other) { return racks_[rack_of_[other]][tag] == rack[tag]; };
    if (rack[tag] == 0 || std::ranges::any_of(others, has_value)) ++count;
  }
  return count;
}

}  // namespace highwater::group
