// Follows one topic name through successive metadata: whether it exists, its id and its partition count. Pure.
//
// Brokers learn of changes at different times, and ids have no order. So a deletion or a new id counts only once it has
// been reported for `confirmation_time`, and an id that was just replaced is taken for stale metadata.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "client/cluster/cluster.h"

namespace highwater::client {

class TopicWatch {
 public:
  static constexpr Duration confirmation_time = Duration::from_ms(250);
  static constexpr Duration stale_time_max = Duration::from_seconds(30);
  static constexpr std::size_t replaced_max = 16;

  enum class State : std::uint8_t { unknown, exists, missing };

  // Metadata from before `since` is ignored.
  explicit TopicWatch(Instant since) : since_(since) {}

  // May be called again with the same facts.
  void observe(const TopicFacts& facts);
  // Records that `id`, which a position names, belongs to an earlier topic.
  void mark_replaced(const Uuid& id, Instant now);

  State state() const { return state_; }
  // Of the last topic that was seen. The id is zero with brokers that have no topic ids.
  const Uuid& id() const { return id_; }
  std::int32_t partition_count() const { return partition_count_; }
  bool has_existed() const { return partition_count_ > 0; }
  bool was_recreated() const { return !replaced_.empty(); }
  bool is_replaced(const Uuid& id) const;
  bool has_partition(std::int32_t index) const;
  // False while a change awaits confirmation.
  bool is_settled() const { return state_ != State::unknown && !candidate_; }
  // When the state was last confirmed.
  Instant confirmed() const { return confirmed_; }

 private:
  struct Candidate {
    std::optional<Uuid> id;  // empty: the topic is missing
    Instant since;
  };
  struct Replaced {
    Uuid id;
    Instant at;
  };

  bool is_confirmed(const std::optional<Uuid>& id, Instant now);

  Instant since_;
  Instant confirmed_;
  State state_ = State::unknown;
  Uuid id_;
  std::int32_t partition_count_ = 0;    // never decreases for one id
  std::optional<Candidate> candidate_;  // differs from the state
  std::vector<Replaced> replaced_;      // oldest first; never holds id_
};

}  // namespace highwater::client
