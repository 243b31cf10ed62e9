// Request timing. These functions are called only if the node has metrics.
#include <algorithm>

#include "broker/server/network/connection.h"

namespace highwater::server {

void Connection::start_traced(Waiting request) {
  ServerMetrics& metrics = *room_.doors.metrics;
  metrics.times(request.kind()).next_trace = request.received + RequestTrace::interval;
  trace_ = std::make_unique<RequestTrace>();
  trace_->slot = slot_base_ + slots_.size();
  trace_->received = request.received;
  trace_->started = metrics.clock();
  start(std::move(request));
  if (trace_) trace_->suspended = metrics.clock();
}

// The responses from `first` on have just been queued. They share one reading of the clock.
void Connection::measure_released(std::size_t first) {
  ServerMetrics& metrics = *room_.doors.metrics;
  const Instant now = metrics.clock();
  const bool is_replica = peer_.is_follower || peer_.listener->kind == ListenerKind::controller;
  for (std::size_t i = first; i < first_slot_; ++i) {
    const bool is_plain_fetch = slots_[i].kind == static_cast<RequestKind>(api::ApiKey::fetch);
    const RequestKind kind = is_plain_fetch && is_replica ? follower_fetch_kind : slots_[i].kind;
    metrics.times(kind).total.record(now - slots_[i].received);
    if (!trace_ || trace_->slot != slot_base_ + i) continue;
    trace_->kind = kind;
    trace_->released = now;
    trace_->unsent_bytes = unsent_.bytes();
    trace_sent(0);  // acks=0 has no response
  }
}

void Connection::trace_sent(std::size_t bytes) {
  if (trace_->released == Instant::never()) return;
  trace_->unsent_bytes -= std::min(bytes, trace_->unsent_bytes);
  if (trace_->unsent_bytes > 0) return;
  room_.doors.metrics->record(*trace_, room_.doors.metrics->clock());
  trace_.reset();
}

std::size_t Connection::queued_responses() const {
  return slots_.size() - first_slot_ - in_flight_ + (sending_rest_ ? 1 : 0);
}

}  // namespace highwater::server
