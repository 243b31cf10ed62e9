// The asking side of an incremental fetch session (KIP-227): requests name only what changed since the one before. One
// per connection to a leader. No I/O. Kafka: org.apache.kafka.clients.FetchSessionHandler.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <set>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/protocol/messages/fetch_request.h"

namespace highwater::engine {

// What a follower asks of one partition.
struct FetchWish {
  Epoch leader_epoch = no_epoch;
  Offset offset = 0;
  Epoch last_epoch = no_epoch;  // of the record before `offset`
  Offset log_start = 0;
  std::int32_t max_bytes = 0;
  // Only when fetching ahead: the committed end, which is below `offset`, and the epoch of the record before it.
  Offset committed_end = no_offset;
  Epoch committed_epoch = no_epoch;

  bool operator==(const FetchWish&) const = default;
};

class FetchSession {
 public:
  void put(const TopicPartition& partition, const FetchWish& wish);
  void remove(const TopicPartition& partition);
  // Null when it is not asked for. Valid until the next put().
  const FetchWish* find(const TopicPartition& partition) const;
  bool empty() const { return wishes_.empty(); }

  void fill(messages::FetchRequest& request);
  // `session_id` as the leader gave it; 0 when it has no room for a session.
  void on_answer(std::int32_t session_id);
  // The next request names everything: the leader lost the session, or the connection ended.
  void restart();

 private:
  std::int32_t id_ = 0;
  std::int32_t epoch_ = 0;  // 0: a new session
  absl::flat_hash_map<TopicPartition, FetchWish, TopicPartitionHash> wishes_;
  std::vector<TopicPartition> changed_;  // since the last request; with repeats, and some that were removed
  std::set<TopicPartition> gone_;
};

}  // namespace highwater::engine
