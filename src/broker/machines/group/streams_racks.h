// Where the members of a streams group run, by the client tags that `rack.aware.assignment.tags` names.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "broker/machines/group/streams_assignor.h"

namespace highwater::group {

// Members are indexes into the constructor's list. A process has the tags of its first member.
class TaggedRacks {
 public:
  TaggedRacks(std::span<const TaskCandidate> members, std::span<const std::string> tags);

  // In how many tags the member has the value of one of `others`. A tag that it lacks counts too.
  std::size_t overlap(std::size_t member, std::span<const std::size_t> others) const;
  // The least overlap of any member. The processes of `others` have the greatest, so if there is another process at
  // all, one of them has this overlap.
  std::size_t least_overlap(std::span<const std::size_t> others) const;

 private:
  using Rack = std::vector<std::size_t>;  // for each tag, a number for its value; 0 if it is missing

  std::size_t overlap_of(const Rack& rack, std::span<const std::size_t> others) const;

  std::vector<Rack> racks_;           // without duplicates
  std::vector<std::size_t> rack_of_;  // by member
};

}  // namespace highwater::group
