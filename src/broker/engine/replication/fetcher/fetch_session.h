// The asking side of an incremental fetch session (KIP-227): requests name only what changed since the one before. One
// per connection to a leader. No I/O. Kafka: org.apache.kafka.clients.FetchSessionHandler.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <set>
#include <vector>

#include "broker/machines/replica/fetch_pipeline.h"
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
  bool may_stream = false;  // several responses with its records may be in flight

  Offset acknowledged() const { return committed_end != no_offset ? committed_end : offset; }
  bool operator==(const FetchWish&) const = default;
};

class FetchSession {
 public:
  using News = replica::FetchPipeline::News;

  void put(const TopicPartition& partition, const FetchWish& wish);
  void remove(const TopicPartition& partition);
  // Null when it is not asked for. Valid until the next put().
  const FetchWish* find(const TopicPartition& partition) const;
  bool empty() const { return entries_.empty(); }
  bool is_established() const { return epoch_ != 0; }

  // Returns the number of the request.
  std::uint64_t fill(messages::FetchRequest& request);
  std::uint64_t last_request() const { return requests_; }
  // `session_id` as the leader gave it; 0 when it has no room for a session.
  void on_answer(std::int32_t session_id, std::size_t record_bytes = 0);
  // The next request names everything: the leader lost the session, or the connection ended.
  void restart();

  // Until restart(), requests do not wait for the earlier responses. Needs an established session with none in flight.
  void begin_pipelining();
  bool is_pipelined() const { return is_pipelined_; }
  News news() const { return news_; }
  // Whether a partition's part of the response to `request` answers its present wish. The leader has read from `from`
  // and continues at `next`. Call put() before the next response.
  bool accept(const TopicPartition& partition, std::uint64_t request, Offset from, Offset next);

 private:
  struct Entry {
    FetchWish wish;
    Offset next_offset = no_offset;  // where the leader continues after the accepted responses
    std::uint64_t restarted_in = 0;  // the request that last set the leader's position; earlier ones are void
    bool has_advanced = false;       // the log has taken a whole response since
  };

  replica::ReadMode mode_of(const Entry& entry) const;
  void advance_epoch();

  std::int32_t id_ = 0;
  std::int32_t epoch_ = 0;  // 0: a new session
  absl::flat_hash_map<TopicPartition, Entry, TopicPartitionHash> entries_;
  std::vector<TopicPartition> changed_;  // since the last request; with repeats, and some that were removed
  std::set<TopicPartition> gone_;
  News news_ = News::none;  // since the last request
  std::uint64_t requests_ = 0;
  bool is_pipelined_ = false;
  std::int64_t received_bytes_ = 0;  // of records, in pipelined responses
};

}  // namespace highwater::engine
