// Partitions as the program names them, and as the rooms below do.
#pragma once

#include <highwater/client.h>

#include "client/consumer/group_assignment.h"

namespace highwater::kafka {

inline Partition to_program(const client::GroupPartition& partition) { return {partition.topic, partition.index}; }
inline client::GroupPartition from_program(const Partition& partition) { return {partition.topic, partition.index}; }

inline Partitions to_program(const client::GroupPartitions& partitions) {
  Partitions told;
  for (const client::GroupPartition& one : partitions) told.insert(to_program(one));
  return told;
}
inline client::GroupPartitions from_program(const Partitions& partitions) {
  client::GroupPartitions told;
  for (const Partition& one : partitions) told.insert(from_program(one));
  return told;
}

}  // namespace highwater::kafka
