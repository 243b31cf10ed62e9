#include "broker/server/network/server.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/server/network/core_activity.h"
#include "broker/server/network/limits.h"
#include "common/foundation/base/counted_charge.h"
#include "common/io/address_text.h"

namespace highwater::server {
namespace {

constexpr Duration accept_pause = Duration::from_ms(100);
// Kafka's acceptor looks for throttled connections to close this often.
constexpr Duration hold_time_min = Duration::from_ms(500);

// Often enough that a deadline is late by a quarter of itself at most, and by a second.
Duration watch_interval(const ConnectionLimits& limits) {
  const Duration shortest = std::min({limits.frame_time_max, limits.write_time_max, limits.idle_time_max});
  return std::clamp(Duration{shortest.nanoseconds / 4}, Duration::from_ms(20), Duration::from_seconds(1));
}

// What to do about a listener that cannot listen.
std::string_view way_out(io::IoError error) {
  if (error == io::IoError::address_in_use)
    return "stop the process that uses that address, or change listeners (--port for `highwater dev`)";
  if (error == io::IoError::unreachable)
    return "no interface of this machine has that address, or its name cannot be resolved; change listeners (the "
           "address for clients belongs in advertised.listeners)";
  return "change listeners";
}

}  // namespace

Server::Server(const HandlerTable& handlers, Doors& doors, ServerOptions options, Logger log)
    : reactor_(*doors.reactor),
      log_(std::move(log)),
      options_(std::move(options)),
      room_{*doors.reactor,
            handlers,
            doors,
            options_.limits,
            RefusalLog(log_),
            log_.named("kafka.server.KafkaRequestHandler"),
            log_.named("org.apache.kafka.server.quota.ClientQuotaManager$ThrottledChannelReaper"),
            {},
            {},
            RequestMemory(doors.reactor->ready(), options_.limits.memory),
            ListingMemory(doors.reactor->ready(), options_.limits.memory.listing_bytes)},
      background_(doors.reactor->ready()),
      serving_(doors.reactor->ready()) {
  room_.scratch = Slice::allocate(scratch_bytes);
  room_.when_room_is_made = this;
  for (ConnectionOwner* owner : owners()) owner->attach(options_.core, this);
  room_.core = options_.core;
  if (options_.metrics_clock != nullptr) {
    metrics_ = std::make_unique<ServerMetrics>(options_.metrics_clock, doors.metadata->image());
    for (const ListenerSpec& spec : options_.listeners) metrics_->listeners.try_emplace(spec.info.name);
    doors.metrics = metrics_.get();
  }
  if (options_.exchange == nullptr) return;
  room_.moves_connections = true;
  options_.exchange->attach(options_.core, this);
}

Server::~Server() {
  if (follows_credentials_) room_.doors.metadata->unsubscribe(*this);
  for (ConnectionOwner* owner : owners()) owner->attach(options_.core, nullptr);
  if (options_.exchange != nullptr) options_.exchange->attach(options_.core, nullptr);
}

std::vector<ConnectionOwner*> Server::owners() const {
  std::vector<ConnectionOwner*> found;
  for (const ListenerSpec& spec : options_.listeners)
    if (spec.connections != nullptr && std::ranges::find(found, spec.connections) == found.end())
      found.push_back(spec.connections);
  return found;
}

Result<void> Server::listen() {
  for (const ListenerSpec& spec : options_.listeners) {
    auto listener = reactor_.network().listen(spec.address, options_.sockets);
    if (!listener) {
      listening_.clear();
      bound_.clear();
      return failure("listener " + spec.info.name + " cannot listen on " + io::address_text(spec.address) + ": " +
                     io::io_error_text(listener.error()) + "; " + std::string(way_out(listener.error())));
    }
    bound_.push_back({spec.info.name, (*listener)->local()});
    listening_.push_back({&spec, std::move(*listener)});
  }
  return {};
}

void Server::serve() {
  for (Listening& listening : listening_) background_.spawn(accept(listening));
  background_.spawn(watch_deadlines());
  follows_credentials_ =
      std::ranges::any_of(options_.listeners, [](const ListenerSpec& spec) { return spec.info.sasl != nullptr; });
  if (follows_credentials_) room_.doors.metadata->subscribe(*this);
}

// The periodic check alone would miss a user who is deleted and at once created again.
void Server::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) {
  if (image->scram_credentials().is_same_as(delta.base()->scram_credentials())) return;
  for (const Seat& seat : seats_) seat.connection->check_login(reactor_.now());
}

Result<void> Server::start() {
  Result<void> listening = listen();
  if (listening) serve();
  return listening;
}

io::Task<void> Server::stop(Duration patience) {
  stopping_ = true;
  for (Listening& listening : listening_) listening.listener->close();
  // finish() may close a connection, but it leaves the list only when its own coroutine resumes.
  for (const Seat& seat : seats_) seat.connection->finish();
  for (const auto& [listener, pending] : handshakes_)
    for (const Handshake& handshake : pending) handshake.socket->close();
  background_.spawn(close_late(reactor_.now() + patience));
  co_await serving_.drained();
}

