// Whether the replicas of a partition, on the disks of several machines, hold the same bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "checkers/history.h"
#include "common/io/sim/disk.h"

namespace highwater::sim {

// A disk with its log directories.
struct ReplicaDisk {
  std::string node;
  io::sim::Disk* disk = nullptr;
  std::vector<std::string> roots;
};

// What a broker holds of a log. With tiered storage, each deletes its uploaded segments in its own time.
enum class LogPart : std::uint8_t { whole, newest };

// Segments end where each broker rolls them; the log is what they hold together.
std::string log_bytes(io::sim::Disk& disk, const std::string& folder);

// Where the replicas of one partition first differ, or how many there are instead of `expected`.
std::optional<std::string> replicas_differ(const std::vector<ReplicaDisk>& disks, const Place& place,
                                           std::size_t expected, LogPart part);

// Of a tiered partition at rest whose local retention is minimal: a replica that keeps what should be remote only.
std::optional<std::string> too_many_local_segments(const std::vector<ReplicaDisk>& disks, const Place& place);

// Whether a replica, or the stray folder of a former one, has not removed the records from `offset` on.
bool has_local_copy(const std::vector<ReplicaDisk>& disks, const Place& place, Offset offset);

// For a time in which replicas cannot confirm copies. It watches only the records that are not uploaded at its
// construction, because an earlier confirmation may still take effect. The partitions must neither expire nor move.
class RemovalWatch {
 public:
  RemovalWatch() = default;
  // An empty `node` means all.
  RemovalWatch(const std::vector<ReplicaDisk>& disks, const std::vector<Place>& places, std::string_view node);

  // Describes a replica that has removed such records.
  std::optional<std::string> removal() const;

 private:
  struct Watched {
    ReplicaDisk disk;
    std::string folder;
    Offset from = 0;
  };
  std::vector<Watched> watched_;
};

}  // namespace highwater::sim
