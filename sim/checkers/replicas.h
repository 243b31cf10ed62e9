// Whether the replicas of a partition, on the disks of several machines, hold the same bytes.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "checkers/history.h"
#include "io/sim/disk.h"

namespace highwater::sim {

// A disk with its log directories.
struct ReplicaDisk {
  std::string node;
  io::sim::Disk* disk = nullptr;
  std::vector<std::string> roots;
};

// Segments end where each broker rolls them; the log is what they hold together.
std::string log_bytes(io::sim::Disk& disk, const std::string& folder);

// Where the replicas of one partition first differ, or how many there are instead of `expected`.
std::optional<std::string> replicas_differ(const std::vector<ReplicaDisk>& disks, const Place& place,
                                           std::size_t expected);

}  // namespace highwater::sim
