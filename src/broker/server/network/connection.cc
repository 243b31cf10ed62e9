#include "broker/server/network/connection.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/server/network/core_activity.h"
#include "broker/server/network/foreign_beginning.h"
#include "broker/server/network/limits.h"
#include "broker/server/network/login.h"
#include "broker/server/network/peer_text.h"

namespace highwater::server {
namespace {

// A waiting request takes several times the size of a tiny frame, so little is read ahead of a login.
constexpr std::size_t read_bytes_before_login = 1 << 10;

// However little response memory is free. A follower needs whole spans of a compacted log (offset_gaps.h).
constexpr std::size_t consumer_fetch_bytes_min = 64 << 10;
constexpr std::size_t follower_fetch_bytes_min = 1 << 20;
constexpr std::size_t pipelined_fetches_max = 32;  // docs/formats/wire.md

// The default request.timeout.ms of Kafka's clients.
constexpr Duration response_time_max = Duration::from_seconds(30);

bool is_produce(const Handler& handler) { return handler.key == api::ApiKey::produce; }

bool is_fetch(const Handler& handler) {
  return handler.key == api::ApiKey::fetch || handler.key == api::ApiKey::share_fetch;
}

// Both wait for a disk, and what comes later takes effect later: their waits may overlap.
bool may_overlap(const Handler& handler) { return is_produce(handler) || handler.key == api::ApiKey::offset_commit; }

// Gives the peer its present groups. False if the user has left.
bool follow_directory(Peer& peer, Instant now) {
  if (peer.principal.watch == nullptr) return true;
  std::optional<access::GroupsHandle> groups = peer.principal.watch->poll();
  if (!groups) return false;
  if (*groups != peer.principal.groups) peer.groups_changed = now;
  peer.principal.groups = std::move(*groups);
  return true;
}

// Drops the first `taken` elements once that is cheaper than carrying them along.
template <class T>
std::size_t drop_front(std::vector<T>& list, std::size_t taken) {
  constexpr std::size_t worth_it = 256;
  if (taken == list.size()) {
    list.clear();
  } else if (taken >= worth_it) {
    list.erase(list.begin(), list.begin() + static_cast<std::ptrdiff_t>(taken));
  } else {
    return 0;
  }
  return taken;
}

}  // namespace

Connection::Connection(ConnectionRoom& room, ConnectionParts parts)
    : room_(room),
      socket_(std::move(parts.socket)),
      peer_(std::move(parts.peer)),
      frames_(std::move(parts.frames)),
      login_(std::move(parts.login)),
      last_active_(parts.last_active),
      frame_begun_(parts.frame_begun),
      tasks_(room.reactor.ready()) {
  if (room_.doors.activity != nullptr) request_log_ = &room_.doors.activity->node().request_log;
  account();
}

ConnectionParts Connection::accepted(const ConnectionRoom& room, std::unique_ptr<io::Socket> socket,
                                     const ListenerInfo& listener) {
  io::Address address = socket->peer();
  Peer peer;
  peer.address = std::move(address.host);
  peer.port = address.port;
  peer.listener = &listener;
  peer.since = room.reactor.now();
  ConnectionParts parts{std::move(socket), std::move(peer), FrameBuffer(room.limits.frame_bytes_max),
                        room.reactor.now()};
  if (listener.sasl != nullptr) {
    parts.login = std::make_shared<Login>(listener.sasl);
    parts.frames.set_frame_bytes_max(std::min(listener.sasl->frame_bytes_max, room.limits.frame_bytes_max));
  }
  return parts;
}

io::Task<void> Connection::run() {
  while (!closed_ && !may_leave()) {
    if (!may_read()) {
      const Instant warn_at = memory_allows() ? Instant::never() : room_.reactor.now() + activity::slow_request_time;
      const char* const limit = lacks_request_memory() ? "queued.max.request.bytes" : "queued.max.requests";
      auto [promise, room_made] = room_.reactor.make_future<io::Done>();
      room_made_ = std::move(promise);
      co_await std::move(room_made);
      if (usage_ != nullptr && room_.reactor.now() >= warn_at)
        warn_of_limit(std::string("its requests had to wait, because the node had reached ") + limit);
      // The time in which the connection was not read is not the peer's.
      if (frames_.frame_begun()) frame_begun_ = room_.reactor.now();
      continue;
    }
    const io::IoStatus status = co_await socket_->readable();
    if (closed_) break;
    if (!status) {
      close();
      break;
    }
    consider_moving();
    if (!may_read()) continue;
    const Left left = read_what_is_there();
    start_what_may_start();
    keep_what_waits();
    account();
    // readable() does not wait while bytes are there: the others shall have their turn (L1).
    if (left == Left::perhaps_more) co_await room_.reactor.sleep_until(room_.reactor.now());
  }
}

std::optional<engine::CoreIndex> Connection::destination() const { return closed_ ? std::nullopt : destination_; }

ConnectionParts Connection::release() {
  HW_CHECK(may_leave());
  if (usage_ != nullptr) flush_usage();
  usage_.reset();
  socket_->detach();
  ConnectionParts parts{std::move(socket_), std::move(peer_), std::move(frames_),
                        last_active_,       frame_begun_,     std::move(login_)};
  parts.peer.affinity.moved();
  closed_ = true;
  account();
  return parts;
}

void Connection::finish() {
  input_ended_ = true;
  // A parked fetch or a wait for the controller is the client's to repeat; a record on its way is worth the wait.
  if (in_flight_ > 0 && !only_produce_in_flight_) return close();
  waiting_.erase(waiting_.begin() + static_cast<std::ptrdiff_t>(next_waiting_), waiting_.end());
  close_when_sent();
}

void Connection::close() {
  if (std::exchange(closed_, true)) return;
  ++room_.counters.closed;
  if (usage_ != nullptr) flush_usage();
  socket_->close();
  unsent_listings_.clear();
  account();
  if (room_made_.pending()) room_made_.complete({});
}

void Connection::try_again() {
  if (!closed_ && (room_made_.pending() || next_waiting_ < waiting_.size())) start_what_may_start();
}

void Connection::shed(std::string_view why) {
  if (closed_) return;
  ++room_.counters.shed;
  room_.refusals.note(peer_.address, std::string(why) + ", closed", room_.reactor.now());
  close();
}

bool Connection::is_stalled(Instant now) const {
  if (!sending_rest_ || write_blocked_ == Instant::never()) return false;
  return now - write_blocked_ > stall_time || now - sending_since_ > response_time_max;
}

std::size_t Connection::listing_memory() const {
  std::size_t bytes = 0;
  for (const UnsentListing& listing : unsent_listings_) bytes += listing.memory.bytes();
  return bytes;
}

void Connection::check_deadlines(Instant now) {
  if (closed_) return;
  if (!follow_directory(peer_, now)) {
    room_.refusals.note(peer_.address, shown(peer_.principal.name) + " has left the directory or is disabled, closed",
                        now);
    return close();
  }
  peer_.batch_run.end_if_idle();
  if (frames_.memory() != 0) {
    plan_batches();
    account();
  }
  const ConnectionLimits& limits = room_.limits;
  const bool frame_late = may_read() && frame_begun_ != Instant::never() && now - frame_begun_ > limits.frame_time_max;
  const bool write_late = write_blocked_ != Instant::never() && now - write_blocked_ > limits.write_time_max;
  const bool idle = in_flight_ == 0 && now - last_active_ > limits.idle_time_max;
  const bool login_late = awaits_login() && now - peer_.since > peer_.listener->sasl->login_timeout;
  if (!frame_late && !write_late && !idle && !login_late) return;
  ++room_.counters.timed_out;
  if (frame_late) room_.refusals.note(peer_.address, "a request did not arrive in time, closed", now);
  if (write_late) room_.refusals.note(peer_.address, "answers are not taken, closed", now);
  if (login_late) room_.refusals.note(peer_.address, "no SASL login within highwater.login.timeout.ms, closed", now);
  close();
}

// -- reading ----------------------------------------------------------------------------------------------------------

bool Connection::may_read() const {
  if (awaits_login() && next_waiting_ < waiting_.size()) return false;
  return !input_ended_ && !muted_ && !destination_ && waiting_bytes_ < waiting_bytes_max &&
         in_flight_bytes_ < in_flight_bytes_max && in_flight_ < in_flight_requests_max &&
         unsent_bytes_ < unsent_bytes_max && memory_allows();
}

// Produce ends by itself. What else is in flight may last, and only reading tells that its peer has gone.
void Connection::consider_moving() {
  if (!room_.moves_connections || (in_flight_ > 0 && !only_produce_in_flight_)) return;
  destination_ = peer_.affinity.better_than(room_.core);
}

bool Connection::may_leave() const {
  return destination_ && !closed_ && !input_ended_ && in_flight_ == 0 && next_waiting_ == waiting_.size() &&
         slots_.empty() && unsent_.empty();
}

bool Connection::lacks_request_memory() const {
  const bool produces = last_started_ != nullptr && is_produce(*last_started_);
  return produces ? room_.memory.bytes_full() : room_.memory.other_bytes_full();
}

bool Connection::memory_allows() const {
  // Writes wait for the report that follows a pipelined fetch.
  const bool is_occupied = (in_flight_ > 0 && !peer_.waiting_fetch) || next_waiting_ < waiting_.size();
  if (room_.memory.requests_full() && is_occupied) return false;
  if (!lacks_request_memory() || room_.finishing == this) return true;
  return room_.finishing == nullptr && frames_.frame_begun();
}

// Tells the room what the requests of this connection hold. Called wherever that changes and others may care.
void Connection::account() {
  RequestMemory::Held now;
  if (!closed_) {
    now = {frames_.memory() + waiting_bytes_ + in_flight_bytes_, waiting_.size() - next_waiting_,
           unsent_memory_ - std::min(unsent_memory_, listing_memory())};
    if (last_started_ == nullptr || !is_produce(*last_started_)) now.other_bytes = now.bytes;
    if (last_started_ == nullptr || !is_fetch(*last_started_) || peer_.is_follower)
      now.other_answer_bytes = now.answer_bytes;
    // The fetches of a pipeline count as one.
    if (peer_.is_follower && now.waiting_requests <= pipelined_fetches_max)
      now.waiting_requests = std::min<std::size_t>(now.waiting_requests, 1);
    if (muted_) now.waiting_requests = 0;  // a throttled client must not use up the queue of the others
  }
  bool others_may_read = room_.memory.change(std::exchange(held_, now), now) == RequestMemory::Change::room_made;
  if (room_.finishing == this && (closed_ || muted_ || !frames_.frame_begun() || !room_.memory.bytes_full())) {
    room_.finishing = nullptr;
    others_may_read = true;
  }
  if (others_may_read && room_.when_room_is_made != nullptr) room_.reactor.request_turn_end(*room_.when_room_is_made);
}

void Connection::plan_batches() {
  if (!room_.memory.has_plenty_for(peer_.batch_run.plan().block_bytes)) peer_.batch_run.end();
  frames_.set_batch_plan(peer_.batch_run.plan());
}

Connection::Left Connection::read_what_is_there() {
  plan_batches();
  std::size_t total = 0;
  if (lacks_request_memory()) room_.finishing = this;
  while (total < turn_bytes_max && !input_ended_) {
    if (!room_.scratch.sole_owner()) room_.scratch = Slice::allocate(scratch_bytes);
    MutableBytes space = frames_.space(room_.scratch);
    if (awaits_login()) space = space.first(std::min(space.size(), read_bytes_before_login));
    const io::IoResult<std::optional<std::size_t>> got = socket_->try_read(space);
    if (!got || !got->has_value() || **got == 0) {
      frames_.settle();
      if (!got) {
        close();
      } else if (got->has_value()) {
        end_of_stream();
      }
      return Left::nothing;
    }
    const std::size_t count = **got;
    total += count;
    room_.counters.bytes_in += count;
    last_active_ = room_.reactor.now();
    frames_.filled(count);
    bool completed = false;
    while (std::optional<Slice> frame = frames_.next()) {
      take_frame(std::move(*frame));
      completed = true;
    }
    frames_.settle();
    if (frames_.broken()) {
      refuse(size_refused(frames_.broken_size()) +
             (awaits_login() ? " (the limit before a login is sasl.server.max.receive.size)" : ""));
    }
    if (!frames_.frame_begun()) {
      frame_begun_ = Instant::never();
    } else if (frame_begun_ == Instant::never()) {
      frame_begun_ = room_.reactor.now();
    }
    if (count < space.size()) return Left::nothing;
    if (completed && awaits_login()) break;
  }
  return Left::perhaps_more;
}

void Connection::take_frame(Slice frame) {
  std::shared_ptr<const DetachedBatch> batch = frames_.take_batch();
  const Instant first_byte = std::min(std::exchange(frame_begun_, Instant::never()), last_active_);
  if (input_ended_) return;
  // Raw messages alternate with responses. What follows one directly is a request: GSSAPI's last has no response.
  if (login_ != nullptr && login_->expects_raw_message() && in_flight_ == 0 && next_waiting_ == waiting_.size()) {
    waiting_bytes_ += frame.size();
    return waiting_.push_back(
        {.frame = Slice::copy_of(frame.view()), .received = last_active_, .first_byte = first_byte});
  }
  std::optional<RequestHeader> header = read_request_header(frame.view());
  if (!header) return refuse("a request header cannot be read");
  Waiting request{std::move(frame),
                  *header,
                  room_.handlers.find(*header, peer_.listener->kind),
                  frames_.in_scratch(),
                  last_active_,
                  std::move(batch),
                  first_byte};
  if (request.handler == nullptr) {
    const bool falls_back = header->api != nullptr && header->api->key == api::ApiKey::api_versions;
    if (!falls_back) {
      return refuse("API key " + std::to_string(header->key) + " in version " + std::to_string(header->version) +
                    " is not served on listener " + peer_.listener->name);
    }
  }
  // What may last keeps its own bytes and not those of its neighbours.
  if (request.handler == nullptr || request.handler->direct == nullptr) request.leave_scratch();
  waiting_bytes_ += request.bytes();
  waiting_.push_back(std::move(request));
}

void Connection::Waiting::leave_scratch() {
  if (!std::exchange(in_scratch, false)) return;
  frame = Slice::copy_of(frame.view());
  header = *read_request_header(frame.view());
}

void Connection::keep_what_waits() {
  for (std::size_t i = next_waiting_; i < waiting_.size(); ++i) waiting_[i].leave_scratch();
}

void Connection::end_of_stream() {
  input_ended_ = true;
  // Nobody will read an answer; only records on their way, and requests behind them, are still worth something.
  if (in_flight_ > 0 && !only_produce_in_flight_) return close();
  close_when_sent();
}

// -- requests ---------------------------------------------------------------------------------------------------------

void Connection::start_what_may_start() {
  if (std::exchange(starting_, true)) return;
  const bool is_held = awaits_window();
  while (!is_held && next_waiting_ < waiting_.size() && !closed_ && !closing_when_sent_) {
    const Waiting& next = waiting_[next_waiting_];
    const bool overlaps = next.handler != nullptr && next.handler == last_started_ && may_overlap(*next.handler);
    if (in_flight_ > 0 && !overlaps) break;
    if (must_stay_muted()) break;
    if (unsent_bytes_ >= unsent_bytes_max || in_flight_bytes_ >= in_flight_bytes_max) break;
    if (lacks_response_memory(next)) {
      if (usage_ != nullptr) warn_of_limit("its requests wait, because unsent responses have used up their memory");
      break;
    }
    Waiting request = std::move(waiting_[next_waiting_++]);
    waiting_bytes_ -= request.bytes();
    if (room_.doors.metrics != nullptr && is_due_for_trace(request)) {
      start_traced(std::move(request));
    } else {
      start(std::move(request));
    }
    if (peer_.quotas) peer_.quotas->stop_timer(room_.reactor.now());  // the request has finished or waits
  }
  if (peer_.waiting_fetch && next_waiting_ < waiting_.size()) {
    const Peer::WaitingFetch fetch = *std::exchange(peer_.waiting_fetch, std::nullopt);
    fetch.recall(room_.doors, fetch);
  }
  next_waiting_ -= drop_front(waiting_, next_waiting_);
  starting_ = false;
  close_when_sent();
  if (room_made_.pending() && (may_read() || may_leave())) room_made_.complete({});
}

// Produce and the nodes' probes have small responses, and writes wait for the followers' fetches.
bool Connection::lacks_response_memory(const Waiting& request) const {
  if (!room_.memory.answers_full() || request.handler == nullptr) return false;
  if (is_produce(*request.handler) || request.handler->key == api::ApiKey::api_versions) return false;
  return (is_fetch(*request.handler) && !peer_.is_follower) || room_.memory.other_answers_full();
}

bool Connection::awaits_window() {
  const auto produces = [](const Waiting& request) {
    return request.handler != nullptr && is_produce(*request.handler);
  };
  const std::span<const Waiting> waiting = std::span(waiting_).subspan(next_waiting_);
  if (waiting.empty() || !only_produce_in_flight_ || !produces(waiting.front())) return false;
  const auto count = static_cast<std::size_t>(std::ranges::find_if_not(waiting, produces) - waiting.begin());
  const ProduceWindow::Load load{count, in_flight_, waiting_bytes_ + in_flight_bytes_,
                                 count == waiting.size() && may_read()};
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
  room_.throttling_log.debug("The requests of {}:{} wait {} ms because of a quota", peer_.address, peer_.port,
                             (peer_.muted_until - room_.reactor.now()).ms());
  co_await room_.reactor.sleep_until(peer_.muted_until);
  muted_ = false;
  if (!closed_) go_on();
}

void Connection::start(Waiting request) {
  ++room_.counters.requests;
  const std::size_t slot = slot_base_ + slots_.size();
  Slot& place = slots_.emplace_back();
  place.request_bytes = request.bytes();
  place.received = request.received;
  place.first_byte = request.first_byte;
  place.kind = request.kind();
  last_started_ = request.handler;
  only_produce_in_flight_ = request.handler != nullptr && is_produce(*request.handler);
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
  const std::size_t fetch_bytes_min = peer_.is_follower ? follower_fetch_bytes_min : consumer_fetch_bytes_min;
  return {.frame = std::move(request.frame),
          .header = request.header,
          .peer = peer_,
          .doors = room_.doors,
          .image = room_.doors.metadata->image(),
          .received = room_.reactor.now(),
          .batch = std::move(request.batch),
          .fetch_bytes_max = std::max(room_.memory.fetch_bytes_max(), fetch_bytes_min),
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
    slots_[slot - slot_base_].listing = std::move(context.listing);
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

// -- answers ----------------------------------------------------------------------------------------------------------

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
  const std::size_t dropped = drop_front(slots_, first_slot_);
  first_slot_ -= dropped;
  slot_base_ += dropped;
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
  const std::size_t before = unsent_bytes_;
  for (Piece& piece : slot.answer.pieces) queue(std::move(piece));
  if (slot.listing.bytes() != 0) unsent_listings_.push_back({std::move(slot.listing), sent_bytes_ + unsent_bytes_});
  count_released(slot, unsent_bytes_ - before);
}

void Connection::queue(Piece piece) {
  unsent_bytes_ += piece.size();
  if (piece.in_memory()) unsent_memory_ += piece.size();
  unsent_.push_back(std::move(piece));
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
  for (Piece& piece : written_->take_pieces()) queue(std::move(piece));
  written_.reset();
}

void Connection::at_turn_end() {
  if (may_let_out()) go_on();
  if (!sending_rest_) send_what_fits();
  if (!closed_ && (room_made_.pending() || next_waiting_ < waiting_.size())) start_what_may_start();
}

// One call to the socket: as many pieces of memory as there are in a row, and the part of a file behind them.
io::IoResult<std::size_t> Connection::send_some() {
  std::array<ByteView, write_pieces_max> pieces;
  std::size_t count = 0;
  std::size_t at = first_unsent_;
  while (at < unsent_.size() && count < pieces.size() && unsent_[at].in_memory()) {
    pieces[count++] = unsent_[at++].bytes.view();
  }
  const std::span<const ByteView> head(pieces.data(), count);
  const bool file_follows = at < unsent_.size() && !unsent_[at].in_memory();
  return file_follows ? socket_->try_send(head, unsent_[at].file) : socket_->try_write(head);
}

void Connection::sent(std::size_t bytes) {
  unsent_bytes_ -= bytes;
  room_.counters.bytes_out += bytes;
  if (trace_) trace_sent(bytes);
  sent_bytes_ += bytes;
  std::erase_if(unsent_listings_, [this](const UnsentListing& listing) { return listing.end <= sent_bytes_; });
  if (!unsent_records_.empty()) finish_records();
  if (bytes > 0) {
    write_blocked_ = Instant::never();
    last_active_ = room_.reactor.now();
  }
  while (bytes > 0) {
    Piece& piece = unsent_[first_unsent_];
    if (piece.in_memory()) unsent_memory_ -= std::min(bytes, piece.size());
    if (bytes < piece.size()) return piece.drop_front(bytes);
    bytes -= piece.size();
    unsent_[first_unsent_++] = Piece(Slice());
  }
}

void Connection::send_what_fits() {
  while (first_unsent_ < unsent_.size() && !closed_) {
    const io::IoResult<std::size_t> taken = send_some();
    if (!taken) return close();
    sent(*taken);
    if (*taken == 0) break;
  }
  first_unsent_ -= drop_front(unsent_, first_unsent_);
  account();
  if (unsent_.empty()) {
    if (closing_when_sent_) return close();
  } else if (!closed_) {
    if (write_blocked_ == Instant::never()) write_blocked_ = room_.reactor.now();
    if (!sending_rest_) tasks_.spawn(send_the_rest());
  }
}

io::Task<void> Connection::send_the_rest() {
  sending_rest_ = true;
  sending_since_ = room_.reactor.now();
  while (!unsent_.empty() && !closed_) {
    const io::IoStatus status = co_await socket_->writable();
    if (!status) close();
    if (!closed_) send_what_fits();
  }
  sending_rest_ = false;
  start_what_may_start();
}

void Connection::close_when_sent() {
  // What is answered but not written yet goes out at the end of the turn, which comes here again.
  if (!input_ended_ || first_slot_ < slots_.size() || next_waiting_ < waiting_.size()) return;
  closing_when_sent_ = true;
  if (unsent_.empty()) close();
}

}  // namespace highwater::server
