// Has the target's brokers set aside the records by which a topic differs from its source, so that a mirror can
// continue it. The topic's highwater.mirror says that this is under way, so a later task completes it. All calls block.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "mirror/clusters/clusters.h"
#include "mirror/copier/copier_thread.h"

namespace highwater::connect::offset_mirror {

struct DivergedTail {
  Uuid topic_id;  // of the target
  mirror::PrefixQuery query;
  bool has_consent = false;     // to set committed records aside
  bool replaces_topic = false;  // it is emptied, deleted and created again
  Instant give_up_at = Instant::never();
  std::string obstacle;                                   // of the last step
  std::map<std::int32_t, mirror::OffsetRange> set_aside;  // by partition
  kafka::Offsets ends;                                    // of the cut logs

  // For a repartition topic, whose application may have purged the offsets from which the logs differ.
  void replace_topic();
};

// Takes one step, and returns whether no tail is left. `owner` is the mirror's value of highwater.mirror. The error is
// the reason to refuse the topic.
Result<bool> cut_tail(kafka::Admin& target, mirror::CopierThread& copier, const std::string& owner,
                      const std::string& topic, DivergedTail& tail);

// Moves back the groups that have read beyond these ends, and would skip the source's records. Returns those that it
// may not move, or that have members. It omits those that the user may not describe.
kafka::Result<std::set<std::string>> rewind_groups(kafka::Admin& target, const kafka::Offsets& ends);

}  // namespace highwater::connect::offset_mirror
