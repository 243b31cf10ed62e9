// The committed entries of one replica, leader or follower, in order. Errors that pass, such as those during a repair
// or an election, are retried for a while.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "cli/verify/comparison.h"
#include "common/foundation/base/result.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

class ReplicaStream {
 public:
  ReplicaStream(Session& session, TopicPartition partition, NodeId broker, Compaction compaction)
      : session_(&session), partition_(partition), broker_(broker), compaction_(compaction) {}

  // Of a tiered topic: skips what lies below `local_start`.
  void read_local_part(Offset local_start);
  // Of a tiered topic: the offsets that will be read are in remote storage only.
  void read_remote_part() { part_ = Part::remote; }

  // Waits until the replica has reached `end`, and moves to its log start offset.
  Result<void> open(Offset end);
  // The next entry, or null if there is none below `end`.
  Result<const LogEntry*> peek(Offset end);
  void pop() { entries_.pop_front(); }

  NodeId broker() const { return broker_; }
  Offset start() const { return start_; }
  Offset high_watermark() const { return high_watermark_; }

 private:
  // Unless it is `whole`, an empty response may mean that the broker is still loading the records.
  enum class Part : std::uint8_t { whole, local, remote };
  struct Fetched {
    api::ErrorCode error = api::ErrorCode::none;
    Slice records = {};
    std::optional<AbortFilter> filter = {};  // of a read_committed fetch
  };
  Result<Fetched> fetch(Offset from, std::int32_t max_bytes);
  // Reads on, unless the rest below `end` was compacted away.
  Result<void> fill(Offset end);
  Result<void> decode(Fetched fetched);
  std::unexpected<Failure> damage(Offset offset) const;

  Session* session_;
  TopicPartition partition_;
  NodeId broker_;
  Compaction compaction_;
  Part part_ = Part::whole;
  Offset start_ = 0;
  Offset high_watermark_ = 0;
  Offset last_stable_offset_ = 0;
  Offset next_ = 0;
  std::deque<LogEntry> entries_;
};

}  // namespace highwater::tools
