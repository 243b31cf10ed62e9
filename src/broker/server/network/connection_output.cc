// Sends a connection's responses, in the order of the requests.
#include <algorithm>
#include <utility>

#include "broker/server/network/connection.h"
#include "broker/server/network/limits.h"
#include "broker/server/network/peer_text.h"

namespace highwater::server {
namespace {

// Fewer are cheaper to carry along than to remove.
constexpr std::size_t released_slots_max = 256;

}  // namespace

bool Connection::may_let_out() const {
  return first_slot_ < slots_.size() && slots_[first_slot_].filled && !closing_when_sent_;
}

// Behind an answer: it leaves in its turn, and makes room for requests that wait.
void Connection::go_on() {
  release_slots();
  start_what_may_start();
  account();
}

void Connection::release_slots() {
  const std::size_t first = first_slot_;
  while (may_let_out()) let_out(slots_[first_slot_++]);
  queue_written();
  if (room_.doors.metrics != nullptr && first_slot_ > first) measure_released(first);
  if (!unsent_records_.empty() || !former_usages_.empty()) finish_records();
  if (first_slot_ == slots_.size() || first_slot_ >= released_slots_max) {
    slots_.erase(slots_.begin(), slots_.begin() + static_cast<std::ptrdiff_t>(first_slot_));
    slot_base_ += std::exchange(first_slot_, 0);
  }
  room_.reactor.request_turn_end(*this);
}

inline void Connection::count_released(Slot& slot, std::size_t response_bytes) {
  if (slot.usage == nullptr) return;
  slot.usage->add_request(slot.kind, slot.request_bytes, response_bytes);
  if (slot.record != nullptr) queue_record(slot, response_bytes);
}

void Connection::let_out(Slot& slot) {
  if (slot.direct != nullptr) {
    if (!written_) written_.emplace(written_first_bytes);
    const std::size_t before = written_->size();
    const Answer answer = slot.direct->answer(*written_);
    const bool is_slow = last_active_ - slot.first_byte >= activity::slow_request_time;
    if (slot.record != nullptr || (is_slow && slot.usage != nullptr)) slot.direct->describe(complete_record(slot));
    count_released(slot, written_->size() - before);
    slot.direct.reset();
    if (answer.kind == AnswerKind::hang_up) hang_up(answer.reason);
    return;
  }
  queue_written();
  if (slot.answer.kind == AnswerKind::hang_up) hang_up(slot.answer.reason);
  const std::size_t before = unsent_.bytes();
  for (Piece& piece : slot.answer.pieces) unsent_.add(std::move(piece));
  if (slot.listing.bytes() != 0) unsent_.hold_listing(std::move(slot.listing), std::move(slot.listing_budget));
  count_released(slot, unsent_.bytes() - before);
}

void Connection::hang_up(std::string_view reason) {
  room_.request_log.debug("A request of {}:{} failed without a response, so its connection is closed", peer_.address,
                          peer_.port);
  if (!reason.empty()) {
    ++room_.counters.refused;
    room_.refusals.note(peer_.address, shown(reason) + ", closed", room_.reactor.now());
  }
  input_ended_ = true;
  closing_when_sent_ = true;
}

void Connection::queue_written() {
  if (!written_) return;
  for (Piece& piece : written_->take_pieces()) unsent_.add(std::move(piece));
  written_.reset();
}

void Connection::at_turn_end() {
  if (may_let_out()) go_on();
  if (!sending_rest_) send_what_fits();
  if (!closed_ && (room_made_.pending() || !waiting_.empty())) start_what_may_start();
}

void Connection::note_sent(std::size_t bytes) {
  room_.counters.bytes_out += bytes;
  if (trace_) trace_sent(bytes);
  if (!unsent_records_.empty()) finish_records();
  if (bytes == 0) return;
  write_blocked_ = Instant::never();
  last_active_ = room_.reactor.now();
}

// Returns whether the socket has room left. Other connections get their turn after turn_bytes_max (rule L1).
Connection::Left Connection::send_what_fits() {
  Left room = Left::perhaps_more;
  charge_send_buffer();
  unsent_.forget_cached_pages();
  for (std::size_t total = 0; total < turn_bytes_max && room != Left::nothing && !unsent_.empty() && !closed_;) {
    const io::IoResult<std::size_t> taken = send_some();
    taken ? note_sent(*taken) : abort();
    total += taken.value_or(0);
    if (taken.value_or(0) == 0) room = Left::nothing;
  }
  account();
  if (unsent_.empty()) {
    if (closing_when_sent_) close();
  } else if (!closed_) {
    if (write_blocked_ == Instant::never()) write_blocked_ = room_.reactor.now();
    if (!sending_rest_) tasks_.spawn(send_the_rest(room));
  }
  return room;
}

// The kernel cannot reclaim what a socket holds, and counts it against the node's limit. Without a charge, a response
// is copied in small steps into a small buffer: that takes more CPU, but nobody waits or is closed.
io::IoResult<std::size_t> Connection::send_some() {
  const bool is_charged = unsent_.sent() < charged_end_;
  const std::size_t limit = is_charged || peer_.is_follower ? large_send_buffer_bytes : small_send_buffer_bytes;
  if (std::exchange(send_buffer_limit_, limit) != limit && send_buffer_ != nullptr) send_buffer_->limit_unsent(limit);
  return is_charged ? unsent_.send_some(*socket_, charged_end_ - unsent_.sent()) : unsent_.copy_some(*socket_);
}

void Connection::charge_send_buffer() {
  if (unsent_.bytes() <= small_send_bytes || unsent_.sent() < charged_end_) return;
  if (room_.memory.send_buffers_full() && !peer_.is_follower) return;
  const std::size_t bytes = unsent_.bytes() + unsent_.file_parts() * pinned_bytes_per_part;
  send_buffer_charge_ = std::min(send_buffer_charge_ + bytes, send_buffer_charge_max);
  charged_end_ = unsent_.end();
}

// An empty send buffer is not enough: a peer on this host pins the pages until it reads them. Its next request tells.
void Connection::release_send_buffer() {
  if (unsent_.empty() && (send_buffer_ == nullptr || send_buffer_->queued_bytes() == 0)) {
    send_buffer_charge_ = 0;
    account();
  }
}

io::Task<void> Connection::send_the_rest(Left room) {
  sending_rest_ = true;
  while (!unsent_.empty() && !closed_) {
    // The queue of a peer that pipelines its requests may never be empty.
    if (unsent_.sent() >= timed_end_) {
      sending_since_ = room_.reactor.now();
      timed_end_ = unsent_.end();
    }
    if (room == Left::perhaps_more) co_await room_.reactor.sleep_until(room_.reactor.now());
    if (closed_) break;
    io::IoStatus status = co_await socket_->writable();
    if (status && unsent_.needs_load()) {
      write_blocked_ = Instant::never();  // the client is not to blame for this time
      status = co_await unsent_.load(room_.reactor);
    }
    if (!status) abort();
    if (!closed_) room = send_what_fits();
  }
  sending_rest_ = false;
  start_what_may_start();
}

void Connection::close_when_sent() {
  // What is answered but not written yet goes out at the end of the turn, which comes here again.
  if (!input_ended_ || first_slot_ < slots_.size() || !waiting_.empty()) return;
  closing_when_sent_ = true;
  if (unsent_.empty()) close();
}

}  // namespace highwater::server
