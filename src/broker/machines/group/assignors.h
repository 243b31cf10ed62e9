// How a consumer group's partitions are spread over its members: a pure function of a value, so that a worker can run
// it for large groups. Both assignors of Kafka 4.3; neither looks at racks (UniformAssignor, RangeAssignor).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/group/partitions.h"

namespace highwater::group {

enum class Assignor : std::uint8_t {
  uniform,  // equally many partitions for each member, with as few moves as possible
  range,    // a range of each topic for each member: the same key in several topics has one reader
};

std::optional<Assignor> assignor_named(std::string_view name);
std::string_view name_of(Assignor assignor);

struct AssignmentTask {
  struct Member {
    std::string id;
    std::optional<std::string> instance_id;
    std::size_t subscription = 0;                // index in `subscriptions`
    std::shared_ptr<const Partitions> assigned;  // before this assignment; null: nothing
  };

  Assignor assignor = Assignor::uniform;
  std::vector<Member> members;                   // by id
  std::vector<std::vector<Uuid>> subscriptions;  // each one's topics ascending; all of them are in `topics`
  std::map<Uuid, std::int32_t> topics;           // how many partitions each has
};

// One entry for each member of the task, in the order of the members. A member whose partitions did not change keeps
// the pointer that the task had.
using Assignments = std::vector<std::shared_ptr<const Partitions>>;

Assignments assign(const AssignmentTask& task);

}  // namespace highwater::group
