// The uniform assignor. Where all members subscribe to the same topics, the numbers of their partitions differ by one
// at most; else the members of each topic come as near to that as moving single partitions gets them. Kafka:
// UniformHomogeneousAssignmentBuilder, UniformHeterogeneousAssignmentBuilder.
#pragma once

#include "broker/machines/group/assignors.h"

namespace highwater::group {

Assignments assign_uniformly(const AssignmentTask& task);

}  // namespace highwater::group