io::Task<void> Server::accept(Listening& listening) {
  for (;;) {
    if (listening.spec->tls != nullptr) co_await wait_for_handshake_slot(*listening.spec);
    auto socket = co_await listening.listener->accept();
    if (socket) {
      co_await admit(std::move(*socket), *listening.spec);
      continue;
    }
    if (socket.error() == io::IoError::closed) co_return;
    // Out of descriptors, or a connection that was gone before it was taken.
    room_.refusals.note(listening.spec->info.name, io::io_error_text(socket.error()), reactor_.now());
    co_await reactor_.sleep_until(reactor_.now() + accept_pause);
  }
}

// Whoever comes next on this listener waits until this one is decided.
io::Task<void> Server::admit(std::unique_ptr<io::Socket> socket, const ListenerSpec& listener) {
  if (listener.connections == nullptr) co_return take(std::move(socket), listener);
  const std::string address = socket->peer().host;
  const Instant arrived = reactor_.now();
  const Admission admission = co_await listener.connections->arrive(options_.core, listener.number, address);
  if (metrics_) metrics_->listeners[listener.info.name].blocked.nanoseconds += (reactor_.now() - arrived).nanoseconds;
  switch (admission.verdict) {
    case quota::Verdict::admitted:
      if (stopping_) {
        listener.connections->depart(options_.core, listener.number, address);
      } else {
        take(std::move(socket), listener);
      }
      break;
    case quota::Verdict::too_many:
      ++room_.counters.turned_away;
      room_.refusals.note(address,
                          "Rejected connection, address already has the configured maximum of " +
                              std::to_string(admission.limit) + " connections",
                          reactor_.now());
      break;
    case quota::Verdict::too_fast:
      ++room_.counters.turned_away;
      room_.refusals.note(address, "Rejected connection, address exceeds its connection_creation_rate", reactor_.now());
      if (held_ < held_connections_max) background_.spawn(hold(std::move(socket), admission.hold));
      break;
  }
}

void Server::take(std::unique_ptr<io::Socket> socket, const ListenerSpec& listener) {
  ++room_.counters.accepted;
  if (room_.doors.memory->has_reached(MemoryPressure::exhausted)) shed_idle_connection();
  if (metrics_) ++metrics_->listeners[listener.info.name].opened;
  if (listener.tls != nullptr) return serving_.spawn(serve_tls(std::move(socket), listener));
  serving_.spawn(serve_one(Connection::accepted(room_, std::move(socket), listener.info), listener));
}

// A client that is closed at once comes back at once.
io::Task<void> Server::hold(std::unique_ptr<io::Socket> socket, Duration time) {
  ++held_;
  co_await reactor_.sleep_until(reactor_.now() + std::max(time, hold_time_min));
  --held_;
  socket->close();
}

io::Task<void> Server::serve_one(ConnectionParts parts, const ListenerSpec& listener) {
  Connection connection(room_, std::move(parts));
  const CountedCharge<StateKind::connections> charge(sizeof connection);
  connection.index = seats_.size();
  seats_.push_back({&connection, &listener});
  co_await connection.run();
  const Seat seat = give_up_seat(connection);
  if (const auto destination = connection.destination()) {
    hand_over(connection, listener, *destination);
  } else {
    leave(connection.peer().address, seat);
  }
}

Server::Seat Server::give_up_seat(const Connection& connection) {
  const Seat seat = std::exchange(seats_[connection.index], seats_.back());
  seats_[connection.index].connection->index = connection.index;
  seats_.pop_back();
  return seat;
}

void Server::hand_over(Connection& connection, const ListenerSpec& listener, engine::CoreIndex to) {
  ++room_.counters.moved_away;
  log_.debug("Connection of {}:{} moves to core {}", connection.peer().address, connection.peer().port, to);
  const auto place = static_cast<std::size_t>(&listener - options_.listeners.data());
  BelongingsKeeper* keeper = room_.doors.belongings;
  std::unique_ptr<Belongings> belongings = keeper != nullptr ? keeper->pack(connection.peer()) : nullptr;
  if (listener.connections != nullptr) listener.connections->move(options_.core, to, listener.number);
  options_.exchange->send(to, {connection.release(), place, std::move(belongings)});
}

void Server::take_over(MovingConnection connection) {
  const ListenerSpec& listener = options_.listeners[connection.listener];
  if (stopping_ || !adopt(*connection.parts.socket, listener)) {
    if (listener.connections != nullptr)
      listener.connections->depart(options_.core, listener.number, connection.parts.peer.address);
    return;
  }
  ++room_.counters.moved_here;
  if (connection.belongings != nullptr) {
    room_.doors.belongings->unpack(std::move(connection.belongings), reactor_.now());
  }
  connection.parts.peer.listener = &listener.info;
  serving_.spawn(serve_one(std::move(connection.parts), listener));
}

void Server::leave(const std::string& address, const Seat& seat) {
  if (metrics_) ++metrics_->listeners[seat.listener->info.name].closed;
  ConnectionOwner* owner = seat.listener->connections;
  if (owner == nullptr) return;
  owner->depart(options_.core, seat.listener->number, address);
  if (!seat.makes_room) return;
  const auto clearance = std::ranges::find(clearances_, owner, &Clearance::owner);
  if (--clearance->open > 0) return;
  clearances_.erase(clearance);
  owner->closed(options_.core);
}

