// Reads a connection's frames, as far as memory allows.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/server/network/connection.h"
#include "broker/server/network/core_activity.h"
#include "broker/server/network/foreign_beginning.h"
#include "broker/server/network/limits.h"
#include "broker/server/network/login.h"
#include "broker/server/network/peer_text.h"
#include "common/protocol/activity/removed_versions.h"
#include "common/protocol/api/removed_versions.h"

namespace highwater::server {
namespace {

// A waiting request takes several times the size of a tiny frame, so little is read ahead of a login.
constexpr std::size_t read_bytes_before_login = 1 << 10;
// Clients give up after 30 seconds.
constexpr Duration large_frame_patience = Duration::from_seconds(30);
constexpr Duration large_frame_pause = Duration::from_ms(50);

// Counts the request for its client, and returns the text for the log.
std::string report_removed_version(CoreActivity* core, const Peer& peer, const RequestHeader& header) {
  const std::string request = fmt::format("{} {}", header.api->name, header.version);
  const std::string_view client_id = header.client_id.value_or("");
  if (core != nullptr) {
    activity::Client client{.counters = {.requests = 1}};
    client.requests.emplace(header.api->name, 1);
    client.errors.emplace(std::string(activity::removed_version_prefix) + request, 1);
    core->add(ClientUsage(*core, peer, client_id).key(), std::move(client));
  }
  return fmt::format("client '{}' sent {}, a version that Kafka 4.0 removed. {}", shown(client_id), request,
                     activity::removed_version_remedy);
}

}  // namespace

// A frame with a reservation is read to its end, because others may be waiting for that memory.
bool Connection::may_read() const {
  return frame_reservation_.bytes() != 0 ? !input_ended_ : wants_requests() && memory_allows();
}

bool Connection::wants_requests() const {
  if (awaits_login() && !waiting_.empty()) return false;
  // Writes wait for the report that follows a pipelined fetch.
  const bool is_occupied = (in_flight_ > 0 && !peer_.waiting_fetch) || !waiting_.empty();
  if (room_.memory.requests_full() && is_occupied) return false;
  return !input_ended_ && !muted_ && !destination_ && waiting_bytes_ < waiting_bytes_max &&
         in_flight_bytes_ < in_flight_bytes_max && in_flight_ < in_flight_requests_max &&
         unsent_.bytes() < unsent_bytes_max;
}

bool Connection::memory_allows() const {
  if (frames_.has_room()) return true;
  if (needs_reservation()) return false;
  return !room_.memory.unreserved_full() || unreserved_bytes() < frame_head_bytes || peer_.is_follower;
}

// Meanwhile the frame may still grow without a reservation. If it is completed that way, this task is destroyed.
io::Task<void> Connection::reserve_frame() {
  const std::size_t bytes = frames_.frame_bytes();
  const RequestHeader header = read_request_header(frames_.received()).value_or(RequestHeader{});
  const RequestClass request_class = awaits_login() ? RequestClass::login : classify(header, bytes, peer_);
  // A pool admits a frame of any size, so a very large one must also fit into the process. It may be copied once.
  const MemoryGauge& memory = *room_.doors.memory;
  const auto needed = static_cast<std::int64_t>(2 * bytes);
  const auto lacks_memory = [&memory, needed] {
    return needed > memory.limit() / 16 && memory.has_reached(MemoryPressure::exhausted, needed);
  };
  const Instant deadline = room_.reactor.now() + large_frame_patience;
  io::MemoryPool::Lease reservation;
  while (!closed_) {
    if (!lacks_memory()) reservation = co_await room_.memory.reserve(request_class, bytes);
    if (reservation.bytes() != 0 && !lacks_memory()) break;
    reservation = {};  // so that smaller frames pass
    if (room_.reactor.now() >= deadline || needed >= memory.threshold(MemoryPressure::exhausted))
      co_return shed(fmt::format("this node lacks the memory for a request of {} bytes", bytes));
    co_await room_.reactor.sleep_until(room_.reactor.now() + large_frame_pause);
  }
  if (closed_ || input_ended_) co_return;
  frame_reservation_ = std::move(reservation);
  frames_.allocate_whole_frame();
  account();
  if (room_made_.pending()) room_made_.complete({});
}

Connection::Left Connection::read_what_is_there() {
  std::size_t total = 0;
  const bool is_reserved = frame_reservation_.bytes() != 0;
  while (total < turn_bytes_max && !input_ended_ && memory_allows()) {
    const std::size_t block_bytes_max = room_.memory.block_bytes_max();
    if (!room_.scratch.sole_owner()) room_.scratch = Slice::allocate(scratch_bytes);
    MutableBytes space = frames_.space(room_.scratch, block_bytes_max);
    if (awaits_login()) space = space.first(std::min(space.size(), read_bytes_before_login));
    const io::IoResult<std::optional<std::size_t>> got = socket_->try_read(space);
    if (!got || !got->has_value() || **got == 0) {
      frames_.settle(block_bytes_max);
      if (!got) {
        close();
      } else if (got->has_value()) {
        end_of_stream();
      }
      return Left::nothing;
    }
    const std::size_t count = **got;
    total += count;
    bytes_since_progress_ += count;
    room_.counters.bytes_in += count;
    last_active_ = room_.reactor.now();
    frames_.filled(count);
    bool completed = false;
    while (std::optional<Slice> frame = frames_.next()) {
      take_frame(std::move(*frame));
      completed = true;
    }
    frames_.settle(block_bytes_max);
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
    if (completed && (awaits_login() || is_reserved)) break;
  }
  return Left::perhaps_more;
}

void Connection::take_frame(Slice frame) {
  const Instant first_byte = std::min(std::exchange(frame_begun_, Instant::never()), last_active_);
  reserving_.reset();
  if (input_ended_) return;
  // Raw messages alternate with responses. What follows one directly is a request: GSSAPI's last has no response.
  if (login_ != nullptr && login_->expects_raw_message() && in_flight_ == 0 && waiting_.empty()) {
    return enqueue({.frame = Slice::copy_of(frame.view()), .received = last_active_, .first_byte = first_byte});
  }
  std::optional<RequestHeader> header = read_request_header(frame.view());
  if (!header) return refuse("a request header cannot be read");
  Waiting request{std::move(frame),     *header,      room_.handlers.find(*header, peer_.listener->kind),
                  frames_.in_scratch(), last_active_, first_byte};
  if (request.handler == nullptr) {
    const bool falls_back = header->api != nullptr && header->api->key == api::ApiKey::api_versions;
    if (!falls_back && header->api != nullptr && api::is_removed_version(*header->api, header->version))
      return refuse(report_removed_version(room_.doors.activity, peer_, *header));
    if (!falls_back) {
      return refuse("API key " + std::to_string(header->key) + " in version " + std::to_string(header->version) +
                    " is not served on listener " + peer_.listener->name);
    }
  }
  // What may last keeps its own bytes and not those of its neighbours.
  if (request.handler == nullptr || request.handler->direct == nullptr) request.leave_scratch();
  enqueue(std::move(request));
}

void Connection::enqueue(Waiting request) {
  request.reservation = std::exchange(frame_reservation_, {});
  reserved_bytes_ += request.reservation.bytes();
  waiting_bytes_ += request.bytes();
  waiting_.push_back(std::move(request));
}

void Connection::Waiting::leave_scratch() {
  if (!std::exchange(in_scratch, false)) return;
  frame = Slice::copy_of(frame.view());
  header = *read_request_header(frame.view());
}

void Connection::keep_what_waits() {
  for (Waiting& request : waiting_) request.leave_scratch();
}

void Connection::end_of_stream() {
  input_ended_ = true;
  // Nobody will read an answer; only records on their way, and requests behind them, are still worth something.
  if (in_flight_ > 0 && !only_produce_in_flight_) return close();
  close_when_sent();
}

}  // namespace highwater::server
