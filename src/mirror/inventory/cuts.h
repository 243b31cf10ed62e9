// Holds back the offsets of groups and connectors until the records that they stand for are copied. An application
// writes its output before it commits, and nothing says where. So offsets are released only when every partition has
// reached an end that was read after them. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "common/foundation/base/time.h"
#include "mirror/clusters/connect_offsets.h"
#include "mirror/clusters/groups.h"

namespace highwater::connect::mirroring {

struct Positions {
  std::map<std::string, GroupOffsets> groups;
  SourceConnectors connectors;

  bool empty() const { return groups.empty() && connectors.empty(); }
  // `newer` takes precedence.
  void update(Positions newer);
};

class Cuts {
 public:
  // Beyond that, the newest one is moved. The oldest never is, or a steady lag would hold back all offsets for ever.
  static constexpr std::size_t cuts_max = 8;
  // Of all partitions that are to be copied. Nothing if the source did not confirm the partition.
  using Ends = std::map<kafka::Partition, std::optional<std::int64_t>>;
  struct Obstacle {
    kafka::Partition partition;
    Instant since;
  };

  void add(Positions positions, Instant now);
  bool empty() const { return cuts_.empty(); }
  void clear() { cuts_.clear(); }

  // Whether some positions have no ends at all, and whether some lack any.
  bool is_unmeasured() const { return !cuts_.empty() && !cuts_.back().awaited; }
  bool lacks_ends() const;
  // `ends` were read after all positions that were added so far.
  void measure(const Ends& ends);

  // `copied` has the next offset to copy of each partition. One that it lacks is no longer waited for.
  Positions take_reached(const kafka::Offsets& copied);
  // Of the oldest cut.
  std::optional<Obstacle> obstacle() const;

 private:
  struct Cut {
    Positions positions;
    std::optional<Ends> awaited;
    Instant read_at;
  };

  std::deque<Cut> cuts_;
};

}  // namespace highwater::connect::mirroring
