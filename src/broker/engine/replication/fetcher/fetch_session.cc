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
  Entry& entry = entries_[partition];
  const bool continues = wish.offset == entry.next_offset && wish.leader_epoch == entry.wish.leader_epoch;
  if (continues && entry.wish == wish) return;
  news_ = std::max(news_, continues && wish.acknowledged() == entry.wish.acknowledged() ? News::change : News::report);
  if (continues) {
    entry.has_advanced = entry.has_advanced || wish.offset > entry.wish.offset;
    entry.wish = wish;
  } else {
    entry = {.wish = wish, .next_offset = wish.offset, .restarted_in = requests_ + 1};
  }
  changed_.push_back(partition);
  gone_.erase(partition);
}

void FetchSession::remove(const TopicPartition& partition) {
  if (entries_.erase(partition) == 0) return;
  gone_.insert(partition);
  news_ = std::max(news_, News::change);
}

const FetchWish* FetchSession::find(const TopicPartition& partition) const {
  const auto found = entries_.find(partition);
  return found == entries_.end() ? nullptr : &found->second.wish;
}

// A partition that keeps rejecting its records costs one response per attempt, not a whole window.
replica::ReadMode FetchSession::mode_of(const Entry& entry) const {
  if (entry.restarted_in == requests_) return replica::ReadMode::restart;
  return entry.has_advanced && entry.wish.may_stream ? replica::ReadMode::stream : replica::ReadMode::single;
}

std::uint64_t FetchSession::fill(messages::FetchRequest& request) {
  ++requests_;
  request.session_id = id_;  // of a new session: the one before, which the leader closes
  request.session_epoch = epoch_;
  const auto add = [&](const TopicPartition& partition, const Entry& entry) {
    const FetchWish& wish = entry.wish;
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
    if (is_pipelined_) asked.read_mode = std::to_underlying(mode_of(entry));
    topic_entry(request.topics, partition.topic_id).partitions.push_back(asked);
  };
  if (epoch_ == 0) {
    for (const auto& [partition, entry] : entries_)  // any order: sorted below
      changed_.push_back(partition);
    gone_.clear();
  }
  std::ranges::sort(changed_);
  changed_.erase(std::ranges::unique(changed_).begin(), changed_.end());
  for (const TopicPartition& partition : changed_)
    if (const auto found = entries_.find(partition); found != entries_.end()) add(partition, found->second);
  for (const TopicPartition& partition : gone_)
    topic_entry(request.forgotten_topics_data, partition.topic_id).partitions.push_back(partition.index);
  changed_.clear();
  gone_.clear();
  news_ = News::none;
  if (is_pipelined_) {
    request.received_bytes = received_bytes_;
    advance_epoch();
  }
  return requests_;
}

void FetchSession::advance_epoch() { epoch_ = epoch_ == INT32_MAX ? 1 : epoch_ + 1; }

void FetchSession::on_answer(std::int32_t session_id, std::size_t record_bytes) {
  if (is_pipelined_) {
    received_bytes_ += static_cast<std::int64_t>(record_bytes);
    // The leader may be waiting for room in the window.
    if (record_bytes != 0) news_ = std::max(news_, News::change);
    return;
  }
  id_ = session_id;
  if (session_id == 0) return restart();
  advance_epoch();
}

void FetchSession::restart() {
  epoch_ = 0;
  is_pipelined_ = false;
}

void FetchSession::begin_pipelining() {
  is_pipelined_ = true;
  received_bytes_ = 0;
}

bool FetchSession::accept(const TopicPartition& partition, std::uint64_t request, Offset from, Offset next) {
  const auto found = entries_.find(partition);
  if (found == entries_.end()) return false;
  if (!is_pipelined_) return true;
  Entry& entry = found->second;
  if (request < entry.restarted_in) return false;
  const bool is_expected = from == entry.next_offset && from == entry.wish.offset;
  entry.next_offset = is_expected ? next : no_offset;
  return is_expected;
}

}  // namespace highwater::engine
