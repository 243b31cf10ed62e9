#include "broker/server/network/server_metrics.h"

#include <algorithm>

namespace highwater::server {

RequestTimes& RequestTimes::operator+=(const RequestTimes& other) {
  total += other.total;
  queue += other.queue;
  local += other.local;
  remote += other.remote;
  response_queue += other.response_queue;
  send += other.send;
  return *this;
}

bool counts_as_failure(api::ErrorCode error) {
  using enum api::ErrorCode;
  return error != none && error != not_leader_or_follower && error != unknown_topic_or_partition &&
         error != unknown_topic_id && error != fenced_leader_epoch && error != unknown_leader_epoch &&
         error != offset_out_of_range && error != offset_moved_to_tiered_storage;
}

void ServerMetrics::record(const RequestTrace& trace, Instant sent) {
  RequestTimes& phases = times(trace.kind);
  const Instant suspended = std::min(trace.suspended, trace.completed);
  phases.queue.record(trace.started - trace.received);
  phases.local.record(suspended - trace.started);
  phases.remote.record(trace.completed - suspended);
  phases.response_queue.record(trace.released - trace.completed);
  phases.send.record(sent - trace.released);
}

void ServerMetrics::select(const Uuid& topic) {
  // Deleted topics are dropped once they are the majority, which keeps the cost per topic constant.
  if (topics_.size() > 2 * image_->topic_count())
    std::erase_if(topics_, [this](const auto& entry) { return image_->find_topic(entry.first) == nullptr; });
  last_topic_ = &*topics_.try_emplace(topic).first;
}

}  // namespace highwater::server
