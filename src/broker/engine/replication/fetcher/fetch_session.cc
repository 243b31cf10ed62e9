#include "broker/engine/replication/fetcher/fetch_session.h"

#include <algorithm>
#include <climits>
#include <utility>
#include <vector>

namespace highwater::engine {
namespace {

template <class Topic>
Topic& topic_entry(std::vector<Topic>& topics, const Uuid& id) {
  if (topics.empty() || topics.back().topic_id != id) topics.emplace_back().topic_id = id;
  return topics.back();
}

}  // namespace

void FetchSession::put(const TopicPartition& partition, const FetchWish& wish) {
  const auto [place, is_new] = wishes_.try_emplace(partition, wish);
  if (!is_new && place->second == wish) return;
  place->second = wish;
  changed_.push_back(partition);
  gone_.erase(partition);
}

void FetchSession::remove(const TopicPartition& partition) {
  if (wishes_.erase(partition) == 0) return;
  gone_.insert(partition);
}

const FetchWish* FetchSession::find(const TopicPartition& partition) const {
  const auto found = wishes_.find(partition);
  return found == wishes_.end() ? nullptr : &found->second;
}

void FetchSession::fill(messages::FetchRequest& request) {
  request.session_id = id_;  // of a new session: the one before, which the leader closes
  request.session_epoch = epoch_;
  const auto add = [&](const TopicPartition& partition, const FetchWish& wish) {
    messages::FetchRequest::FetchPartition asked;
    asked.partition = partition.index;
    asked.current_leader_epoch = wish.leader_epoch;
    asked.fetch_offset = wish.offset;
    asked.last_fetched_epoch = wish.last_epoch;
    // A leader that skips the tags must not count more than is committed.
    if (wish.committed_end != no_offset) {
      asked.ahead_offset = std::exchange(asked.fetch_offset, wish.committed_end);
      asked.ahead_epoch = std::exchange(asked.last_fetched_epoch, wish.committed_epoch);
    }
    asked.log_start_offset = wish.log_start;
    asked.partition_max_bytes = wish.max_bytes;
    topic_entry(request.topics, partition.topic_id).partitions.push_back(asked);
  };
  if (epoch_ == 0) {
    for (const auto& [partition, wish] : wishes_)  // any order: sorted below
      changed_.push_back(partition);
    gone_.clear();
  }
  std::ranges::sort(changed_);
  changed_.erase(std::ranges::unique(changed_).begin(), changed_.end());
  for (const TopicPartition& partition : changed_)
    if (const FetchWish* const wish = find(partition)) add(partition, *wish);
  for (const TopicPartition& partition : gone_)
    topic_entry(request.forgotten_topics_data, partition.topic_id).partitions.push_back(partition.index);
  changed_.clear();
  gone_.clear();
}

void FetchSession::on_answer(std::int32_t session_id) {
  id_ = session_id;
  if (session_id == 0) {
    epoch_ = 0;
  } else {
    epoch_ = epoch_ == INT32_MAX ? 1 : epoch_ + 1;
  }
}

void FetchSession::restart() { epoch_ = 0; }

}  // namespace highwater::engine
