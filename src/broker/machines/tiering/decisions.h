// What the leader of a tiered partition uploads and deletes. The index must have every record that was written before
// the leader was elected. Kafka: RemoteLogManager's RLMCopyTask and RLMExpirationTask.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "broker/machines/log/retention.h"
#include "broker/machines/tiering/segment_index.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"
#include "common/foundation/base/uuid.h"

namespace highwater::tiering {

struct LeaderLog {
  History history;
  Offset start = 0;
  Offset local_start = 0;
  Offset high_watermark = 0;
};

// The first local offset that must be uploaded; local retention may remove what lies below. A segment that an unclean
// election has cut does not count, because a follower could not start behind it.
Offset upload_position(const SegmentIndex& index, const LeaderLog& log);

// The first offsets between the log start and the local start that no segment holds.
struct Gap {
  Offset begin = 0;
  Offset end = 0;

  bool operator==(const Gap&) const = default;
};
std::optional<Gap> find_gap(const SegmentIndex& index, const LeaderLog& log);

// At least log.start. It passes a gap there that an earlier leader has deleted before this replica learned of it. The
// metadata looks the same if the records were uploaded again after a disabling, and it has lost that.
Offset start_behind_deleted(const SegmentIndex& index, const LeaderLog& log);

// The log start offset that retention asks for, at least start_behind_deleted(). `unuploaded_bytes` are those of the
// local segments that begin at or above upload_position().
Offset retained_start(const SegmentIndex& index, const LeaderLog& log, const log::RetentionLimits& limits,
                      std::uint64_t unuploaded_bytes, WallTime now);

// The segments to delete, oldest first: unfinished deletions, and finished segments that lie wholly before the log
// start, or before its first epoch and are older than limits.age_ms. Those of a branch that an unclean election has
// removed stay until then, because another election may bring it back.
struct Due {
  std::vector<Uuid> first;  // at most `max`
  std::uint64_t segments = 0;
  std::uint64_t bytes = 0;
};
enum class Count : std::uint8_t { first, all };
Due due_for_deletion(const SegmentIndex& index, const LeaderLog& log, const log::RetentionLimits& limits, WallTime now,
                     std::size_t max, Count count);

// Whether an unfinished copy has offsets that are neither local nor in a finished segment. Then it did finish, and that
// record was lost: local retention waits for it.
bool is_only_copy(const RemoteSegment& segment, const SegmentIndex& index, const LeaderLog& log);

// What the log needs of a finished segment.
enum class Need : std::uint8_t {
  none,      // it has no record at or above the log start
  replaced,  // it is not sound, and sound segments hold all of its records
  local,     // the replica has those records too
  only_copy,
};
Need need_of(const RemoteSegment& segment, const SegmentIndex& index, const LeaderLog& log);

// Whether complete objects with this id and start offset were written by a cluster with other metadata. Those of a
// deleted segment may have been restored from a backup, or written late.
bool is_foreign(const Uuid& id, Offset base_offset, const SegmentIndex& index);

// Decides when the objects of copies that did not finish may be deleted. A request that has timed out may still create
// an object, so they wait for a grace period from when they are first seen here. Call only between one's own uploads.
class AbandonedCopies {
 public:
  std::vector<Uuid> due(const SegmentIndex& index, Instant now, Duration grace);

 private:
  std::map<Uuid, Instant> first_seen_;  // only segments that were unfinished at the last call
};

}  // namespace highwater::tiering
