// Writes to the topics of a mirror that keeps offsets; see docs/dev/formats/wire.md#mirror-appends. Needs ALTER on a
// topic.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "client/admin/client.h"
#include "common/foundation/base/slice.h"

namespace highwater::client::admin {

struct MirrorAppend {
  Uuid topic_id;  // of the target
  // Whole batches of magic 2 without a producer id or the transactional flag. Each begins where the one
  // before it ends, and the first at the log end. Empty: only waits until the log end is committed.
  Slice batches;
};

struct MirrorAppended {
  enum class Outcome : std::uint8_t {
    committed,      // all in-sync replicas have the log up to `log_end`
    wrong_offset,   // nothing was written: the log ends at `log_end`, which may not be committed yet
    not_mirrored,   // nothing was written: the leader sees another value of `highwater.mirror`, or none
    not_supported,  // nothing was written: the leader is an Apache node or an older version
  };
  Outcome outcome = Outcome::committed;
  Offset log_end = no_offset;    // unknown with not_supported
  Offset log_start = no_offset;  // likewise
  NodeId leader = no_node;
};

// One attempt, with one request to each leader, all at once. `mirror` is the value of the topics' `highwater.mirror`.
// After an error the batches may have been written; repeating the call never writes them twice. Loads metadata when it
// is missing or an error has outdated it. Calls may overlap.
io::Task<Results<Partition, MirrorAppended>> append_to_mirror(Client client, std::string mirror,
                                                              std::map<Partition, MirrorAppend> appends);

// Whether repeating the call may help. Includes a topic or partition that a broker does not know yet.
bool is_retriable_mirror_error(const Error& error);

}  // namespace highwater::client::admin
