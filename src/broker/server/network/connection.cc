#include "broker/server/network/connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/engine/replication/partition/fetch_memory.h"
#include "broker/server/network/core_activity.h"
#include "broker/server/network/limits.h"
#include "broker/server/network/login.h"
#include "broker/server/network/peer_text.h"
#include "common/io/tls/tls_socket.h"

namespace highwater::server {
namespace {

constexpr std::size_t pipelined_fetches_max = 32;  // docs/dev/formats/wire.md

// The default request.timeout.ms of Kafka's clients.
constexpr Duration response_time_max = Duration::from_seconds(30);

// Gives the peer its present groups. False if the user has left.
bool follow_directory(Peer& peer, Instant now) {
  if (peer.principal.watch == nullptr) return true;
  std::optional<access::GroupsHandle> groups = peer.principal.watch->poll();
  if (!groups) return false;
  if (*groups != peer.principal.groups) peer.groups_changed = now;
  peer.principal.groups = std::move(*groups);
  return true;
}

io::SendBuffer* send_buffer_of(io::Socket& socket) {
  auto* const encrypted = dynamic_cast<io::tls::TlsSocket*>(&socket);
  return dynamic_cast<io::SendBuffer*>(encrypted != nullptr ? &encrypted->transport() : &socket);
}

std::string text_of_wait(const RequestMemory& memory, bool is_count) {
  if (is_count) return "its requests had to wait, because the node had reached queued.max.requests";
  return fmt::format(
      "its requests had to wait for memory; each core has {} KiB for requests, from the node's memory budget or from "
      "queued.max.request.bytes if that is set",
      memory.request_use().limit >> 10);
}

}  // namespace

Connection::Connection(ConnectionRoom& room, ConnectionParts parts)
    : room_(room),
      socket_(std::move(parts.socket)),
      send_buffer_(send_buffer_of(*socket_)),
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
    if (should_reserve() && !must_stay_muted()) {
      consider_moving();
      if (!destination_) reserving_.emplace(room_.reactor.ready()).spawn(reserve_frame());
      continue;
    }
    if (!may_read()) {
      const bool is_limited = !muted_ && (!memory_allows() || room_.memory.requests_full());
      const Instant warn_at = is_limited ? room_.reactor.now() + activity::slow_request_time : Instant::never();
      const bool is_count = room_.memory.requests_full();
      auto [promise, room_made] = room_.reactor.make_future<io::Done>();
      room_made_ = std::move(promise);
      co_await std::move(room_made);
      if (usage_ != nullptr && room_.reactor.now() >= warn_at) warn_of_limit(text_of_wait(room_.memory, is_count));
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
    if (!may_read() || (frame_reservation_.bytes() == 0 && must_stay_muted())) continue;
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
  reserving_.reset();
  socket_->detach();
  ConnectionParts parts{std::move(socket_), std::move(peer_), std::move(frames_),
                        last_active_,       frame_begun_,     std::move(login_)};
  parts.peer.affinity.moved();
  closed_ = true;
  account();
  return parts;
}

void Connection::finish() {
  // A parked fetch or a wait for the controller is the client's to repeat; a record on its way is worth the wait.
  if (in_flight_ > 0 && !only_produce_in_flight_) return close();
  close_after_responses();
}

void Connection::close_after_responses() {
  input_ended_ = true;
  for (const Waiting& request : waiting_) {
    waiting_bytes_ -= request.bytes();
    reserved_bytes_ -= request.reservation.bytes();
  }
  waiting_.clear();
  close_when_sent();
}

void Connection::close() {
  if (std::exchange(closed_, true)) return;
  ++room_.counters.closed;
  if (usage_ != nullptr) flush_usage();
  socket_->close();
  unsent_.release_listings();
  frame_reservation_ = {};
  account();
  if (room_made_.pending()) room_made_.complete({});
}

// Closes, and also frees what the kernel still holds for the peer.
void Connection::abort() {
  if (!closed_ && send_buffer_ != nullptr && send_buffer_->queued_bytes() != 0) send_buffer_->discard_on_close();
  close();
}

void Connection::try_again() {
  if (!closed_ && (room_made_.pending() || !waiting_.empty())) start_what_may_start();
}

void Connection::shed(std::string_view why) {
  if (closed_) return;
  ++room_.counters.shed;
  room_.refusals.note(peer_.address, std::string(why) + ", closed", room_.reactor.now());
  abort();
}

bool Connection::is_stalled(Instant now) const {
  if (!sending_rest_ || write_blocked_ == Instant::never()) return false;
  return now - write_blocked_ > stall_time || now - sending_since_ > response_time_max;
}

bool Connection::has_stalled_request(Instant now) const {
  if (frames_.memory() + waiting_bytes_ <= frame_head_bytes) return false;
  if (is_stalled(now)) return true;
  return may_read() && frames_.frame_begun() && now - std::max(frame_begun_, frame_progressed_) > frame_stall_time;
}

// Costs a system call for each partition of the response, so the connections ask at different times.
bool Connection::keeps_deleted_file(Instant now) {
  if (now < next_file_check_ || !is_stalled(now)) return false;
  next_file_check_ = now + Duration::from_seconds(static_cast<std::int64_t>(2 + index % 4));
  return unsent_.has_deleted_file();
}

void Connection::check_login(Instant now) {
  if (closed_ || login_ == nullptr) return;
  auto reason = login_->revocation(*room_.doors.metadata->image(), room_.reactor.wall_now());
  // No request starts after a session's end, but a fetch waits for as long as its client has asked.
  if (!reason && in_flight_ > 0 && is_fetch(last_started_) && now - login_->expires() > response_time_max)
    reason = "its session has expired";
  if (!reason) return;
  // A user who deletes herself learns that it has worked.
  if (in_flight_ > 0 && last_started_ != nullptr && last_started_->key == api::ApiKey::alter_user_scram_credentials)
    return close_after_responses();
  room_.refusals.note(peer_.address,
                      fmt::format("the connection of {} is closed, because {}", shown(peer_.principal.name), *reason),
                      now);
  close();
}

void Connection::check_deadlines(Instant now) {
  check_login(now);
  if (closed_) return;
  if (!follow_directory(peer_, now)) {
    room_.refusals.note(
        peer_.address,
        shown(peer_.principal.name) + " is no longer in the LDAP directory or is disabled; connection closed", now);
    return close();
  }
  if (keeps_deleted_file(now))
    return shed("this client does not read a response that keeps the space of a deleted segment");
  if (bytes_since_progress_ >= frame_progress_bytes || !may_read()) {
    bytes_since_progress_ = 0;
    frame_progressed_ = now;
  }
  const ConnectionLimits& limits = room_.limits;
  const bool frame_late = may_read() && frame_begun_ != Instant::never() && now - frame_begun_ > limits.frame_time_max;
  const bool write_late = write_blocked_ != Instant::never() && now - write_blocked_ > limits.write_time_max;
  const bool idle = in_flight_ == 0 && now - last_active_ > limits.idle_time_max;
  const bool login_late = awaits_login() && now - peer_.since > peer_.listener->sasl->login_timeout;
  if (!frame_late && !write_late && !idle && !login_late) return;
  ++room_.counters.timed_out;
  if (frame_late) room_.refusals.note(peer_.address, "a request did not arrive in time; connection closed", now);
  if (write_late) room_.refusals.note(peer_.address, "the client does not read its responses; connection closed", now);
  if (login_late)
    room_.refusals.note(peer_.address, "no SASL login within highwater.login.timeout.ms; connection closed", now);
  abort();
}

// Produce ends by itself. What else is in flight may last, and only reading tells that its peer has gone.
void Connection::consider_moving() {
  if (!room_.moves_connections || (in_flight_ > 0 && !only_produce_in_flight_)) return;
  if (frame_reservation_.bytes() != 0) return;  // it belongs to this core
  destination_ = peer_.affinity.better_than(room_.core);
}

bool Connection::may_leave() const {
  return destination_ && !closed_ && !input_ended_ && in_flight_ == 0 && waiting_.empty() && slots_.empty() &&
         unsent_.empty() && frame_reservation_.bytes() == 0;
}

// Tells the room what the requests of this connection hold. Called wherever that changes and others may care.
void Connection::account() {
  RequestMemory::Held now;
  if (!closed_) {
    now = {unreserved_bytes() + (frame_reservation_.bytes() != 0 ? 0 : frames_.memory()), waiting_.size(),
           unsent_.memory() - std::min(unsent_.memory(), listing_memory())};
    now.send_buffer_bytes = send_buffer_charge_;
    if (peer_.is_follower) now.follower_answer_bytes = now.answer_bytes;
    if (!peer_.is_follower && !is_fetch(last_started_)) now.other_answer_bytes = now.answer_bytes;
    // The fetches of a pipeline count as one.
    if (peer_.is_follower && now.waiting_requests <= pipelined_fetches_max)
      now.waiting_requests = std::min<std::size_t>(now.waiting_requests, 1);
    if (muted_) now.waiting_requests = 0;  // a throttled client must not use up the queue of the others
  }
  const bool others_may_read = room_.memory.change(std::exchange(held_, now), now) == RequestMemory::Change::room_made;
  if (engine::FetchMemory* const fetches = room_.doors.fetch_memory)
    fetches->set_unsent(room_.memory.used().answer_bytes, room_.memory.used().follower_answer_bytes);
  if (others_may_read && room_.when_room_is_made != nullptr) room_.reactor.request_turn_end(*room_.when_room_is_made);
}

}  // namespace highwater::server
