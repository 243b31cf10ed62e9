// Decides whether one log directory can be written, from the outcome of its writes and of test writes. Time is counted
// in ticks, so a pause of this process is no stall. Pure. See docs/dev/decisions/0008.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::replica {

// What a broker tells its peers about all its log directories, as the level of `disk_feature`. Ordered: the state of a
// broker is the highest of its cores.
enum class DiskState : std::uint8_t {
  unchecked = 1,
  writable = 2,  // a test write has just succeeded
  unwritable = 3,
};
inline constexpr std::string_view disk_feature = "highwater.disks";
// A broker that cannot tell, such as Apache's, has no entry.
using PeerDisks = std::map<NodeId, DiskState>;

class DiskHealth {
 public:
  static constexpr Duration tick_interval = Duration::from_ms(250);

  enum class Fault : std::uint8_t { none, stalled, full };
  struct Sample {
    bool is_waiting = false;  // for a write or a sync
    // Running totals.
    std::uint64_t progress = 0;
    std::uint64_t no_space = 0;
  };

  explicit DiskHealth(Duration stall_max) : stall_max_(stall_max) {}

  void tick(const Sample& sample);
  // A test write that finds no space counts in Sample::no_space instead.
  void on_check_passed();

  Fault fault() const;
  // Whether the last tick has shown the fault again. Only then may replicas move: the disk may just have recovered.
  bool is_failing() const { return fault() == Fault::stalled || (is_full_ && ticks_since_no_space_ == 0); }
  // Whether the last test write that passed is old enough for another.
  bool is_check_due() const;
  bool may_be_full() const { return may_be_full_; }
  DiskState state() const;

 private:
  Duration stall_max_;
  Sample last_;
  std::int64_t stalled_ticks_ = 0;
  std::int64_t ticks_since_no_space_ = 0;
  std::int64_t ticks_since_check_ = INT32_MAX;  // that passed
  bool may_be_full_ = false;                    // one failure can be another writer's temporary file
  bool is_full_ = false;                        // implies may_be_full_
};

}  // namespace highwater::replica
