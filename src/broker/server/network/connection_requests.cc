// Starts a connection's requests, in the order and with the overlap that rule L3 allows.
#include <algorithm>
#include <utility>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/server/network/connection.h"
#include "broker/server/network/core_activity.h"
#include "broker/server/network/limits.h"
#include "broker/server/network/login.h"

namespace highwater::server {
namespace {

// Both wait for a disk, and what comes later takes effect later: their waits may overlap.
bool may_overlap(const Handler& handler) {
  return handler.key == api::ApiKey::produce || handler.key == api::ApiKey::offset_commit;
}

}  // namespace

void Connection::start_what_may_start() {
  if (std::exchange(starting_, true)) return;
  const bool is_held = awaits_window();
  while (!is_held && !waiting_.empty() && !closed_ && !closing_when_sent_) {
    const Waiting& next = waiting_.front();
    const bool overlaps = next.handler != nullptr && next.handler == last_started_ && may_overlap(*next.handler);
    if (in_flight_ > 0 && !overlaps) break;
    // Others may wait for memory that was reserved before the pause began. The quota still counts these requests.
    if (must_stay_muted() && reserved_bytes_ == 0) break;
    if (unsent_.bytes() >= unsent_bytes_max || in_flight_bytes_ >= in_flight_bytes_max) break;
    if (lacks_response_memory(next)) {
      if (usage_ != nullptr)
        warn_of_limit("its requests wait, because unsent responses have used up the memory available for responses");
      break;
    }
    Waiting request = std::move(waiting_.front());
    waiting_.pop_front();
    waiting_bytes_ -= request.bytes();
    if (room_.doors.metrics != nullptr && is_due_for_trace(request)) {
      start_traced(std::move(request));
    } else {
      start(std::move(request));
    }
    if (peer_.quotas) peer_.quotas->stop_timer(room_.reactor.now());  // the request has finished or waits
  }
  if (peer_.waiting_fetch && !waiting_.empty()) {
    const Peer::WaitingFetch fetch = *std::exchange(peer_.waiting_fetch, std::nullopt);
    fetch.recall(room_.doors, fetch);
  }
  starting_ = false;
  close_when_sent();
  if (!room_made_.pending()) return;
  if (may_read() || may_leave() || should_reserve()) room_made_.complete({});
}

// Writes have small responses, and so have the requests that they wait for. A follower's fetch has memory of its own.
// FetchMemory bounds the records of a consumer's fetch, so each connection adds at most one response without records.
bool Connection::lacks_response_memory(const Waiting& request) const {
  if (!room_.memory.answers_full() || request.handler == nullptr) return false;
  if (classify(request.header, request.bytes(), peer_) != RequestClass::other) return false;
  // Probes and the new connections of followers send ApiVersions.
  if (is_fetch(request.handler) || request.handler->key == api::ApiKey::api_versions) return !unsent_.empty();
  return room_.memory.other_answers_full();
}

bool Connection::awaits_window() {
  const auto produces = [](const Waiting& request) { return is_produce(request.handler); };
  if (waiting_.empty() || !only_produce_in_flight_ || !produces(waiting_.front())) return false;
  const auto count = static_cast<std::size_t>(std::ranges::find_if_not(waiting_, produces) - waiting_.begin());
  const ProduceWindow::Load load{count, in_flight_, waiting_bytes_ + in_flight_bytes_,
                                 count == waiting_.size() && may_read()};
  const std::optional<Instant> until = window_.hold_until(room_.reactor.now(), load);
  if (!until) {
    hold_timer_.reset();
  } else if (!hold_timer_ || held_until_ != *until) {
    held_until_ = *until;
    hold_timer_.emplace(room_.reactor.ready()).spawn(end_hold_at(*until));
  }
  return until.has_value();
}

io::Task<void> Connection::end_hold_at(Instant until) {
  co_await room_.reactor.sleep_until(until);
  room_.reactor.request_turn_end(*this);
}

// A client that pauses by itself (KIP-219) costs no timer.
bool Connection::must_stay_muted() {
  if (!muted_ && peer_.muted_until != Instant{} && room_.reactor.now() < peer_.muted_until)
    tasks_.spawn(unmute_later());
  return muted_;
}

io::Task<void> Connection::unmute_later() {
  muted_ = true;
  room_.throttling_log.debug("The requests of {}:{} are throttled for {} ms because of a quota", peer_.address,
                             peer_.port, (peer_.muted_until - room_.reactor.now()).ms());
  co_await room_.reactor.sleep_until(peer_.muted_until);
  muted_ = false;
  if (!closed_) go_on();
}

void Connection::start(Waiting request) {
  ++room_.counters.requests;
  if (send_buffer_charge_ != 0) release_send_buffer();
  const std::size_t slot = slot_base_ + slots_.size();
  Slot& place = slots_.emplace_back();
  place.request_bytes = request.bytes();
  place.reservation = std::move(request.reservation);
  place.received = request.received;
  place.first_byte = request.first_byte;
  place.kind = request.kind();
  last_started_ = request.handler;
  only_produce_in_flight_ = is_produce(request.handler);
  ++in_flight_;
  in_flight_bytes_ += place.request_bytes;
  bool is_recorded = false;
  if (request_log_ != nullptr) {
    if (usage_ == nullptr || !usage_->is_for(request.header.client_id.value_or(""))) switch_client(request.header);
    place.usage = usage_.get();
    // Only a Produce can still be described when it has turned out to be slow.
    is_recorded =
        request_log_->logs_all_of(*usage_) || (!only_produce_in_flight_ && request_log_->logs_slow_requests());
  }
  if (is_recorded) begin_record(place);
  dispatch(request, slot);
  if (is_recorded) note_suspended(slot);
}

inline void Connection::dispatch(Waiting& request, std::size_t slot) {
  if (login_ != nullptr) {
    const sasl::Verdict verdict = login_->admit(request.header, room_.reactor.now());
    if (verdict != sasl::Verdict::serve) return tasks_.spawn(serve_login(verdict, std::move(request), slot));
  }
  if (request.handler == nullptr || request.handler->direct == nullptr) {
    return tasks_.spawn(serve_one(std::move(request), slot));
  }
  const Handler& handler = *request.handler;
  Slot& place = slots_.back();
  place.direct = handler.direct(context_of(std::move(request)), {*this, slot});
  place.direct->begin();
}

// For the request that is being started.
RequestContext Connection::context_of(Waiting request) {
  return {.frame = std::move(request.frame),
          .header = request.header,
          .peer = peer_,
          .doors = room_.doors,
          .image = room_.doors.metadata->image(),
          .received = room_.reactor.now(),
          .usage = usage_.get(),
          .record = slots_.back().record.get(),
          .listings = &room_.listings};
}

io::Task<void> Connection::serve_one(Waiting request, std::size_t slot) {
  const Handler* const handler = request.handler;
  RequestContext context = context_of(std::move(request));
  if (awaits_login()) context.request_quota_applies = false;  // else all logins would share the quota of ANONYMOUS
  Answer answer;
  if (handler == nullptr) {
    const Handler* api_versions = room_.handlers.find_key(api::ApiKey::api_versions, peer_.listener->kind);
    answer = unsupported_api_versions(context.header.correlation_id, *api_versions);
    context.first_error = api::ErrorCode::unsupported_version;
  } else {
    answer = co_await handler->serve(context);
  }
  if (context.listing.bytes() != 0) {
    std::size_t bytes = 0;
    for (const Piece& piece : answer.pieces) bytes += piece.size();
    room_.listings.note_encoded(handler->key, bytes);
    context.listing.resize(bytes);
    if (context.listing_budget != nullptr) context.listing_budget->release_copies();
    slots_[slot - slot_base_].listing = std::move(context.listing);
    slots_[slot - slot_base_].listing_budget = std::move(context.listing_budget);
  }
  if (usage_ != nullptr) note_served(slot, context, answer);
  answered(slot, std::move(answer));
}

io::Task<void> Connection::serve_login(sasl::Verdict verdict, Waiting request, std::size_t slot) {
  RequestContext context = context_of(std::move(request));
  Answer answer = co_await login_->serve(verdict, context, room_.refusals);
  if (answer.kind == AnswerKind::hang_up) ++room_.counters.refused;
  if (login_->has_succeeded()) frames_.set_frame_bytes_max(room_.limits.frame_bytes_max);
  if (usage_ != nullptr) {
    usage_->awaits_login = awaits_login();
    if (answer.kind == AnswerKind::hang_up)
      context.count_error(api::wire_code(api::ErrorCode::sasl_authentication_failed));
    note_served(slot, context, answer);
  }
  answered(slot, std::move(answer));
}

bool Connection::awaits_login() const { return login_ != nullptr && !login_->has_succeeded(); }

Connection::Slot& Connection::fill(std::size_t slot) {
  Slot& place = slots_[slot - slot_base_];
  place.filled = true;
  if (trace_ && trace_->slot == slot) trace_->completed = room_.doors.metrics->clock();
  --in_flight_;
  in_flight_bytes_ -= place.request_bytes;
  reserved_bytes_ -= std::exchange(place.reservation, {}).bytes();
  last_active_ = room_.reactor.now();
  if (only_produce_in_flight_) window_.note_response(last_active_);
  if (in_flight_ == 0) only_produce_in_flight_ = true;
  place.completed = place.record != nullptr ? room_.reactor.precise_now() : last_active_;
  return place;
}

void Connection::answered(std::size_t slot, Answer answer) {
  fill(slot).answer = std::move(answer);
  go_on();
}

// Called from amidst the partitions: what follows from it waits for the end of the turn.
void Connection::direct_done(std::size_t slot) {
  fill(slot);
  room_.reactor.request_turn_end(*this);
}

void Connection::refuse(std::string_view why) {
  if (input_ended_) return;
  ++room_.counters.refused;
  input_ended_ = true;
  room_.refusals.note(peer_.address, std::string(why) + ", closed", room_.reactor.now());
  close_when_sent();
}

}  // namespace highwater::server