void Server::make_room(ConnectionOwner& owner, std::size_t count) {
  std::vector<Seat*> candidates;
  for (Seat& seat : seats_)
    if (seat.listener->connections == &owner && owner.closable(seat.listener->number)) candidates.push_back(&seat);
  const std::size_t evicted = evict_handshakes(owner, count);
  count = std::min(count - evicted, candidates.size());
  if (count + evicted == 0) return owner.closed(options_.core);
  std::ranges::nth_element(candidates, candidates.begin() + static_cast<std::ptrdiff_t>(count), {},
                           [](const Seat* seat) { return seat->connection->last_active(); });
  clearances_.push_back({&owner, count + evicted});
  for (std::size_t i = 0; i < count; ++i) {
    candidates[i]->makes_room = true;
    candidates[i]->connection->close();
  }
}

io::Task<void> Server::watch_deadlines() {
  const Duration interval = watch_interval(options_.limits);
  for (;;) {
    co_await reactor_.next_tick(interval);
    const Instant now = reactor_.now();
    for (const Seat& seat : seats_) seat.connection->check_deadlines(now);
    if (room_.doors.activity != nullptr) room_.doors.activity->fit_to(room_.doors.memory->pressure());
    if (room_.memory.has_waiters()) {
      shed_stalled_requests();
      reactor_.request_turn_end(*this);  // frames that wait for a reservation may find room without one by now
    }
    if (room_.memory.answers_full()) shed_stuck_answers();
    if (room_.listings.has_waiters()) shed_stuck_listings();
  }
}

void Server::fit_to(MemoryPressure pressure) {
  room_.memory.fit_to(pressure);
  reactor_.request_turn_end(*this);
}

// A new connection replaces an idle one, because it may be a follower's, or an operator's who comes to free memory.
void Server::shed_idle_connection() {
  constexpr std::size_t seats_min = 256;  // fewer hold too little to matter
  constexpr std::size_t sample_size = 32;
  constexpr Duration idle_time_min = Duration::from_seconds(10);
  // A closed connection tells a controller that its broker is lost.
  if (seats_.size() < seats_min || room_.doors.partitions == nullptr) return;
  // Halfway from here to the limit, any client's connection has to go, so that their number stops growing.
  const MemoryGauge& memory = *room_.doors.memory;
  const bool sheds_busy = memory.used() >= (memory.threshold(MemoryPressure::exhausted) + memory.limit()) / 2;
  Connection* idlest = nullptr;
  for (std::size_t i = 0; i < sample_size; ++i) {
    Connection* const one = seats_[reactor_.random().below(seats_.size())].connection;
    const bool is_idle = !one->has_work() && reactor_.now() - one->last_active() >= idle_time_min;
    if (one->peer().is_follower || !(is_idle || sheds_busy)) continue;
    if (idlest == nullptr || one->last_active() < idlest->last_active()) idlest = one;
  }
  if (idlest != nullptr) idlest->shed("this node is short of memory, and a new connection takes the place of this one");
}

// Requests that were begun and do not end may not keep the others out. A follower is never closed for clients.
void Server::shed_stalled_requests() {
  for (const Seat& seat : seats_) {
    if (!room_.memory.has_waiters()) return;
    if (seat.connection->peer().is_follower && !room_.memory.has_waiters(RequestClass::replication)) continue;
    if (seat.connection->has_stalled_request(reactor_.now()))
      seat.connection->shed("requests use too much memory on this node, and this connection's request has stalled");
  }
}

// Those that hold the most memory go first, but followers only if they fill the limit by themselves.
void Server::shed_stuck_answers() {
  std::vector<Connection*> stuck;
  for (const Seat& seat : seats_)
    if (seat.connection->is_stalled(reactor_.now())) stuck.push_back(seat.connection);
  std::ranges::sort(stuck, std::greater<>(), &Connection::response_memory);
  for (Connection* connection : stuck) {
    if (room_.memory.answers_relaxed()) return;
    if (connection->peer().is_follower && !room_.memory.follower_answers_full()) continue;
    // Closing a reader of files would free next to nothing.
    if (connection->response_memory() < written_first_bytes) return;
    connection->shed("responses use too much memory on this node, and this client does not read its response");
  }
}

// Clients that do not read must not keep the listings of others waiting.
void Server::shed_stuck_listings() {
  for (const Seat& seat : seats_) {
    if (!room_.listings.has_waiters()) return;
    if (seat.connection->listing_memory() != 0 && seat.connection->is_stalled(reactor_.now()))
      seat.connection->shed(
          "other clients are waiting for the memory held by a response that this client does not read");
  }
}

void Server::at_turn_end() {
  for (const Seat& seat : seats_) seat.connection->try_again();
}

io::Task<void> Server::close_late(Instant deadline) {
  co_await reactor_.sleep_until(deadline);
  for (const Seat& seat : seats_) seat.connection->close();
}

}  // namespace highwater::server
