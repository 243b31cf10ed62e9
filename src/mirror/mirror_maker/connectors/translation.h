// Which offset syncs are written, and how they translate a group's offset. Pure. A translated offset may repeat
// records, but never skips one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "mirror/mirror_maker/connectors/formats.h"

namespace highwater::connect::mirror_maker {

// For one partition. Its syncs are at most `max_lag` downstream offsets apart if the copied records that it sees are.
class SyncSchedule {
 public:
  // Appends the syncs that are due.
  void on_copied(OffsetPair record, std::int64_t max_lag, std::vector<OffsetPair>& due);
  // The latest record, unless it has a sync.
  std::optional<OffsetPair> take_held();

 private:
  std::optional<OffsetPair> written_, held_;
};

// The syncs of one partition. It keeps fewer the older they are: some hundreds, however many were added.
class SyncHistory {
 public:
  // Returns false if the copy's offsets have gone back, so that earlier translations are void.
  bool add(OffsetPair sync);
  // Nothing if the offset precedes all syncs.
  std::optional<std::int64_t> translate(std::int64_t upstream) const;
  std::size_t size() const { return syncs_.size(); }

 private:
  void thin_out();

  std::vector<OffsetPair> syncs_;  // both offsets ascend
  std::size_t thin_out_at_ = 0;
};

}  // namespace highwater::connect::mirror_maker
