// What a Highwater broker reports in DescribeLogDirs on request; see docs/dev/formats/wire.md. The numbers are on the
// wire.
#pragma once

#include <cstdint>

namespace highwater::api {

enum class ReplicaFault : std::int8_t {
  none = 0,
  suspect = 1,       // it may have lost records, and neither leads nor serves
  not_open = 2,      // its log could not be created or opened, or has gone offline
  under_repair = 3,  // a segment is damaged
  no_good_copy = 4,  // and no replica has the batches
  // Tiered storage.
  store_failing = 5,      // requests to the store or for the segments' metadata keep failing
  objects_missing = 6,    // the replica misses objects, or keeps local segments because it cannot rely on theirs
  remote_unreadable = 7,  // the leader has offsets in neither tier
  other_store = 8,        // its broker sees none of the recorded segments
  second_writer = 9,      // the store has complete segments that were never recorded
  // Share groups.
  dead_letters_stuck = 10,  // the leader keeps failing to write the dead letters of a group

  unchecked = 11,  // the start has left its log closed, and the broker has not opened it yet

  // Tiered storage.
  remote_read_fails = 12,     // the leader cannot read remote records that it does not have locally
  objects_inaccessible = 13,  // the replica cannot read objects that exist, but no consumer depends on that
};

enum class DirectoryFault : std::int8_t {
  unknown = -1,  // the broker does not report faults
  none = 0,
  stalled = 1,  // no sync completes
  full = 2,     // writes find no space although the file system reports some, as at a quota
};

}  // namespace highwater::api
