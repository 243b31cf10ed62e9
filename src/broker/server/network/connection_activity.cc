// The rare steps of a connection's client accounting. They are called only if the core has a CoreActivity.
#include <algorithm>
#include <utility>

#include "broker/server/network/connection.h"
#include "broker/server/network/core_activity.h"
#include "broker/server/network/limits.h"

namespace highwater::server {

void Connection::switch_client(const RequestHeader& header) {
  if (usage_ != nullptr && header.api == nullptr) return;  // a raw SASL message has no client id
  // Requests in flight and unsent responses still count for the former id.
  if (usage_ != nullptr) former_usages_.push_back({std::move(usage_), slot_base_ + slots_.size() - 1});
  usage_ = std::make_unique<ClientUsage>(*room_.doors.activity, peer_, header.client_id.value_or(""));
  usage_->awaits_login = awaits_login();
  if (!std::exchange(peer_.is_counted, true)) usage_->counters.new_connections = 1;
}

void Connection::begin_record(Slot& slot) {
  slot.record = std::make_unique<RequestRecord>();
  slot.record->is_logged = request_log_->logs_all_of(*usage_);
  slot.record->started = room_.reactor.precise_now();
  slot.record->suspended = Instant::never();
}

void Connection::note_suspended(std::size_t slot) {
  if (slot >= slot_base_ + first_slot_) slots_[slot - slot_base_].record->suspended = room_.reactor.precise_now();
}

void Connection::note_served(std::size_t number, const RequestContext& context, const Answer& answer) {
  // A socket takes a smaller response at once, unless earlier ones have filled it.
  constexpr std::size_t large_response_bytes = 64 << 10;
  Slot& slot = slots_[number - slot_base_];
  const Instant now = room_.reactor.now();
  std::size_t bytes = 0;
  for (const Piece& piece : answer.pieces) bytes += piece.size();
  if (slot.record != nullptr || now - slot.first_byte >= activity::slow_request_time || bytes >= large_response_bytes)
    context.describe(complete_record(slot));
  if (context.requested_wait > Duration{}) blocked_until_ = std::min(now, context.received + context.requested_wait);
}

RequestRecord& Connection::complete_record(Slot& slot) {
  if (slot.record == nullptr) slot.record = std::make_unique<RequestRecord>();
  slot.record->blocked_until = std::max(blocked_until_, peer_.muted_until);
  return *slot.record;
}

void Connection::queue_record(Slot& slot, std::size_t response_bytes) {
  RequestRecord& record = *slot.record;
  record.request_bytes = slot.request_bytes;
  record.response_bytes = response_bytes;
  record.first_byte = slot.first_byte;
  record.received = slot.received;
  record.completed = slot.completed;
  record.released = room_.reactor.precise_now();
  const std::uint64_t end = unsent_.end() + (written_ ? written_->size() : 0);
  unsent_records_.push_back({std::move(slot.record), slot.usage, slot_base_ + first_slot_ - 1, end});
}

// A client that does not read its responses gets its oldest records finished early.
void Connection::finish_records() {
  while (!unsent_records_.empty() && (closed_ || unsent_records_.front().end <= unsent_.sent() ||
                                      unsent_records_.size() + former_usages_.size() > in_flight_requests_max)) {
    const UnsentRecord first = std::move(unsent_records_.front());
    unsent_records_.pop_front();
    first.record->sent = room_.reactor.precise_now();
    room_.doors.activity->finish(*first.record, *first.usage);
  }
  const std::size_t first_open = unsent_records_.empty() ? slot_base_ + first_slot_ : unsent_records_.front().slot;
  while (!former_usages_.empty() && former_usages_.front().end_slot <= first_open) {
    std::exchange(former_usages_.front().usage, nullptr)->flush();
    former_usages_.pop_front();
  }
}

void Connection::flush_usage() {
  finish_records();
  for (const FormerUsage& former : former_usages_) former.usage->flush();
  usage_->flush();
}

void Connection::warn_of_limit(std::string_view text) {
  room_.doors.activity->reached_limits.warn(*usage_, room_.reactor.now(), [text] { return text; });
}

}  // namespace highwater::server
